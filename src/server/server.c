#include "server/server.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/dir.h"
#include "base/log.h"
#include "base/metrics.h"
#include "bus/local/bus_local.h"
#include "config/listen_address.h"
#include "kubo/kubo_curl.h"
#include "role/api/api.h"
#include "role/api/grpc/gateway.h"
#include "role/planner/planner.h"
#include "role/reconciler/reconciler.h"
#include "role/ttl/ttl.h"
#include "role/worker/worker.h"
#include "server/added_nodes.h"
#include "server/counting.h"
#include "server/identity.h"
#include "server/policies.h"
#include "server/role_thread.h"
#include "server/scylla/cluster_store.h"
#include "service/billing/invoices.h"
#include "store/mem/store_mem.h"
#include "store/metered.h"
#include "store/rocksdb/store_rocksdb.h"

#define SWEEP_CIDS 256 /* of one step: it reads by chunks */

struct server {
	const struct config *config;
	struct arena *mem; /* what options point to */
	struct clock clock;
	struct rand rand;
	struct metrics *metrics;
	struct counting counting;
	struct tracer *tracer; /* NULL: tracing is off */
	struct store_mem *store_mem;
	struct store *store;
	struct cluster_store *cluster_store; /* that `store` is of; NULL: a store of our own */
	struct bus *bus;
	struct policies policies;
	struct planner *planner;
	struct reconciler *reconciler;
	struct ttl *ttl;
	struct held_back *held_back;
	int64_t held_back_since; /* mono */
	struct unplaced *unplaced;
	struct bucket_events *bucket_events;
	struct peer_watch *watch;
	struct reservations *reservations;
	struct throttles *throttles;
	struct cluster *cluster;
	struct worker *worker;
	struct role_thread *planner_thread, *reconciler_thread, *ttl_thread, *worker_thread;
	struct role_thread *billing_thread;
	struct pins *pins;
	struct identity identity;
	struct api *api;
	struct grpc_server grpc;
	struct http_server *http;
	struct http_server *ipfs_cluster_http; /* NULL: off */
	atomic_uint at_work;                   /* threads that run a handler */
	unsigned processors;
	char url[300];
};

/* ---- the store --------------------------------------------------------------------- */

static bool open_backend(struct server *s, struct store_backend **out, struct err *err)
{
	const struct config *c = s->config;

	if (c->store.kind == STORE_MEM) {
		s->store_mem = store_mem_new();
		*out = store_mem_attach(s->store_mem, &s->clock, 0, NULL);
		return true;
	}
	return store_rocksdb_open(
		&(struct store_rocksdb_options){ .path = store_path(c, s->mem),
						 .create = true,
						 .cache_bytes = c->store.rocksdb_cache,
						 .log_bytes = c->store.rocksdb_write_buffer },
		out, err);
}

static bool open_cluster(struct server *s, struct err *err)
{
	const struct cluster_use use = {
		.serve = true,
		.create = true,
		.expiring_us = s->config->ttl.scan_us,
		.metrics = s->config->store.scylla.metrics_enabled ? s->metrics : NULL,
	};

	if (!cluster_store_open(s->config, &use, &s->clock, &s->rand, &s->cluster_store, err))
		return false;
	s->store = cluster_store_of(s->cluster_store);
	return true;
}

/* Of this process among all that write to the store. */
static unsigned instance(const struct server *s)
{
	return s->cluster_store ? cluster_store_instance(s->cluster_store) : 0;
}

static bool open_store(struct server *s, struct err *err)
{
	struct store_backend *backend;

	if (s->config->store.kind == STORE_SCYLLA)
		return open_cluster(s, err);
	return open_backend(s, &backend, err) &&
	       store_open(store_metered(backend, s->metrics),
			  &(struct store_options){ .instance = instance(s),
						   .clock = &s->clock,
						   .rand = &s->rand,
						   .expiring_us = s->config->ttl.scan_us,
						   .write_us = s->config->store.scylla.timeout_us },
			  &s->store, err);
}

/* ---- metrics -------------------------------------------------------------------------- */

static void note_guarded(void *ctx, struct slice cid, const uint32_t *peers, size_t n)
{
	held_back_note(((struct server *)ctx)->held_back, cid, peers, n);
}

static struct held_back_page list_held_back(void *ctx, struct slice after, size_t limit,
					    struct arena *mem)
{
	return held_back_list(((struct server *)ctx)->held_back, after, limit, mem);
}

