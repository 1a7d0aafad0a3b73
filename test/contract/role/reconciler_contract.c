/* What role/reconciler/reconciler.h and planning/replan.h promise. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "contract/role/reconciler_roles.h"
#include "planning/waits.h"

/* ---- rebalancing ------------------------------------------------------------------------- */

static void a_rebalance_looks_at_every_pin_however_far_a_sweep_had_come(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 0);

	order(r, false, false);
	sweep_to(r, 30);
	order(r, true, false);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(moves_left(r), 0);
}

static void a_plain_sweep_that_is_ordered_meanwhile_ends_no_rebalance(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 0);

	order(r, true, false);
	sweep_to(r, 20);
	order(r, false, false);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(moves_left(r), 0);
}

static void a_rebalance_goes_on_after_a_restart(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 0);

	order(r, true, false);
	sweep_to(r, 20);
	roles_restart_reconciler(r);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(moves_left(r), 0);
	assert_in_range(fake_kubo_n_pins(r->fake, 1), 15, 45);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0) + fake_kubo_n_pins(r->fake, 1), 60);
}

static void a_rebalance_that_was_ordered_outlives_a_crash(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 0);

	order(r, false, false);
	sweep_to(r, 40);
	order(r, true, false);
	roles_restart_reconciler(r);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(moves_left(r), 0);
}

/* Reports of running fetches, re-checks and reminders come long after the sweep has ended. */
static void a_rebalance_whose_fetches_last_is_not_undone(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 0);
	uint64_t moves = moves_left(r);

	fake_kubo_fetch(r->fake, 1, NULL, 1500 * US_PER_MS);
	order(r, true, false);
	roles_run(r, US_PER_MIN);
	assert_int_equal(moves_left(r), 0);
	roles_run(r, 2 * US_PER_H);
	assert_int_equal(moves_left(r), 0);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1), moves);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 60 - moves);
}

static void a_sweep_after_a_rebalance_moves_nothing(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(40, 0);
	uint64_t moves = moves_left(r);

	order(r, false, false);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(moves_left(r), moves);
}

/* ---- long ways ------------------------------------------------------------------------- */

/* The store fails in every third step. */
static void a_walk_goes_on_where_it_was_when_the_store_failed(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 0);
	struct reconciler_state seen = { .walks = 1 };
	unsigned failed = 0;

	roles_wish(r, 1, PEER_DRAINING);
	r->now += 5 * US_PER_S;
	for (unsigned i = 0; i < 200 && seen.walks > 0; i++) {
		struct err err;
		int64_t due;

		if (i % 3 == 2)
			r->failing.fail_at = r->failing.calls + 5 + i;
		if (!reconciler_step(r->reconciler, &due, &err)) {
			assert_true(err.code == ERR_UNAVAILABLE || err.code == ERR_TIMEOUT);
			failed++;
		}
		r->failing.fail_at = 0;
		reconciler_state(r->reconciler, &seen);
	}
	assert_true(failed > 2);
	assert_int_equal(seen.walks, 0);
	assert_int_equal(wanted_on(r, 60, 2), 60);
}

static unsigned counted_cids(struct roles *r, bool *at_all)
{
	struct spread_counts *counts = arena_new_of(r->mem, struct spread_counts);
	unsigned n = 0;

	reconciler_count_cids(r->reconciler, counts);
	*at_all = counts->cids_at > 0;
	for (unsigned i = 0; i < SPREAD_SLOTS; i++)
		n += counts->cids[i];
	return n;
}

/* Whichever call of a sweep fails: what is looked at again counts once. */
static void a_sweep_counts_each_pin_once_when_the_store_failed(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(5);
	unsigned failed = 0;
	bool counted;

	do {
		struct reconciler_state was, is;
		struct err err = { 0 };
		int64_t due;

		failed++;
		reconciler_state(r->reconciler, &was);
		order(r, false, false);
		r->failing.fail_at = r->failing.calls + failed;
		do {
			r->now += US_PER_MS;
			if (!reconciler_step(r->reconciler, &due, &err))
				assert_int_equal(err.code, ERR_UNAVAILABLE);
			reconciler_state(r->reconciler, &is);
		} while (is.swept_at == was.swept_at);
		assert_int_equal(is.totals.actual, 5);
		assert_int_equal(counted_cids(r, &counted), 5);
	} while (r->failing.calls >= r->failing.fail_at);
	assert_true(failed > 10);
}

static void count_facts_read(void *ctx, enum table table)
{
	*(unsigned *)ctx += table == TABLE_PINS_BY_CID;
}

