/* The scrub: its pace, its position, what it writes, and the repairs that it starts. */
#include "contract/role/worker_roles.h"

#define MIB (UINT64_C(1) << 20)

static uint64_t exports(struct roles *r)
{
	return fake_kubo_seen(r->fake, 0)->calls[KUBO_DAG_EXPORT];
}

static enum copy_check check_of(struct roles *r, unsigned n)
{
	const struct copy copy = roles_copy(r, n, PEER);

	return copy_check(&copy);
}

/* One node with `n` copies of `bytes` each, which it reads at 1 MiB/s.  A second one is paused, and
 * has all blocks without a pin. */
static struct roles *with_copies(unsigned n, uint64_t bytes, int64_t scrub_us)
{
	struct roles *r = start(
		&(struct roles_options){ .nodes = 2, .scrub_us = scrub_us, .scrub_rate = MIB });

	roles_wish(r, PEER + 1, PEER_PAUSED);
	roles_run(r, 2 * US_PER_S);
	for (unsigned i = 0; i < n; i++) {
		fake_kubo_content(r->fake, roles_text(r, i), bytes, 1);
		roles_pin(r, "ada", i, NULL);
	}
	roles_run(r, 30 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), n);
	return r;
}

static bool order(struct roles *r, const char *owner, unsigned n)
{
	return worker_order_verify(r->worker, PEER,
				   &(struct verify_order){ .cid = roles_cid(r, n),
							   .owner = slice_str(owner) });
}

static void a_round_reads_each_copy_once_and_writes_none(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(100, 1000, 2 * US_PER_H);
	const uint64_t reports = r->reports;

	assert_int_equal(exports(r), 0);
	roles_run(r, 2 * US_PER_H);
	assert_int_equal(exports(r), 100);
	roles_run(r, 90 * US_PER_MIN);
	assert_int_equal(exports(r), 200);
	assert_int_equal(r->reports, reports);
}

static void read_copies_slowly(void *ctx, enum table table)
{
	struct roles *r = ctx;

	if (table == TABLE_PLACEMENTS_BY_CID)
		r->now += 100 * US_PER_MS;
}

/* The worker has one thread, and a round reads the store once for each copy. */
static void a_round_gives_way_to_fetches_that_wait_for_a_slot(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(300, 1000, 0);
	uint64_t before;

	r->worker->policy.scrub_rate = 1000 * MIB;
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	r->failing.ctx = r;
	r->failing.before_read = read_copies_slowly;
	work(r, 10 * US_PER_S);
	assert_in_range(exports(r), 40, 100);

	r->failing.before_read = NULL;
	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < 100; i++)
		roles_pin(r, "ada", 1000 + i, NULL);
	roles_run(r, 10 * US_PER_S); /* the first round ends */
	before = exports(r);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	r->failing.before_read = read_copies_slowly;
	work(r, 10 * US_PER_S);
	r->failing.before_read = NULL;
	assert_in_range(exports(r) - before, 2, 5); /* a sixteenth, shared by two nodes */
}

static void an_interval_of_zero_turns_the_rounds_off(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(3, 1000, 0);

	roles_run(r, 2 * US_PER_H);
	assert_int_equal(exports(r), 0);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	roles_run(r, US_PER_MIN);
	assert_int_equal(exports(r), 3);
}

static void the_rate_holds_and_the_position_survives_a_restart(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(40, 60 * MIB, 30 * US_PER_DAY);

	roles_run(r, US_PER_H + 20 * US_PER_MIN);
	assert_in_range(exports(r), 19, 22);
	roles_restart_worker(r);
	roles_run(r, US_PER_H);
	assert_in_range(exports(r), 40, 42);
}

static void a_scrub_yields_to_fetches(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 6000 * MIB, 0);

	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_S);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->rate, MIB);
	fake_kubo_content(r->fake, roles_text(r, 7), 1000000, 1000);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 7), US_PER_MIN);
	roles_pin(r, "ada", 7, NULL);
	roles_run(r, 30 * US_PER_S);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->rate, MIB / 10);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->rate, MIB);
}

static void a_timeout_is_no_damage(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 0);
	struct copy copy;

	fake_kubo_knobs(r->fake, 0)->hang = true;
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_S);
	fake_kubo_knobs(r->fake, 0)->hang = false;
	roles_run(r, 5 * US_PER_MIN);
	copy = roles_copy(r, 0, PEER);
	assert_int_equal(copy_check(&copy), CHECK_SKIPPED);
	assert_int_equal(copy_state(&copy), COPY_PINNED);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	roles_run(r, US_PER_MIN);
	assert_int_equal(check_of(r, 0), CHECK_INTACT);
}