static uint64_t tell_held_back(void *ctx)
{
	return count_held_back(&((struct server *)ctx)->counting);
}

/* The set is in memory, and each held-back CID enters it again within one guard window. */
static bool tell_complete(void *ctx)
{
	struct server *s = ctx;

	return clock_mono_us(&s->clock) - s->held_back_since >= s->policies.replan.guard.window_us;
}

static void refresh_gauges(void *ctx)
{
	count_copies(&((struct server *)ctx)->counting);
}

static void pin_changed(void *ctx, struct slice cid)
{
	struct server *s = ctx;

	count_event(&s->counting, EVENT_STATUS, cid);
	if (s->api)
		api_pin_changed(s->api, cid);
}

static void pin_expired(void *ctx, struct slice cid)
{
	count_event(&((struct server *)ctx)->counting, EVENT_TTL, cid);
}

static void finished(void *ctx, enum outcome_source source, bool desired, int64_t after_us)
{
	count_finished(&((struct server *)ctx)->counting, source, desired, after_us);
}

static void settled(void *ctx, bool desired, int64_t after_us)
{
	count_settled(&((struct server *)ctx)->counting, desired, after_us);
}

static void copies_changed(void *ctx, struct slice cid, const struct copy_counts *change)
{
	reconciler_note_copies(((struct server *)ctx)->reconciler, cid, change);
}

static void note_unplaced(void *ctx, struct slice cid, unsigned copies)
{
	unplaced_note(((struct server *)ctx)->unplaced, cid, copies);
}

static struct unplaced_seen tell_unplaced(void *ctx, size_t max, struct arena *mem)
{
	return unplaced_read(((struct server *)ctx)->unplaced, max, mem);
}

static void tell_spread(void *ctx, struct spread_counts *out)
{
	struct server *s = ctx;

	reconciler_count_cids(s->reconciler, out);
	bucket_events_read(s->bucket_events, out);
}

/* ---- roles ------------------------------------------------------------------------------ */

static struct replan_options replan_options(struct server *s)
{
	return (struct replan_options){
		.store = s->store,
		.bus = s->bus,
		.clock = &s->clock,
		.watch = s->watch,
		.reservations = s->reservations,
		.throttles = s->throttles,
		.tracer = s->tracer,
		.instance = instance(s),
		.policy = &s->policies.replan,
		.events = { .ctx = s,
			    .changed = pin_changed,
			    .expired = pin_expired,
			    .finished = finished,
			    .settled = settled,
			    .copies = copies_changed,
			    .unplaced = note_unplaced,
			    .guarded = note_guarded },
	};
}

/* All processors work for clients who wait for a reply. */
static bool requests_come_first(void *ctx)
{
	struct server *s = ctx;

	return atomic_load_explicit(&s->at_work, memory_order_relaxed) >= s->processors;
}

static void make_deciders(struct server *s)
{
	const struct config *c = s->config;
	const struct replan_options replan = replan_options(s);
	s->planner =
		planner_new(&(struct planner_options){ .replan = replan,
						       .poll_us = c->planner.poll_us,
						       .batch_max = (size_t)c->planner.batch });
	s->reconciler = reconciler_new(
		&(struct reconciler_options){ .replan = replan,
					      .peers_us = c->planner.peers_refresh_us,
					      .sweep_us = c->planner.sweep_us,
					      .pace_us = c->planner.pace_us,
					      .must_wait = requests_come_first,
					      .must_wait_ctx = s,
					      .sweep_max = SWEEP_CIDS,
					      .batch_max = (size_t)c->planner.batch });
	s->ttl = ttl_new(&(struct ttl_options){ .replan = replan,
						.scan_us = c->ttl.scan_us,
						.batch_max = (size_t)c->planner.batch });
}