/* Nearly all pins are as they should be: looking at them is what a sweep costs. */
static void what_is_in_order_is_read_once_by_a_sweep(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(100);
	struct reconciler_state is;
	unsigned n = 0;

	roles_run(r, 5 * US_PER_MIN);
	r->failing.before_read = count_facts_read;
	r->failing.ctx = &n;
	order(r, false, false);
	roles_run(r, 5 * US_PER_S);
	reconciler_state(r->reconciler, &is);
	assert_int_equal(is.swept, 100);
	assert_int_equal(is.totals.actual, 100);
	/* By chunks, and once for each of the few derived rows that a step looks at. */
	assert_in_range(n, 1, 40);
}

/* How many CIDs are swept until nothing is left to sweep. */
static uint64_t sweep_all(struct roles *r)
{
	uint64_t total = 0, before = swept(r);

	for (unsigned i = 0; i < 1000; i++, r->now += US_PER_MS) {
		struct err err = { 0 };
		int64_t due;

		if (!reconciler_step(r->reconciler, &due, &err))
			fail_msg("%s", err.text);
		total += swept(r) >= before ? swept(r) - before : swept(r);
		before = swept(r);
	}
	return total;
}

static void what_was_swept_before_a_peer_came_is_swept_again_and_no_more(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 2, .batch_max = 4 });

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 200; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	fake_kubo_restart(r->fake, 1, US_PER_H + 20 * US_PER_S);
	roles_rest(r, US_PER_H);
	sweep_to(r, 60); /* the second peer was not heard of yet */
	for (int64_t end = r->now + 40 * US_PER_S; r->now < end; r->now += 100 * US_PER_MS) {
		struct err err = { 0 };
		int64_t due;

		assert_true(worker_step(r->worker, r->now, &due, &err));
	}
	assert_in_range(sweep_all(r), 140 + 60, 140 + 60 + 8);
	assert_int_equal(sweep_all(r), 0);
	fake_kubo_restart(r->fake, 1, 10 * US_PER_MIN);
	roles_run(r, 5 * US_PER_MIN);
	assert_true(wanted_on(r, 200, 2) == 0);
	roles_pin(r, "ada", 200,
		  &(struct pin_ask){ .given = ASK_REPLICAS,
				     .rf_min = REPLICAS_EVERYWHERE,
				     .rf_max = REPLICAS_EVERYWHERE });
	roles_run(r, 10 * US_PER_MIN); /* it is back: what nobody waited for is looked for */
	assert_int_equal(swept(r), 201);
}

/* What a peer that came meanwhile is missing, only the process knew. */
static void what_was_swept_before_a_restart_is_swept_again(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 2, .batch_max = 4, .sweep_us = US_PER_DAY });

	roles_run(r, 10 * US_PER_S);
	fake_kubo_restart(r->fake, 1, 10 * US_PER_MIN);
	roles_run(r, 5 * US_PER_MIN);
	for (unsigned i = 0; i < 60; i++)
		roles_pin(r, "ada", i,
			  &(struct pin_ask){ .given = ASK_REPLICAS,
					     .rf_min = REPLICAS_EVERYWHERE,
					     .rf_max = REPLICAS_EVERYWHERE });
	roles_run(r, US_PER_MIN);
	order(r, false, false);
	sweep_to(r, 40);
	for (int64_t end = r->now + 10 * US_PER_MIN; r->now < end; r->now += 100 * US_PER_MS) {
		struct err err = { 0 };
		int64_t due;

		assert_true(worker_step(r->worker, r->now, &due, &err)); /* it is back */
	}
	roles_restart_reconciler(r);
	roles_run(r, 20 * US_PER_MIN);
	assert_int_equal(wanted_on(r, 60, 2), 60);
}

static void idempotency_keys_go_a_page_a_step(void **state UNUSED)
{
	enum { KEYS = 500 };
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 1, .batch_max = 4, .sweep_us = US_PER_H });
	uint64_t most = 0;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < KEYS; i++)
		roles_pin(r, "ada", i,
			  &(struct pin_ask){ .key = slice_str(arena_printf(r->mem, "k%u", i)) });
	r->now += 8 * US_PER_DAY;
	for (unsigned i = 0; i < 1000; i++) {
		uint64_t before = r->store_calls;
		struct err err;
		int64_t due;

		assert_true(reconciler_step(r->reconciler, &due, &err));
		if (r->store_calls - before > most)
			most = r->store_calls - before;
		r->now += 10 * US_PER_MS;
	}
	assert_in_range(most, 1, KEYS / 2);
}

