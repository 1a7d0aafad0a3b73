/* What a garbage collection does with unfinished content (rule R20). */
#include "contract/role/large_content.h"
#include "service/deny.h"

#define BLOCK (MB / 10)

static struct ulid pin_with_gap(struct roles *r, unsigned n, uint64_t mb, enum fake_gap gap)
{
	const struct ulid id = pin_large(r, n, mb);

	fake_kubo_gap(r->fake, roles_text(r, n), gap);
	roles_run(r, US_PER_MIN);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, n));
	return id;
}

static uint64_t runs(struct roles *r)
{
	return fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC];
}

static void collect(struct roles *r, bool force)
{
	const int64_t ordered_at = r->now;

	assert_int_equal(worker_order_gc(r->worker, PEER, force), WORKER_GC_ORDERED);
	roles_run(r, 70 * US_PER_S);
	assert_true(r->worker->nodes[0]->gc.ended_at >= ordered_at);
	assert_false(r->worker->nodes[0]->gc.failed);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->mfs_writes_in_gc, 0);
}

static void a_long_fetch_ends_although_the_node_collects_all_the_time(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 4000);
	const struct ulid id = pin_large(r, 1, 3990);

	r->worker->policy.gc_permille = 1;
	r->worker->policy.gc_pause_us = 10 * US_PER_S;
	roles_run(r, 20 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_true(runs(r) > 20);
}

static void the_blocks_of_a_failed_pin_stay_until_a_collection_is_forced(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_with_gap(r, 1, 10, FAKE_GAP_MISSING);
	assert_int_equal(partial_of(r, 1).bytes, 10 * MB - BLOCK);
	assert_int_equal(partial_of(r, 1).state, PARTIAL_KEPT);
	set_quota(r, 1);
	roles_restart_worker(r);
	roles_run(r, 5 * US_PER_MIN);
	collect(r, false);
	assert_int_equal(stored_bytes(r, 1), 10 * MB - BLOCK);
	assert_false(fake_kubo_in_mfs(r->fake, 0, roles_text(r, 1)));
	collect(r, true);
	assert_int_equal(stored_bytes(r, 1), 0);
	assert_int_equal(partial_of(r, 1).state, PARTIAL_COLLECTED);
	assert_int_equal(partial_of(r, 1).bytes, 0);
}

static void a_failed_pin_that_only_the_store_remembers_is_protected(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_with_gap(r, 1, 10, FAKE_GAP_MISSING);
	for (int force = 0; force < 2; force++) {
		while (!node_evict_retry(r->worker->nodes[0]))
			roles_run(r, US_PER_S / 2);
		collect(r, force);
		assert_int_equal(stored_bytes(r, 1), force ? 0 : 10 * MB - BLOCK);
	}
	assert_int_equal(partial_of(r, 1).state, PARTIAL_COLLECTED);
}

static void removed_and_denied_content_is_not_protected(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct err err;
	struct cid cid;
	uint8_t digest[DENY_DIGEST_LEN];
	bool added;

	roles_unpin(r, "ada", pin_with_gap(r, 1, 10, FAKE_GAP_MISSING));
	pin_with_gap(r, 2, 10, FAKE_GAP_MISSING);
	assert_true(cid_decode(roles_cid(r, 2), &cid, &err));
	deny_digest(&cid, digest);
	assert_true(deny_add(r->store, &(struct deny){ .digest = SLICE_OF(digest, sizeof(digest)) },
			     r->mem, &added, &err));
	collect(r, false);
	assert_int_equal(fake_kubo_bytes(r->fake, 0, NULL), 0);
}

static void oversized_content_goes_and_does_not_come_back(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);
	struct ulid id;
	bool found;

	set_quota(r, 1);
	pin_large(r, 1, 120);
	provide(r, 2, 120);
	id = roles_pin(r, "bob", 2, NULL);
	roles_run(r, US_PER_MIN);
	assert_int_equal(partial_of(r, 1).state, PARTIAL_OVERSIZED);
	collect(r, false);
	assert_int_equal(stored_bytes(r, 1), 0);
	collect(r, false); /* the other one has tried the room that became free */
	roles_restart_worker(r);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(fake_kubo_bytes(r->fake, 0, NULL), 0);
	fake_kubo_knobs(r->fake, 0)->storage_max = 130 * MB;
	roles_run(r, 45 * US_PER_S);
	assert_int_equal(roles_status(r, "bob", id, &found), STATUS_PINNED);
}

static void a_disk_below_storage_max_is_not_filled_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 400);

	fake_kubo_knobs(r->fake, 0)->capacity_bytes = 50 * MB;
	pin_large(r, 1, 120);
	roles_run(r, US_PER_MIN);
	collect(r, false);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(stored_bytes(r, 1), 0);
	fake_kubo_knobs(r->fake, 0)->capacity_bytes = 200 * MB;
	roles_run(r, US_PER_H);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
}

static void the_largest_gives_way_on_a_node_that_stays_nearly_full(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_with_gap(r, 1, 10, FAKE_GAP_MISSING);
	pin_with_gap(r, 2, 20, FAKE_GAP_MISSING);
	pin_large(r, 3, 65);
	roles_run(r, US_PER_MIN);
	collect(r, false);
	assert_int_equal(runs(r), 2);
	assert_int_equal(stored_bytes(r, 1), 10 * MB - BLOCK);
	assert_int_equal(stored_bytes(r, 2), 0);
}

