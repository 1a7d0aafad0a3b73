/* What the lanes of a role share, and what they learn before a walk and before a wake row goes. */
#include "contract/role/reconciler_roles.h"
#include "service/recovery.h"
#include "service/restored.h"

#define LANES 4
#define MIB   (UINT64_C(1) << 20)

static struct roles *start(struct roles_options options)
{
	struct roles *r;

	options.lanes = LANES;
	r = roles_new(&options);
	roles_run(r, 10 * US_PER_S);
	return r;
}

static void plan(struct roles *r, unsigned lane)
{
	struct err err;
	int64_t due;

	assert_true(planner_step(r->planners[lane], &due, &err));
}

static void plan_all(struct roles *r)
{
	for (unsigned lane = 0; lane < LANES; lane++)
		plan(r, lane);
}

static void reconcile(struct roles *r)
{
	struct err err;
	int64_t due;

	assert_true(reconciler_step(r->reconciler, &due, &err));
}

static unsigned wanted(struct roles *r, unsigned pins)
{
	return wanted_on(r, pins, 1) + wanted_on(r, pins, 2);
}

/* The first CID from `n` on in a lane. */
static unsigned cid_in(struct roles *r, unsigned lane, unsigned n)
{
	while (roles_lane(r, n) != lane)
		n++;
	return n;
}

static void a_lane_plans_only_its_own_cids(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });

	for (unsigned i = 0; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	plan(r, 2);
	for (unsigned i = 0; i < 40; i++)
		assert_int_equal(roles_copy(r, i, 1).desired, roles_lane(r, i) == 2);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(pins_on(r, 0), 40);
}

static void the_guard_allows_no_more_with_more_lanes(void **state UNUSED)
{
	enum { PINS = 40, ALLOWED = 3 };
	CLEANUP(roles_free)
	struct roles *r = start((struct roles_options){ .nodes = 2, .guard_least = ALLOWED });
	struct pin_ask ask = { .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 };
	struct ulid ids[PINS];

	for (unsigned i = 0; i < PINS; i++)
		ids[i] = roles_pin(r, "ada", i, &ask);
	roles_run(r, 2 * US_PER_MIN);
	ask.rf_min = ask.rf_max = 1;
	for (unsigned i = 0; i < PINS; i++)
		roles_revise(r, "ada", ids[i], &ask);
	plan_all(r);
	assert_int_equal(wanted(r, PINS), 2 * PINS - ALLOWED);
}

static void lanes_do_not_promise_the_same_room_twice(void **state UNUSED)
{
	enum { PINS = 40, ROOM = 12 };
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 2 });
	struct pin_ask ask = { .given = ASK_REPLICAS, .rf_min = 1, .rf_max = 2 };
	struct ulid ids[PINS];

	fake_kubo_knobs(r->fake, 1)->capacity_bytes = ROOM * MIB;
	set_zone(r, 1, "east");
	roles_run(r, US_PER_MIN);
	for (unsigned i = 0; i < PINS; i++) {
		fake_kubo_content(r->fake, roles_text(r, i), MIB, 1);
		ids[i] = pin_in(r, "ada", i, "east", 1);
	}
	roles_run(r, 2 * US_PER_MIN);
	for (unsigned lane = 0; lane < LANES;
	     lane++) /* so that none counts the store's rows again */
		pin_in(r, "ada", cid_in(r, lane, 1000), "east", 1);
	plan_all(r);
	ask.given |= ASK_ZONES;
	for (unsigned i = 0; i < PINS; i++)
		roles_revise(r, "ada", ids[i], &ask);
	plan_all(r);
	assert_int_equal(wanted_on(r, PINS, 2), ROOM);
}