/* A sweep of many pins takes hours, and gauges that fall to 0 meanwhile page somebody. */
static void a_sweep_counts_each_cid_under_its_prefix(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .sweep_us = US_PER_MIN });
	struct spread_counts *counts = arena_new_of(r->mem, struct spread_counts);
	bool at_all;

	assert_int_equal(counted_cids(r, &at_all), 0);
	assert_false(at_all);
	for (unsigned i = 0; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	roles_pin(r, "bob", 7, NULL);
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(counted_cids(r, &at_all), 40);
	assert_true(at_all);
	reconciler_count_cids(r->reconciler, counts);
	assert_true(counts->cids[spread_slot(store_bucket(r->store, roles_cid(r, 7)))] > 0);
}

static void what_the_last_sweep_counted_is_known_after_a_restart(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 1, .batch_max = 4, .sweep_us = US_PER_H });
	struct reconciler_state was, is;
	struct err err;
	int64_t due;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 20; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 2 * US_PER_H);
	reconciler_state(r->reconciler, &was);
	assert_int_equal(was.totals.actual, 20);
	roles_restart_reconciler(r);
	assert_true(reconciler_step(r->reconciler, &due, &err));
	reconciler_state(r->reconciler, &is);
	assert_int_equal(is.swept_at, was.swept_at);
	assert_memory_equal(&is.totals, &was.totals, offsetof(struct sweep_totals, is_current));
	assert_true(was.totals.is_current);
	assert_false(is.totals.is_current);

	/* A sweep that is resumed counts nothing, so a whole one follows it at once. */
	sweep_to(r, 8);
	roles_restart_reconciler(r);
	roles_run(r, US_PER_MIN);
	reconciler_state(r->reconciler, &is);
	assert_true(is.totals.is_current);
	assert_true(is.totals.counted_at > was.totals.counted_at);
}

static void lose_rows_by_peer(struct roles *r, unsigned pins)
{
	struct store_backend *b = r->failing.inner;
	struct peer_pin *rows;
	struct err err;
	size_t n;

	assert_true(store_peer_pins(r->store, 1, 0, PEER_PIN_BUCKETS - 1, (struct slice){ 0 }, 1000,
				    r->mem, &rows, &n, &err));
	assert_int_equal(n, pins);
	for (size_t i = 0; i < n; i++) {
		const struct store_write lose = { .table = TABLE_PINS_BY_PEER,
						  .kind = WRITE_DELETE,
						  .row = &rows[i] };

		assert_true(b->ops->write(b, &lose, 1, &err));
	}
	r->now += US_PER_S;
}

/* In how many steps the store is asked while one of the role sweeps so many pins. */
static unsigned steps_to_sweep(unsigned pins, bool wrong)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(pins);
	struct err err = { 0 };
	unsigned before;
	int64_t due;

	order(r, false, false);
	if (wrong)
		lose_rows_by_peer(r, pins);
	before = r->failing.steps;
	if (!reconciler_step(r->reconciler, &due, &err))
		fail_msg("%s", err.text);
	assert_int_equal(swept(r), pins);
	return r->failing.steps - before;
}

static void a_step_of_a_sweep_asks_for_all_of_its_cids_at_once(void **state UNUSED)
{
	assert_int_equal(steps_to_sweep(60, false), steps_to_sweep(20, false));
	assert_int_equal(steps_to_sweep(60, true), steps_to_sweep(20, true));
}

static void a_sweep_waits_for_queued_reports_but_not_for_long(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(200);
	struct err err;
	int64_t due;

	order(r, false, false);
	sweep_to(r, 64);
	for (unsigned i = 0; i < 64; i++) {
		const struct bus_msg msg = { .topic = BUS_PIN_STATUS,
					     .cid = roles_cid(r, i),
					     .peer_no = 1,
					     .sender_id = roles_peer_id(r, 1),
					     .copy = { .stamp = 1 } };

		assert_true(bus_publish(r->bus, &msg, 1, &err));
	}
	r->now += SWEEP_PUT_OFF_US / 2;
	assert_true(reconciler_step(r->reconciler, &due, &err));
	assert_int_equal(swept(r), 64);
	r->now += SWEEP_PUT_OFF_US;
	assert_true(reconciler_step(r->reconciler, &due, &err));
	assert_int_equal(swept(r), 128);
}

