/* The pauses of sweeps, and what the reconciler counts and measures: gauges and times. */
#include "contract/role/reconciler_roles.h"

static bool users_wait(void *ctx)
{
	return *(bool *)ctx;
}

/* Whoever wakes the role at this moment. */
static uint64_t swept_by_now(struct roles *r)
{
	struct reconciler_state is;
	struct err err;
	int64_t due;

	for (unsigned i = 0; i < 10; i++)
		assert_true(reconciler_step(r->reconciler, &due, &err));
	reconciler_state(r->reconciler, &is);
	return is.swept;
}

static void a_sweep_makes_its_pauses_and_waits_for_users_but_not_for_ever(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .sweep_us = US_PER_DAY });
	bool busy = false;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	reconciler_free(r->reconciler);
	r->reconciler = reconciler_new(&(struct reconciler_options){ .replan = roles_replan(r),
								     .peers_us = 5 * US_PER_S,
								     .sweep_us = US_PER_DAY,
								     .pace_us = US_PER_S,
								     .batch_max = 4,
								     .must_wait = users_wait,
								     .must_wait_ctx = &busy });
	order(r, false, false);
	assert_int_equal(swept_by_now(r), 4);
	r->now += US_PER_S - 1;
	assert_int_equal(swept_by_now(r), 4);
	r->now += 1;
	assert_int_equal(swept_by_now(r), 8);
	busy = true;
	r->now += US_PER_S + SWEEP_PUT_OFF_US - 1;
	assert_int_equal(swept_by_now(r), 8);
	r->now += 1;
	assert_int_equal(swept_by_now(r), 12);
}

/* Its page may be done, whatever failed after it. */
static void a_sweep_makes_its_pause_after_a_step_that_failed_too(void **state UNUSED)
{
	unsigned met = 0;

	for (unsigned call = 1; call < 100; call++) {
		CLEANUP(roles_free) struct roles *r = lopsided(12, 0); /* four a step */
		struct err err;
		int64_t due;
		bool ok;

		order(r, false, false);
		r->failing.fail_at = r->failing.calls + call;
		ok = reconciler_step(r->reconciler, &due, &err);
		r->failing.fail_at = 0;
		if (ok || swept(r) < 4)
			continue;
		met++;
		assert_int_equal(swept_by_now(r), 4);
		r->now += US_PER_MS;
		assert_int_equal(swept_by_now(r), 8);
	}
	assert_true(met > 0);
}

static void assert_counts(struct roles *r, uint64_t desired, uint64_t actual)
{
	struct reconciler_state is;

	reconciler_state(r->reconciler, &is);
	assert_int_equal(is.totals.desired, desired);
	assert_int_equal(is.totals.actual, actual);
	assert_int_equal(is.totals.missing, desired - actual);
	assert_int_equal(is.totals.surplus, 0);
}

static void copies_are_counted_as_they_change_and_not_by_sweeps_alone(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 2, .sweep_us = US_PER_DAY });
	struct reconciler_state before, after;
	struct ulid id;

	roles_run(r, 10 * US_PER_S);
	id = roles_pin(r, "ada", 0,
		       &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
	for (unsigned i = 1; i < 5; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_S);
	assert_counts(r, 6, 6);
	for (unsigned node = 0; node < 2; node++)
		fake_kubo_fetch(r->fake, node, roles_text(r, 9), FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 9, NULL);
	roles_run(r, US_PER_S);
	assert_counts(r, 7, 6);
	roles_unpin(r, "ada", id);
	roles_run(r, 10 * US_PER_MIN); /* until the rows of its copies are forgotten, too */
	assert_counts(r, 5, 4);
	reconciler_state(r->reconciler, &before);
	order(r, false, false);
	roles_run(r, 10 * US_PER_S);
	assert_counts(r, 5, 4);
	reconciler_state(r->reconciler, &after);
	assert_true(after.swept_at > before.swept_at);
}