static bool make_worker(struct server *s, struct err *err)
{
	const struct config *c = s->config;
	struct worker_node_options *nodes =
		arena_new_array(s->mem, struct worker_node_options, c->n_kubo);
	struct kubo *kubo;

	for (size_t i = 0; i < c->n_kubo; i++) {
		const struct config_kubo *k = &c->kubo[i];
		struct slice *tags = arena_new_array(s->mem, struct slice, k->tags.n);

		for (size_t t = 0; t < k->tags.n; t++)
			tags[t] = slice_str(k->tags.items[t]);
		nodes[i] = (struct worker_node_options){
			.kubo = { .url = k->url,
				  .auth = k->auth,
				  .secret = k->secret,
				  .ca_file = k->ca_file },
			.zone = slice_str(k->zone ? k->zone : ""),
			.tags = { .at = tags, .n = k->tags.n },
		};
	}
	s->cluster = cluster_new(s->store, &s->clock, s->watch, instance(s));
	if (s->cluster_store)
		cluster_look_elsewhere(s->cluster, cluster_store_look, s->cluster_store);
	if (!kubo_curl_new(&s->clock, &kubo, err))
		return false;
	kubo_set_tracer(kubo, s->tracer);
	return worker_new(&(struct worker_options){ .kubo = kubo,
						    .cluster = s->cluster,
						    .bus = s->bus,
						    .clock = &s->clock,
						    .rand = &s->rand,
						    .store_id = store_id(s->store),
						    .policy = &s->policies.worker,
						    .nodes = nodes,
						    .n_nodes = (unsigned)c->n_kubo },
			  &s->worker, err);
}

static bool step_planner(void *role, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return planner_step(role, due_us, err);
}

static bool step_reconciler(void *role, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return reconciler_step(role, due_us, err);
}

static bool step_ttl(void *role, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return ttl_step(role, due_us, err);
}

static bool step_billing(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	struct server *s = ctx;

	*due_us = clock_mono_us(&s->clock) + US_PER_H;
	return invoices_close_months(&(struct documents){ s->store, &s->clock }, err);
}

static bool step_worker(void *ctx, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct server *s = ctx;
	bool ok = worker_step(s->worker, until_us, due_us, err);

	if (!ok)
		count_worker_failed(&s->counting, err);
	return ok;
}

static void knock_worker(void *ctx)
{
	worker_knock(((struct server *)ctx)->worker);
}

static bool start_thread(struct server *s, const char *name, void *role,
			 bool (*step)(void *, int64_t, int64_t *, struct err *),
			 void (*knock)(void *), struct role_thread **out, struct err *err)
{
	/* What the planner does not begin the others need not go on with. */
	bool (*must_wait)(void *) = role == s->planner ? requests_come_first : NULL;

	return role_thread_start(&(struct role_thread_options){ .name = name,
								.role = role,
								.step = step,
								.knock = knock,
								.must_wait = must_wait,
								.must_wait_ctx = s,
								.clock = &s->clock },
				 out, err);
}

static bool start_roles(struct server *s, struct err *err)
{
	return start_thread(s, "planner", s->planner, step_planner, NULL, &s->planner_thread,
			    err) &&
	       bus_subscribe(s->bus, BUS_PIN_REQUEST, 0, role_thread_knock, s->planner_thread,
			     err) &&
	       start_thread(s, "reconciler", s->reconciler, step_reconciler, NULL,
			    &s->reconciler_thread, err) &&
	       bus_subscribe(s->bus, BUS_PIN_STATUS, 0, role_thread_knock, s->reconciler_thread,
			     err) &&
	       start_thread(s, "ttl", s->ttl, step_ttl, NULL, &s->ttl_thread, err) &&
	       start_thread(s, "billing", s, step_billing, NULL, &s->billing_thread, err) &&
	       start_thread(s, "worker", s, step_worker, knock_worker, &s->worker_thread, err);
}

/* ---- the listener -------------------------------------------------------------------------- */

#define CLUSTER_THREADS 64

/* As many as can run, and some for those who wait for the disk; more only take turns.  On a cluster
 * nearly all of a handler's time is waiting. */
static unsigned handler_threads(const struct server *s)
{
	unsigned n = s->processors + 2;

	if (s->config->store.kind == STORE_SCYLLA)
		return n > CLUSTER_THREADS ? n : CLUSTER_THREADS;
	return n > 4 ? n : 4;
}

/* With the limits and the certificate of the main listener, whose options `o` holds. */
static bool listen_ipfs_cluster(struct server *s, struct http_server_options o, struct err *err)
{
	const struct config *c = s->config;

	if (!*c->ipfs_cluster.listen)
		return !*c->ipfs_cluster.anonymous_owner ||
		       err_set(err, ERR_INVALID,
			       "ipfs_cluster.anonymous_owner needs ipfs_cluster.listen");
	api_ipfs_cluster_app(s->api, &o.app);
	if (!listen_address(c->ipfs_cluster.listen, s->mem, &o.host, &o.port, err) ||
	    !http_server_start(&o, &s->ipfs_cluster_http, err))
		return err_wrap(err, "ipfs_cluster.listen %s", c->ipfs_cluster.listen);
	log_info("serving the ipfs-cluster API on %s port %u", o.host,
		 http_server_port(s->ipfs_cluster_http));
	return true;
}