/* The store reads 512 facts at once, and each of these CIDs has two. */
static void a_step_of_a_sweep_reads_no_second_time_for_a_few_cids_more(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .batch_max = 260 });
	struct err err = { 0 };
	int64_t due;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 300; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	order(r, false, false);
	if (!reconciler_step(r->reconciler, &due, &err))
		fail_msg("%s", err.text);
	assert_in_range(swept(r), 250, 256);
	sweep_to(r, 300);
}

/* ---- damage ------------------------------------------------------------------------------ */

static void a_sweep_gets_past_what_cannot_be_read(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 1, .batch_max = 4, .sweep_us = US_PER_MIN });
	struct reconciler_state was, is;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	r->failing.bad_cid = roles_cid(r, 17);
	reconciler_state(r->reconciler, &was);
	roles_run(r, 3 * US_PER_MIN);
	reconciler_state(r->reconciler, &is);
	assert_true(is.swept_at > was.swept_at);
	assert_int_equal(is.swept, 39);
}

/* What a peer of its own holds is read from rows of another table. */
static void a_drain_gets_past_what_cannot_be_read_and_stops_no_sweep(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 2, .batch_max = 4, .sweep_us = US_PER_MIN });
	struct reconciler_state was, is;
	unsigned left = 0;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	for (unsigned i = 0; i < 40 && r->failing.bad_pin.len == 0; i++)
		if (roles_copy(r, i, 1).desired)
			r->failing.bad_pin = roles_cid(r, i);
	reconciler_state(r->reconciler, &was);
	roles_wish(r, 1, PEER_DRAINING);
	roles_run(r, 2 * US_PER_MIN);
	for (unsigned i = 0; i < 40; i++)
		left += roles_copy(r, i, 1).desired;
	assert_in_range(left, 0, 2); /* what lies in the bucket that cannot be read */
	roles_run(r, US_PER_MIN);
	reconciler_state(r->reconciler, &is);
	assert_int_equal(is.walks, 0);
	assert_true(is.swept_at > was.swept_at);
}

/* Three CIDs, each with another row that cannot be read, and three are looked at together. */
static void what_cannot_be_read_keeps_the_planner_from_nothing_else(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 2, .batch_max = 3, .sweep_us = US_PER_H });
	uint64_t calls, quiet;
	struct ulid id;
	bool found;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 10; i++)
		roles_pin(r, "ada", i, NULL);
	r->failing.bad_cid = roles_cid(r, 0);
	r->failing.bad_copy = roles_cid(r, 1);
	r->failing.bad_pin = roles_cid(r, 2);
	roles_run(r, 5 * US_PER_MIN); /* all wake rows are due */
	id = roles_pin(r, "ada", 20, NULL);
	roles_restart_planner(r); /* which got no message of it */
	roles_run(r, US_PER_S);
	assert_int_equal(roles_status(r, "ada", id, &found), STATUS_PINNED);

	roles_wish(r, 1, PEER_DRAINING);
	calls = r->store_calls;
	roles_run(r, US_PER_H);
	calls = r->store_calls - calls;
	for (unsigned i = 3; i < 10; i++)
		assert_false(roles_copy(r, i, 1).desired);
	r->failing.bad_cid = r->failing.bad_copy = r->failing.bad_pin = (struct slice){ 0 };
	roles_run(r, 3 * US_PER_H); /* they were put off no longer */
	quiet = r->store_calls;
	roles_run(r, US_PER_H);
	quiet = r->store_calls - quiet;
	assert_in_range(calls, 1, 2 * quiet);
}

/* A row of each queue: of one whose fetch hangs, of one that is due and of one that expires. */
static void a_row_of_a_queue_that_cannot_be_read_stops_no_role(void **state UNUSED)
{
	for (unsigned block = 0; block < 2; block++) {
		CLEANUP(roles_free)
		struct roles *r = roles_new(&(struct roles_options){
			.nodes = 2, .scan_us = US_PER_MIN, .sweep_us = 10 * US_PER_MIN });
		const struct pin_ask brief = { .given = ASK_EXPIRY, .ttl_us = 2 * US_PER_MIN };
		struct ulid id[6], late;
		bool found;

		for (unsigned k = 0; k < 2; k++) {
			fake_kubo_knobs(r->fake, k)->capacity_bytes = 1000000000;
			fake_kubo_fetch(r->fake, k, roles_text(r, 0), FAKE_KUBO_NEVER);
		}
		for (unsigned i = 0; i < 6; i++)
			id[i] = roles_pin(r, "ada", i, i == 5 ? NULL : &brief);
		roles_run(r, 20 * US_PER_S);
		assert_int_equal(roles_status(r, "ada", id[1], &found), STATUS_PINNED);
		r->failing.bad_due = roles_cid(r, 0);
		r->failing.block = block == 1;
		roles_restart_worker(r); /* which reads what is open */
		late = roles_pin(r, "ada", 20, NULL);
		roles_run(r, 10 * US_PER_S);
		assert_int_equal(roles_status(r, "ada", late, &found), STATUS_PINNED);
		roles_unpin(r, "ada", id[5]);
		/* What lies behind a block that the disk cannot give is the sweep's. */
		roles_run(r, 3 * US_PER_MIN + block * 20 * US_PER_MIN);
		assert_false(roles_copy(r, 5, 1).desired);
		for (unsigned i = 1; i < 5; i++) {
			roles_status(r, "ada", id[i], &found);
			assert_false(found);
		}
	}
}

