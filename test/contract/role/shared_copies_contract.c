/* Copies that requests of different modes share (rule R15), and copies that serve no request (rule R14). */
#include "contract/role/worker_roles.h"

static const struct pin_ask direct = { .direct = true };

static enum pin_status status_of(struct roles *r, const char *owner, struct ulid id)
{
	bool found;

	return roles_status(r, owner, id, &found);
}

/* Only the root block of CID 1 can be fetched. */
static struct roles *incomplete_dag(unsigned nodes)
{
	struct roles *r = start(&(struct roles_options){ .nodes = nodes, .dags = true });

	for (unsigned n = 0; n < nodes; n++)
		fake_kubo_only_root(r->fake, n, roles_text(r, 1), true);
	return r;
}

static void assert_stays_pinned(struct roles *r, struct ulid id, int minutes)
{
	for (int i = 0; i < 60 + minutes; i++) {
		roles_run(r, i < 60 ? US_PER_S / 4 : US_PER_MIN);
		assert_int_equal(status(r, id), STATUS_PINNED);
	}
}

static struct ulid pin_directly(struct roles *r)
{
	const struct ulid id = roles_pin(r, "ada", 1, &direct);

	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
	return id;
}

static void a_direct_pin_outlasts_a_recursive_pin_that_fails(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);
	const struct ulid root = pin_directly(r);
	const uint64_t bytes = charged_bytes(r, "ada");
	const struct ulid dag = roles_pin(r, "bob", 1, NULL);

	assert_stays_pinned(r, root, 60);
	assert_int_equal(status_of(r, "bob", dag), STATUS_FAILED);
	assert_int_equal(charged_bytes(r, "ada"), bytes);
	assert_int_equal(charged_bytes(r, "bob"), 0);
	roles_retry(r, "bob", dag);
	assert_stays_pinned(r, root, 1);
	roles_restart_worker(r);
	assert_stays_pinned(r, root, 5);
	roles_revise(r, "bob", dag, &(struct pin_ask){ .given = ASK_PRIORITY, .priority = 3 });
	assert_stays_pinned(r, root, 1);
	roles_unpin(r, "bob", dag);
	assert_stays_pinned(r, root, 5);
	assert_int_equal(charged_bytes(r, "ada"), bytes);
}

static void a_direct_pin_does_not_wait_for_an_earlier_recursive_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);
	const struct ulid dag = roles_pin(r, "bob", 1, NULL);
	struct ulid root;

	roles_run(r, 10 * US_PER_S);
	root = roles_pin(r, "ada", 1, &direct);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(status(r, root), STATUS_PINNED);
	assert_true(charged_bytes(r, "ada") > 0);
	fake_kubo_only_root(r->fake, 0, roles_text(r, 1), false);
	assert_stays_pinned(r, root, 15);
	assert_int_equal(status_of(r, "bob", dag), STATUS_PINNED);
}

static void a_root_stops_counting_while_its_node_is_dead(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);
	const struct ulid root = pin_directly(r);

	roles_pin(r, "bob", 1, NULL);
	assert_stays_pinned(r, root, 5);
	fake_kubo_restart(r->fake, 0, US_PER_H);
	roles_run(r, 50 * US_PER_MIN);
	assert_int_equal(status(r, root), STATUS_FAILED);
	assert_int_equal(charged_bytes(r, "ada"), 0);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(status(r, root), STATUS_PINNED);
}

static void a_lost_root_is_pinned_again_and_a_corrupt_one_does_not_count(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);
	const struct ulid root = pin_directly(r);

	roles_pin(r, "bob", 1, NULL);
	assert_stays_pinned(r, root, 1);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	roles_run(r, 20 * US_PER_MIN);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	assert_int_equal(status(r, root), STATUS_PINNED);
	fake_kubo_damage(r->fake, 0, roles_text(r, 1), FAKE_CORRUPT);
	roles_run(r, US_PER_H);
	assert_int_equal(status(r, root), STATUS_FAILED);
}