static void a_copy_that_crashes_its_node_is_replaced_and_no_other(void **state UNUSED)
{
	for (int in_round = 0; in_round <= 1; in_round++) {
		CLEANUP(roles_free) struct roles *r = with_copies(2, 60 * MIB, 0);

		roles_wish(r, PEER + 1, PEER_ACTIVE);
		fake_kubo_knobs(r->fake, 0)->break_cid = roles_text(r, 0);
		fake_kubo_knobs(r->fake, 0)->break_down_us = 2 * US_PER_S;
		assert_true(order(r, "bob", 1));
		assert_true(in_round ? worker_order_verify(r->worker, PEER,
							   &(struct verify_order){ .deep = true })
				     : order(r, "ada", 0));
		roles_run(r, 10 * US_PER_MIN);
		assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 0)));
		assert_non_null(fake_kubo_pin(r->fake, 1, roles_text(r, 0)));
		assert_int_equal(check_of(r, 1), CHECK_INTACT);
	}
}

static void an_outage_during_a_check_is_no_damage(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 60 * MIB, 0);

	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_S);
	fake_kubo_restart(r->fake, 0, 20 * US_PER_S);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(check_of(r, 0), CHECK_INTACT);
}

static void a_second_timeout_is_damage(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 0);

	for (unsigned i = 0; i < 2; i++) {
		fake_kubo_knobs(r->fake, 0)->hang = true;
		assert_true(order(r, "ada", 0));
		roles_run(r, US_PER_S);
		fake_kubo_knobs(r->fake, 0)->hang = false;
		roles_run(r, 5 * US_PER_MIN);
		assert_int_equal(r->worker->nodes[0]->scrub.counts.damaged, i);
	}
	assert_int_equal(check_of(r, 0), CHECK_REPAIRED);
}

static void one_run_of_repo_verify_serves_all_corrupt_copies(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(6, 1000, 0);

	for (unsigned i = 0; i < 6; i++)
		fake_kubo_damage(r->fake, 0, roles_text(r, i), i < 4 ? FAKE_CORRUPT : FAKE_MISSING);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	roles_run(r, US_PER_MIN);
	for (unsigned i = 0; i < 6; i++) {
		assert_true(fake_kubo_has(r->fake, 0, roles_text(r, i)));
		assert_int_equal(check_of(r, i), CHECK_REPAIRED);
	}
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_VERIFY],
			 2); /* the first deletes nothing */
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_RM], 0);
}

/* That run may still delete a block that it has found corrupt before the repair replaced it. */
static void no_repair_ends_while_corrupt_blocks_are_deleted(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 0);
	const struct node *node = r->worker->nodes[0];

	fake_kubo_knobs(r->fake, 0)->drop_us = 100 * US_PER_S;
	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_CORRUPT);
	assert_true(order(r, "ada", 0));
	roles_run(r, 90 * US_PER_S);
	assert_true(node->dropping);
	assert_true(fake_kubo_has(r->fake, 0, roles_text(r, 0)));
	assert_int_equal(check_of(r, 0), CHECK_DAMAGED);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(check_of(r, 0), CHECK_REPAIRED);
}

static void corrupt_blocks_are_kept_until_each_has_a_source(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(2, 1000, 0);
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);
	struct copy copy;

	for (unsigned i = 0; i < 2; i++)
		fake_kubo_damage(r->fake, 0, roles_text(r, i), FAKE_CORRUPT);
	fake_kubo_damage(r->fake, 1, roles_text(r, 1), FAKE_CORRUPT);
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_S);
	copy = roles_copy(r, 0, PEER);
	assert_in_range(copy.attempts, COPY_FAILED_ATTEMPTS, COPY_FAILED_ATTEMPTS + 1);
	assert_non_null(memmem(copy.error.ptr, copy.error.len, "--drop` on the node", 19));
	roles_run(r, 10 * US_PER_H);
	assert_int_equal(check_of(r, 0), CHECK_DAMAGED);
	assert_in_range(seen->calls[KUBO_REPO_VERIFY], 2, 20);

	fake_kubo_damage(r->fake, 1, roles_text(r, 1), FAKE_WHOLE);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	roles_run(r, US_PER_MIN);
	for (unsigned i = 0; i < 2; i++)
		assert_true(fake_kubo_has(r->fake, 0, roles_text(r, i)));
}

static void a_deep_check_retries_a_repair_and_waits_for_it(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 0);
	const struct node *node = r->worker->nodes[0];

	fake_kubo_withdraw(r->fake, 0, roles_text(r, 0));
	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_MISSING);
	assert_true(order(r, "ada", 0));
	roles_run(r, 3 * US_PER_H);
	while (node->n_repairing == 0)
		roles_run(r, US_PER_S);
	while (node->n_repairing > 0) /* the pause before the next attempt begins */
		roles_run(r, US_PER_S);

	fake_kubo_offer(r->fake, 0, roles_text(r, 0), 5 * US_PER_S);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ .deep = true }));
	for (unsigned i = 0; i < 600 && node->verification.state != VERIFY_DONE; i++)
		roles_run(r, US_PER_S / 10);
	assert_int_equal(node->verification.state, VERIFY_DONE);
	assert_int_equal(node->counts.damaged, 0);
	assert_int_equal(node->verification.scrubbed.repaired, 1);
}

