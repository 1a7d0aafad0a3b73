/* Content that somebody else has pinned is kept by a holder (role/worker/holders.h). */
#include "contract/role/worker_roles.h"
#include "model/root_block.h"

#define OTHER_STORE "0123456789abcdef0123456789"
#define CHECK_US    (5 * US_PER_MIN)

static struct roles *start_with(unsigned nodes)
{
	return start(
		&(struct roles_options){ .nodes = nodes, .dags = true, .compare_us = CHECK_US });
}

static const char *holder_text(struct roles *r, const char *store_id, unsigned n)
{
	struct cid cid, holder;

	assert_true(cid_decode(roles_cid(r, n), &cid, &(struct err){ 0 }));
	assert_true(root_block_holder(slice_str(store_id), &cid, &holder));
	return arena_printf(r->mem, "%s", cid_string(&holder).text);
}

static bool has_holder(struct roles *r, unsigned n)
{
	return fake_kubo_pin(r->fake, 0, holder_text(r, ROLES_STORE_ID, n)) != NULL;
}

static void user_pins(struct roles *r, unsigned n)
{
	fake_kubo_put_pin(r->fake, 0, roles_text(r, n), KUBO_RECURSIVE, "my holiday");
}

static struct ulid adopt(struct roles *r, unsigned n)
{
	struct ulid id;

	user_pins(r, n);
	id = roles_pin(r, "ada", n, NULL);
	while (status(r, id) != STATUS_PINNED)
		roles_run(r, 100 * US_PER_MS);
	assert_true(has_holder(r, n));
	roles_run(r, 5 * US_PER_S);
	return id;
}

static void the_holder_comes_before_the_report_and_goes_with_the_request(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	const struct ulid id = adopt(r, 1);

	roles_run(r, 2 * CHECK_US);
	assert_int_equal(r->worker->nodes[0]->surplus, 0);
	assert_int_equal(r->worker->nodes[0]->foreign, 1);
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_MIN);
	assert_false(has_holder(r, 1));
	assert_string_equal(fake_kubo_pin(r->fake, 0, roles_text(r, 1))->name, "my holiday");
	assert_int_equal(roles_entries(r), 0);
}

static void content_outlives_the_users_pin_and_is_freed_with_the_request(void **state UNUSED)
{
	for (int64_t wait_us = 0; wait_us <= 2 * CHECK_US; wait_us += 2 * CHECK_US) {
		CLEANUP(roles_free) struct roles *r = start_with(1);
		const struct ulid id = adopt(r, 1);

		fake_kubo_withdraw(r->fake, 0, roles_text(r, 1));
		fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
		fake_kubo_collect(r->fake, 0);
		assert_true(fake_kubo_has(r->fake, 0, roles_text(r, 1)));
		roles_run(r, wait_us);
		assert_int_equal(status(r, id), STATUS_PINNED);
		roles_restart_worker(r);
		roles_unpin(r, "ada", id);
		roles_run(r, 2 * CHECK_US);
		fake_kubo_collect(r->fake, 0);
		assert_false(fake_kubo_has(r->fake, 0, roles_text(r, 1)));
		assert_int_equal(roles_entries(r), 0);
	}
}

static void a_standby_removes_a_holder_that_it_has_never_listed(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	const struct ulid id = adopt(r, 1);

	r->worker->nodes[0]->holders = (struct holders){ 0 };
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_MIN);
	assert_false(has_holder(r, 1));
}

static void a_settled_copy_gets_its_holder_without_a_report(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	uint64_t reports;

	adopt(r, 1);
	fake_kubo_lose_pin(r->fake, 0, holder_text(r, ROLES_STORE_ID, 1));
	roles_pin(r, "ada", 2, NULL);
	roles_run(r, US_PER_MIN);
	user_pins(r, 2); /* it replaces ours */
	reports = r->reports;
	roles_run(r, CHECK_US + US_PER_MIN);
	assert_true(has_holder(r, 1) && has_holder(r, 2));
	assert_int_equal(r->reports, reports);
}

static void on_a_personal_node_each_copy_has_one(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	struct ulid id;

	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	r->worker->nodes[0]->options.is_found = true;
	id = roles_pin(r, "ada", 2, NULL);
	while (status(r, id) != STATUS_PINNED)
		roles_run(r, 100 * US_PER_MS);
	assert_true(has_holder(r, 2) && !has_holder(r, 1));
	roles_run(r, CHECK_US + US_PER_MIN);
	assert_true(has_holder(r, 1));
	r->worker->nodes[0]->holders = (struct holders){ 0 }; /* as a standby's */
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_MIN);
	assert_false(has_holder(r, 2));
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 2)));
	assert_int_equal(roles_entries(r), 0);
}

static void a_backlog_of_failing_pins_keeps_no_copy_from_its_holder(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);

	r->worker->policy.journal_max = 16;
	adopt(r, 1);
	for (unsigned n = 2; n < 20; n++) {
		fake_kubo_fetch(r->fake, 0, roles_text(r, n), FAKE_KUBO_NEVER);
		roles_pin(r, "bob", n, NULL);
	}
	roles_run(r, US_PER_H);
	fake_kubo_lose_pin(r->fake, 0, holder_text(r, ROLES_STORE_ID, 1));
	roles_run(r, 2 * CHECK_US);
	assert_true(has_holder(r, 1));
}

