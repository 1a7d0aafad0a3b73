#include "contract/role/roles.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "model/cid.h"
#include "service/lost_found.h"

#define GROUP_DESIRED  1 /* of placements_by_cid: see store/rows.h */
#define GROUP_OBSERVED 2
#define BUS_QUEUE      100000
#define ROUNDS         200 /* of steps at one time: more means that something never rests */

static int64_t test_time(struct clock *clock)
{
	return ((struct roles *)(void *)clock)->now;
}

static int64_t wall_time(struct clock *clock)
{
	return test_time(clock) + ((struct roles *)(void *)clock)->ahead;
}

static void meddle(struct roles *r, const struct copy_row *row)
{
	r->meddling = true;
	r->meanwhile(r, row);
	r->meddling = false;
}

static enum store_mem_fate count(void *ctx, void *instance UNUSED, enum store_mem_call call,
				 const struct store_write *write)
{
	struct roles *r = ctx;

	r->store_calls++;
	if (call != STORE_MEM_WRITE || write->table != TABLE_PLACEMENTS_BY_CID)
		return FATE_LAND;
	r->reports += write->group == GROUP_OBSERVED;
	if (write->group == GROUP_DESIRED && r->meanwhile && !r->meddling)
		meddle(r, write->row);
	return FATE_LAND;
}

static int64_t or_else(int64_t given, int64_t other)
{
	return given ? given : other;
}

static void count_guarded(void *ctx, struct slice cid, const uint32_t *peers, size_t n)
{
	struct roles *r = ctx;

	r->guarded += (unsigned)n;
	held_back_note(r->held_back, cid, peers, n);
}

static void note_finished(void *ctx, enum outcome_source source, bool desired, int64_t after_us)
{
	struct roles *r = ctx;

	r->finished[source][desired]++;
	r->finished_us = after_us;
}

static void note_copies(void *ctx, struct slice cid, const struct copy_counts *change,
			const struct copy_tally *result)
{
	reconciler_note_copies(((struct roles *)ctx)->reconciler, cid, change, result);
}

static void note_unplaced(void *ctx, struct slice cid, unsigned copies)
{
	unplaced_note(((struct roles *)ctx)->unplaced, cid, copies);
}

struct replan_options roles_replan(struct roles *r)
{
	return (struct replan_options){ .store = r->store,
					.bus = r->bus,
					.clock = &r->clock,
					.watch = r->watch,
					.reservations = r->reservations,
					.throttles = r->throttles,
					.views = r->views,
					.instance = 1,
					.policy = &r->replan_policy,
					.events = { .ctx = r,
						    .finished = note_finished,
						    .copies = note_copies,
						    .unplaced = note_unplaced,
						    .guarded = count_guarded } };
}

static const struct health_policy health_policy = { .suspect_us = 12 * US_PER_S,
						    .down_us = 25 * US_PER_S,
						    .grace_us = 30 * US_PER_S };

static void set_policies(struct roles *r)
{
	const struct roles_options *o = &r->options;

	r->replan_policy = (struct replan_policy){
		.reconcile = { .republish_us = 40 * US_PER_S,
			       .forget_us = 4 * US_PER_MIN,
			       .recheck_us = 40 * US_PER_S },
		.peers_refresh_us = US_PER_S,
		.guard = { .permille = o->guard_permille,
			   .least = (unsigned)or_else(o->guard_least, 1000000),
			   .window_us = 10 * US_PER_MIN },
	};
	r->worker_policy = (struct worker_policy){
		.max_fetches = (unsigned)or_else(o->max_fetches, 8),
		.max_patient = 8,
		.resync_us = o->embedded ? 0 : US_PER_MIN,
		.max_dials = 16,
		.max_owner_fetches = 0,
		.patience_us = or_else(o->patience_us, 2 * US_PER_S),
		.stall_us = 30 * US_PER_S,
		.retry = { .min_us = US_PER_S, .max_us = 60 * US_PER_S },
		.unpin_grace_us = US_PER_S,
		.heartbeat_us = 5 * US_PER_S,
		.heartbeat_timeout_us = 5 * US_PER_S,
		.report_us = 5 * US_PER_S,
		.compare_us = or_else(o->compare_us, US_PER_H),
		.claim_us = or_else(o->claim_us, 5 * US_PER_S),
		.journal_max = 100000,
		.scrub_us = o->scrub_us,
		.scrub_rate = o->scrub_rate,
		.take_adopted = o->take_adopted,
	};
}