static void one_owner_does_not_wait_behind_the_backlog_of_another(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start((struct roles_options){ .nodes = 1, .batch_max = 2 });
	const unsigned late = cid_in(r, 1, 200);
	struct err err;
	struct ulid id;
	int64_t due;
	bool found;

	for (unsigned i = 0; i < 200; i++)
		roles_pin(r, "ada", i, NULL);
	id = roles_pin(r, "bob", late, NULL);
	plan(r, 1);
	assert_true(roles_copy(r, late, 1).desired);

	/* The same holds for reports. */
	fake_kubo_fetch(r->fake, 0, roles_text(r, late), US_PER_S);
	for (int step = 0; step < 400; step++, r->now += 10 * US_PER_MS) {
		plan_all(r);
		assert_true(worker_step(r->worker, r->now, &due, &err));
	}
	assert_int_equal(pins_on(r, 0), 201);
	assert_true(reconciler_lane_step(r->reconciler, 1, &due, &err));
	assert_int_equal(roles_status(r, "bob", id, &found), STATUS_PINNED);
	assert_false(copy_state((struct copy[]){ roles_copy(r, cid_in(r, 1, 150), 1) }) ==
		     COPY_PINNED);
}

/* Returns just before the reconciler reads the peers, when the lanes have just read them. */
static void wait_for_a_look_at_the_peers(struct roles *r)
{
	struct err err;
	int64_t due;

	roles_run(r, US_PER_MIN);
	assert_true(reconciler_step(r->reconciler, &due, &err));
	r->now = due;
	for (unsigned lane = 0; lane < LANES; lane++)
		roles_pin(r, "ada", cid_in(r, lane, 1000), NULL);
	plan_all(r);
}

static void every_lane_knows_of_a_drain_before_the_walk(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 2 });

	wait_for_a_look_at_the_peers(r);
	roles_wish(r, 1, PEER_DRAINING);
	reconcile(r);
	for (unsigned i = 0; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	plan_all(r);
	assert_int_equal(wanted_on(r, 40, 1), 0);
	assert_int_equal(wanted_on(r, 40, 2), 40);
}

static void drain_and_walk(struct roles *r, const struct copy_row *row)
{
	r->meanwhile = NULL;
	roles_wish(r, row->copy.peer_no, PEER_DRAINING);
	for (int step = 0; step < 20; step++)
		reconcile(r);
}

/* No worker reports and no wake row falls due, so only the walk can find the copy. */
static void a_walk_waits_for_a_pass_that_does_not_know_of_the_drain(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 2 });

	wait_for_a_look_at_the_peers(r);
	roles_pin(r, "ada", 0, NULL);
	r->meanwhile = drain_and_walk;
	plan_all(r);
	assert_null(r->meanwhile);
	assert_int_equal(roles_copy(r, 0, 1).gen > 0, roles_copy(r, 0, 2).gen == 0);
	for (int step = 0; step < 20; step++)
		reconcile(r);
	assert_true(roles_copy(r, 0, 1).gen > 0 && roles_copy(r, 0, 2).gen > 0);
}

static size_t wake_rows(struct roles *r)
{
	const void **rows;
	struct err err;
	size_t n;

	assert_true(store_rows(r->store, TABLE_WAKE, NULL, 100, r->mem, &rows, &n, &err));
	return n;
}

/* The pass has its view of the nodes when it reads the copies. */
static void change_a_node(void *roles, enum table table)
{
	struct roles *r = roles;

	if (table != TABLE_PLACEMENTS_BY_CID)
		return;
	r->failing.before_read = NULL;
	roles_wish(r, roles_copy(r, 0, 1).desired ? 2 : 1, PEER_DRAINING);
	r->now += 5 * US_PER_S;
	reconcile(r);
}

/* Does the timekeeper's work, which stores the time every ten minutes.  Returns the trusted time. */
static int64_t keep_time(struct roles *r)
{
	const struct documents docs = { .store = r->store, .clock = &r->clock };
	struct holds holds = { 0 };
	struct err err;

	assert_true(recovery_step(&docs, US_PER_DAY, r->mem, &holds, &err));
	return holds.expiry_seen_at;
}

static void run_ttl(struct roles *r)
{
	struct err err;
	int64_t due;

	do
		assert_true(ttl_step(r->ttl, &due, &err));
	while (due <= r->now);
}

static void advance_the_trusted_time(void *roles, enum table table)
{
	struct roles *r = roles;

	if (table != TABLE_PLACEMENTS_BY_CID)
		return;
	r->failing.before_read = NULL;
	assert_int_equal(keep_time(r), r->now);
	run_ttl(r);
}

