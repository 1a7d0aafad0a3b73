#include "server/transfer_threads.h"

#include "base/alloc.h"
#include "role/offsite/keeper.h"
#include "role/relay/search.h"
#include "server/process.h"
#include "server/runtime/role_pool.h"

enum pool { RELAYING, SEARCHING, LEADING, MARKING, SCANNING, WRITING, POOLS };

struct transfer_threads {
	struct server *server;
	atomic_bool stopping;
	struct relay_options options;
	struct copy_relay *relay;
	struct relay_search *search;
	struct keeper *keeper; /* NULL: there is no off-site copy */
	struct role_pool *pools[POOLS];
};

static bool step_relay(void *t, int64_t until_us UNUSED, int64_t *due_us, struct err *err UNUSED)
{
	copy_relay_step(((struct transfer_threads *)t)->relay, due_us);
	return true;
}

static bool step_search(void *t, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return relay_search_step(((struct transfer_threads *)t)->search, due_us, err);
}

static bool step_lead(void *t, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return keeper_lead(((struct transfer_threads *)t)->keeper, due_us, err);
}

static bool step_mark(void *t, int64_t until_us UNUSED, int64_t *due_us, struct err *err UNUSED)
{
	keeper_mark(((struct transfer_threads *)t)->keeper, due_us);
	return true;
}

static bool step_scan(void *t, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return keeper_scan(((struct transfer_threads *)t)->keeper, due_us, err);
}

static bool step_write(void *t, int64_t until_us UNUSED, int64_t *due_us, struct err *err UNUSED)
{
	keeper_work(((struct transfer_threads *)t)->keeper, due_us);
	return true;
}

static const struct {
	const char *name;
	typeof(step_relay) *step;
	size_t n_threads;
} roles[POOLS] = {
	[RELAYING] = { .name = "relay", .step = step_relay, .n_threads = RELAY_THREADS },
	[SEARCHING] = { .name = "relay search", .step = step_search, .n_threads = 1 },
	[LEADING] = { .name = "off-site lead", .step = step_lead, .n_threads = 1 },
	[MARKING] = { .name = "off-site mark", .step = step_mark, .n_threads = 1 },
	[SCANNING] = { .name = "off-site scan", .step = step_scan, .n_threads = 1 },
	[WRITING] = { .name = "off-site write", .step = step_write, .n_threads = OFFSITE_THREADS },
};

struct objects_options offsite_place(const struct config *c)
{
	return (struct objects_options){ .url = c->offsite.url,
					 .access_key = { .value = c->offsite.access_key,
							 .file = c->offsite.access_key_file },
					 .secret_key = { .value = c->offsite.secret_key,
							 .file = c->offsite.secret_key_file },
					 .session_token = { .value = c->offsite.session_token,
							    .file = c->offsite.session_token_file },
					 .region = c->offsite.region };
}

static void wake_keeper(void *threads)
{
	struct transfer_threads *t = threads;

	role_pool_wake(t->pools[SCANNING]);
	role_pool_wake(t->pools[WRITING]);
}

static void offer_files(void *threads, const struct cid_view *view)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct relay_demand demand = relay_demand_of(view, mem);

	copy_relay_add(((struct transfer_threads *)threads)->relay, 0, view->cid, &demand);
}

static bool open_offsite(struct server *s, struct transfer_threads *t, struct err *err)
{
	const struct config *c = s->config;
	struct keeper_options options = {
		.docs = t->options.docs,
		.nodes = s->nodes,
		.place = offsite_place(c),
		.zone = c->offsite.zone,
		.store_dir = c->store.kind == STORE_ROCKSDB ? store_path(c, s->mem) : NULL,
		.backup_key = c->offsite.backup_key,
		.rate = c->offsite.rate,
		.default_quota = c->owner.quota_bytes,
		.keep_us = c->owner.keep_removed_us,
		.is_shared = s->clustered,
		.wake = wake_keeper,
		.found = offer_files,
		.ctx = t,
	};

	options.place.stopping = &t->stopping;
	options.place.jobs = store_jobs(s->store);
	return objects_open(&options.place, &t->options.offsite, err) &&
	       keeper_new(&options, &t->keeper, err);
}

static struct gateways *make_gateways(struct server *s, const atomic_bool *stopping)
{
	const struct config *c = s->config;
	struct gateways_options options = { .urls = c->origins.gateways.items,
					    .n_urls = c->origins.gateways.n,
					    .tokens = c->origins.tokens.items,
					    .n_tokens = c->origins.tokens.n,
					    .destinations = s->identity.webhook_destinations,
					    .clock = &s->clock,
					    .stopping = stopping };

	options.destinations.allowed = s->policies.worker.origin_nets;
	options.destinations.n_allowed = s->policies.worker.n_origin_nets;
	return gateways_new(&options);
}

bool transfer_threads_new(struct server *s, struct transfer_threads **out, struct err *err)
{
	struct transfer_threads *t = xcalloc(1, sizeof(*t));

	t->server = s;
	for (size_t i = 0; i < POOLS; i++)
		t->pools[i] = role_pool_new(roles[i].n_threads);
	t->options = (struct relay_options){ .nodes = s->nodes,
					     .docs = { .store = s->store, .clock = &s->clock },
					     .bus = s->bus,
					     .shards = membership_shards(s),
					     .gateways = make_gateways(s, &t->stopping),
					     .joins_nodes = s->config->peer.relay,
					     .stopping = &t->stopping,
					     .wake = role_pool_wake,
					     .wake_ctx = t->pools[RELAYING] };
	t->relay = copy_relay_new(&t->options);
	t->search = relay_search_new(&t->options, t->relay);
	if (*s->config->offsite.url && !open_offsite(s, t, err)) {
		transfer_threads_free(t);
		return false;
	}
	*out = t;
	return true;
}

bool transfer_threads_start(struct transfer_threads *t, struct err *err)
{
	for (size_t i = 0; i < (t->keeper ? POOLS : LEADING); i++) {
		const struct role_thread_options options = { .name = roles[i].name,
							     .role = t,
							     .step = roles[i].step,
							     .clock = t->options.docs.clock,
							     .jobs = store_jobs(
								     t->options.docs.store) };

		if (!role_pool_start(t->pools[i], &options, err))
			return false;
	}
	return true;
}

void transfers_note_change(struct transfer_threads *t, struct slice cid)
{
	if (t->keeper)
		keeper_hint(t->keeper, cid);
}

void transfers_note_waiting(struct transfer_threads *t, struct slice cid,
			    const struct wanted_request *requests, size_t n)
{
	copy_relay_hint(t->relay, cid, requests, n);
}

void transfer_threads_cancel(struct transfer_threads *t)
{
	if (t)
		atomic_store(&t->stopping, true);
}

void transfer_threads_stop(struct transfer_threads *t)
{
	if (!t)
		return;
	transfer_threads_cancel(t);
	role_pool_stop(t->pools[LEADING]);
	if (t->keeper)
		keeper_resign(t->keeper);
	for (size_t i = 0; i < POOLS; i++)
		role_pool_stop(t->pools[i]);
}

void transfer_threads_free(struct transfer_threads *t)
{
	if (!t)
		return;
	for (size_t i = 0; i < POOLS; i++)
		role_pool_free(t->pools[i]);
	keeper_free(t->keeper);
	relay_search_free(t->search);
	copy_relay_free(t->relay);
	gateways_free(t->options.gateways);
	objects_close(t->options.offsite);
	xfree(t);
}