static void a_drain_keeps_the_root_of_a_failed_copy(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);
	const struct ulid root = pin_directly(r);

	roles_pin(r, "bob", 1, NULL);
	assert_stays_pinned(r, root, 1);
	roles_wish(r, PEER, PEER_DRAINING);
	assert_stays_pinned(r, root, 20);
}

static void a_root_is_charged_while_its_recursive_replacement_fails(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);
	const struct ulid root = pin_directly(r);
	const uint64_t bytes = charged_bytes(r, "ada");

	roles_replace(r, "ada", root, 1, &(struct pin_ask){ .direct = false });
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(charged_bytes(r, "ada"), bytes);
}

static void a_root_is_pinned_first_on_a_node_that_had_it_before(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);

	roles_unpin(r, "ada", pin_directly(r));
	roles_run(r, US_PER_MIN);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	roles_pin(r, "bob", 1, NULL);
	roles_run(r, US_PER_MIN);
	pin_directly(r);
	assert_int_equal(charged_bytes(r, "bob"), 0);
}

/* The owner of a task gets its turns and its leftover blocks. */
static void the_fetch_of_a_dag_belongs_to_an_owner_that_wants_it(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = incomplete_dag(1);

	pin_directly(r);
	roles_pin(r, "bob", 1, NULL);
	roles_run(r, US_PER_MIN);
	assert_true(slice_eq_str(
		journal_find(&r->worker->nodes[0]->journal, roles_cid(r, 1))->order.owner, "bob"));
}

static unsigned whole_copies(struct roles *r)
{
	const char *cid = roles_text(r, 1);
	unsigned n = 0;

	for (unsigned node = 0; node < r->options.nodes; node++)
		n += fake_kubo_pin(r->fake, node, cid) && fake_kubo_has(r->fake, node, cid);
	return n;
}

/* In each round another copy has rotted unnoticed, and in the last round none has. */
static void a_pin_without_an_eligible_node_keeps_only_its_maximum(void **state UNUSED)
{
	for (unsigned rotten = 0; rotten <= 3; rotten++) {
		CLEANUP(roles_free)
		struct roles *r = start(&(struct roles_options){ .nodes = 3, .dags = true });
		struct slice nowhere = SLICE_LIT("nowhere");
		const struct ulid id = roles_pin(
			r, "ada", 1,
			&(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 3, .rf_max = 3 });

		roles_run(r, US_PER_MIN);
		assert_int_equal(whole_copies(r), 3);
		if (rotten < 3) {
			fake_kubo_withdraw(r->fake, rotten, roles_text(r, 1));
			fake_kubo_damage(r->fake, rotten, roles_text(r, 1), FAKE_MISSING);
		}
		roles_revise(r, "ada", id,
			     &(struct pin_ask){ .given = ASK_REPLICAS | ASK_ZONES,
						.rf_min = 1,
						.rf_max = 1,
						.zones = { .at = &nowhere, .n = 1 } });
		roles_run(r, 20 * US_PER_MIN);
		assert_int_equal(whole_copies(r), 1);
		assert_true(charged_bytes(r, "ada") > 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_direct_pin_outlasts_a_recursive_pin_that_fails),
		cmocka_unit_test(a_direct_pin_does_not_wait_for_an_earlier_recursive_pin),
		cmocka_unit_test(a_root_stops_counting_while_its_node_is_dead),
		cmocka_unit_test(a_lost_root_is_pinned_again_and_a_corrupt_one_does_not_count),
		cmocka_unit_test(a_drain_keeps_the_root_of_a_failed_copy),
		cmocka_unit_test(a_root_is_pinned_first_on_a_node_that_had_it_before),
		cmocka_unit_test(the_fetch_of_a_dag_belongs_to_an_owner_that_wants_it),
		cmocka_unit_test(a_root_is_charged_while_its_recursive_replacement_fails),
		cmocka_unit_test(a_pin_without_an_eligible_node_keeps_only_its_maximum),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