static size_t wake_rows_after_a_report(void (*meanwhile)(void *roles, enum table table))
{
	CLEANUP(roles_free)
	struct roles *r = start((struct roles_options){ .nodes = 2, .remembers = true });
	struct err err;
	int64_t due;

	keep_time(r);
	roles_run(r, 10 * US_PER_MIN);
	roles_pin(r, "ada", 0, NULL);
	plan_all(r);
	for (int step = 0; step < 20; step++, r->now += 10 * US_PER_MS)
		assert_true(worker_step(r->worker, r->now, &due, &err));
	r->failing.before_read = meanwhile;
	r->failing.ctx = r;
	assert_true(reconciler_lane_step(r->reconciler, roles_lane(r, 0), &due, &err));
	assert_null(r->failing.before_read);
	roles_run(r, 12 * US_PER_S);
	return wake_rows(r);
}

static void a_wake_row_stays_if_the_nodes_changed_during_its_pass(void **state UNUSED)
{
	assert_int_equal(wake_rows_after_a_report(NULL), 0);
	assert_int_equal(wake_rows_after_a_report(change_a_node), 1);
}

/* A row that stayed would have all pins of its owner counted again. */
static void a_wake_row_goes_if_only_the_trusted_time_advanced(void **state UNUSED)
{
	assert_int_equal(wake_rows_after_a_report(advance_the_trusted_time), 0);
}

static void expiry_does_not_use_a_view_from_before_the_clock_was_confirmed(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });
	const struct documents docs = { .store = r->store, .clock = &r->clock };
	const struct pin_ask ask = { .given = ASK_EXPIRY, .ttl_us = US_PER_DAY };
	const struct ulid id = roles_pin(r, "ada", 0, &ask);
	struct err err;
	bool found;

	keep_time(r);
	roles_run(r, US_PER_MIN);
	r->now += 7 * US_PER_DAY;
	roles_pin(r, "ada", 1, NULL);
	plan_all(r); /* the lanes now share a view that doubts the clock */
	assert_true(recovery_confirm_time(&docs, &err));
	run_ttl(r);
	roles_status(r, "ada", id, &found);
	assert_false(found);
}

/* The TTL role reads each expiry once, so only a sweep would end a pin that it passes over. */
static void expiry_does_not_use_a_view_from_restore_mode(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });
	const struct documents docs = { .store = r->store, .clock = &r->clock };
	const struct pin_ask ask = { .given = ASK_EXPIRY, .ttl_us = US_PER_H };
	const struct ulid id = roles_pin(r, "ada", 0, &ask);
	struct err err;
	bool found;

	keep_time(r);
	roles_run(r, US_PER_MIN);
	assert_true(recovery_mark_restored(&docs, 0, &err));
	r->now += 2 * US_PER_H;
	keep_time(r);
	run_ttl(r);
	roles_pin(r, "ada", 1, NULL);
	plan_all(r); /* the lanes now share a view of restore mode */
	assert_true(recovery_prepare_end(&docs, false, &err) && restored_clear(r->store, &err));
	run_ttl(r);
	roles_status(r, "ada", id, &found);
	assert_false(found);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lane_plans_only_its_own_cids),
		cmocka_unit_test(the_guard_allows_no_more_with_more_lanes),
		cmocka_unit_test(lanes_do_not_promise_the_same_room_twice),
		cmocka_unit_test(one_owner_does_not_wait_behind_the_backlog_of_another),
		cmocka_unit_test(every_lane_knows_of_a_drain_before_the_walk),
		cmocka_unit_test(a_walk_waits_for_a_pass_that_does_not_know_of_the_drain),
		cmocka_unit_test(a_wake_row_stays_if_the_nodes_changed_during_its_pass),
		cmocka_unit_test(a_wake_row_goes_if_only_the_trusted_time_advanced),
		cmocka_unit_test(expiry_does_not_use_a_view_from_before_the_clock_was_confirmed),
		cmocka_unit_test(expiry_does_not_use_a_view_from_restore_mode),
	};

	return cmocka_run_group_tests_name("role/lanes", tests, NULL, NULL);
}
