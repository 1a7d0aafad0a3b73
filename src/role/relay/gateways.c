#include "role/relay/gateways.h"

#include <inttypes.h>
#include <strings.h>

#include "base/locked.h"
#include "base/map.h"
#include "base/wakeup.h"
#include "model/origin_url.h"
#include "role/worker/worker.h"

#define REDIRECTS_MAX       5
#define PAUSES_MAX          1000
#define PAUSE_MAX_US        US_PER_DAY
#define PAUSES_IN_A_ROW_MAX 5 /* further ones are obeyed, but count as failures */

struct pause {
	int64_t until_us;  /* mono */
	unsigned in_a_row; /* without another reply in between */
};

struct gateways {
	struct gateways_options options;
	struct arena *mem;
	struct gateway *configured;
	struct fetcher *trusting, *checking;
	pthread_mutex_t lock;
	struct map pauses; /* struct pause, by site */
};

static bool check_address(const void *destinations, const struct ip *ip, uint16_t port,
			  struct err *err)
{
	if (destination_check(destinations, ip, port, err))
		return true;
	if (err->code == ERR_INVALID)
		err_set(err, ERR_INVALID,
			"the address is not public, or belongs to this service; see origins.allow");
	return false;
}

struct gateways *gateways_new(const struct gateways_options *options)
{
	struct arena *mem = arena_new();
	struct gateways *all = arena_new_of(mem, struct gateways);

	*all = (struct gateways){ .options = *options,
				  .mem = mem,
				  .configured =
					  arena_new_array(mem, struct gateway, options->n_urls),
				  .trusting = fetcher_new(NULL),
				  .checking = fetcher_new(NULL) };
	for (size_t i = 0; i < options->n_urls; i++)
		all->configured[i].url = origin_gateway(slice_str(options->urls[i]), mem);
	fetcher_filter(all->checking, check_address, &all->options.destinations);
	pthread_mutex_init(&all->lock, NULL);
	return all;
}

void gateways_free(struct gateways *all)
{
	if (!all)
		return;
	fetcher_free(all->trusting);
	fetcher_free(all->checking);
	map_free(&all->pauses);
	pthread_mutex_destroy(&all->lock);
	arena_free(all->mem);
}

const struct gateway *gateways_configured(const struct gateways *all, size_t *n)
{
	*n = all->options.n_urls;
	return all->configured;
}

/* The scheme, the host and the port; empty for a malformed URL. */
static const char *site_of(const char *url, struct arena *mem)
{
	struct host_port to;

	if (!fetch_url_host(url, mem, &to))
		return "";
	return arena_printf(mem, "%.*s %s %u", (int)strcspn(url, ":"), url, to.host, to.port);
}

/* An entry is HOST=TOKEN, or HOST=HEADER:VALUE. */
static const char *token_header(const struct gateways *all, const char *url, struct arena *mem)
{
	struct host_port to;

	if (!fetch_url_host(url, mem, &to))
		return NULL;
	for (size_t i = 0; i < all->options.n_tokens; i++) {
		const char *entry = all->options.tokens[i];
		const size_t n = strlen(to.host);

		if (strncasecmp(entry, to.host, n) != 0 || entry[n] != '=')
			continue;
		entry += n + 1;
		return strchr(entry, ':') ? entry
					  : arena_printf(mem, "Authorization: Bearer %s", entry);
	}
	return NULL;
}

/* Notes the pause that a reply asks for, which may be 0.  Returns it, unless the site does nothing but ask for pauses. */
static int64_t note_reply(struct gateways *all, const char *site, int64_t pause_us)
{
	const int64_t now_us = clock_mono_us(all->options.clock);
	LOCKED(&all->lock);
	struct pause *pause = map_get(&all->pauses, slice_str(site));

	if (!pause && pause_us > 0) {
		if (all->pauses.n >= PAUSES_MAX)
			map_remove(&all->pauses, map_first(&all->pauses));
		pause = map_ensure(&all->pauses, slice_str(site), sizeof(*pause));
	}
	if (pause_us > 0) {
		pause->in_a_row += now_us >= pause->until_us;
		pause->until_us = now_us + pause_us;
	} else if (pause) {
		pause->in_a_row = 0;
	}
	return pause && pause->in_a_row <= PAUSES_IN_A_ROW_MAX ? pause_us : 0;
}

