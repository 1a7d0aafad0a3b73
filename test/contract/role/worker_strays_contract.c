/* Rule R14 for a stray: a copy that no record orders, and that is kept for a pin. */
#include "contract/role/worker_roles.h"

static bool is_on_node(struct roles *r)
{
	return fake_kubo_pin(r->fake, 0, roles_text(r, 1)) != NULL;
}

static void a_stray_that_is_kept_for_a_pin_is_charged(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .dags = true });
	struct slice nowhere = SLICE_LIT("nowhere");

	roles_pin(r, "ada", 1, &(struct pin_ask){ .given = ASK_ZONES, .zones = { &nowhere, 1 } });
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE, ROLES_PIN_NAME);
	roles_run(r, 3 * US_PER_H);
	assert_true(is_on_node(r));
	assert_true(charged_bytes(r, "ada") > 0);
}

/* Node 0 has the only copy, which no record orders, and node 1 cannot fetch it. */
static struct roles *stray_on_a_resting_node(enum peer_wish wish, enum kubo_type type,
					     bool wants_direct)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 2, .dags = true });

	roles_wish(r, r->worker->nodes[0]->peer_no, wish);
	roles_run(r, US_PER_MIN);
	fake_kubo_fetch(r->fake, 1, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 1, &(struct pin_ask){ .direct = wants_direct });
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), type, ROLES_PIN_NAME);
	roles_run(r, 3 * US_PER_H);
	assert_true(is_on_node(r));
	assert_null(fake_kubo_pin(r->fake, 1, roles_text(r, 1)));
	assert_int_equal(roles_copy(r, 1, r->worker->nodes[0]->peer_no).gen, 0);
	return r;
}

static void a_stray_on_a_paused_node_is_charged_while_it_is_there(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = stray_on_a_resting_node(PEER_PAUSED, KUBO_RECURSIVE, false);

	assert_true(charged_bytes(r, "ada") > 0);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	roles_restart_worker(r);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(charged_bytes(r, "ada"), 0);
}

static void an_unordered_copy_counts_as_pinned_once_its_node_is_resumed(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = stray_on_a_resting_node(PEER_PAUSED, KUBO_RECURSIVE, false);
	const uint32_t peer_no = r->worker->nodes[0]->peer_no;
	const uint64_t bytes = charged_bytes(r, "ada");
	struct copy copy;

	roles_wish(r, peer_no, PEER_ACTIVE);
	roles_run(r, 30 * US_PER_MIN);
	copy = roles_copy(r, 1, peer_no);
	assert_true(copy.desired && copy_settled(&copy));
	assert_int_equal(charged_bytes(r, "ada"), bytes);
}

static void a_stray_is_no_longer_charged_when_its_node_dies(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = stray_on_a_resting_node(PEER_DRAINING, KUBO_RECURSIVE, false);

	assert_true(charged_bytes(r, "ada") > 0);
	fake_kubo_restart(r->fake, 0, US_PER_DAY);
	roles_run(r, US_PER_H);
	assert_int_equal(charged_bytes(r, "ada"), 0);
}

static void a_direct_stray_is_charged_only_to_a_direct_pin(void **state UNUSED)
{
	for (int direct = 0; direct < 2; direct++) {
		CLEANUP(roles_free)
		struct roles *r = stray_on_a_resting_node(PEER_PAUSED, KUBO_DIRECT, direct);

		assert_int_equal(charged_bytes(r, "ada") > 0, direct);
	}
}

static struct roles *charged_stray(void)
{
	struct roles *r = stray_on_a_resting_node(PEER_PAUSED, KUBO_RECURSIVE, false);

	assert_true(charged_bytes(r, "ada") > 0);
	return r;
}

static void each_owner_pays_for_a_stray_while_it_has_a_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = charged_stray();
	const uint64_t bytes = charged_bytes(r, "ada");
	const struct ulid id = roles_pin(r, "bob", 1, NULL);

	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(charged_bytes(r, "ada"), bytes);
	assert_int_equal(charged_bytes(r, "bob"), bytes);
	roles_unpin(r, "bob", id);
	roles_run(r, 3 * US_PER_H);
	assert_true(is_on_node(r));
	assert_int_equal(charged_bytes(r, "ada"), bytes);
	assert_int_equal(charged_bytes(r, "bob"), 0);
}

static void the_charge_follows_a_stray_after_a_clock_jump(void **state UNUSED)
{
	for (int days = -1; days <= 1; days += 2) {
		CLEANUP(roles_free) struct roles *r = charged_stray();
		const uint64_t bytes = charged_bytes(r, "ada");

		r->ahead = days * US_PER_DAY;
		roles_run(r, 3 * US_PER_H);
		assert_true(is_on_node(r));
		assert_int_equal(charged_bytes(r, "ada"), bytes);
		fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
		roles_run(r, 3 * US_PER_H);
		assert_int_equal(charged_bytes(r, "ada"), 0);
	}
}

static void a_stray_stays_charged_after_a_month_of_downtime(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = charged_stray();
	const uint64_t bytes = charged_bytes(r, "ada");

	roles_rest(r, 30 * US_PER_DAY);
	roles_run(r, 3 * US_PER_H);
	assert_true(is_on_node(r));
	assert_int_equal(charged_bytes(r, "ada"), bytes);
}

/* Asserts that the store is sound, and returns the number of node 0's rows in pins_by_peer. */
static size_t checked_rows(struct roles *r)
{
	struct orphan_walk *walk = orphan_walk_new(r->store);
	struct err err = { 0 };
	struct store_check check;
	struct peer_pin *rows;
	char first[240] = "";
	size_t n;

	assert_true(store_check(r->store, false, NULL, NULL, &check, first, &err));
	assert_string_equal(first, "");
	assert_true(orphan_walk_step(walk, 1000, &n, &err));
	orphan_walk_free(walk);
	assert_int_equal(n, 0);
	assert_true(cluster_holdings(r->cluster, r->worker->nodes[0]->peer_no, 0,
				     PEER_PIN_BUCKETS - 1, (struct slice){ 0 }, 10, r->mem, &rows,
				     &n, &err));
	return n;
}

static void a_stray_has_a_sound_row_until_it_is_gone(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = charged_stray();

	assert_int_equal(checked_rows(r), 1);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	roles_run(r, 3 * US_PER_H);
	assert_int_equal(checked_rows(r), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stray_that_is_kept_for_a_pin_is_charged),
		cmocka_unit_test(a_stray_on_a_paused_node_is_charged_while_it_is_there),
		cmocka_unit_test(an_unordered_copy_counts_as_pinned_once_its_node_is_resumed),
		cmocka_unit_test(a_stray_is_no_longer_charged_when_its_node_dies),
		cmocka_unit_test(a_direct_stray_is_charged_only_to_a_direct_pin),
		cmocka_unit_test(each_owner_pays_for_a_stray_while_it_has_a_pin),
		cmocka_unit_test(the_charge_follows_a_stray_after_a_clock_jump),
		cmocka_unit_test(a_stray_stays_charged_after_a_month_of_downtime),
		cmocka_unit_test(a_stray_has_a_sound_row_until_it_is_gone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
