/* Rule R25: a node knows which store drives it. */
#include "contract/role/worker_roles.h"

#include "service/recovery.h"
#include "service/restored.h"

#define INTERVAL US_PER_MIN
#define STEP_US  US_PER_S

static const struct roles_options usual = { .nodes = 1, .claim_us = INTERVAL, .embedded = true };

static struct roles *start_copy(struct roles *original, struct store_mem *snapshot)
{
	struct roles_options options = original->options;

	options.original = original;
	options.snapshot = snapshot;
	return roles_new(&options);
}

static void run_both(struct roles *original, struct roles *copy, int64_t us)
{
	for (; us > 0; us -= STEP_US) {
		roles_run(original, STEP_US);
		roles_run(copy, STEP_US);
	}
}

/* The original has stopped. */
static void run_copy(struct roles *copy, int64_t us)
{
	for (; us > 0; us -= STEP_US) {
		copy->options.original->now += STEP_US;
		roles_run(copy, STEP_US);
	}
}

static bool is_restoring(struct roles *r)
{
	struct err err;
	int64_t at;

	assert_true(restored_at(r->store, &at, &err));
	return at > 0;
}

static void resume(struct roles *r)
{
	struct err err;

	assert_true(reconciler_resume(r->reconciler, &err));
}

static bool is_pinned(struct roles *r, unsigned n)
{
	return fake_kubo_pin(r->fake, 0, roles_text(r, n)) != NULL;
}

/* The only one on the first node. */
static struct claim_token token_on_node(struct roles *r)
{
	const struct kubo_pin *pin = fake_kubo_claim_at(r->fake, 0, 0);
	struct claim_token token;
	struct err err;
	struct cid cid;

	assert_non_null(pin);
	assert_null(fake_kubo_claim_at(r->fake, 0, 1));
	assert_int_equal(pin->type, KUBO_DIRECT);
	assert_true(cid_parse(slice_str(pin->cid), &cid, NULL, &err));
	assert_true(claim_token_parse(ROLES_STORE_ID, &cid, &token));
	return token;
}

static void put_token(struct roles *r, struct claim_token token, const char *name)
{
	const struct cid cid = claim_token_cid(ROLES_STORE_ID, &token);

	fake_kubo_put_pin(r->fake, 0, cid_string(&cid).text, KUBO_DIRECT, name);
}

static void replace_token(struct roles *r, struct claim_token token)
{
	const char *old = arena_printf(r->mem, "%s", fake_kubo_claim_at(r->fake, 0, 0)->cid);

	fake_kubo_lose_pin(r->fake, 0, old);
	put_token(r, token, ROLES_PIN_NAME " claim");
}

static struct ulid pin_and_wait(struct roles *r, unsigned n)
{
	const struct ulid id = roles_pin(r, "ada", n, NULL);

	roles_run(r, 5 * US_PER_S);
	assert_true(is_pinned(r, n));
	return id;
}

static struct worker_node node_of(struct roles *r)
{
	struct worker_node node;

	assert_true(worker_node_at(r->worker, 0, &node));
	return node;
}

static uint64_t calls(struct roles *r, enum kubo_kind kind)
{
	return fake_kubo_seen(r->fake, 0)->calls[kind];
}

static void a_node_is_claimed_and_the_token_advances(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	const uint64_t lists = calls(r, KUBO_PIN_LIST);

	assert_int_equal(token_on_node(r).counter, 1);
	roles_run(r, 10 * INTERVAL);
	assert_int_equal(token_on_node(r).counter, 11);
	assert_int_equal(calls(r, KUBO_PIN_LIST), lists);
	assert_false(is_restoring(r));
	assert_int_equal(node_of(r).foreign + node_of(r).surplus + roles_entries(r), 0);
}

static void after_a_crash_only_unpins_wait(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	const struct ulid id = pin_and_wait(r, 1);

	roles_restart_worker(r);
	roles_unpin(r, "ada", id);
	pin_and_wait(r, 2);
	roles_run(r, 2 * INTERVAL - 10 * US_PER_S);
	assert_true(is_pinned(r, 1));
	assert_int_equal(token_on_node(r).counter, 1);
	roles_run(r, 10 * US_PER_S);
	assert_false(is_pinned(r, 1));
	assert_int_equal(token_on_node(r).counter, 2);
}

static void after_a_clean_stop_nothing_waits(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	const struct ulid id = pin_and_wait(r, 1);

	worker_stop(r->worker);
	assert_int_equal(token_on_node(r).interval_us, 0);
	roles_restart_worker(r);
	roles_unpin(r, "ada", id);
	roles_run(r, 5 * US_PER_S);
	assert_false(is_pinned(r, 1));
	assert_int_equal(token_on_node(r).counter, 3);
}