static size_t batch_max(const struct roles *r)
{
	return (size_t)or_else((int64_t)r->options.batch_max, 64);
}

static int64_t scan_interval(const struct roles *r)
{
	return or_else(r->options.scan_us, 5 * US_PER_MIN);
}

static unsigned lanes(const struct roles *r)
{
	return (unsigned)or_else(r->options.lanes, 1);
}

static unsigned lane_of_cid(void *roles, struct slice cid)
{
	const struct roles *r = roles;

	return lane_of_shard(bucket_shard(store_bucket(r->store, cid)), lanes(r));
}

unsigned roles_lane(struct roles *r, unsigned n)
{
	return lane_of_cid(r, roles_cid(r, n));
}

static void make_planner(struct roles *r)
{
	struct planner_options options = { .replan = roles_replan(r),
					   .poll_us = 5 * US_PER_S,
					   .batch_max = batch_max(r) };

	options.replan.role = r->planner_role = lanes(r) > 1 ? replan_role_new() : NULL;
	for (unsigned i = 0; i < lanes(r); i++) {
		options.lane = (struct shard_lane){ .index = i, .count = lanes(r) };
		r->planners[i] = planner_new(&options);
	}
}

static void free_planner(struct roles *r)
{
	for (unsigned i = 0; i < lanes(r); i++)
		planner_free(r->planners[i]);
	replan_role_free(r->planner_role);
}

static void make_ttl(struct roles *r)
{
	r->ttl = ttl_new(&(struct ttl_options){ .replan = roles_replan(r),
						.scan_us = scan_interval(r),
						.batch_max = batch_max(r) });
}

static void make_reconciler(struct roles *r)
{
	r->reconciler = reconciler_new(
		&(struct reconciler_options){ .replan = roles_replan(r),
					      .unplaced = r->unplaced,
					      .peers_us = 5 * US_PER_S,
					      .sweep_us = or_else(r->options.sweep_us, US_PER_H),
					      .pace_us = US_PER_MS,
					      .lanes = lanes(r),
					      .batch_max = batch_max(r) });
}

static void make_worker(struct roles *r)
{
	struct worker_node_options nodes[ROLES_NODES_MAX] = { 0 };
	char urls[ROLES_NODES_MAX][16];
	struct err err;

	r->wire = (struct wire){ r->cluster, { r->store, &r->clock } };
	cluster_free(r->remote);
	r->remote = wire_cluster_new(&r->wire, &r->clock,
				     r->options.machine ? r->options.machine : "server");
	r->kubo = fake_kubo_client(r->fake);
	for (unsigned i = 0; i < r->options.nodes; i++) {
		snprintf(urls[i], sizeof(urls[i]), "fake:%u", i);
		nodes[i].kubo.url = urls[i];
	}
	if (!worker_new(&(struct worker_options){ .kubo = r->kubo,
						  .cluster = r->remote,
						  .bus = r->bus,
						  .clock = &r->clock,
						  .rand = &r->rand.base,
						  .store_id = ROLES_STORE_ID,
						  .policy = &r->worker_policy,
						  .nodes = nodes,
						  .n_nodes = r->options.nodes },
			&r->worker, &err))
		fail_msg("%s", err.text);
}

/* A message that is malformed or stale is a fault of its sender. */
static bool send_encoded(void *ctx, const struct bus_msg *msg)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct roles *r = ctx;
	struct bus_msg received;
	struct err err;

	if (wire_message(&r->wire, msg, mem, &received, &err))
		bus_local_deliver(r->bus, &received, 1);
	else if (err.code == ERR_INVALID)
		fail_msg("%s", err.text);
	return true;
}

