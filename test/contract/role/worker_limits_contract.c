/* The limits on a fetch (rule R20). */
#include "contract/role/large_content.h"

static void stop_at_quota(struct roles *r)
{
	struct ulid id;

	set_quota(r, 1);
	id = pin_large(r, 1, 30);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_FAILED);
	roles_restart_worker(r);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(stored_bytes(r, 1), 6 * MB);
	assert_int_equal(charged_bytes(r, "ada"), 0);
	set_quota(r, 28);
	roles_run(r, 15 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

static void a_fetch_stops_at_the_quota_until_that_is_raised(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(3, 40);

	stop_at_quota(r);
}

static void the_quota_also_holds_where_kubo_reports_no_bytes(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);

	fake_kubo_knobs(r->fake, 0)->no_bytes = true;
	stop_at_quota(r);
}

static void the_largest_allowance_of_a_recursive_request_counts(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct ulid id, root;
	bool found;

	set_quota(r, 1);
	id = pin_large(r, 1, 30);
	roles_run(r, US_PER_MIN);
	root = roles_pin(r, "eve", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, US_PER_MIN);
	assert_int_equal(roles_status(r, "eve", root, &found), STATUS_PINNED);
	assert_int_equal(status(r, id), STATUS_FAILED);
	id = roles_pin(r, "bob", 1, NULL);
	for (int i = 0; i < 100; i++) {
		roles_run(r, US_PER_S / 10);
		assert_int_not_equal(roles_status(r, "bob", id, &found), STATUS_FAILED);
	}
	assert_int_equal(roles_status(r, "bob", id, &found), STATUS_PINNED);
}

static void a_damaged_root_of_a_direct_pin_does_not_lift_the_quota(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct ulid id;

	set_quota(r, 1);
	id = pin_large(r, 1, 30);
	roles_pin(r, "eve", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, US_PER_MIN);
	fake_kubo_damage(r->fake, 0, roles_text(r, 1), FAKE_MISSING);
	roles_retry(r, "ada", id);
	roles_run(r, 10 * US_PER_MIN);
	assert_in_range(stored_bytes(r, 1), 0, 12 * MB);
	assert_int_equal(status(r, id), STATUS_FAILED);
}

static void nor_does_one_that_was_damaged_before_the_request(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct verify_order order = { .deep = true };
	struct ulid id;

	set_quota(r, 1);
	provide(r, 1, 30);
	roles_pin(r, "eve", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, US_PER_MIN);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 1));
	fake_kubo_damage(r->fake, 0, roles_text(r, 1), FAKE_MISSING);
	assert_true(worker_order_verify(r->worker, PEER, &order));
	roles_run(r, US_PER_MIN);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	provide(r, 1, 30);
	roles_run(r, 30 * US_PER_MIN);
	assert_in_range(stored_bytes(r, 1), 0, 12 * MB);
	assert_int_equal(status(r, id), STATUS_FAILED);
}

static void the_predecessor_of_a_replacement_does_not_count(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 200);
	struct ulid id;

	set_quota(r, 40);
	id = pin_large(r, 1, 30);
	roles_run(r, US_PER_MIN);
	provide(r, 2, 32);
	id = roles_replace(r, "ada", id, 2, &(struct pin_ask){ 0 });
	roles_run(r, US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
	provide(r, 4, 30); /* that of a followed version stays live */
	id = roles_pin(r, "ada", 4, &(struct pin_ask){ .replaces = id });
	roles_run(r, US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
	set_quota(r, 70);
	id = pin_large(r, 3, 30);
	roles_run(r, US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_FAILED);
}

static void a_repair_and_a_drain_ignore_the_quota(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(2, 100);
	unsigned holder;

	pin_large(r, 1, 30);
	roles_run(r, US_PER_MIN);
	set_quota(r, 1);
	holder = fake_kubo_n_pins(r->fake, 1);
	fake_kubo_lose_repo(r->fake, holder);
	assert_true(worker_order_verify(r->worker, holder + 1, &(struct verify_order){ 0 }));
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, holder), 1);
	roles_wish(r, holder + 1, PEER_DRAINING);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, holder), 0);
	assert_int_equal(fake_kubo_n_pins(r->fake, 1 - holder), 1);
}

static void content_that_fills_a_node_is_tried_only_where_it_may_fit(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(3, 40);
	const struct ulid id = pin_large(r, 1, 120);
	unsigned empty;

	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_FAILED);
	assert_int_equal(stored_bytes(r, 1), 42 * MB);
	empty = fake_kubo_bytes(r->fake, 0, NULL) > 0;
	fake_kubo_knobs(r->fake, empty)->storage_max = 130 * MB;
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, empty), 1);
}

static void a_list_of_pins_stays_within_the_room_and_goes_on_with_more(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);

	for (unsigned i = 0; i < 30; i++)
		pin_large(r, i, 1 + i % 3);
	roles_run(r, 10 * US_PER_MIN);
	assert_in_range(fake_kubo_bytes(r->fake, 0, NULL), 40 * MB, 44 * MB);
	fake_kubo_knobs(r->fake, 0)->storage_max = 400 * MB;
	roles_run(r, 15 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 30);
}