/* It is no CID's fault: none is put off. */
static void a_setting_that_cannot_be_read_is_told_as_such(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	const struct setting none = { .name = SLICE_LIT("restored"), .value = SLICE_LIT("?") };
	struct ulid id;
	int64_t due;
	bool done, found;
	struct err err;

	roles_run(r, 10 * US_PER_S);
	assert_true(store_swap_row(r->store, TABLE_SETTINGS, NULL, &none, &done, &err));
	id = roles_pin(r, "ada", 1, NULL);
	r->now += US_PER_MIN;
	assert_false(planner_step(r->planner, &due, &err));
	assert_non_null(strstr(err.text, "the nodes: the stored setting restored"));
	assert_true(store_swap_row(r->store, TABLE_SETTINGS, &none, NULL, &done, &err));
	roles_run(r, US_PER_MIN);
	assert_int_equal(roles_status(r, "ada", id, &found), STATUS_PINNED);
}

/* The reconciler has looked at the peers just before there was one more. */
static void a_rebalance_knows_the_peer_that_came_a_moment_ago(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 2 });

	fake_kubo_restart(r->fake, 1, US_PER_MIN);
	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 8; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 48 * US_PER_S + 300 * US_PER_MS);
	roles_restart_reconciler(r); /* it looks at another moment than the worker tells */
	assert_int_equal(moves_left(r), 0);
	while (moves_left(r) == 0) {
		order(r, false, false);
		roles_run(r, 50 * US_PER_MS);
	}
	order(r, true, false);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(moves_left(r), 0);
}

/* Those that a sweep asks about and then looks at all the same are one CID each to the guard. */
static void to_ask_whether_a_cid_is_idle_lets_the_guard_go_no_further(void **state UNUSED)
{
	enum { LESS = 5 };
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 2, .guard_permille = 100, .guard_least = 1 });
	const struct replan_options options = roles_replan(r);
	CLEANUP(replanner_free) struct replanner *replanner = replanner_new(&options);
	struct replan_item items[LESS] = { 0 };
	struct pin_ask ask = { .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 };
	struct ulid ids[LESS];
	struct cid_view view;
	struct err err;
	bool idle;

	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 100, NULL);
	for (unsigned i = 0; i < LESS; i++)
		ids[i] = roles_pin(r, "ada", i, &ask);
	roles_run(r, US_PER_MIN);
	assert_true(store_view(r->store, roles_cid(r, 100), r->mem, &view, &err));
	for (unsigned i = 0; i < 100; i++) {
		assert_true(replan_is_idle(replanner, &view, r->mem, &idle, &err));
		assert_true(idle);
	}
	ask.rf_min = ask.rf_max = 1;
	for (unsigned i = 0; i < LESS; i++) {
		roles_revise(r, "ada", ids[i], &ask);
		items[i].cid = roles_cid(r, i);
	}
	assert_true(replan(replanner, items, LESS, &err));
	assert_int_equal(r->guarded, LESS - 1);
}

/* Who goes by CID never meets it: no fact and no copy leads there. */
static void some_sweeps_take_away_a_row_whose_truth_is_gone(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(10);
	struct peer_pin lost = { .peer_no = 1, .cid = roles_cid(r, 99), .gen = 1000 };
	struct store_write write = { .table = TABLE_PINS_BY_PEER, .kind = WRITE_PUT, .row = &lost };
	const struct peer_pin *row = &lost;
	struct reconciler_state is;
	struct err err;

	lost.pb = (uint16_t)(store_bucket(r->store, lost.cid) >> (BUCKET_BITS - 12));
	assert_true(r->failing.inner->ops->write(r->failing.inner, &write, 1, &err));
	for (unsigned i = 0; i < 40 && row; i++) {
		order(r, false, false);
		roles_run(r, 5 * US_PER_S);
		assert_true(store_peer_pin(r->store, 1, lost.cid, r->mem, &row, &err));
	}
	assert_null(row);
	reconciler_state(r->reconciler, &is);
	assert_int_equal(is.repaired, 1);
}