static void the_rest_of_content_that_was_complete_never_gives_way(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_large(r, 1, 90);
	roles_run(r, US_PER_MIN);
	fake_kubo_lose_repo(r->fake, 0);
	fake_kubo_knobs(r->fake, 0)->storage_max = 40 * MB;
	roles_run(r, 5 * US_PER_S);
	collect(r, false);
	assert_int_equal(stored_bytes(r, 1), 46 * MB);
	assert_int_equal(runs(r), 1);
}

static void an_undecodable_block_costs_only_its_own_entry(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_with_gap(r, 1, 10, FAKE_GAP_MISSING);
	pin_large(r, 2, 10);
	fake_kubo_gap(r->fake, roles_text(r, 2), FAKE_GAP_UNDECODABLE);
	roles_run(r, US_PER_MIN);
	collect(r, false);
	assert_int_equal(runs(r), 2);
	assert_int_equal(partial_of(r, 2).state, PARTIAL_UNDECODABLE);
	collect(r, false);
	assert_int_equal(runs(r), 3);
	assert_int_equal(stored_bytes(r, 1), 10 * MB - BLOCK);
}

static void without_mfs_a_collection_waits_for_a_fetch_but_not_for_a_failed_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 4000);
	struct ulid slow, other;

	fake_kubo_knobs(r->fake, 0)->no_mfs = true;
	roles_restart_worker(r);
	pin_with_gap(r, 1, 10, FAKE_GAP_MISSING);
	assert_int_equal(partial_of(r, 1).state, PARTIAL_UNPROTECTED);
	slow = pin_large(r, 2, 1200);
	roles_run(r, US_PER_MIN);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, US_PER_S);
	other = pin_large(r, 3, 2);
	roles_run(r, 2 * US_PER_S);
	assert_int_equal(status(r, other), STATUS_PINNED);
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(runs(r), 0);
	assert_int_equal(partial_of(r, 2).state, PARTIAL_UNPROTECTED);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(status(r, slow), STATUS_PINNED);
	assert_int_equal(runs(r), 1);
	assert_int_equal(partial_of(r, 1).state, PARTIAL_COLLECTED);
}

static void entries_are_removed_after_a_crash(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 4000);

	pin_large(r, 1, 1200);
	roles_run(r, US_PER_MIN);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, US_PER_S);
	assert_true(fake_kubo_in_mfs(r->fake, 0, roles_text(r, 1)));
	roles_restart_worker(r);
	roles_run(r, US_PER_S);
	assert_false(fake_kubo_in_mfs(r->fake, 0, roles_text(r, 1)));
}

static void a_list_of_pins_over_the_quota_leaves_room_for_other_owners(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 400);
	struct ulid shared;
	bool found;

	set_quota(r, 1);
	cluster_set_default_quota(r->cluster, 100 * MB);
	for (unsigned i = 0; i < 80; i++)
		pin_large(r, i, 20);
	roles_run(r, 5 * US_PER_MIN);
	assert_in_range(fake_kubo_bytes(r->fake, 0, NULL), 40 * MB, 100 * MB);
	pin_large(r, 100, 20);
	shared = roles_pin(r, "bob", 100, NULL);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(roles_status(r, "bob", shared, &found), STATUS_PINNED);
	collect(r, false);
	assert_in_range(fake_kubo_bytes(r->fake, 0, NULL), 60 * MB,
			120 * MB); /* the next ones have their turn */
	fake_kubo_knobs(r->fake, 0)->storage_max = 2000 * MB;
	set_quota(r, 2000);
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 81);
}

static void a_retry_that_gets_nothing_new_does_not_hold_a_collection_up(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_with_gap(r, 1, 10, FAKE_GAP_MISSING);
	for (unsigned adds = 0; adds < 2; adds++) /* until the next attempt begins */
		while (fake_kubo_seen(r->fake, 0)->adds != adds)
			roles_run(r, US_PER_S / 2);
	roles_run(r, US_PER_S);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, 2 * US_PER_S);
	assert_int_equal(runs(r), 1);
	assert_int_equal(stored_bytes(r, 1), 10 * MB - BLOCK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_long_fetch_ends_although_the_node_collects_all_the_time),
		cmocka_unit_test(the_blocks_of_a_failed_pin_stay_until_a_collection_is_forced),
		cmocka_unit_test(a_failed_pin_that_only_the_store_remembers_is_protected),
		cmocka_unit_test(removed_and_denied_content_is_not_protected),
		cmocka_unit_test(oversized_content_goes_and_does_not_come_back),
		cmocka_unit_test(a_disk_below_storage_max_is_not_filled_again),
		cmocka_unit_test(the_largest_gives_way_on_a_node_that_stays_nearly_full),
		cmocka_unit_test(the_rest_of_content_that_was_complete_never_gives_way),
		cmocka_unit_test(an_undecodable_block_costs_only_its_own_entry),
		cmocka_unit_test(
			without_mfs_a_collection_waits_for_a_fetch_but_not_for_a_failed_pin),
		cmocka_unit_test(entries_are_removed_after_a_crash),
		cmocka_unit_test(a_list_of_pins_over_the_quota_leaves_room_for_other_owners),
		cmocka_unit_test(a_retry_that_gets_nothing_new_does_not_hold_a_collection_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