struct roles *roles_new(const struct roles_options *options)
{
	struct roles *r = xcalloc(1, sizeof(*r));
	const struct store_mem_loose knobs = { .fate = count, .ctx = r };
	int64_t scan_us;
	struct err err;

	r->options = *options;
	r->now = options->original ? options->original->now : INT64_C(1800000000000000);
	r->clock = (struct clock){ wall_time, test_time };
	scan_us = scan_interval(r);
	rand_init_seeded(&r->rand, options->original ? rand_u64(&options->original->rand.base) : 1);
	r->mem = arena_new();
	r->data = options->snapshot;
	if (!r->data)
		r->data = options->embedded ? store_mem_new() : store_mem_new_loose(&knobs);
	failing_store_init(&r->failing, store_mem_attach(r->data, &r->clock, 0, NULL));
	if (!store_open(&r->failing.base,
			&(struct store_options){ .instance = 1,
						 .clock = &r->clock,
						 .rand = &r->rand.base,
						 .expiring_us = scan_us },
			&r->store, &err))
		fail_msg("%s", err.text);
	if (options->remembers)
		store_remember_changes(r->store);
	r->bus = bus_local_new(&(struct bus_local_options){
		.queue_max = options->bus_queue ? options->bus_queue : BUS_QUEUE,
		.lanes = lanes(r),
		.lane_of = lane_of_cid,
		.lane_ctx = r });
	r->views = lanes(r) > 1 ? node_views_new() : NULL;
	bus_local_route(r->bus, (struct bus_router){ .ctx = r, .divert = send_encoded });
	set_policies(r);
	r->held_back = held_back_new();
	r->unplaced = unplaced_new();
	r->watch = peer_watch_new(&health_policy, &r->clock);
	r->reservations = reservations_new(r->store, &r->clock);
	r->throttles = throttles_new(r->store, &r->clock);
	r->pins = pins_new(&(struct pins_options){ .store = r->store,
						   .bus = r->bus,
						   .clock = &r->clock,
						   .instance = 1,
						   .expiring_us = scan_us });
	make_planner(r);
	make_reconciler(r);
	make_ttl(r);
	r->cluster = cluster_new(r->store, &r->clock, r->watch, 1);
	r->fake = options->original ? options->original->fake
				    : fake_kubo_new(options->nodes, &r->clock, &r->rand.base);
	make_worker(r);
	return r;
}

void roles_restart_worker(struct roles *r)
{
	struct worker_node node = { 0 };
	struct err err = { 0 };
	int64_t due;

	worker_free(r->worker);
	make_worker(r);
	while (node.peer_no == 0) { /* until then the bus knows the one that died */
		assert_true(worker_step(r->worker, r->now, &due, &err));
		assert_true(worker_node_at(r->worker, 0, &node));
	}
}

void roles_restart_planner(struct roles *r)
{
	free_planner(r);
	make_planner(r);
}

void roles_restart_reconciler(struct roles *r)
{
	reconciler_free(r->reconciler);
	make_reconciler(r);
}

void roles_rest(struct roles *r, int64_t us)
{
	r->now += us;
	ttl_free(r->ttl);
	free_planner(r);
	worker_free(r->worker);
	r->worker = NULL;
	cluster_free(r->cluster);
	peer_watch_free(r->watch);
	r->watch = peer_watch_new(&health_policy, &r->clock);
	reservations_free(r->reservations);
	r->reservations = reservations_new(r->store, &r->clock);
	r->cluster = cluster_new(r->store, &r->clock, r->watch, 1);
	make_planner(r);
	make_ttl(r);
	roles_restart_reconciler(r);
	roles_restart_worker(r);
}

void roles_free(struct roles *r)
{
	if (!r)
		return;
	worker_free(r->worker);
	cluster_free(r->remote);
	if (!r->options.original)
		fake_kubo_free(r->fake);
	cluster_free(r->cluster);
	ttl_free(r->ttl);
	reconciler_free(r->reconciler);
	free_planner(r);
	node_views_free(r->views);
	pins_free(r->pins);
	bus_close(r->bus);
	store_close(r->store);
	r->failing.inner->ops->close(r->failing.inner);
	store_mem_free(r->data);
	held_back_free(r->held_back);
	unplaced_free(r->unplaced);
	peer_watch_free(r->watch);
	reservations_free(r->reservations);
	throttles_free(r->throttles);
	arena_free(r->mem);
	xfree(r);
}