static bool is_ready(void *ctx)
{
	struct store_counters counters;

	store_counters(((struct server *)ctx)->store, &counters);
	return !counters.read_only;
}

static struct http_app main_app(struct server *s)
{
	struct http_app rest;

	api_app(s->api, &rest);
	grpc_server_init(&s->grpc, &rest);
	s->grpc.ready = is_ready;
	s->grpc.ready_ctx = s;
	gateway_add_services(&s->grpc);
	grpc_server_add(&s->grpc, auth_service_methods(&s->identity.service));
	return grpc_server_app(&s->grpc);
}

static bool listen_http(struct server *s, struct err *err)
{
	const struct config *c = s->config;
	struct http_server_options o = {
		.loops = (unsigned)c->http.loops,
		.workers = c->http.workers > 0 ? (unsigned)c->http.workers : handler_threads(s),
		.at_work = &s->at_work,
		.backlog = (unsigned)c->http.backlog,
		.tls_cert = *c->tls.cert_file ? c->tls.cert_file : NULL,
		.tls_key = *c->tls.key_file ? c->tls.key_file : NULL,
		.tls_client_ca = *c->tls.client_ca_file ? c->tls.client_ca_file : NULL,
		.max_head = (uint32_t)c->http.max_head,
		.max_body = c->http.max_body,
		.max_buffered = c->http.max_buffered,
		.max_unsent = c->http.max_unsent,
		.max_pipelined = c->http.max_pipelined,
		.max_connections = (unsigned)c->http.max_connections,
		.max_per_address = (unsigned)c->http.max_per_address,
		.spare_loopback = true,
		.max_queued = (unsigned)c->http.max_queued,
		.head_ms = (unsigned)(c->http.head_us / US_PER_MS),
		.body_ms = (unsigned)(c->http.body_us / US_PER_MS),
		.idle_ms = (unsigned)(c->http.idle_us / US_PER_MS),
		.write_ms = (unsigned)(c->http.write_us / US_PER_MS),
		.queue_ms = (unsigned)(c->http.queue_us / US_PER_MS),
		.min_rate = (uint32_t)c->http.min_rate,
	};

	if (!listen_address(c->listen, s->mem, &o.host, &o.port, err))
		return false;
	o.app = main_app(s);
	if (!http_server_start(&o, &s->http, err))
		return err_wrap(err, "cannot listen on %s (choose another address with --listen)",
				c->listen);
	atomic_store(&s->counting.http, s->http);
	snprintf(s->url, sizeof(s->url), strchr(o.host, ':') ? "%s://[%s]:%u" : "%s://%s:%u",
		 o.tls_cert ? "https" : "http", o.host, http_server_port(s->http));
	return listen_ipfs_cluster(s, o, err);
}

static bool order_rebalance(void *ctx, bool dry_run, bool force, int64_t for_us,
			    struct rebalance_preview *out, struct err *err)
{
	struct server *s = ctx;
	struct replan_options options = replan_options(s);

	if (dry_run)
		return reconciler_preview(&options, for_us, out, err);
	if (!reconciler_order_sweep(s->reconciler, true, force, err))
		return false;
	role_thread_knock(s->reconciler_thread);
	return true;
}

static bool order_release(void *ctx, struct err *err)
{
	struct server *s = ctx;

	if (!reconciler_order_sweep(s->reconciler, false, true, err))
		return false;
	role_thread_knock(s->reconciler_thread);
	return true;
}

static bool order_verify(void *ctx, uint32_t peer_no)
{
	return worker_order_verify(((struct server *)ctx)->worker, peer_no);
}

static bool tell_shortage(void *ctx, const struct cid_view *view, const struct ulid *id,
			  struct arena *mem, struct shortage *out, struct err *err)
{
	const struct replan_options options = replan_options(ctx);

	return shortage_find(&options, view, id, mem, out, err);
}

static enum worker_gc order_gc(void *ctx, uint32_t peer_no)
{
	return worker_order_gc(((struct server *)ctx)->worker, peer_no);
}

