/* Orders to sweep, to rebalance and to force, and what becomes of them when their process dies. */
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "contract/role/reconciler_roles.h"
#include "role/reconciler/sweep_orders.h"

/* Killed when the order was given and not begun, and each few steps later, while it sweeps. */
static void a_forced_order_is_carried_out_although_its_process_dies(void **state UNUSED)
{
	for (unsigned steps = 0; steps < 13; steps += 3) {
		CLEANUP(roles_free) struct roles *r = lopsided(60, 5);
		struct err err;
		int64_t due;

		order(r, true, true);
		for (unsigned i = 0; i < steps; i++, r->now += US_PER_MS)
			assert_true(reconciler_step(r->reconciler, &due, &err));
		roles_restart_reconciler(r);
		roles_run(r, 5 * US_PER_MIN);
		assert_int_equal(copies(r), 60);
		assert_int_equal(moves_left(r), 0);
	}
}

/* Nothing tells of surplus copies but a sweep. */
static void so_is_one_that_moves_nothing(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 5);
	unsigned before;

	order(r, true, false);
	roles_run(r, 5 * US_PER_MIN);
	before = copies(r);
	assert_true(before > 60);
	order(r, false, true);
	roles_restart_reconciler(r);
	roles_run(r, US_PER_MIN);
	assert_int_equal(copies(r), 60);
}

static void a_force_ends_with_its_sweep(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 5);

	order(r, false, true);
	roles_run(r, US_PER_MIN);
	roles_restart_reconciler(r);
	order(r, true, false);
	roles_run(r, 5 * US_PER_MIN);
	assert_true(r->guarded > 0);
	assert_true(copies(r) > 60);
}

static void a_force_that_was_ordered_during_a_sweep_looks_at_every_pin(void **state UNUSED)
{
	for (unsigned rebalance = 0; rebalance < 2; rebalance++) {
		CLEANUP(roles_free) struct roles *r = lopsided(60, 5);

		order(r, true, false);
		roles_run(r, 5 * US_PER_MIN);
		assert_true(copies(r) > 60);
		order(r, rebalance, false);
		sweep_to(r, 50);
		order(r, false, true);
		roles_restart_reconciler(r);
		roles_run(r, US_PER_MIN);
		assert_int_equal(copies(r), 60);
	}
}

struct intruder { /* does something on a thread of its own while somebody is in the store */
	struct roles *r;
	void (*does)(struct roles *r);
	pthread_t thread;
	bool started;
	atomic_bool done;
};

static void *intruder_thread(void *ctx)
{
	struct intruder *in = ctx;

	in->does(in->r);
	atomic_store(&in->done, true);
	return NULL;
}

/* Waits until it is done, but not for ever: it may wait for us. */
static void intrude(struct intruder *in, unsigned ms)
{
	in->started = true;
	assert_int_equal(pthread_create(&in->thread, NULL, intruder_thread, in), 0);
	for (unsigned i = 0; i < ms && !atomic_load(&in->done); i++)
		nanosleep(&(struct timespec){ .tv_nsec = 1000 * 1000 }, NULL);
}

static void order_all(struct roles *r)
{
	order(r, true, true);
}

static void step(struct roles *r)
{
	struct err err;
	int64_t due;

	if (!reconciler_step(r->reconciler, &due, &err))
		fail_msg("%s", err.text);
}

struct at_read { /* orders at the n-th read of the rows of jobs */
	struct intruder in;
	unsigned n;
};

static void order_at_read(void *ctx, enum table table)
{
	struct at_read *at = ctx;

	if (table == TABLE_JOB_CURSOR && !at->in.started && --at->n == 0)
		intrude(&at->in, 100);
}

/* To the process after this one. */
static void assert_all_is_ordered(struct roles *r)
{
	struct sweep_orders *next = sweep_orders_new(r->store);
	const struct slice *at;
	struct sweep_kind kind;
	struct err err;

	assert_true(sweep_orders_resume(next, &kind, &at, r->mem, &err));
	assert_true(kind.rebalance);
	assert_true(kind.force || sweep_orders_waiting(next));
	sweep_orders_free(next);
}

/* In a step in which a sweep begins, or the one that it takes the rows of ends. */
static void an_order_that_comes_while_a_sweep_begins_or_ends_outlives_a_crash(void **state UNUSED)
{
	for (unsigned ends = 0; ends < 2; ends++) {
		for (unsigned n = 1;; n++) {
			CLEANUP(roles_free) struct roles *r = lopsided(8, 0); /* four a step */
			struct at_read at = { .in = { .r = r, .does = order_all }, .n = n };

			order(r, ends, ends);
			if (ends)
				sweep_to(r, 8);
			r->now += US_PER_MS; /* its pause */
			r->failing.ctx = &at;
			r->failing.before_read = order_at_read;
			step(r);
			if (at.in.started)
				assert_int_equal(pthread_join(at.in.thread, NULL), 0);
			r->failing.before_read = NULL;
			if (!at.in.started) {
				assert_true(n > 2); /* they write two rows at least */
				break;
			}
			assert_all_is_ordered(r);
		}
	}
}