/* What planner, worker and reconciler write on the way rides along: a crash costs them time, and
 * nobody a promise. */
static void a_pin_costs_one_wait_for_the_disk_until_it_is_pinned(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(1);
	unsigned before = r->failing.syncs, idle;
	struct ulid id;
	bool found;

	roles_run(r, 20 * US_PER_S);
	idle = r->failing.syncs - before; /* one for each heartbeat of a remote worker */
	before = r->failing.syncs;
	id = roles_pin(r, "ada", 1, NULL);
	assert_int_equal(r->failing.syncs, before + 1);
	assert_int_equal(roles_status(r, "ada", id, &found), STATUS_QUEUED);
	roles_run(r, 20 * US_PER_S);
	assert_int_equal(roles_status(r, "ada", id, &found), STATUS_PINNED);
	assert_int_equal(r->failing.syncs, before + 1 + idle);
}

/* Else each look at a CID that waits leaves a row that brings one more. */
static void looks_for_the_same_time_share_a_few_wake_rows(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	const struct slice cid = SLICE_LIT("\x01\x55\x12\x20"
					   "a digest of thirty-two bytes....");
	int64_t at = r->now + US_PER_H, last = 0;
	unsigned rows = 0;

	for (int64_t now = r->now; now < at; now += US_PER_S) {
		int64_t due = waits_until(r->store, cid, at, now);

		assert_in_range(due - at, 0, at - now);
		rows += due != last;
		last = due;
	}
	assert_in_range(rows, 1, 12);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(looks_for_the_same_time_share_a_few_wake_rows),
		cmocka_unit_test(a_rebalance_looks_at_every_pin_however_far_a_sweep_had_come),
		cmocka_unit_test(a_plain_sweep_that_is_ordered_meanwhile_ends_no_rebalance),
		cmocka_unit_test(a_walk_goes_on_where_it_was_when_the_store_failed),
		cmocka_unit_test(a_sweep_counts_each_pin_once_when_the_store_failed),
		cmocka_unit_test(what_is_in_order_is_read_once_by_a_sweep),
		cmocka_unit_test(what_was_swept_before_a_peer_came_is_swept_again_and_no_more),
		cmocka_unit_test(what_was_swept_before_a_restart_is_swept_again),
		cmocka_unit_test(idempotency_keys_go_a_page_a_step),
		cmocka_unit_test(a_rebalance_goes_on_after_a_restart),
		cmocka_unit_test(a_rebalance_that_was_ordered_outlives_a_crash),
		cmocka_unit_test(a_rebalance_whose_fetches_last_is_not_undone),
		cmocka_unit_test(a_sweep_after_a_rebalance_moves_nothing),
		cmocka_unit_test(a_sweep_counts_each_cid_under_its_prefix),
		cmocka_unit_test(what_the_last_sweep_counted_is_known_after_a_restart),
		cmocka_unit_test(a_step_of_a_sweep_asks_for_all_of_its_cids_at_once),
		cmocka_unit_test(a_sweep_waits_for_queued_reports_but_not_for_long),
		cmocka_unit_test(a_step_of_a_sweep_reads_no_second_time_for_a_few_cids_more),
		cmocka_unit_test(a_sweep_gets_past_what_cannot_be_read),
		cmocka_unit_test(a_drain_gets_past_what_cannot_be_read_and_stops_no_sweep),
		cmocka_unit_test(a_row_of_a_queue_that_cannot_be_read_stops_no_role),
		cmocka_unit_test(a_setting_that_cannot_be_read_is_told_as_such),
		cmocka_unit_test(what_cannot_be_read_keeps_the_planner_from_nothing_else),
		cmocka_unit_test(a_rebalance_knows_the_peer_that_came_a_moment_ago),
		cmocka_unit_test(to_ask_whether_a_cid_is_idle_lets_the_guard_go_no_further),
		cmocka_unit_test(some_sweeps_take_away_a_row_whose_truth_is_gone),
		cmocka_unit_test(a_pin_costs_one_wait_for_the_disk_until_it_is_pinned),
	};
	return cmocka_run_group_tests_name("role/reconciler", tests, NULL, NULL);
}