static void stop_without_measurements(bool hangs)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);
	struct fake_kubo_knobs *knobs = fake_kubo_knobs(r->fake, 0);

	knobs->broken = kubo_kind_name(KUBO_REPO_STAT);
	knobs->broken_hangs = hangs;
	pin_large(r, 1, 120);
	roles_run(r, 10 * US_PER_MIN);
	assert_in_range(stored_bytes(r, 1), 40 * MB, 46 * MB);
	assert_int_equal(partial_of(r, 1).limit, FETCH_LIMIT_ROOM);
	knobs->broken = NULL;
	knobs->storage_max = 400 * MB;
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
}

static void a_fetch_stops_near_the_room_while_measurements_hang_or_fail(void **state UNUSED)
{
	stop_without_measurements(true);
	stop_without_measurements(false);
}

static void a_fetch_soon_sees_that_an_upload_has_filled_the_node(void **state UNUSED)
{
	for (uint64_t mb = 52; mb < 72; mb += 4) { /* at each second between two heartbeats */
		CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
		uint64_t before;

		pin_large(r, 1, 200);
		while ((before = stored_bytes(r, 1)) < mb * MB)
			roles_run(r, 100 * US_PER_MS);
		provide(r, 2, 60);
		fake_kubo_fetch(r->fake, 0, roles_text(r, 2), FAKE_KUBO_LOCAL);
		roles_run(r, 10 * US_PER_S);
		assert_in_range(stored_bytes(r, 1) - before, 0, 4 * REPORT_MB * MB);
	}
}

static void local_blocks_are_pinned_on_a_node_without_room(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);

	pin_large(r, 1, 30);
	roles_run(r, US_PER_MIN);
	fake_kubo_knobs(r->fake, 0)->storage_max = MB;
	roles_run(r, US_PER_MIN);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ 0 }));
	roles_run(r, US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
}

static void a_disk_that_fills_before_the_first_report_stops_the_fetch_too(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(3, 400);

	set_quota(r, 1);
	provide(r, 1, 120);
	for (unsigned node = 0; node < 3; node++) {
		fake_kubo_knobs(r->fake, node)->capacity_bytes = 50 * MB;
		fake_kubo_fetch(r->fake, node, roles_text(r, 1), FAKE_KUBO_REPORT_US);
	}
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_MIN);
	assert_int_equal(stored_bytes(r, 1), 50 * MB);
}

static void a_small_pin_takes_two_probes_and_one_fetch(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);
	uint64_t calls = 0;

	set_quota(r, 10);
	roles_run(r, US_PER_S); /* between two heartbeats */
	for (unsigned kind = 0; kind < KUBO_N_KINDS; kind++)
		calls -= seen->calls[kind];
	pin_large(r, 1, 2);
	roles_run(r, 600 * US_PER_MS);
	for (unsigned kind = 0; kind < KUBO_N_KINDS; kind++)
		calls += seen->calls[kind];
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	assert_int_equal(calls, 3);
}

static void blocks_that_the_node_has_lost_need_room_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	provide(r, 1, 60);
	fake_kubo_gap(r->fake, roles_text(r, 1), FAKE_GAP_MISSING);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_MIN);
	fake_kubo_lose_repo(r->fake, 0);
	fake_kubo_knobs(r->fake, 0)->storage_max = 40 * MB;
	roles_run(r, US_PER_H);
	assert_in_range(fake_kubo_bytes(r->fake, 0, NULL), 0, 44 * MB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_fetch_stops_at_the_quota_until_that_is_raised),
		cmocka_unit_test(the_quota_also_holds_where_kubo_reports_no_bytes),
		cmocka_unit_test(the_largest_allowance_of_a_recursive_request_counts),
		cmocka_unit_test(a_damaged_root_of_a_direct_pin_does_not_lift_the_quota),
		cmocka_unit_test(nor_does_one_that_was_damaged_before_the_request),
		cmocka_unit_test(the_predecessor_of_a_replacement_does_not_count),
		cmocka_unit_test(a_repair_and_a_drain_ignore_the_quota),
		cmocka_unit_test(content_that_fills_a_node_is_tried_only_where_it_may_fit),
		cmocka_unit_test(a_list_of_pins_stays_within_the_room_and_goes_on_with_more),
		cmocka_unit_test(a_fetch_stops_near_the_room_while_measurements_hang_or_fail),
		cmocka_unit_test(a_fetch_soon_sees_that_an_upload_has_filled_the_node),
		cmocka_unit_test(local_blocks_are_pinned_on_a_node_without_room),
		cmocka_unit_test(a_disk_that_fills_before_the_first_report_stops_the_fetch_too),
		cmocka_unit_test(a_small_pin_takes_two_probes_and_one_fetch),
		cmocka_unit_test(blocks_that_the_node_has_lost_need_room_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