static void step_meanwhile(void *ctx)
{
	struct intruder *in = ctx;

	if (in->started)
		return;
	intrude(in, 10 * 1000);
	assert_true(atomic_load(&in->done));
}

/* Who waits takes no reports, then workers tell none and begin nothing. */
static void a_disk_that_hangs_while_an_order_is_given_holds_up_no_step(void **state UNUSED)
{
	/* Before a sweep, while one runs, in its last step, and when the next is due. */
	static const uint64_t before[] = { 0, 4, 16, 20 }, after[] = { 0, 8, 20, 20 };

	for (unsigned i = 0; i < ARRAY_LEN(before); i++) {
		CLEANUP(roles_free) struct roles *r = lopsided(20, 0); /* four a step */
		struct intruder in = { .r = r, .does = step };

		if (i > 0) {
			order(r, false, false);
			sweep_to(r, before[i]);
			r->now += US_PER_MS; /* its pause */
			assert_int_equal(swept(r), before[i]);
		}
		if (i == 3) {
			step(r); /* it finds the end */
			r->now += US_PER_DAY;
		}
		r->failing.ctx = &in;
		r->failing.before_sync = step_meanwhile;
		order_all(r);
		r->failing.before_sync = NULL;
		assert_true(in.started);
		assert_int_equal(pthread_join(in.thread, NULL), 0);
		if (i > 0)
			assert_int_equal(swept(r), after[i]);
		sweep_to(r, 20); /* what was ordered */
	}
}

static void an_order_that_never_became_durable_is_not_carried_out(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 5);
	struct err err;

	order(r, true, false);
	roles_run(r, 5 * US_PER_MIN);
	assert_true(copies(r) > 60);
	atomic_store(&r->failing.no_sync, true);
	assert_false(reconciler_order_sweep(r->reconciler, false, true, &err));
	atomic_store(&r->failing.no_sync, false);
	roles_restart_reconciler(r);
	roles_run(r, US_PER_MIN);
	assert_true(copies(r) > 60);
}

/* What was written before a sync that failed may be durable all the same. */
static void what_was_taken_back_of_an_order_is_durable(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(1, 0);
	struct err err;

	r->failing.fail_sync_at = r->failing.syncs + 1;
	assert_false(reconciler_order_sweep(r->reconciler, true, true, &err));
	assert_int_equal(err.code, ERR_NO_SPACE);
	assert_int_equal(r->failing.durable, store_mark(r->store));
}

/* Whatever row another process changed first. */
static void an_order_is_given_with_all_its_rows_or_not_at_all(void **state UNUSED)
{
	unsigned lost = 0;

	for (unsigned call = 1; call <= 12; call++) {
		CLEANUP(roles_free)
		struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
		struct sweep_orders *next;
		const struct slice *at;
		struct sweep_kind kind;
		struct err err;
		bool ok;

		r->failing.lose_at = r->failing.calls + call;
		ok = reconciler_order_sweep(r->reconciler, true, true, &err);
		lost += !ok;
		next = sweep_orders_new(r->store);
		assert_true(sweep_orders_resume(next, &kind, &at, r->mem, &err));
		assert_int_equal(kind.rebalance, ok);
		assert_int_equal(sweep_orders_waiting(next), ok);
		sweep_orders_free(next);
	}
	assert_int_equal(lost, 2); /* it has two rows */
}

static struct slice stored_position(struct roles *r)
{
	const struct job_cursor key = { .job = SLICE_LIT("sweep") };
	const void *row;
	struct err err;

	assert_true(store_row(r->store, TABLE_JOB_CURSOR, &key, r->mem, &row, &err));
	assert_non_null(row);
	return ((const struct job_cursor *)row)->position;
}

static void a_cluster_stores_the_position_of_a_sweep_only_every_few_seconds(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = lopsided(60, 5);
	struct slice first;

	order(r, false, false);
	roles_restart_reconciler(r);
	sweep_to(r, 4);
	first = stored_position(r);
	sweep_to(r, 20);
	assert_true(slice_eq(stored_position(r), first));
	r->now += 5 * US_PER_S;
	sweep_to(r, 30);
	assert_false(slice_eq(stored_position(r), first));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_forced_order_is_carried_out_although_its_process_dies),
		cmocka_unit_test(so_is_one_that_moves_nothing),
		cmocka_unit_test(a_force_ends_with_its_sweep),
		cmocka_unit_test(a_force_that_was_ordered_during_a_sweep_looks_at_every_pin),
		cmocka_unit_test(an_order_that_comes_while_a_sweep_begins_or_ends_outlives_a_crash),
		cmocka_unit_test(a_disk_that_hangs_while_an_order_is_given_holds_up_no_step),
		cmocka_unit_test(an_order_that_never_became_durable_is_not_carried_out),
		cmocka_unit_test(what_was_taken_back_of_an_order_is_durable),
		cmocka_unit_test(an_order_is_given_with_all_its_rows_or_not_at_all),
		cmocka_unit_test(a_cluster_stores_the_position_of_a_sweep_only_every_few_seconds),
	};
	return cmocka_run_group_tests_name("role/reconciler_orders", tests, NULL, NULL);
}