static void a_source_whose_block_is_corrupt_too_has_its_own_copies_checked(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 30 * US_PER_DAY);
	struct copy other;

	roles_wish(r, PEER, PEER_PAUSED);
	roles_wish(r, PEER + 1, PEER_ACTIVE);
	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 30 * US_PER_S);
	roles_wish(r, PEER + 1, PEER_PAUSED);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_damage(r->fake, 1, roles_text(r, 1), FAKE_MISSING);
	for (unsigned node = 0; node < 2; node++)
		fake_kubo_damage(r->fake, node, roles_text(r, 0), FAKE_CORRUPT);
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_MIN);
	other = roles_copy(r, 1, PEER + 1);
	assert_int_not_equal(copy_check(&other), CHECK_NONE);
}

static void a_node_that_does_not_answer_is_no_source(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 0);

	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_CORRUPT);
	r->worker->nodes[1]->n_queries = CALLS_MAX;
	assert_true(order(r, "ada", 0));
	work(r, US_PER_MIN);
	assert_false(fake_kubo_has(r->fake, 0, roles_text(r, 0)));
	r->worker->nodes[1]->n_queries = 0;
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(check_of(r, 0), CHECK_REPAIRED);
}

static void other_copies_that_lose_a_corrupt_block_are_found(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(2, 1000, 30 * US_PER_DAY);

	for (unsigned i = 0; i < 2; i++)
		fake_kubo_damage(r->fake, 0, roles_text(r, i), FAKE_CORRUPT);
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_MIN);
	assert_int_equal(check_of(r, 1), CHECK_REPAIRED);
}

static void damage_is_remembered_across_restarts_and_retries(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(0, 0, 0);
	const struct ulid id = roles_pin(r, "ada", 0, NULL);

	roles_run(r, 10 * US_PER_S);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 0));
	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_MISSING);
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_S);
	for (unsigned i = 0; i < 1200; i++) {
		if (i == 100)
			roles_restart_worker(r);
		if (i == 200)
			roles_retry(r, "ada", id);
		if (i == 300)
			roles_pin(r, "bob", 0, NULL);
		roles_run(r, US_PER_S);
		assert_int_not_equal(status(r, id), STATUS_PINNED);
	}
	assert_int_equal(status(r, id), STATUS_FAILED);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 0)));
	roles_unpin(r, "ada", id);
}

static void corrupt_blocks_that_stay_behind_do_not_count_as_a_new_copy(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(0, 0, 0);
	const struct ulid id = roles_pin(r, "ada", 0, NULL);

	fake_kubo_knobs(r->fake, 0)->agent = "kubo/0.38.0/";
	roles_restart_worker(r);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_CORRUPT);
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_MIN);
	roles_unpin(r, "ada", id);
	roles_run(r, 10 * US_PER_MIN);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 0)));
	roles_restart_worker(r);
	roles_pin(r, "bob", 0, NULL);
	roles_pin(r, "bob", 1, NULL);
	for (unsigned i = 0; i < 60; i++) {
		roles_run(r, US_PER_S);
		assert_int_not_equal(roles_copy(r, 0, PEER).state, COPY_PINNED);
	}
	assert_int_equal(check_of(r, 0), CHECK_DAMAGED);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
	assert_int_equal(check_of(r, 1), CHECK_NONE);
}

static void corrupt_blocks_are_counted_on_a_kubo_that_cannot_delete_them(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(2, 1000, 0);
	struct worker_node node;

	fake_kubo_knobs(r->fake, 0)->agent = "kubo/0.38.0/";
	for (unsigned i = 0; i < 2; i++) {
		roles_restart_worker(r);
		roles_run(r, 10 * US_PER_S);
		fake_kubo_damage(r->fake, 0, roles_text(r, i), FAKE_CORRUPT);
		assert_true(order(r, "ada", i));
		roles_run(r, 10 * US_PER_MIN);
		assert_true(worker_node_of(r->worker, PEER, &node));
		assert_int_equal(node.corrupt_blocks, i + 1);
	}
}

static void a_deleted_block_has_all_copies_checked(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(2, 1000, 30 * US_PER_DAY);

	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_CORRUPT);
	fake_kubo_damage(r->fake, 0, roles_text(r, 1), FAKE_MISSING); /* as if it were that block */
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_MIN);
	assert_int_equal(check_of(r, 1), CHECK_REPAIRED);
}