/* They have no row: each look tells of them. */
static void copies_that_no_peer_qualifies_for_are_counted_as_that_changes(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 2, .sweep_us = US_PER_DAY });
	struct ulid id;

	fake_kubo_restart(r->fake, 1, 5 * US_PER_MIN); /* it was never there yet */
	roles_run(r, 10 * US_PER_S);
	id = roles_pin(r, "ada", 1,
		       &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 3, .rf_max = 3 });
	roles_pin(r, "ada", 2, NULL);
	roles_run(r, US_PER_S);
	assert_counts(r, 2, 2);
	assert_int_equal(unplaced_count(r->unplaced), 2);
	unplaced_free(r->unplaced); /* as another process begins */
	r->unplaced = unplaced_new();
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(unplaced_count(r->unplaced), 2);
	roles_run(r, 5 * US_PER_MIN);
	assert_counts(r, 3, 3);
	assert_int_equal(unplaced_count(r->unplaced), 1);
	roles_revise(r, "ada", id,
		     &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 5, .rf_max = 5 });
	roles_run(r, US_PER_S);
	assert_int_equal(unplaced_count(r->unplaced), 3);
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_S);
	assert_int_equal(unplaced_count(r->unplaced), 0);
}

/* The page is read again, and finds what it has written the first time. */
static void what_a_page_of_a_sweep_mended_before_it_failed_is_counted_once(void **state UNUSED)
{
	for (unsigned call = 1;; call++) {
		CLEANUP(roles_free)
		struct roles *r = roles_new(&(struct roles_options){
			.nodes = 1, .sweep_us = US_PER_DAY, .batch_max = 8 });
		struct err err;
		int64_t due;
		bool ok;

		roles_run(r, 10 * US_PER_S);
		for (unsigned i = 0; i < 6; i++)
			roles_pin(r, "ada", i, NULL);
		order(r, false, false); /* it finds them before the planner does */
		r->failing.fail_at = r->failing.calls + call;
		ok = reconciler_step(r->reconciler, &due, &err);
		r->failing.fail_at = 0;
		roles_run(r, 10 * US_PER_MIN); /* some are told of by a reminder only */
		assert_counts(r, 6, 6);
		if (ok && call > 100)
			break;
		assert_true(call < 1000);
	}
}

/* What the next sweep would find after hours. */
static void what_was_counted_outlives_a_restart(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .sweep_us = US_PER_DAY });
	struct err err;
	int64_t due;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 5; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 2 * US_PER_MIN);
	reconciler_free(r->reconciler);
	r->reconciler = reconciler_new(&(struct reconciler_options){ .replan = roles_replan(r),
								     .peers_us = 5 * US_PER_S,
								     .sweep_us = US_PER_DAY,
								     .pace_us = US_PER_H,
								     .batch_max = 1 });
	assert_true(reconciler_step(r->reconciler, &due, &err));
	assert_counts(r, 5, 5);
}

/* Some before and some behind where it is. */
static void what_changes_while_a_sweep_counts_is_counted_once(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = 1, .sweep_us = US_PER_DAY, .batch_max = 4 });
	struct reconciler_state is;
	struct err err;
	int64_t due;

	roles_run(r, 10 * US_PER_S);
	for (unsigned i = 0; i < 40; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	order(r, false, false);
	do {
		r->now += US_PER_MS; /* its pause */
		assert_true(reconciler_step(r->reconciler, &due, &err));
		reconciler_state(r->reconciler, &is);
	} while (is.swept < 20);
	for (unsigned i = 100; i < 140; i++)
		roles_pin(r, "ada", i, NULL);
	for (unsigned i = 0; i < 50; i++)
		assert_true(planner_step(r->planner, &due, &err));
	roles_run(r, US_PER_MIN);
	assert_counts(r, 80, 80);
}

static uint64_t pinned_total(struct roles *r)
{
	struct owner_usage usage;
	struct err err;

	assert_true(store_usage(r->store, SLICE_LIT("ada"), &usage, &err));
	return usage.pins[STATUS_PINNED];
}