static void a_rival_token_stops_the_next_unpin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	const struct ulid id = pin_and_wait(r, 1);

	replace_token(r, (struct claim_token){ .counter = 2, .interval_us = INTERVAL });
	roles_unpin(r, "ada", id);
	roles_run(r, 10 * US_PER_S);
	assert_true(is_restoring(r));
	assert_true(is_pinned(r, 1));
}

static void a_rival_token_stops_a_collection(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);

	replace_token(r, (struct claim_token){ .counter = 2, .interval_us = INTERVAL });
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, 10 * US_PER_S);
	assert_true(is_restoring(r));
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, 10 * US_PER_S);
	assert_non_null(strstr(node_of(r).gc_error, "restore mode"));
	assert_int_equal(calls(r, KUBO_REPO_GC), 0);
}

static void a_collection_waits_after_a_crash_and_lets_pins_pass(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);

	roles_restart_worker(r);
	roles_run(r, US_PER_S);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, INTERVAL);
	pin_and_wait(r, 1);
	assert_int_equal(calls(r, KUBO_REPO_GC), 0);
	roles_run(r, INTERVAL);
	assert_int_equal(calls(r, KUBO_REPO_GC), 1);
}

static void a_tenant_cannot_forge_a_token(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);

	put_token(r, (struct claim_token){ .counter = 1000 }, ROLES_PIN_NAME);
	roles_restart_worker(r);
	roles_run(r, 3 * INTERVAL);
	assert_false(is_restoring(r));
}

static void a_node_that_went_back_is_checked(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	const struct claim_token old = token_on_node(r);

	pin_and_wait(r, 1);
	roles_run(r, 20 * INTERVAL);
	replace_token(r, old);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	roles_run(r, INTERVAL + 5 * US_PER_S);
	assert_true(is_pinned(r, 1));
	assert_false(is_restoring(r));
	assert_true(token_on_node(r).counter > 20);
}

static void a_full_node_is_only_read(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	const struct ulid id = pin_and_wait(r, 1);

	fake_kubo_knobs(r->fake, 0)->disk_full = true;
	roles_restart_worker(r);
	roles_unpin(r, "ada", id);
	roles_run(r, 3 * INTERVAL);
	assert_false(is_pinned(r, 1));
	assert_int_equal(token_on_node(r).counter, 1);
}

/* Each crash comes one call later.  The node has a token all the time. */
static void crashes_raise_no_alarm(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);

	for (int64_t calls_before = 0; calls_before < 12; calls_before++) {
		const uint64_t before = fake_kubo_seen(r->fake, 0)->claim_calls;

		fake_kubo_knobs(r->fake, 0)->latency_us = 10 * US_PER_MS;
		while (fake_kubo_seen(r->fake, 0)->claim_calls <= before + calls_before) {
			roles_run(r, r->worker->nodes[0]->claim.op ? 10 * US_PER_MS : US_PER_S / 2);
			assert_non_null(fake_kubo_claim_at(r->fake, 0, 0));
		}
		fake_kubo_knobs(r->fake, 0)->latency_us = 0;
		roles_restart_worker(r);
	}
	roles_run(r, 3 * INTERVAL);
	assert_true(token_on_node(r).counter > 12);
	assert_false(is_restoring(r));
}

/* Both read the same token, and pin one of their own. */
static void of_two_simultaneous_writers_one_yields(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	CLEANUP(roles_free) struct roles *copy = NULL;

	worker_stop(r->worker);
	copy = start_copy(r, store_mem_snapshot(r->data));
	roles_restart_worker(r);
	fake_kubo_knobs(r->fake, 0)->latency_us = STEP_US;
	run_both(r, copy, INTERVAL);
	assert_true(is_restoring(r) != is_restoring(copy));
}

/* The copy removes a pin that production keeps.  It starts at any time, also at once. */
static void a_writer_that_loses_the_old_token_to_a_rival_finds_it(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	struct claim_token rival = token_on_node(r);

	fake_kubo_knobs(r->fake, 0)->latency_us = STEP_US;
	while (r->worker->nodes[0]->claim.phase != CLAIM_PINNING)
		roles_run(r, STEP_US / 10);
	rival.counter++;
	rival.random++;
	replace_token(r, rival);
	roles_run(r, INTERVAL / 2);
	assert_true(is_restoring(r));
}