static bool tell_node(void *ctx, uint32_t peer_no, struct worker_node *out)
{
	return worker_node_of(((struct server *)ctx)->worker, peer_no, out);
}

static bool tell_node_at(void *ctx, unsigned i, struct worker_node *out)
{
	return worker_node_at(((struct server *)ctx)->worker, i, out);
}

static bool tell_progress(void *ctx, uint32_t peer_no, struct slice cid, struct kubo_progress *out)
{
	return worker_progress(((struct server *)ctx)->worker, peer_no, cid, out);
}

static bool lend_node(void *ctx, uint32_t peer_no, struct worker_loan *out)
{
	return worker_lend(((struct server *)ctx)->worker, peer_no, out);
}

static bool make_client(void *ctx, uint32_t peer_no, struct kubo **out, struct err *err)
{
	struct server *s = ctx;
	struct kubo_node node;

	*out = NULL;
	return !worker_kubo_of(s->worker, peer_no, &node) ||
	       node_client_new(&s->clock, &node, out, err);
}

/* Leaves all URLs that were added for a peer `but` one: where it answered last, and where it
 * answered before it moved. */
static bool leave_urls(struct server *s, const struct peer_row *peer, struct slice but,
		       struct arena *mem, struct err *err)
{
	struct slice url = arena_copy(mem, peer->url);
	struct worker_node node;
	unsigned i = 0;

	for (;;) {
		bool dropped = false;

		if (!slice_eq(url, but) &&
		    !added_nodes_drop(s->store, url, peer, mem, &dropped, err))
			return false;
		if (dropped)
			worker_drop_node(s->worker, url);
		do {
			if (!worker_node_at(s->worker, i++, &node))
				return true;
		} while (!slice_eq_str(peer->peer_id, node.peer_id));
		url = arena_copy(mem, slice_str(node.url));
	}
}

static bool leave_peer(void *ctx, const struct peer_row *peer, struct arena *mem, struct err *err)
{
	return leave_urls(ctx, peer, (struct slice){ 0 }, mem, err);
}

static bool leave_url(void *ctx, struct slice url, struct arena *mem, bool *dropped,
		      struct err *err)
{
	const struct peer_row nobody = { .last_seen = INT64_MAX };
	struct server *s = ctx;

	if (!added_nodes_drop(s->store, url, &nobody, mem, dropped, err))
		return false;
	if (*dropped)
		worker_drop_node(s->worker, url);
	return true;
}

/* It was added where it is now: one URL of a peer is enough, and the newest is right. */
static bool move_to(struct server *s, struct slice peer_id, struct slice url, struct arena *mem,
		    struct err *err)
{
	struct peer_row *rows;
	size_t n;

