/* A retried fetch follows the requests in the store, whatever their creation times are. */
#include "contract/role/worker_roles.h"

#define ORIGIN "/ip4/1.2.3.4/tcp/4001/p2p/12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp"

/* Longer than a stall and the longest back-off together. */
#define NEXT_TRY_US (2 * US_PER_MIN)

/* Pins CID 1 with a creation time before its copy's assignment, as a slow clock or write does. */
static struct ulid pin_backdated(struct roles *r, const struct pin_ask *ask)
{
	struct ulid id;

	r->ahead = -US_PER_H;
	id = roles_pin(r, "ada", 1, ask);
	r->ahead = 0;
	return id;
}

static struct roles *start_with_stalled_fetch(void)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_pin(r, "bob", 1, NULL);
	roles_run(r, NEXT_TRY_US);
	assert_int_equal(roles_copy(r, 1, PEER).failure, FAILURE_STALLED);
	return r;
}

/* CID 1 is an entry of lost+found, and its node has lost the blocks. */
static struct roles *start_with_failed_entry(void)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .compare_us = US_PER_MIN });

	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE, r->worker->pin_name);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(roles_entries(r), 1);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), US_PER_S);
	fake_kubo_lose_repo(r->fake, 0);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(roles_copy(r, 1, PEER).failure, FAILURE_INVALID);
	return r;
}

static void a_failed_entry_is_fetched_for_a_backdated_request(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_failed_entry();
	const struct ulid id = pin_backdated(r, NULL);

	roles_run(r, NEXT_TRY_US);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

static void a_fetch_is_not_retried_when_only_an_entry_is_left(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_failed_entry();
	struct ulid id;

	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), FAKE_KUBO_NEVER);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, NEXT_TRY_US);
	assert_int_equal(roles_copy(r, 1, PEER).failure, FAILURE_STALLED);
	roles_unpin(r, "ada", id);
	roles_run(r, NEXT_TRY_US);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), US_PER_S);
	roles_run(r, NEXT_TRY_US);
	assert_false(fake_kubo_has(r->fake, 0, roles_text(r, 1)));
}

static void the_origins_of_a_backdated_request_are_dialled(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_stalled_fetch();
	struct slice origin = SLICE_LIT(ORIGIN);

	pin_backdated(r, &(struct pin_ask){ .origins = { .at = &origin, .n = 1 } });
	roles_run(r, NEXT_TRY_US);
	assert_string_equal(fake_kubo_seen(r->fake, 0)->last_addr, ORIGIN);
}

static void a_retry_runs_when_its_requests_cannot_be_read(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_stalled_fetch();

	while (roles_copy(r, 1, PEER).state != COPY_ERROR)
		roles_run(r, 100 * US_PER_MS);
	r->failing.bad_cid = roles_cid(r, 1);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), US_PER_S);
	work(r, NEXT_TRY_US);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

static unsigned lost_reads;

static bool lose_reads(struct wire *wire UNUSED, const char *method, bool is_reply UNUSED,
		       struct err *err)
{
	if (strcmp(method, "GetAssignment") != 0)
		return true;
	lost_reads++;
	return err_set(err, ERR_UNAVAILABLE, "the database is down");
}

/* Each such read would block the worker until its timeout. */
static void an_outage_fails_one_read_a_minute_and_delays_no_retry(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	for (unsigned i = 1; i <= 8; i++) {
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), FAKE_KUBO_NEVER);
		roles_pin(r, "bob", i, NULL);
	}
	roles_run(r, NEXT_TRY_US);
	r->wire.crosses = lose_reads;
	roles_run(r, 2 * NEXT_TRY_US);
	assert_in_range(lost_reads, 2, 2 * NEXT_TRY_US / US_PER_MIN);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), US_PER_S);
	roles_run(r, NEXT_TRY_US);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

static void a_fetch_from_our_own_node_is_restarted_once(void **state UNUSED)
{
	for (unsigned has_source = 0; has_source < 2; has_source++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });

		r->worker->policy.stall_us = 2 * US_PER_MIN;
		fake_kubo_fetch(r->fake, 0, roles_text(r, 1), FAKE_KUBO_NEVER);
		fake_kubo_fetch(r->fake, 1, roles_text(r, 1),
				has_source ? US_PER_S : FAKE_KUBO_NEVER);
		roles_pin(r, "ada", 1,
			  &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
		roles_run(r, 9 * US_PER_S);
		assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], 1);
		roles_run(r, US_PER_MIN);
		assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], 1 + has_source);
		assert_int_equal(roles_copy(r, 1, 1).attempts + roles_copy(r, 1, 2).attempts, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_failed_entry_is_fetched_for_a_backdated_request),
		cmocka_unit_test(a_fetch_is_not_retried_when_only_an_entry_is_left),
		cmocka_unit_test(the_origins_of_a_backdated_request_are_dialled),
		cmocka_unit_test(a_retry_runs_when_its_requests_cannot_be_read),
		cmocka_unit_test(an_outage_fails_one_read_a_minute_and_delays_no_retry),
		cmocka_unit_test(a_fetch_from_our_own_node_is_restarted_once),
	};
	return cmocka_run_group_tests_name("role/worker_retries", tests, NULL, NULL);
}
