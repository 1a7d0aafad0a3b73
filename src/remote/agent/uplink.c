#include "remote/agent/uplink.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/alloc.h"
#include "service/refusals.h"

#define PAUSE_US        (500 * US_PER_MS)
#define POLL_TIMEOUT_US (2 * POLL_WAIT_US)

struct uplink {
	struct clock *clock;
	int64_t started;   /* wall */
	char store_id[33]; /* empty until the greeting */
	uint64_t polls;
	atomic_size_t current;
	_Atomic int64_t paused_until; /* mono */
	pthread_mutex_t lock;         /* of `cause` */
	struct err cause;             /* of the last pause */
	size_t n;
	struct {
		struct grpc_client *calls, *polls;
	} servers[];
};

bool uplink_new(const struct uplink_options *options, struct uplink **out, struct err *err)
{
	struct uplink *u = xcalloc(1, sizeof(*u) + options->n_urls * sizeof(u->servers[0]));
	struct grpc_client_options client = options->client;

	pthread_mutex_init(&u->lock, NULL);
	u->clock = options->clock;
	u->started = clock_wall_us(u->clock);
	u->n = options->n_urls;
	u->current = rand_below(options->rand, u->n); /* spreads workers over the servers */
	for (size_t i = 0; i < u->n; i++) {
		client.url = options->urls[i];
		if (!grpc_client_new(&client, &u->servers[i].calls, err) ||
		    !grpc_client_new(&client, &u->servers[i].polls, err)) {
			uplink_free(u);
			return false;
		}
	}
	*out = u;
	return true;
}

void uplink_free(struct uplink *u)
{
	if (!u)
		return;
	for (size_t i = 0; i < u->n; i++) {
		grpc_client_free(u->servers[i].calls);
		grpc_client_free(u->servers[i].polls);
	}
	pthread_mutex_destroy(&u->lock);
	xfree(u);
}

void uplink_cancel_polls(struct uplink *u)
{
	for (size_t i = 0; i < u->n; i++)
		grpc_client_cancel(u->servers[i].polls);
}

static void *call_any(struct uplink *u, struct grpc_unary call, bool is_poll, struct arena *mem,
		      struct err *err)
{
	size_t first = u->current;

	call.header = WORKER_HEADER;
	call.header_value = worker_header_text(u->store_id, u->started, mem);
	for (size_t k = 0; k < u->n; k++) {
		size_t i = (first + k) % u->n;
		void *reply = grpc_invoke(is_poll ? u->servers[i].polls : u->servers[i].calls,
					  &call, mem, err);

		if (reply && k > 0)
			u->current = i;
		if (reply || (err->code != ERR_UNAVAILABLE && err->code != ERR_TIMEOUT))
			return reply;
		if (is_poll) /* the next server must see a later poll */
			((PbNumber *)(uintptr_t)call.request)->number = ++u->polls;
	}
	pthread_mutex_lock(&u->lock);
	u->cause = *err;
	pthread_mutex_unlock(&u->lock);
	u->paused_until = clock_mono_us(u->clock) + PAUSE_US;
	return NULL;
}

void *uplink_call(struct uplink *u, const char *method, const ProtobufCMessage *request,
		  const ProtobufCMessageDescriptor *output, int64_t timeout_us, struct arena *mem,
		  struct err *err)
{
	const struct grpc_unary call = { arena_printf(mem, "/pinfold.v1.Workers/%s", method),
					 request, output, timeout_us };

	if (clock_mono_us(u->clock) >= u->paused_until)
		return call_any(u, call, false, mem, err);
	pthread_mutex_lock(&u->lock);
	err_set(err, ERR_UNAVAILABLE, "no Pinfold server is available: %s", u->cause.text);
	pthread_mutex_unlock(&u->lock);
	return NULL;
}

const PbBatch *uplink_poll(struct uplink *u, struct arena *mem, struct err *err)
{
	PbNumber *poll = PB_NEW(number, mem);

	poll->number = ++u->polls;
	return call_any(u,
			(struct grpc_unary){ "/pinfold.v1.Workers/Poll", &poll->base,
					     PB_TYPE(batch), POLL_TIMEOUT_US },
			true, mem, err);
}

const PbWelcome *uplink_hello(struct uplink *u, struct arena *mem, struct err *err)
{
	const PbWelcome *welcome = uplink_call(u, "Hello", PB_NEW(nothing, mem), PB_TYPE(welcome),
					       POLL_WAIT_US, mem, err);

	if (!welcome)
		return NULL;
	if (welcome->protocol != PINFOLD_PROTOCOL) {
		err_set(err, ERR_UNAVAILABLE, "%s",
			refusal_text(PINFOLD_PROTOCOL, welcome->protocol, mem));
		return NULL;
	}
	if (welcome->shard_key.len != SIPHASH_KEY_LEN) {
		err_set(err, ERR_INVALID, "the server's greeting is malformed");
		return NULL;
	}
	snprintf(u->store_id, sizeof(u->store_id), "%s", welcome->store_id);
	return welcome;
}