static void a_sweep_corrects_totals_that_nothing_has_put_in_doubt(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .sweep_us = US_PER_DAY });
	const struct owner_total excess = {
		.owner = SLICE_LIT("ada"), .writer = 7, .status = STATUS_PINNED, .pins = 2
	};
	const struct store_write write = { .table = TABLE_OWNER_TOTALS,
					   .kind = WRITE_ADD,
					   .row = &excess };
	struct err err;

	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_MIN);
	assert_true(r->failing.inner->ops->write(r->failing.inner, &write, 1, &err));
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(pinned_total(r), 3);
	order(r, false, false);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(pinned_total(r), 1);
}

static uint64_t no_shards(void *ctx UNUSED)
{
	return 0;
}

static void plan_once(struct roles *r, const struct replan_options *options, unsigned n)
{
	CLEANUP(replanner_free) struct replanner *replanner = replanner_new(options);
	const struct replan_item item = { .cid = roles_cid(r, n) };
	struct err err;

	assert_true(replan(replanner, &item, 1, &err));
}

/* A batch can outlast the ownership of its shard, and no later pass here would take the counts back. */
static void a_cid_of_another_server_is_not_counted(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 2, .sweep_us = US_PER_DAY });
	struct replan_options late = roles_replan(r);

	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 1,
		  &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 3, .rf_max = 3 });
	late.shards.owned = no_shards;
	plan_once(r, &late, 1);
	assert_true(roles_copy(r, 1, 1).desired);
	assert_counts(r, 0, 0);
	assert_int_equal(unplaced_count(r->unplaced), 0);
}

/* Its former owner wrote it, or a write timed out and was applied. */
static void a_change_that_was_not_reported_is_counted_by_the_next_pass(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .sweep_us = US_PER_DAY });
	struct replan_options owner = roles_replan(r), silent = owner;

	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	silent.events = (struct replan_events){ 0 };
	plan_once(r, &silent, 1);
	assert_counts(r, 0, 0);
	plan_once(r, &owner, 1);
	assert_counts(r, 1, 0);
}

static void it_is_told_how_long_pins_and_unpins_take_and_who_began_them(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 2, .sweep_us = US_PER_DAY });
	struct ulid id;
	int node;

	roles_run(r, 10 * US_PER_S);
	fake_kubo_fetch(r->fake, 0, NULL, 3 * US_PER_S);
	fake_kubo_fetch(r->fake, 1, NULL, 3 * US_PER_S);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(r->finished[SOURCE_API][true], 1);
	assert_in_range(r->finished_us, 3 * US_PER_S, 4 * US_PER_S);
	node = pins_on(r, 0) ? 0 : 1;
	roles_wish(r, (uint32_t)node + 1, PEER_DRAINING);
	roles_run(r, US_PER_MIN);
	assert_int_equal(pins_on(r, 1 - node), 1);
	assert_int_equal(r->finished[SOURCE_API][true], 1);
	assert_int_equal(r->finished[SOURCE_RECONCILER][true], 1);
	assert_int_equal(r->finished[SOURCE_RECONCILER][false], 1);
	roles_unpin(r, "ada", id);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(r->finished[SOURCE_API][false], 1);
	assert_in_range(r->finished_us, US_PER_S - US_PER_MS, 2 * US_PER_S); /* the grace */
	roles_pin(r, "ada", 2,
		  &(struct pin_ask){ .given = ASK_EXPIRY, .expires_at = r->now + US_PER_MIN });
	roles_run(r, 20 * US_PER_MIN);
	assert_int_equal(r->finished[SOURCE_API][true], 2);
	assert_int_equal(r->finished[SOURCE_API][false], 1);
	assert_int_equal(r->finished[SOURCE_RECONCILER][false], 2);
}

/* Two nodes on which every fetch takes 3 seconds. */
static struct roles *start_slow_nodes(void)
{
	struct roles *r = roles_new(&(struct roles_options){
		.nodes = 2, .sweep_us = US_PER_DAY, .compare_us = 10 * US_PER_MIN });

	roles_run(r, 10 * US_PER_S);
	fake_kubo_fetch(r->fake, 0, NULL, 3 * US_PER_S);
	fake_kubo_fetch(r->fake, 1, NULL, 3 * US_PER_S);
	return r;
}

