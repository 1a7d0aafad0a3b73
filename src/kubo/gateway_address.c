#include "kubo/gateway_address.h"

#include <pthread.h>

#include "base/alloc.h"

struct gateway_address {
	pthread_mutex_t lock;
	pthread_cond_t lookup_ended;
	bool looking_up;
	uint64_t lookups; /* that have ended */
	bool known;
	char *url;          /* from the last lookup; NULL if it failed */
	struct err failure; /* of that lookup */
};

struct gateway_address *gateway_address_new(void)
{
	struct gateway_address *address = xcalloc(1, sizeof(*address));

	pthread_mutex_init(&address->lock, NULL);
	pthread_cond_init(&address->lookup_ended, NULL);
	return address;
}

void gateway_address_free(struct gateway_address *address)
{
	if (!address)
		return;
	pthread_cond_destroy(&address->lookup_ended);
	pthread_mutex_destroy(&address->lock);
	xfree(address->url);
	xfree(address);
}

/* The lock is held, and is released during the call. */
static void run_lookup(struct gateway_address *address, gateway_lookup_fn *lookup, void *ctx,
		       struct arena *mem)
{
	struct err failure = { 0 };
	const char *url = NULL;
	bool found;

	address->looking_up = true;
	pthread_mutex_unlock(&address->lock);
	found = lookup(ctx, mem, &url, &failure);
	pthread_mutex_lock(&address->lock);
	xfree(address->url);
	address->url = found ? xstrdup(url) : NULL;
	address->known = found;
	address->failure = failure;
	address->looking_up = false;
	address->lookups++;
	pthread_cond_broadcast(&address->lookup_ended);
}

bool gateway_address_get(struct gateway_address *address, gateway_lookup_fn *lookup, void *ctx,
			 struct arena *mem, const char **url, struct err *err)
{
	pthread_mutex_lock(&address->lock);
	if (address->looking_up) {
		const uint64_t before = address->lookups;

		while (address->lookups == before)
			pthread_cond_wait(&address->lookup_ended, &address->lock);
	} else if (!address->known) {
		run_lookup(address, lookup, ctx, mem);
	}
	*url = address->url ? (const char *)arena_copy(mem, slice_str(address->url)).ptr : NULL;
	if (!*url)
		*err = address->failure;
	pthread_mutex_unlock(&address->lock);
	return *url != NULL;
}

void gateway_address_forget(struct gateway_address *address)
{
	pthread_mutex_lock(&address->lock);
	address->known = false;
	pthread_mutex_unlock(&address->lock);
}