static void a_pin_that_is_gone_with_its_blocks_is_lost_and_not_charged(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 0);
	struct owner_usage usage;
	struct err err;

	fake_kubo_withdraw(r->fake, 0, roles_text(r, 0));
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 0));
	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_MISSING);
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ 0 }));
	roles_run(r, US_PER_H);
	assert_int_equal(check_of(r, 0), CHECK_DAMAGED);
	assert_true(store_usage(r->store, SLICE_LIT("ada"), &usage, &err));
	assert_int_equal(usage.bytes, 0);
}

static void an_upload_is_read_once_and_an_adopted_pin_is_not(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(0, 0, 0);

	fake_kubo_put_pin(r->fake, 0, roles_text(r, 0), KUBO_RECURSIVE, ROLES_PIN_NAME);
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE, "the user's");
	fake_kubo_knobs(r->fake, 0)->export_us = 10 * US_PER_S;
	for (unsigned i = 0; i < 2; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_S);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->rate, 0);
	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_MIN);
	assert_int_equal(check_of(r, 0), CHECK_INTACT);
	assert_int_equal(exports(r), 1);
}

static void a_fetch_that_stalls_has_its_source_read_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, 0);

	assert_true(order(r, "ada", 0));
	roles_run(r, US_PER_S);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 0));
	fake_kubo_damage(r->fake, 0, roles_text(r, 0), FAKE_MISSING);
	fake_kubo_fetch(r->fake, 1, roles_text(r, 0), FAKE_KUBO_NEVER);
	roles_wish(r, PEER + 1, PEER_ACTIVE);
	roles_pin(r, "bob", 0,
		  &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(check_of(r, 0), CHECK_DAMAGED);
}

static void an_owners_checks_do_not_delay_anothers(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(110, 600 * MIB, 0);
	unsigned taken = 0;

	fake_kubo_content(r->fake, roles_text(r, 109), 1000, 1);
	for (unsigned i = 0; i < 109; i++)
		taken += order(r, "ada", i);
	assert_int_equal(taken, 100);
	assert_true(order(r, "bob", 109));
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(check_of(r, 109), CHECK_INTACT);
	assert_int_equal(exports(r), 2);
}

static void a_clock_that_was_a_year_ahead_does_not_stop_the_rounds(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = with_copies(1, 1000, US_PER_H);

	r->ahead = 365 * US_PER_DAY;
	roles_run(r, US_PER_MIN);
	r->ahead = 0;
	assert_int_equal(exports(r), 1);
	roles_run(r, 62 * US_PER_MIN);
	assert_int_equal(exports(r), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_round_reads_each_copy_once_and_writes_none),
		cmocka_unit_test(a_round_gives_way_to_fetches_that_wait_for_a_slot),
		cmocka_unit_test(an_interval_of_zero_turns_the_rounds_off),
		cmocka_unit_test(the_rate_holds_and_the_position_survives_a_restart),
		cmocka_unit_test(a_scrub_yields_to_fetches),
		cmocka_unit_test(a_timeout_is_no_damage),
		cmocka_unit_test(a_copy_that_crashes_its_node_is_replaced_and_no_other),
		cmocka_unit_test(an_outage_during_a_check_is_no_damage),
		cmocka_unit_test(a_second_timeout_is_damage),
		cmocka_unit_test(one_run_of_repo_verify_serves_all_corrupt_copies),
		cmocka_unit_test(no_repair_ends_while_corrupt_blocks_are_deleted),
		cmocka_unit_test(corrupt_blocks_are_kept_until_each_has_a_source),
		cmocka_unit_test(a_deep_check_retries_a_repair_and_waits_for_it),
		cmocka_unit_test(a_source_whose_block_is_corrupt_too_has_its_own_copies_checked),
		cmocka_unit_test(a_node_that_does_not_answer_is_no_source),
		cmocka_unit_test(other_copies_that_lose_a_corrupt_block_are_found),
		cmocka_unit_test(damage_is_remembered_across_restarts_and_retries),
		cmocka_unit_test(corrupt_blocks_that_stay_behind_do_not_count_as_a_new_copy),
		cmocka_unit_test(corrupt_blocks_are_counted_on_a_kubo_that_cannot_delete_them),
		cmocka_unit_test(a_deleted_block_has_all_copies_checked),
		cmocka_unit_test(a_pin_that_is_gone_with_its_blocks_is_lost_and_not_charged),
		cmocka_unit_test(an_upload_is_read_once_and_an_adopted_pin_is_not),
		cmocka_unit_test(a_fetch_that_stalls_has_its_source_read_again),
		cmocka_unit_test(an_owners_checks_do_not_delay_anothers),
		cmocka_unit_test(a_clock_that_was_a_year_ahead_does_not_stop_the_rounds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