static void repairs_are_not_recorded_as_api_pins(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_nodes();
	unsigned node;

	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	node = pins_on(r, 0) ? 0 : 1;
	fake_kubo_lose_repo(r->fake, node);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(pins_on(r, node), 1);
	assert_int_equal(r->finished[SOURCE_API][true], 1);
	roles_wish(r, node + 1, PEER_FORGOTTEN);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(pins_on(r, 1 - node), 1);
	assert_int_equal(r->finished[SOURCE_API][true], 1);
}

static void a_raised_minimum_is_timed_from_its_revision(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_nodes();
	struct ulid id = roles_pin(r, "ada", 1, NULL);

	roles_run(r, US_PER_H);
	roles_revise(r, "ada", id,
		     &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
	roles_run(r, US_PER_MIN);
	assert_int_equal(r->finished[SOURCE_API][true], 2);
	assert_in_range(r->finished_us, 3 * US_PER_S, 5 * US_PER_S);
}

static void a_first_pin_that_moves_to_another_node_keeps_its_age(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_nodes();
	unsigned node;

	fake_kubo_fetch(r->fake, 0, NULL, US_PER_H);
	fake_kubo_fetch(r->fake, 1, NULL, US_PER_H);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	node = roles_copy(r, 1, 1).desired ? 0 : 1;
	fake_kubo_fetch(r->fake, 1 - node, NULL, 3 * US_PER_S);
	roles_wish(r, node + 1, PEER_FORGOTTEN);
	for (int i = 0; i < 20 && r->finished[SOURCE_API][true] == 0; i++)
		roles_run(r, US_PER_S);
	assert_int_equal(r->finished[SOURCE_API][true], 1);
	assert_true(r->finished_us >= US_PER_MIN);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(r->finished[SOURCE_API][true], 1);
}

static void pinning_a_removed_cid_is_a_first_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_nodes();
	struct ulid id = roles_pin(r, "ada", 1, NULL);

	roles_run(r, US_PER_MIN);
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_MIN);
	fake_kubo_lose_repo(r->fake, 0);
	fake_kubo_lose_repo(r->fake, 1);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	assert_int_equal(r->finished[SOURCE_API][true], 2);
}

static void a_returning_node_does_not_repeat_an_everywhere_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_nodes();

	roles_wish(r, 2, PEER_DRAINING);
	roles_run(r, US_PER_MIN);
	roles_pin(r, "ada", 1,
		  &(struct pin_ask){ .given = ASK_REPLICAS,
				     .rf_min = REPLICAS_EVERYWHERE,
				     .rf_max = REPLICAS_EVERYWHERE });
	roles_run(r, US_PER_H);
	roles_wish(r, 2, PEER_ACTIVE);
	roles_run(r, US_PER_H);
	assert_int_equal(pins_on(r, 1), 1);
	assert_int_equal(r->finished[SOURCE_API][true], 1);
}

/* Bob asks for what is just being given up, and for more of it. */
static void ask_meanwhile(struct roles *r, const struct copy_row *row)
{
	if (!row->copy.desired)
		roles_pin(r, "bob", 1,
			  &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
}

/* The new copy is there, the old one is given up for it: that is decided again, for there is more
 * to do. */
static void what_finished_is_told_although_others_write_meanwhile(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 3, .sweep_us = US_PER_DAY });
	uint32_t peer_no = 1;

	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_S);
	while (!roles_copy(r, 1, peer_no).desired)
		peer_no++;
	r->meanwhile = ask_meanwhile;
	roles_wish(r, peer_no, PEER_DRAINING);
	roles_run(r, US_PER_MIN);
	assert_int_equal(copies(r) + pins_on(r, 2), 2);
	assert_int_equal(r->finished[SOURCE_RECONCILER][true], 1);
	assert_int_equal(r->finished[SOURCE_RECONCILER][false], 1);
}

static unsigned assigned(struct roles *r, unsigned first, unsigned n)
{
	unsigned sum = 0;

	for (unsigned i = first; i < first + n; i++)
		sum += roles_copy(r, i, 1).desired;
	return sum;
}

static unsigned prefix_of(struct roles *r, unsigned n)
{
	return store_bucket(r->store, roles_cid(r, n)) >> (BUCKET_BITS - 8);
}