static int64_t pause_of(const struct fetch_reply *reply)
{
	if (reply->retry_after_us <= 0 || (reply->status != 429 && reply->status != 503))
		return 0;
	return reply->retry_after_us < PAUSE_MAX_US ? reply->retry_after_us : PAUSE_MAX_US;
}

static bool await_pause(struct gateways *all, const char *site, int64_t *pause_us, struct err *err)
{
	struct pause pause = { 0 };
	const struct pause *known;
	int64_t left_us;

	pthread_mutex_lock(&all->lock);
	known = map_get(&all->pauses, slice_str(site));
	if (known)
		pause = *known;
	pthread_mutex_unlock(&all->lock);
	left_us = known ? pause.until_us - clock_mono_us(all->options.clock) : 0;
	*pause_us = left_us > DELIVERY_SLEEP_MAX_US && pause.in_a_row <= PAUSES_IN_A_ROW_MAX
			    ? left_us
			    : 0;
	if (left_us > DELIVERY_SLEEP_MAX_US)
		return err_set(err, ERR_EXHAUSTED,
			       "the gateway has asked to wait for %" PRId64 " s",
			       left_us / US_PER_S + 1);
	return sleep_unless_stopping(left_us, all->options.stopping) ||
	       err_set(err, ERR_CANCELED, "the server is stopping");
}

static enum gateway_outcome outcome_of(const struct fetch_reply *reply, struct err *why)
{
	const bool is_refused = reply->status == 401 || reply->status == 403;

	if (reply->status == 200)
		return GATEWAY_ANSWERED;
	err_set(why, is_refused ? ERR_DENIED : ERR_UNAVAILABLE, "HTTP status %ld", reply->status);
	/* A gateway that has searched the network in vain answers 504. */
	return reply->is_transient && reply->status != 504 ? GATEWAY_TRANSIENT : GATEWAY_LACKS;
}

enum gateway_outcome gateways_get(struct gateways *all, const struct gateway *gateway,
				  const struct gateway_request *request, struct err *why)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct fetch_transfer transfer = { .stopping = all->options.stopping,
						 .take = request->take,
						 .goes_on = request->goes_on,
						 .ctx = request->ctx };
	const char *const headers[] = { arena_printf(mem, "Accept: %s", request->accept), NULL };
	struct fetch_request get = { .url = arena_printf(mem, "%s%s", gateway->url, request->path),
				     .headers = headers,
				     .name = "the request failed",
				     .transfer = &transfer };
	bool is_trusted = gateway->owner.len == 0;

	for (unsigned n = 0; n <= REDIRECTS_MAX; n++) {
		const char *site = site_of(get.url, mem);
		struct fetch_reply reply = { 0 };

		is_trusted &= strcasecmp(site, site_of(gateway->url, mem)) == 0;
		get.header = is_trusted ? token_header(all, get.url, mem) : NULL;
		if (get.header) /* a token has its own rate limit */
			site = gateway->url;
		/* A reply to one owner must not pause the others (rule R15). */
		if (gateway->owner.len > 0)
			site = arena_printf(mem, "%.*s %s", SLICE_FMT(gateway->owner), site);
		if (!await_pause(all, site, request->pause_us, why))
			return GATEWAY_UNUSABLE;
		if (!fetch_url(is_trusted ? all->trusting : all->checking, &get, mem, &reply,
			       why)) {
			if (reply.status == 200)
				(void)note_reply(all, site, 0);
			return reply.is_transient || reply.status == 200 ? GATEWAY_TRANSIENT
									 : GATEWAY_UNUSABLE;
		}
		*request->pause_us = note_reply(all, site, pause_of(&reply));
		if (reply.status / 100 != 3 || !reply.location)
			return outcome_of(&reply, why);
		get.url = reply.location;
	}
	err_set(why, ERR_UNAVAILABLE, "the gateway redirects more than %d times", REDIRECTS_MAX);
	return GATEWAY_UNUSABLE;
}