static void a_copy_never_unpins_what_production_keeps(void **state UNUSED)
{
	for (uint64_t seed = 0; seed < 20; seed++) {
		CLEANUP(roles_free) struct roles *r = start(&usual);
		CLEANUP(roles_free) struct roles *copy = NULL;
		const struct ulid id = pin_and_wait(r, 1);
		struct store_mem *snapshot;
		struct rand_seeded luck;
		struct ulid own;
		struct err err;
		uint64_t counter;

		rand_init_seeded(&luck, seed);
		roles_run(r, (int64_t)rand_below(&luck.base, 2 * INTERVAL));
		snapshot = store_mem_snapshot(r->data);
		roles_run(r, (int64_t)rand_below(&luck.base, seed % 2 ? 3 * INTERVAL : 1));
		copy = start_copy(r, snapshot);
		roles_unpin(copy, "ada", id);
		run_both(r, copy, 2 * INTERVAL);
		assert_true(is_restoring(copy));

		/* A rehearsal cannot take the nodes of a running production. */
		assert_true(reconciler_order_sweep(copy->reconciler, false, true, &err));
		run_both(r, copy, 10 * US_PER_S);
		assert_false(is_restoring(copy));
		own = roles_pin(copy, "ada", 2, NULL);
		run_both(r, copy, 10 * US_PER_S);
		roles_unpin(copy, "ada", own);
		counter = token_on_node(r).counter;
		run_both(r, copy, 6 * INTERVAL);
		assert_true(is_pinned(r, 1) && is_pinned(r, 2));
		assert_int_equal(token_on_node(r).counter, counter + 6);
		assert_false(is_restoring(r) || is_restoring(copy));
		assert_string_equal(jobs_failing(worker_jobs(copy->worker), r->mem).at[0].job,
				    JOB_CLAIM);
	}
}

static struct roles *roll_back_and_resume(struct roles *r, struct store_mem *snapshot)
{
	struct roles *copy = start_copy(r, snapshot);

	run_copy(copy, 10 * US_PER_S);
	assert_true(is_restoring(copy));
	resume(copy);
	return copy;
}

static void a_resumed_store_takes_a_claim_that_stands_still(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	CLEANUP(roles_free) struct roles *copy = NULL;
	struct store_mem *snapshot = store_mem_snapshot(r->data);

	roles_run(r, 5 * INTERVAL);
	copy = roll_back_and_resume(r, snapshot);
	run_copy(copy, 3 * INTERVAL - 20 * US_PER_S);
	assert_int_equal(token_on_node(r).counter, 6);
	run_copy(copy, 30 * US_PER_S);
	assert_int_equal(token_on_node(r).counter, 7);
	assert_false(is_restoring(copy));

	/* The store that it has replaced is now the copy. */
	roles_run(r, 10 * US_PER_S);
	assert_true(is_restoring(r));
}

static void a_resumed_store_takes_the_claim_of_a_clean_stop(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	CLEANUP(roles_free) struct roles *copy = NULL;
	struct store_mem *snapshot = store_mem_snapshot(r->data);

	worker_stop(r->worker);
	copy = roll_back_and_resume(r, snapshot);
	run_copy(copy, INTERVAL);
	assert_int_equal(token_on_node(r).counter, 3);
}

/* Production could not advance its claim while the node was down. */
static void the_watch_begins_again_when_a_node_returns(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);
	CLEANUP(roles_free) struct roles *copy = NULL;
	struct store_mem *snapshot = store_mem_snapshot(r->data);

	roles_run(r, INTERVAL);
	copy = roll_back_and_resume(r, snapshot);
	fake_kubo_restart(r->fake, 0, 10 * INTERVAL);
	run_copy(copy, 12 * INTERVAL);
	assert_int_equal(token_on_node(r).counter, 2);
	run_copy(copy, 2 * INTERVAL);
	assert_true(token_on_node(r).counter > 2);
	assert_false(is_restoring(copy));
}

static void a_node_that_is_removed_loses_the_claim(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&usual);

	worker_drop_node(r->worker, SLICE_LIT("fake:0"));
	roles_run(r, US_PER_S);
	assert_null(fake_kubo_claim_at(r->fake, 0, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_is_claimed_and_the_token_advances),
		cmocka_unit_test(after_a_crash_only_unpins_wait),
		cmocka_unit_test(after_a_clean_stop_nothing_waits),
		cmocka_unit_test(a_rival_token_stops_the_next_unpin),
		cmocka_unit_test(a_rival_token_stops_a_collection),
		cmocka_unit_test(a_collection_waits_after_a_crash_and_lets_pins_pass),
		cmocka_unit_test(a_tenant_cannot_forge_a_token),
		cmocka_unit_test(a_node_that_went_back_is_checked),
		cmocka_unit_test(a_full_node_is_only_read),
		cmocka_unit_test(crashes_raise_no_alarm),
		cmocka_unit_test(of_two_simultaneous_writers_one_yields),
		cmocka_unit_test(a_writer_that_loses_the_old_token_to_a_rival_finds_it),
		cmocka_unit_test(a_copy_never_unpins_what_production_keeps),
		cmocka_unit_test(a_resumed_store_takes_a_claim_that_stands_still),
		cmocka_unit_test(a_resumed_store_takes_the_claim_of_a_clean_stop),
		cmocka_unit_test(the_watch_begins_again_when_a_node_returns),
		cmocka_unit_test(a_node_that_is_removed_loses_the_claim),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
