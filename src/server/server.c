#include "server/server.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/sender.h"
#include "base/alloc.h"
#include "base/dir.h"
#include "base/log.h"
#include "base/metrics.h"
#include "bus/local/bus_local.h"
#include "config/config_gateway.h"
#include "config/config_nats.h"
#include "config/scylla_hosts.h"
#include "content/denied_blocks.h"
#include "nodes/local.h"
#include "nodes/pool.h"
#include "remote/hub/remote_nodes.h"
#include "server/process.h"
#include "server/runtime/restore_marker.h"
#include "server/tracing_env.h"
#include "service/billing/accounts.h"
#include "service/billing/usage.h"
#include "service/recovery.h"
#include "service/removals.h"
#include "store/metered.h"
#include "store/rocksdb/store_rocksdb.h"

/* ---- the store --------------------------------------------------------------------- */

static bool open_backend(struct server *s, struct store_backend **out, struct err *err)
{
	const struct config *c = s->config;

	if (c->store.kind == STORE_MEM) {
		s->store_mem = store_mem_new();
		*out = store_mem_attach(s->store_mem, &s->clock, 0, NULL);
		return true;
	}
	return restore_marker_check(store_path(c, s->mem), err) &&
	       store_rocksdb_open(
		       &(struct store_rocksdb_options){ .path = store_path(c, s->mem),
							.create = true,
							.cache_bytes = c->store.rocksdb_cache,
							.log_bytes =
								c->store.rocksdb_write_buffer },
		       out, err);
}