	if (!store_peers(s->store, mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (slice_eq(rows[i].peer_id, peer_id))
			return leave_urls(s, &rows[i], url, mem, err);
	return true;
}

/* Which peer it is says nothing: one that moved is driven at its old URL yet, where nobody answers.
 * Of two URLs of one Kubo the worker takes one that does. */
static bool driven(struct server *s, struct slice url)
{
	struct worker_node node;

	for (unsigned i = 0; worker_node_at(s->worker, i, &node); i++)
		if (slice_eq_str(url, node.url))
			return true;
	return false;
}

static struct kubo_node added_node(struct server *s, struct slice url, struct arena *mem)
{
	const struct config_kubo *k = &s->config->added_kubo;

	return (struct kubo_node){
		.url = arena_printf(mem, "%.*s", SLICE_FMT(url)),
		.auth = k->auth,
		.secret = k->secret,
		.ca_file = k->ca_file,
	};
}

static bool add_peer(void *ctx, struct slice url, struct arena *mem, struct slice *peer_id,
		     struct err *err)
{
	struct server *s = ctx;
	const struct worker_node_options node = { .kubo = added_node(s, url, mem) };

	if (!added_node_ask(&s->clock, &node.kubo, s->config->worker.heartbeat_timeout_us,
			    !s->policies.worker.take_adopted, mem, peer_id, err))
		return false;
	if (!driven(s, url)) {
		if (!added_nodes_keep(s->store, url, mem, err))
			return false;
		worker_add_node(s->worker, &node);
	}
	return move_to(s, *peer_id, url, mem, err);
}

/* Nodes that were added before the restart. */
static bool drive_added(struct server *s, struct err *err)
{
	struct slice_list added;

	if (!added_nodes_load(s->store, s->mem, &added, err))
		return false;
	for (size_t i = 0; i < added.n; i++)
		worker_add_node(s->worker, &(struct worker_node_options){
						   .kubo = added_node(s, added.at[i], s->mem) });
	return true;
}

static void requests_changed(void *ctx, struct slice cid)
{
	api_pin_changed(((struct server *)ctx)->api, cid);
}

static bool make_api(struct server *s, struct err *err)
{
	const struct config *c = s->config;
	/* In a cluster too: one server at a time has the place that this one has got. */
	const int64_t sole_since_us = clock_wall_us(&s->clock);
	const struct owner_bounds bounds = {
		.max_pins = (uint64_t)c->owner.quota_pins,
		.max_bytes = c->owner.quota_bytes,
		.max_requests_per_s = (uint32_t)c->owner.requests_per_second,
		.max_fetches = (uint32_t)c->owner.concurrent_fetches,
	};

	if (!identity_start(&s->identity,
			    &(struct identity_options){ c, s->store, &s->clock, &s->rand,
							s->metrics },
			    err))
		return false;
	s->pins = pins_new(&(struct pins_options){ .store = s->store,
						   .bus = s->bus,
						   .clock = &s->clock,
						   .instance = instance(s),
						   .expiring_us = c->ttl.scan_us,
						   .sole_since_us = sole_since_us,
						   .rf_min = (int32_t)c->owner.rf_min,
						   .rf_max = (int32_t)c->owner.rf_max,
						   .bounds = bounds,
						   .changed = requests_changed,
						   .changed_ctx = s });
	s->api = api_new(&(struct api_options){ .store = s->store,
						.pins = s->pins,
						.keys = s->identity.keys,
						.access = s->identity.access,
						.audit = s->identity.audit,
						.proxies = s->identity.proxies,
						.n_proxies = c->auth.trusted_proxies.n,
						.hide_node_usage = c->auth.hide_node_usage,
						.clock = &s->clock,
						.instance = instance(s),
						.sole_since_us = sole_since_us,
						.peer_up_us = c->peer.suspect_us,
						.metrics = s->metrics,
						.slo = s->counting.slo,
						.tracer = s->tracer,
						.origin_nets = s->policies.worker.origin_nets,
						.n_origin_nets = s->policies.worker.n_origin_nets,
						.takes_adopted = s->policies.worker.take_adopted,
						.max_upload = c->upload.max_size,
						.anonymous_owner = c->ipfs_cluster.anonymous_owner,
						.add_peer = add_peer,
						.leave_peer = leave_peer,
						.leave_url = leave_url,
						.add_peer_ctx = s,
						.orders = { .ctx = s,
							    .rebalance = order_rebalance,
							    .collect = order_gc,
							    .refresh_gauges = refresh_gauges,
							    .node = tell_node,
							    .node_at = tell_node_at,
							    .progress = tell_progress,
							    .kubo = make_client,
							    .lend = lend_node,
							    .shortage = tell_shortage,
							    .held_back = tell_held_back,
							    .list_held_back = list_held_back,
							    .held_back_complete = tell_complete,
							    .release = order_release,
							    .verify = order_verify,
							    .unplaced = tell_unplaced,
							    .spread = tell_spread } });
	return true;
}

/* ---- all of it ------------------------------------------------------------------------------- */

/* OTEL_* variables are often set for a whole host or cluster, so a value that Pinfold does not
 * support turns tracing off instead of preventing the start. */
static bool start_tracing(struct server *s, struct err *err)
{
	struct trace_config config;
	struct err why;

	if (!trace_config_read((const char *const *)environ, s->mem, &config, &why)) {
		log_err(LOG_ERROR, &why, "tracing is disabled");
		return true;
	}
	if (config.url)
		log_info("tracing is enabled with a sampling ratio of %g", config.sampler.ratio);
	return tracer_start(&config, s->metrics, &s->tracer, err);
}

static bool build(struct server *s, struct err *err)
{
	const struct config *c = s->config;

	if (!start_tracing(s, err) || !open_store(s, err) ||
	    !policies_read(c, s->mem, &s->policies, err))
		return false;
	if (!usage_open(&(struct documents){ s->store, &s->clock }, err))
		log_err(LOG_WARN, err,
			"cannot record opening balances; the next start tries again");
	s->bus = bus_local_new(&(struct bus_local_options){ .queue_max = (size_t)c->bus.queue_max,
							    .published = count_published,
							    .ctx = &s->counting });
	s->held_back = held_back_new();
	s->held_back_since = clock_mono_us(&s->clock);
	s->unplaced = unplaced_new();
	s->bucket_events = bucket_events_new(&s->clock);
	s->counting.bucket_events = s->bucket_events;
	s->counting.unplaced = s->unplaced;
	s->counting.metrics = s->metrics;
	s->counting.slo = slo_tracker_new(s->metrics, &s->clock);
	s->counting.clock = &s->clock;
	s->counting.store = s->store;
	s->counting.bus = s->bus;
	s->counting.held_back = s->held_back;
	s->watch = peer_watch_new(&s->policies.health, &s->clock);
	s->reservations = reservations_new(s->store, &s->clock);
	s->throttles = throttles_new(s->store, &s->clock);
	if (!make_api(s, err))
		return false;
	make_deciders(s);
	if (!make_worker(s, err))
		return false;
	s->counting.worker = s->worker;
	s->counting.reconciler = s->reconciler;
	s->counting.keys = s->identity.keys;
	return counting_start(&s->counting, err) && drive_added(s, err) && start_roles(s, err) &&
	       listen_http(s, err);
}

bool server_start(const struct config *config, struct server **out, struct err *err)
{
	struct server *s = xcalloc(1, sizeof(*s));

	s->config = config;
	s->processors = (unsigned)sysconf(_SC_NPROCESSORS_ONLN);
	s->mem = arena_new();
	s->metrics = metrics_new();
	clock_init_system(&s->clock);
	rand_init_system(&s->rand);
	if (!build(s, err)) {
		server_free(s);
		return false;
	}
	*out = s;
	return true;
}

const char *server_url(const struct server *server)
{
	return server->url;
}

bool server_drain(struct server *server)
{
	int64_t end = clock_mono_us(&server->clock) + server->config->http.drain_us, left;
	bool whole = http_server_drain(server->http,
				       (unsigned)(server->config->http.drain_us / US_PER_MS));

	if (!server->ipfs_cluster_http)
		return whole;
	left = end - clock_mono_us(&server->clock);
	return http_server_drain(server->ipfs_cluster_http,
				 left > 0 ? (unsigned)(left / US_PER_MS) : 0) &&
	       whole;
}

bool server_reload(struct server *server, struct err *err)
{
	return !*server->config->tls.cert_file ||
	       (http_server_reload_tls(server->http, err) &&
		(!server->ipfs_cluster_http ||
		 http_server_reload_tls(server->ipfs_cluster_http, err)));
}

/* Whoever was told of messages of `topic` is not told any more, and may be freed. */
static void end_notice(struct server *s, enum bus_topic topic)
{
	struct err err;

	if (s->bus && !bus_subscribe(s->bus, topic, 0, NULL, NULL, &err))
		log_err(LOG_WARN, &err, "cannot unsubscribe from the bus");
}

void server_free(struct server *s)
{
	if (!s)
		return;
	http_server_free(s->ipfs_cluster_http);
	http_server_free(s->http);
	end_notice(s, BUS_PIN_REQUEST); /* a write that becomes durable late still tells the bus */
	end_notice(s, BUS_PIN_STATUS);
	counting_stop(&s->counting);
	role_thread_stop(s->worker_thread);
	role_thread_stop(s->billing_thread);
	role_thread_stop(s->ttl_thread);
	role_thread_stop(s->reconciler_thread);
	role_thread_stop(s->planner_thread);
	worker_free(s->worker);
	cluster_free(s->cluster);
	ttl_free(s->ttl);
	held_back_free(s->held_back);
	unplaced_free(s->unplaced);
	reconciler_free(s->reconciler);
	planner_free(s->planner);
	peer_watch_free(s->watch);
	reservations_free(s->reservations);
	throttles_free(s->throttles);
	api_free(s->api);
	pins_free(s->pins);
	identity_stop(&s->identity);
	/* The store calls back to the bus when writes are durable: it goes first. */
	if (s->cluster_store)
		cluster_store_close(s->cluster_store);
	else
		store_close(s->store);
	store_mem_free(s->store_mem);
	bus_close(s->bus);
	bucket_events_free(s->bucket_events);
	slo_tracker_free(s->counting.slo);
	tracer_stop(s->tracer);
	metrics_free(s->metrics);
	arena_free(s->mem);
	xfree(s);
}