/* Kubo may name the holder as the pin that has a corrupt block. */
static void a_check_of_the_holder_reads_its_copy(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	struct cid holder;

	adopt(r, 1);
	fake_kubo_damage(r->fake, 0, roles_text(r, 1), FAKE_CORRUPT);
	assert_true(cid_parse(slice_str(holder_text(r, ROLES_STORE_ID, 1)), &holder, NULL,
			      &(struct err){ 0 }));
	assert_true(worker_order_verify(r->worker, PEER,
					&(struct verify_order){ .cid = cid_slice(&holder) }));
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).check, CHECK_DAMAGED);
}

static void own_pins_direct_requests_and_take_need_none(void **state UNUSED)
{
	for (int take = 0; take < 2; take++) {
		CLEANUP(roles_free)
		struct roles *r = start(&(struct roles_options){
			.nodes = 1, .dags = true, .compare_us = CHECK_US, .take_adopted = take });

		user_pins(r, 2);
		roles_pin(r, "ada", 1, NULL);
		roles_pin(r, "ada", 2, &(struct pin_ask){ .direct = !take });
		roles_run(r, 2 * CHECK_US);
		assert_true(roles_copy(r, 2, PEER).adopted);
		assert_false(has_holder(r, 1) || has_holder(r, 2));
	}
}

static void it_goes_when_only_a_direct_request_remains(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	const struct ulid whole = adopt(r, 1);
	const struct ulid root = roles_pin(r, "ada", 1, &(struct pin_ask){ .direct = true });

	roles_run(r, US_PER_MIN);
	assert_true(has_holder(r, 1));
	roles_unpin(r, "ada", whole);
	roles_run(r, US_PER_MIN);
	assert_false(has_holder(r, 1));
	assert_int_equal(status(r, root), STATUS_PINNED);
}

static void it_goes_when_a_direct_pin_replaces_a_lost_one(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	const struct ulid whole = adopt(r, 1);
	const struct ulid root = roles_pin(r, "ada", 1, &(struct pin_ask){ .direct = true });

	roles_run(r, 5 * US_PER_S);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	roles_unpin(r, "ada", whole);
	roles_run(r, US_PER_MIN);
	assert_false(has_holder(r, 1));
	assert_int_equal(status(r, root), STATUS_PINNED);
}

static void the_holder_of_another_store_stays(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	const char *theirs = holder_text(r, OTHER_STORE, 1);
	struct ulid id;

	fake_kubo_put_pin(r->fake, 0, theirs, KUBO_RECURSIVE, "pinfold/" OTHER_STORE " holder");
	id = adopt(r, 1);
	roles_run(r, 2 * CHECK_US);
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_MIN);
	assert_false(has_holder(r, 1));
	assert_non_null(fake_kubo_pin(r->fake, 0, theirs));
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_UNPINNED);
}

static void a_holder_without_a_record_keeps_its_content_in_lost_found(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);

	user_pins(r, 1);
	fake_kubo_put_pin(r->fake, 0, holder_text(r, ROLES_STORE_ID, 1), KUBO_RECURSIVE,
			  ROLES_PIN_NAME " holder");
	roles_run(r, 4 * CHECK_US);
	assert_int_equal(roles_entries(r), 1);
	assert_true(roles_copy(r, 1, PEER).desired && has_holder(r, 1));
}

static void a_copy_does_not_count_until_it_has_its_holder(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with(1);
	struct ulid id;

	user_pins(r, 1);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 1));
	fake_kubo_damage(r->fake, 0, roles_text(r, 1), FAKE_MISSING);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	assert_int_not_equal(status(r, id), STATUS_PINNED);
	fake_kubo_offer(r->fake, 0, roles_text(r, 1), US_PER_S);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_true(has_holder(r, 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_holder_comes_before_the_report_and_goes_with_the_request),
		cmocka_unit_test(content_outlives_the_users_pin_and_is_freed_with_the_request),
		cmocka_unit_test(a_standby_removes_a_holder_that_it_has_never_listed),
		cmocka_unit_test(a_settled_copy_gets_its_holder_without_a_report),
		cmocka_unit_test(on_a_personal_node_each_copy_has_one),
		cmocka_unit_test(a_backlog_of_failing_pins_keeps_no_copy_from_its_holder),
		cmocka_unit_test(a_check_of_the_holder_reads_its_copy),
		cmocka_unit_test(own_pins_direct_requests_and_take_need_none),
		cmocka_unit_test(it_goes_when_only_a_direct_request_remains),
		cmocka_unit_test(it_goes_when_a_direct_pin_replaces_a_lost_one),
		cmocka_unit_test(the_holder_of_another_store_stays),
		cmocka_unit_test(a_holder_without_a_record_keeps_its_content_in_lost_found),
		cmocka_unit_test(a_copy_does_not_count_until_it_has_its_holder),
	};

	return cmocka_run_group_tests_name("role/worker_holders", tests, NULL, NULL);
}