/* One step of each; gives the earliest time that one of them wants to be called at. */
static int64_t step_all(struct roles *r)
{
	int64_t due[3 + 2 * ROLES_LANES_MAX], *next = due;
	struct err err = { 0 };
	bool ok = true;

	for (unsigned i = 0; ok && i < lanes(r); i++)
		ok = planner_step(r->planners[i], next++, &err);
	ok = ok && worker_step(r->worker, r->now, next++, &err);
	for (unsigned i = 0; ok && i < lanes(r); i++)
		ok = reconciler_lane_step(r->reconciler, i, next++, &err);
	if (!ok || !reconciler_step(r->reconciler, next++, &err) || !ttl_step(r->ttl, next++, &err))
		fail_msg("%s", err.text);
	while (--next > due)
		if (*next < due[0])
			due[0] = *next;
	return due[0];
}

static bool messages_wait(struct roles *r)
{
	struct bus_counters c;

	bus_counters(r->bus, &c);
	return c.waiting[BUS_PIN_REQUEST] + c.waiting[BUS_PIN_ASSIGN] + c.waiting[BUS_PIN_STATUS] +
		       c.waiting[BUS_PIN_CONFIRM] >
	       0;
}

void roles_run(struct roles *r, int64_t us)
{
	int64_t end = r->now + us;

	for (;;) {
		int64_t due = r->now;

		for (int i = 0; i < ROUNDS; i++) {
			due = step_all(r);
			if (due > r->now && !messages_wait(r) && fake_kubo_due(r->fake) > r->now)
				break;
		}
		if (r->now >= end)
			return;
		if (fake_kubo_due(r->fake) < due)
			due = fake_kubo_due(r->fake);
		if (due <= r->now)
			due = r->now + US_PER_MS;
		r->now = due < end ? due : end;
	}
}

struct slice roles_cid(struct roles *r, unsigned n)
{
	uint8_t *cid = arena_alloc(r->mem, 36);

	memset(cid, 0, 36);
	memcpy(cid, r->options.dags ? "\x01\x70\x12\x20" : "\x01\x55\x12\x20", 4);
	memcpy(cid + 4, &n, sizeof(n));
	return SLICE_OF(cid, 36);
}

const char *roles_text(struct roles *r, unsigned n)
{
	char *text = arena_alloc(r->mem, CID_TEXT_MAX);
	struct cid cid;
	struct err err;

	if (!cid_decode(roles_cid(r, n), &cid, &err))
		fail_msg("%s", err.text);
	cid_text(&cid, 0, text);
	return text;
}

struct ulid roles_pin(struct roles *r, const char *owner, unsigned n, const struct pin_ask *ask)
{
	const struct pins_call call = { .owner = slice_str(owner), .route = SLICE_LIT("create") };
	struct pin_ask full = ask ? *ask : (struct pin_ask){ 0 };
	struct pins_result result;
	struct err err = { 0 };
	uint64_t mark;

	full.cid = roles_cid(r, n);
	if (!pins_create(r->pins, &call, &full, 1, r->mem, &result, &mark, &err))
		fail_msg("%s", err.text);
	if (result.outcome != PINS_DONE)
		fail_msg("%s: %s", pins_outcome_name(result.outcome), result.why);
	return result.request_id;
}

struct ulid roles_replace(struct roles *r, const char *owner, struct ulid old, unsigned n,
			  const struct pin_ask *ask)
{
	const struct pins_call call = { .owner = slice_str(owner), .route = SLICE_LIT("replace") };
	struct pin_ask full = *ask;
	struct pins_result result;
	struct err err = { 0 };
	uint64_t mark;

	full.cid = roles_cid(r, n);
	if (!pins_replace(r->pins, &call, old, &full, r->mem, &result, &mark, &err) ||
	    result.outcome != PINS_DONE)
		fail_msg("%s", err.text);
	return result.request_id;
}