/* All prefixes but that of CID 0 are free; that one lets one a second go for ten seconds. */
static void a_throttle_slows_assignments_down_until_its_end(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct throttle slow = { .per_s = 1 }, was;
	unsigned under = 0, n = 0, let_go;
	struct err err;

	roles_run(r, 10 * US_PER_S);
	slow.prefix = (uint8_t)prefix_of(r, 0);
	slow.until = r->now + 30 * US_PER_S;
	assert_true(throttle_put(r->store, &slow, r->now, &was, &err));
	assert_int_equal(was.per_s, 0);
	roles_run(r, 10 * US_PER_S); /* it is known */
	for (; under < 40; n++) {
		under += prefix_of(r, n) == slow.prefix;
		if (prefix_of(r, n) == slow.prefix || n % 64 == 0)
			roles_pin(r, "ada", n, NULL);
	}
	roles_run(r, 5 * US_PER_S);
	let_go = 0;
	for (unsigned i = 0; i < n; i++)
		if (prefix_of(r, i) == slow.prefix)
			let_go += assigned(r, i, 1);
		else if (i % 64 == 0)
			assert_int_equal(assigned(r, i, 1), 1);
	assert_in_range(let_go, 1, 6);
	roles_run(r, US_PER_MIN);
	for (unsigned i = 0; i < n; i++)
		if (prefix_of(r, i) == slow.prefix)
			assert_int_equal(assigned(r, i, 1), 1);
}

static void a_throttle_setting_that_makes_no_sense_holds_nobody_up(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	const struct setting broken = { .name = SLICE_LIT("throttles"),
					.value = SLICE_LIT("five!") };
	struct throttle slow = { .per_s = 1, .until = r->now + US_PER_H }, was, *list;
	struct err err;
	bool done;
	size_t n;

	assert_true(store_swap_row(r->store, TABLE_SETTINGS, NULL, &broken, &done, &err) && done);
	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(assigned(r, 1, 1), 1);

	assert_false(throttles_read(r->store, r->now, r->mem, &list, &n, &err));
	assert_true(throttle_put(r->store, &slow, r->now, &was, &err));
	assert_true(throttles_read(r->store, r->now, r->mem, &list, &n, &err));
	assert_int_equal(n, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_throttle_slows_assignments_down_until_its_end),
		cmocka_unit_test(a_throttle_setting_that_makes_no_sense_holds_nobody_up),
		cmocka_unit_test(a_sweep_makes_its_pauses_and_waits_for_users_but_not_for_ever),
		cmocka_unit_test(a_sweep_makes_its_pause_after_a_step_that_failed_too),
		cmocka_unit_test(copies_are_counted_as_they_change_and_not_by_sweeps_alone),
		cmocka_unit_test(copies_that_no_peer_qualifies_for_are_counted_as_that_changes),
		cmocka_unit_test(what_a_page_of_a_sweep_mended_before_it_failed_is_counted_once),
		cmocka_unit_test(what_was_counted_outlives_a_restart),
		cmocka_unit_test(what_changes_while_a_sweep_counts_is_counted_once),
		cmocka_unit_test(a_sweep_corrects_totals_that_nothing_has_put_in_doubt),
		cmocka_unit_test(a_cid_of_another_server_is_not_counted),
		cmocka_unit_test(a_change_that_was_not_reported_is_counted_by_the_next_pass),
		cmocka_unit_test(it_is_told_how_long_pins_and_unpins_take_and_who_began_them),
		cmocka_unit_test(repairs_are_not_recorded_as_api_pins),
		cmocka_unit_test(a_raised_minimum_is_timed_from_its_revision),
		cmocka_unit_test(a_first_pin_that_moves_to_another_node_keeps_its_age),
		cmocka_unit_test(pinning_a_removed_cid_is_a_first_pin),
		cmocka_unit_test(a_returning_node_does_not_repeat_an_everywhere_pin),
		cmocka_unit_test(what_finished_is_told_although_others_write_meanwhile),
	};
	return cmocka_run_group_tests_name("role/reconciler_counts", tests, NULL, NULL);
}