static bool open_cluster(struct server *s, struct err *err)
{
	const struct cluster_use use = {
		.serve = true,
		.shared = s->clustered,
		.create = true,
		.expiring_us = s->config->ttl.scan_us,
		.metrics = s->config->store.scylla.metrics_enabled ? s->metrics : NULL,
		.readiness = &s->readiness,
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

static bool check_directory(struct server *s, struct err *err)
{
	const char *path = store_path(s->config, s->mem);
	uint64_t identity;

	if (!dir_identity(path, &identity))
		return err_set(err, ERR_UNAVAILABLE, "cannot examine %s: %s", path,
			       strerror(errno));
	return recovery_see_directory(&(struct documents){ .store = s->store, .clock = &s->clock },
				      identity, err);
}

static bool open_store(struct server *s, struct err *err)
{
	struct store_backend *backend;

	if (s->config->store.kind == STORE_SCYLLA)
		return open_cluster(s, err);
	if (scylla_hosts_are_unused(s->config))
		log_warn(SCYLLA_HOSTS_UNUSED);
	if (!open_backend(s, &backend, err))
		return false;
	if (s->config->store.kind == STORE_ROCKSDB)
		backup_sender_clean(store_path(s->config, s->mem));
	return store_open(store_metered(backend, s->metrics),
			  &(struct store_options){ .instance = instance(s),
						   .clock = &s->clock,
						   .rand = &s->rand,
						   .expiring_us = s->config->ttl.scan_us,
						   .write_us = s->config->store.scylla.timeout_us },
			  &s->store, err) &&
	       (s->config->store.kind != STORE_ROCKSDB || check_directory(s, err));
}

/* ---- metrics -------------------------------------------------------------------------- */

static void note_guarded(void *ctx, struct slice cid, const uint32_t *peers, size_t n)
{
	held_back_note(((struct server *)ctx)->held_back, cid, peers, n);
}

static void refresh_gauges(void *ctx)
{
	count_copies(&((struct server *)ctx)->counting);
}

static void pin_changed(void *ctx, struct slice cid)
{
	struct server *s = ctx;

	count_event(&s->counting, EVENT_STATUS, cid);
	transfers_note_change(s->transfers, cid);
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

static void copies_changed(void *ctx, struct slice cid, const struct copy_counts *change,
			   const struct copy_tally *result)
{
	reconciler_note_copies(((struct server *)ctx)->reconciler, cid, change, result);
}

static void note_waiting(void *ctx, struct slice cid, const struct wanted_request *requests,
			 size_t n)
{
	transfers_note_waiting(((struct server *)ctx)->transfers, cid, requests, n);
}

static void note_unplaced(void *ctx, struct slice cid, unsigned copies)
{
	unplaced_note(((struct server *)ctx)->unplaced, cid, copies);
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
		.views = s->node_views,
		.tracer = s->tracer,
		.instance = instance(s),
		.policy = &s->policies.replan,
		.shards = membership_shards(s),
		.events = { .ctx = s,
			    .changed = pin_changed,
			    .expired = pin_expired,
			    .finished = finished,
			    .settled = settled,
			    .copies = copies_changed,
			    .unplaced = note_unplaced,
			    .waiting = note_waiting,
			    .guarded = note_guarded },
	};
}

/* On a cluster store the handlers mostly wait for the network. */
bool requests_come_first(void *server)
{
	struct server *s = server;

	return store_is_atomic(s->store) &&
	       atomic_load_explicit(&s->at_work, memory_order_relaxed) >= s->processors;
}

static void stir_ttl(void *server)
{
	struct server *s = server;

	if (ttl_stir(s->ttl))
		role_thread_knock(s->ttl_thread);
}

static void make_deciders(struct server *s)
{
	const struct config *c = s->config;
	const struct replan_options replan = replan_options(s);

	store_remember_changes(s->store);
	lanes_make(s,
		   &(struct planner_options){ .replan = replan,
					      .poll_us = c->planner.poll_us,
					      .polls_less_when_idle = c->planner.poll_is_default,
					      .stir = store_is_atomic(s->store) ? NULL : stir_ttl,
					      .stir_ctx = s,
					      .shards = replan.shards,
					      .batch_max = (size_t)c->planner.batch });
	s->reconciler = reconciler_new(
		&(struct reconciler_options){ .replan = replan,
					      .unplaced = s->unplaced,
					      .peers_us = c->planner.peers_refresh_us,
					      .sweep_us = c->planner.sweep_us,
					      .pace_us = c->planner.pace_us,
					      .must_wait = requests_come_first,
					      .must_wait_ctx = s,
					      .lanes = s->n_lanes,
					      .wake_lanes = lanes_wake_reports,
					      .wake_lanes_ctx = s,
					      .sweep_max = SWEEP_CIDS,
					      .budget = (uint64_t)c->planner.sweep_budget,
					      .index_share = (unsigned)c->planner.index_share,
					      .batch_max = (size_t)c->planner.batch });
	s->ttl = ttl_new(&(struct ttl_options){ .replan = replan,
						.scan_us = c->ttl.scan_us,
						.is_stirred = !store_is_atomic(s->store),
						.shards = replan.shards,
						.batch_max = (size_t)c->planner.batch });
}

static bool step_reconciler(void *role, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return reconciler_step(role, due_us, err);
}

static bool step_ttl(void *role, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return ttl_step(role, due_us, err);
}

static bool step_worker(void *ctx, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct server *s = ctx;
	bool ok;

	if (!s->clustered)
		peer_watch_worked(s->watch);
	ok = worker_step(s->worker, until_us, due_us, err);
	if (!ok)
		count_worker_failed(&s->counting, err);
	return ok;
}

static bool step_peers(void *store, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return store_refresh_peers(store, due_us, err);
}

static bool step_fleet(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err UNUSED)
{
	struct server *s = ctx;

	fleet_tick(hub_fleet(s->hub));
	hub_renew_holds(s->hub);
	*due_us = clock_mono_us(&s->clock) + US_PER_S;
	return true;
}

static void knock_worker(void *ctx)
{
	worker_knock(((struct server *)ctx)->worker);
}

static bool start_thread(struct server *s, const char *name, void *role,
			 bool (*step)(void *, int64_t, int64_t *, struct err *),
			 void (*knock)(void *), struct role_thread **out, struct err *err)
{
	return role_thread_start(
		&(struct role_thread_options){ .name = name,
					       .role = role,
					       .step = step,
					       .knock = knock,
					       .clock = &s->clock,
					       .jobs = store_jobs(s->store),
					       .is_urgent = !store_is_atomic(s->store) },
		out, err);
}

static bool has_unasked_node(struct worker *worker)
{
	struct worker_node node;

	for (unsigned i = 0; worker_node_at(worker, i, &node); i++)
		if (node.state == NODE_UNKNOWN || (node.state == NODE_UP && !node.has_read_claim))
			return true;
	return false;
}

/* A download fails until the worker knows which node is which, and no pin should expire before the claims have shown
 * whether the store went back.  A node that hangs is not awaited. */
static bool start_worker(struct server *s, struct err *err)
{
	const int64_t end = clock_mono_us(&s->clock) + 2 * US_PER_S;

	if (!start_thread(s, "worker", s, step_worker, knock_worker, &s->worker_thread, err))
		return false;
	while (has_unasked_node(s->worker) && clock_mono_us(&s->clock) < end)
		usleep(2 * US_PER_MS);
	return true;
}

static bool start_roles(struct server *s, struct err *err)
{
	return (!s->worker || start_worker(s, err)) &&
	       start_thread(s, "ttl", s->ttl, step_ttl, NULL, &s->ttl_thread, err) &&
	       lanes_start(s, err) && backlog_thread_start(s, err) &&
	       start_thread(s, "reconciler", s->reconciler, step_reconciler, NULL,
			    &s->reconciler_thread, err) &&
	       start_thread(s, "fleet", s, step_fleet, NULL, &s->fleet_thread, err) &&
	       (store_is_atomic(s->store) ||
		start_thread(s, "nodes", s->store, step_peers, NULL, &s->peers_thread, err));
}

/* ---- the API ---- */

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

static bool order_sweep(void *ctx, enum sweep_order order, struct err *err)
{
	struct server *s = ctx;

	if (order == SWEEP_RESUME
		    ? !reconciler_resume(s->reconciler, err)
		    : !reconciler_order_sweep(s->reconciler, false, order == SWEEP_RELEASE, err))
		return false;
	role_thread_knock(s->reconciler_thread);
	return true;
}

static bool note_import(void *ctx, struct err *err)
{
	return reconciler_note_import(((struct server *)ctx)->reconciler, err);
}

static bool tell_shortage(void *ctx, const struct cid_view *view, const struct ulid *id,
			  struct arena *mem, struct shortage *out, struct err *err)
{
	const struct replan_options options = replan_options(ctx);

	return shortage_find(&options, view, id, mem, out, err);
}

static void requests_changed(void *ctx, struct slice cid)
{
	struct server *s = ctx;

	transfers_note_change(s->transfers, cid);
	api_pin_changed(s->api, cid);
}

static bool in_debt(void *ctx, struct slice owner, bool *out, struct err *err)
{
	struct server *s = ctx;

	return accounts_restricted(s->accounts, &(struct documents){ s->store, &s->clock }, owner,
				   out, err);
}

static void invoice_changed(void *ctx, const struct invoice *invoice)
{
	billing_invoice_changed(((struct server *)ctx)->billing, invoice);
}

static void webhooks_queued(void *ctx, struct slice owner)
{
	billing_webhooks_queued(((struct server *)ctx)->billing, owner);
}

static void follow_changed(void *ctx)
{
	follow_threads_knock(((struct server *)ctx)->follows);
}

static bool start_billing(struct server *s, struct err *err)
{
	return billing_threads_start(&(struct billing_threads_options){ s->config,
									{ s->store, &s->clock },
									s->pins,
									s->config->billing.embedded,
									&s->identity,
									s->metrics },
				     &s->billing, err);
}

static struct proxy_rules proxies_of(const struct server *s)
{
	return (struct proxy_rules){ s->identity.proxies, s->config->auth.trusted_proxies.n,
				     (enum proxy_header)s->config->auth.proxy_header };
}

#define WAITING_PER_OWNER 256 /* downloads, or gateway requests of a client */

static bool record_gateway(struct server *s, struct gateway_gaps *out, struct err *err)
{
	const struct gateway_start start = {
		.listens = *s->config->gateway.listen != '\0',
		.has_public_url = *s->config->gateway.public_url != '\0',
		.has_peers = s->clustered,
		.now_us = clock_wall_us(&s->clock),
	};

	return gateway_gaps_record_start(
		&(struct documents){ .store = s->store, .clock = &s->clock }, start, out, err);
}

static void make_api(struct server *s, const struct gateway_gaps *gateway_gaps)
{
	const struct config *c = s->config;
	/* `pinfold up` holds the leader lease alone, on any store. */
	const int64_t sole_since_us = s->clustered ? 0 : clock_wall_us(&s->clock);
	const struct owner_bounds bounds = {
		.max_pins = (uint64_t)c->owner.quota_pins,
		.max_bytes = c->owner.quota_bytes,
		.max_requests_per_s = (uint32_t)c->owner.requests_per_second,
		.max_fetches = (uint32_t)c->owner.concurrent_fetches,
	};
	struct api_options api;

	s->accounts = cache_new(&s->clock);
	s->traffic = traffic_meter_new((struct documents){ .store = s->store, .clock = &s->clock },
				       (int64_t)c->owner.max_traffic);
	s->leftovers = leftovers_new(&(struct documents){ s->store, &s->clock });
	s->pins = pins_new(
		&(struct pins_options){ .store = s->store,
					.bus = s->bus,
					.clock = &s->clock,
					.instance = instance(s),
					.expiring_us = c->ttl.scan_us,
					.sole_since_us = sole_since_us,
					.shared = s->clustered,
					.rf_min = (int32_t)c->owner.rf_min,
					.rf_max = (int32_t)c->owner.rf_max,
					.gateway_off = c->gateway.by_default == GATEWAY_OFF,
					.gateway_gaps = *gateway_gaps,
					.bounds = bounds,
					.changed = requests_changed,
					.changed_ctx = s,
					.in_debt = in_debt,
					.in_debt_ctx = s,
					.clock_lag = timekeeper_lag,
					.clock_lag_ctx = s->timekeeper,
					.leftovers = s->leftovers,
					.max_leftover = c->owner.max_leftover });
	api = (struct api_options){
		.store = s->store,
		.pins = s->pins,
		.keys = s->identity.keys,
		.access = s->identity.access,
		.audit = s->identity.audit,
		.proxies = proxies_of(s),
		.traffic = s->traffic,
		.hide_node_usage = c->auth.hide_node_usage,
		.clock = &s->clock,
		.instance = instance(s),
		.sole_since_us = sole_since_us,
		.peer_up_us = c->peer.suspect_us,
		.peer_watch = s->watch,
		.reservations = s->reservations,
		.calls_per_owner = listeners_calls_per_owner(s),
		.readiness = &s->readiness,
		.closed = &s->closed,
		.metrics = s->metrics,
		.slo = s->counting.slo,
		.tracer = s->tracer,
		.origin_nets = s->policies.worker.origin_nets,
		.n_origin_nets = s->policies.worker.n_origin_nets,
		.webhook_destinations = s->identity.webhook_destinations,
		.takes_adopted = s->policies.worker.take_adopted,
		.store_dir = c->store.kind == STORE_ROCKSDB ? store_path(c, s->mem) : NULL,
		.max_upload = c->upload.max_size,
		.upload_profile = (enum import_profile)c->upload.profile,
		.upload_slots = { .held = (unsigned)c->upload.max_concurrent,
				  .held_per_owner = (unsigned)c->upload.max_per_owner,
				  .waiting_per_owner = (unsigned)c->upload.max_queued,
				  .lends = c->upload.lends_slots },
		.keep_free_bytes = c->planner.keep_free,
		.keep_removed_us = c->owner.keep_removed_us,
		.offsite = offsite_place(c),
		.has_backup_key = *c->offsite.backup_key != '\0',
		.upload_wait_us = c->upload.queue_us,
		.download_slots = { (unsigned)c->download.max_concurrent,
				    (unsigned)c->download.max_per_owner, WAITING_PER_OWNER },
		.gateway = { .domain = c->gateway.domain,
			     .public_url = config_gateway_link_url(c, s->mem),
			     .redirects_only_pages = c->gateway.has_default_domain,
			     .slots = { (unsigned)c->gateway.max_concurrent,
					(unsigned)c->gateway.max_per_client, WAITING_PER_OWNER },
			     .cache_bytes = (size_t)c->gateway.cache,
			     .requests_per_s = (uint32_t)c->gateway.requests_per_second,
			     .listens = *c->gateway.listen != '\0',
			     .serves_stored = c->gateway.serve == GATEWAY_SERVES_STORED,
			     .forwarded_host = c->gateway.forwarded_host },
		.checkup = node_threads_policy(c),
		.anonymous_owner = c->ipfs_cluster.anonymous_owner,
		.users = c->ipfs_cluster.users.items,
		.n_users = c->ipfs_cluster.users.n,
		.users_owner = c->ipfs_cluster.users_owner,
		.events = s->events,
		.billing = { &c->billing.settings, s, invoice_changed, webhooks_queued },
		.follows = { (size_t)c->owner.max_follows, c->follows.min_interval_us,
			     follow_changed, s },
		.add_peer_ctx = s,
		.orders = { .ctx = s,
			    .rebalance = order_rebalance,
			    .refresh_gauges = refresh_gauges,
			    .shortage = tell_shortage,
			    .sweep = order_sweep,
			    .note_import = note_import,
			    .members = membership_view,
			    .system = system_view_read }
	};
	nodes_offer(s, &api);
	s->denied_blocks = denied_blocks_new(
		(struct documents){ .store = s->store, .clock = &s->clock }, s->nodes);
	api.denied_blocks = s->denied_blocks;
	summaries_offer(&api.orders);
	attention_offer(s, &bounds, &api);
	s->api = api_new(&api);
}

/* ---- other processes -------------------------------------------------------------------------- */

static void assigned(void *ctx, const struct bus_msg *msg)
{
	count_published(&((struct server *)ctx)->counting, msg);
}

static void status_changed(void *ctx, const struct owner_pin *pin, bool removed)
{
	struct server *s = ctx;

	audit_pin_status(s->identity.audit, pin, removed);
	if (!removed)
		billing_pin_changed(s->billing, pin);
	hub_status_changed(s->hub, &(struct pin_event){ pin->owner, pin->cid, pin->request_id,
							pin->cid_base, pin->status, removed });
}

static void keys_changed(void *hub)
{
	hub_keys_changed(hub);
}

static void backlog_announced(void *server, unsigned member, struct slice_list owners)
{
	api_set_behind(((struct server *)server)->api, member, owners);
}

static struct ip worker_address(void *server, const struct http_request *req)
{
	const struct proxy_rules rules = proxies_of(server);

	return client_address(req, &rules);
}

static bool start_hub(struct server *s, struct err *err)
{
	const struct config *c = s->config;
	const struct hub_options options = {
		.store = s->store,
		.clock = &s->clock,
		.rand = &s->rand,
		.bus = s->bus,
		.cluster = s->cluster,
		.keys = s->identity.keys,
		.access = s->identity.access,
		.audit = s->identity.audit,
		.events = s->events,
		.tracer = s->tracer,
		.worker = s->worker,
		.clustered = s->clustered,
		.ca_file = *c->tls.ca_file ? c->tls.ca_file : NULL,
		.nats = config_nats(c),
		.nats_replicas = (unsigned)c->nats.replicas,
		.queue_max = (size_t)c->bus.queue_max,
		.ctx = s,
		.client_address = worker_address,
		.assigned = assigned,
		.changed = requests_changed,
		.backlog = backlog_announced,
		.summarize = summaries_answer,
	};

	if (!hub_start(&options, &s->hub, err))
		return false;
	store_watch_status(s->store, status_changed, s);
	keys_watch(options.keys, keys_changed, s->hub);
	return true;
}

/* ---- all of it ------------------------------------------------------------------------------- */

static bool watch_jobs(struct server *s, struct err *err)
{
	const struct job_watch_options options = { .config = s->config,
						   .kind = PROCESS_SERVER,
						   .jobs = store_jobs(s->store),
						   .shared = s->clustered ? s->store : NULL,
						   .clock = &s->clock,
						   .rand = &s->rand };

	return job_watch_start(&options, &s->job_watch, err);
}

static unsigned lane_of_cid(void *server, struct slice cid)
{
	const struct server *s = server;

	return lane_of_shard(bucket_shard(cid_bucket(s->cluster_key, cid)), s->n_lanes);
}

static bool build(struct server *s, struct err *err)
{
	struct gateway_gaps gateway_gaps;
	const struct config *c = s->config;

	if (!tracing_from_env(s->mem, s->metrics, &s->tracer, err) || !open_store(s, err) ||
	    !policies_read(c, s->mem, &s->policies, err) ||
	    !timekeeper_start(&(struct timekeeper_options){ { s->store, &s->clock },
							    s->cluster_store,
							    s->metrics,
							    c->clock.max_gap_us,
							    c->peer.suspect_us,
							    &s->closed },
			      &s->timekeeper, err))
		return false;
	if (c->owner.keep_removed_us > 0)
		removals_keep(s->store);
	memcpy(s->cluster_key, store_cluster_key(s->store), sizeof(s->cluster_key));
	s->n_lanes = store_is_atomic(s->store) ? 1 : lanes_for(s->processors);
	s->bus = bus_local_new(&(struct bus_local_options){ .queue_max = (size_t)c->bus.queue_max,
							    .published = count_published,
							    .ctx = &s->counting,
							    .lanes = s->n_lanes,
							    .lane_of = lane_of_cid,
							    .lane_ctx = s });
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
	s->counting.shards = membership_shards(s);
	s->counting.peer_up_us = c->peer.suspect_us;
	s->policies.health.spares_majority = s->clustered || !c->worker.embedded;
	if (!usage_open(&(struct documents){ s->store, &s->clock }, err))
		log_err(LOG_WARN, err, "cannot start metering the existing pins; retrying");
	s->watch = peer_watch_new(&s->policies.health, &s->clock);
	s->reservations = reservations_new(s->store, &s->clock);
	s->node_views = node_views_new();
	s->throttles = throttles_new(s->store, &s->clock);
	s->events = events_new(&s->clock, &s->rand);
	s->cluster = cluster_new(s->store, &s->clock, s->watch, instance(s));
	cluster_set_default_quota(s->cluster, c->owner.quota_bytes);
	cluster_set_gc(s->cluster,
		       (struct gc_settings){ c->owner.keep_removed_us, c->planner.keep_free });
	if (s->cluster_store)
		cluster_look_elsewhere(s->cluster, cluster_store_look, s->cluster_store);
	if ((!s->clustered && c->worker.embedded && !nodes_make_worker(s, err)) ||
	    !identity_start(&s->identity,
			    &(struct identity_options){ c, s->store, &s->clock, &s->rand,
							s->metrics, s->clustered },
			    err) ||
	    !start_hub(s, err))
		return false;
	if (!watch_jobs(s, err) || !record_gateway(s, &gateway_gaps, err))
		return false;
	make_api(s, &gateway_gaps);
	if (!transfer_threads_new(s, &s->transfers, err))
		return false;
	make_deciders(s);
	s->counting.hub = s->hub;
	s->counting.worker = s->worker;
	s->counting.reconciler = s->reconciler;
	s->counting.keys = s->identity.keys;
	s->counting.readiness = &s->readiness;
	if (!counting_start(&s->counting, err) || !start_billing(s, err) || !start_roles(s, err))
		return false;
	if (!transfer_threads_start(s->transfers, err))
		return false;
	return follow_threads_start(s, &s->follows, err) &&
	       node_threads_start(s, &s->node_threads, err) && attention_thread_start(s, err) &&
	       traffic_thread_start(s, err) && listeners_start(s, err) &&
	       (!s->clustered || membership_start(s, err));
}

bool server_start(const struct config *config, bool clustered, struct server **out, struct err *err)
{
	struct server *s = xcalloc(1, sizeof(*s));

	s->readiness.starting = true;
	s->config = config;
	s->clustered = clustered;
	s->processors = (unsigned)sysconf(_SC_NPROCESSORS_ONLN);
	s->mem = arena_new();
	s->metrics = metrics_new();
	clock_init_system(&s->clock);
	rand_init_system(&s->rand);
	if (!build(s, err)) {
		server_admit_requests(s); /* so that those that wait end */
		server_free(s);
		return false;
	}
	*out = s;
	return true;
}

void server_admit_requests(struct server *server)
{
	server->readiness.starting = false;
}

const char *server_url(const struct server *server)
{
	return server->url;
}

void server_free(struct server *s)
{
	if (!s)
		return;
	stopping_cancel_node_calls(s);
	role_thread_stop(s->attention_thread);
	node_threads_free(s->node_threads);
	transfer_threads_stop(s->transfers);
	follow_threads_stop(s->follows);
	billing_threads_stop(s->billing);
	membership_leave(s);
	hub_stop(s->hub);
	role_thread_stop(s->fleet_thread);
	role_thread_stop(s->peers_thread);
	for (size_t i = 0; i < SIDE_LISTENERS; i++)
		http_server_free(s->side_http[i]);
	http_server_free(s->http);
	traffic_thread_stop(s);
	nodes_local_close(s->worker ? s->nodes : NULL);
	backlog_thread_stop(s);
	counting_stop(&s->counting);
	role_thread_stop(s->worker_thread);
	if (s->worker_thread && !s->readiness.no_database)
		worker_stop(s->worker);
	role_thread_stop(s->reconciler_thread);
	lanes_stop(s);
	role_thread_stop(s->ttl_thread); /* which the planner wakes */
	cluster_free(s->cluster);
	ttl_free(s->ttl);
	held_back_free(s->held_back);
	unplaced_free(s->unplaced);
	denied_blocks_free(s->denied_blocks);
	leftovers_free(s->leftovers);
	reconciler_free(s->reconciler);
	node_views_free(s->node_views);
	peer_watch_free(s->watch);
	reservations_free(s->reservations);
	throttles_free(s->throttles);
	api_free(s->api);
	attention_free(s->attention);
	job_watch_free(s->job_watch);
	traffic_meter_free(s->traffic);
	follow_threads_free(s->follows);
	billing_threads_free(s->billing);
	pins_free(s->pins);
	cache_free(s->accounts);
	identity_stop(&s->identity);
	timekeeper_free(s->timekeeper);
	/* The store calls back to the bus when writes are durable: it goes first. */
	if (s->was_last_member)
		cluster_store_last_member(s->cluster_store);
	if (s->cluster_store)
		cluster_store_close(s->cluster_store);
	else
		store_close(s->store);
	store_mem_free(s->store_mem);
	hub_free(s->hub);
	transfer_threads_free(s->transfers);
	worker_free(s->worker);
	roster_free(s->members);
	events_free(s->events);
	bus_close(s->bus);
	bucket_events_free(s->bucket_events);
	slo_tracker_free(s->counting.slo);
	tracer_stop(s->tracer);
	metrics_free(s->metrics);
	arena_free(s->mem);
	xfree(s);
}