void roles_revise(struct roles *r, const char *owner, struct ulid id, const struct pin_ask *ask)
{
	const struct pins_call call = { .owner = slice_str(owner), .route = SLICE_LIT("revise") };
	struct pins_result result;
	struct err err = { 0 };
	uint64_t mark;

	if (!pins_revise(r->pins, &call, id, 0, ask, r->mem, &result, &mark, &err))
		fail_msg("%s", err.text);
	if (result.outcome != PINS_DONE)
		fail_msg("%s: %s", pins_outcome_name(result.outcome), result.why);
}

static struct peer_row peer_row(struct roles *r, uint32_t peer_no)
{
	struct peer_row *rows;
	struct err err = { 0 };
	size_t n, i = 0;

	if (!store_peers(r->store, r->mem, &rows, &n, &err))
		fail_msg("%s", err.text);
	while (i < n && rows[i].peer_no != peer_no)
		i++;
	assert_true(i < n);
	return rows[i];
}

static void put_wish(struct roles *r, struct peer_row row)
{
	struct err err;

	row.wish_version += 1000;
	assert_true(store_peer_wish(r->store, &row, &err));
}

void roles_wish(struct roles *r, uint32_t peer_no, enum peer_wish wish)
{
	struct peer_row row = peer_row(r, peer_no);

	row.wish = (uint8_t)wish;
	put_wish(r, row);
}

void roles_max_fetches(struct roles *r, uint32_t peer_no, unsigned max_fetches)
{
	struct peer_row row = peer_row(r, peer_no);

	row.max_fetches = max_fetches;
	put_wish(r, row);
}

void roles_retry(struct roles *r, const char *owner, struct ulid id)
{
	const struct pins_call call = { .owner = slice_str(owner), .route = SLICE_LIT("retry") };
	const struct pin_target target = { .id = id };
	struct pins_result result;
	struct err err = { 0 };
	uint64_t mark;

	if (!pins_retry(r->pins, &call, &target, r->mem, &result, &mark, &err) ||
	    result.outcome != PINS_DONE)
		fail_msg("%s", err.text);
}

void roles_unpin(struct roles *r, const char *owner, struct ulid id)
{
	const struct pins_call call = { .owner = slice_str(owner), .route = SLICE_LIT("remove") };
	const struct pin_target target = { .id = id };
	struct pins_result result;
	struct err err = { 0 };
	uint64_t mark;

	if (!pins_remove(r->pins, &call, &target, 1, r->mem, &result, &mark, &err) ||
	    result.outcome != PINS_DONE)
		fail_msg("%s", err.text);
}

enum pin_status roles_status(struct roles *r, const char *owner, struct ulid id, bool *found)
{
	const struct owner_pin *row;
	struct err err;

	if (!store_find(r->store, slice_str(owner), id, r->mem, &row, &err))
		fail_msg("%s", err.text);
	*found = row != NULL;
	return row ? (enum pin_status)row->status : STATUS_QUEUED;
}

uint64_t roles_entries(struct roles *r)
{
	struct err err;
	uint64_t n;

	assert_true(lost_found_count(r->store, &n, &err));
	return n;
}

struct slice roles_peer_id(struct roles *r, uint32_t peer_no)
{
	struct err err;
	const void *row;

	assert_true(store_row(r->store, TABLE_PEERS, &(struct peer_row){ .peer_no = peer_no },
			      r->mem, &row, &err));
	assert_non_null(row);
	return ((const struct peer_row *)row)->peer_id;
}

struct copy roles_copy(struct roles *r, unsigned n, uint32_t peer_no)
{
	struct cid_view view;
	struct err err;

	if (!store_copies(r->store, roles_cid(r, n), r->mem, &view, &err))
		fail_msg("%s", err.text);
	for (size_t i = 0; i < view.n_copies; i++)
		if (view.copies[i].peer_no == peer_no)
			return view.copies[i];
	return (struct copy){ 0 };
}
