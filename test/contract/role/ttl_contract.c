/* What role/ttl/ttl.h promises. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "contract/role/roles.h"

static struct ulid pin_for(struct roles *r, unsigned n, int64_t ttl_us)
{
	return roles_pin(r, "ada", n, &(struct pin_ask){ .given = ASK_EXPIRY, .ttl_us = ttl_us });
}

static int64_t read_page(struct roles *r)
{
	struct err err = { 0 };
	int64_t due;

	if (!ttl_step(r->ttl, &due, &err))
		fail_msg("%s", err.text);
	return due;
}

/* All that is due. */
static int64_t step(struct roles *r)
{
	int64_t due;

	do
		due = read_page(r);
	while (due <= r->now);
	return due;
}

static bool lives(struct roles *r, struct ulid id)
{
	bool found;

	roles_status(r, "ada", id, &found);
	return found;
}

static void what_the_queue_holds_is_met_on_time_and_never_early(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct ulid id = pin_for(r, 1, 90 * US_PER_S);
	int64_t due = step(r);

	assert_int_equal(due, r->now + 90 * US_PER_S);
	r->now = due - 1;
	step(r);
	assert_true(lives(r, id));
	r->now = due;
	step(r);
	assert_false(lives(r, id));
}

static void what_expired_while_no_process_ran_ends_at_the_first_scan(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct ulid id = pin_for(r, 1, US_PER_H);

	r->now += 3 * US_PER_DAY;
	step(r);
	assert_false(lives(r, id));
}

static void what_is_made_after_a_scan_ends_at_the_next(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	int64_t due = step(r);
	struct ulid id;

	assert_int_equal(due, r->now + 5 * US_PER_MIN);
	r->now += US_PER_S;
	id = pin_for(r, 1, 10 * US_PER_S);
	r->now = due;
	step(r);
	assert_false(lives(r, id));
}

static void what_is_pinned_shows_as_expiring_one_scan_before(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct ulid far = pin_for(r, 1, 8 * US_PER_MIN), near = pin_for(r, 2, 4 * US_PER_MIN);
	bool found;

	roles_run(r, 5 * US_PER_S);
	assert_int_not_equal(roles_status(r, "ada", far, &found), STATUS_EXPIRING);
	assert_int_equal(roles_status(r, "ada", near, &found), STATUS_EXPIRING);
	r->now += 4 * US_PER_MIN; /* the near one is due: not a whole scan */
	step(r);
	assert_int_equal(roles_status(r, "ada", far, &found), STATUS_EXPIRING);
}

static void what_no_node_has_never_shows_as_expiring(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct ulid id = pin_for(r, 1, 4 * US_PER_MIN);
	bool found;

	step(r);
	assert_int_equal(roles_status(r, "ada", id, &found), STATUS_QUEUED);
	r->now += 4 * US_PER_MIN - 1;
	step(r);
	assert_int_equal(roles_status(r, "ada", id, &found), STATUS_QUEUED);
	assert_true(found);
}

static void a_late_row_is_found_by_a_whole_scan(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct ulid id;
	int64_t due = step(r);

	r->now = due;
	step(r);
	r->now -= 9 * US_PER_MIN; /* an instance whose clock is slow */
	id = pin_for(r, 1, US_PER_MIN);
	r->now = due + 5 * US_PER_MIN;
	step(r);
	assert_false(lives(r, id));
}

/* Else n expiries within a scan cost n * n looks. */
static void a_step_between_scans_reads_only_what_is_new(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	enum { PINS = 200 };
	uint64_t whole, timed = 0;

	for (unsigned i = 0; i < PINS; i++)
		pin_for(r, i, (60 + i) * US_PER_S);
	r->store_calls = 0;
	r->now = step(r);
	whole = r->store_calls;
	for (unsigned i = 0; i < 20; i++) {
		r->store_calls = 0;
		r->now = step(r);
		if (r->store_calls > timed)
			timed = r->store_calls;
	}
	assert_in_range(timed, 1, whole / 4);
}

/* Else whole scans look at each of them three times, in each process. */
static void what_a_step_ended_is_left_alone_by_later_scans(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	int64_t start = r->now;
	enum { PINS = 50 };

	for (unsigned i = 0; i < PINS; i++)
		pin_for(r, i, 12 * US_PER_MIN);
	while (r->now < start + 12 * US_PER_MIN)
		r->now = step(r);
	r->now += US_PER_S;
	step(r);
	r->now = start + 15 * US_PER_MIN;
	r->store_calls = 0;
	step(r);
	assert_in_range(r->store_calls, 1, PINS);
}

/* Else who stops the process waits for all of them. */
static void a_step_ends_a_page_of_those_that_expire_at_one_moment(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1, .batch_max = 4 });
	struct ulid ids[50];
	unsigned left = 0;
	int64_t at;

	for (unsigned i = 0; i < 50; i++)
		ids[i] = pin_for(r, i, US_PER_MIN);
	at = step(r);
	r->now = at + US_PER_S;
	assert_int_equal(read_page(r), r->now);
	for (unsigned i = 0; i < 50; i++)
		left += lives(r, ids[i]);
	assert_int_equal(left, 46);
	step(r);
	for (unsigned i = 0; i < 50; i++)
		assert_false(lives(r, ids[i]));
}

static uint64_t owned(void *shards)
{
	return *(uint64_t *)shards;
}

static void restart(struct roles *r, uint64_t *shards)
{
	ttl_free(r->ttl);
	r->ttl = ttl_new(&(struct ttl_options){ .replan = roles_replan(r),
						.scan_us = 5 * US_PER_MIN,
						.batch_max = 8,
						.shards = { owned, shards } });
}

/* The other shard's rows are not dropped either, however long it has no owner. */
static void a_shard_expires_only_when_it_is_owned(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	uint64_t shards = SHARDS_ALL;
	unsigned n = 1;
	struct ulid id;

	while (store_shard(r->store, roles_cid(r, n)) == 0)
		n++;
	failing_store_use_cursors(&r->failing);
	restart(r, &shards);
	id = pin_for(r, n, US_PER_H);
	step(r);
	shards &= ~(UINT64_C(1) << store_shard(r->store, roles_cid(r, n)));
	r->now += 3 * US_PER_DAY;
	step(r);
	assert_true(lives(r, id));
	shards = SHARDS_ALL;
	step(r);
	assert_false(lives(r, id));
}

static void a_scan_stores_its_cursor(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	uint64_t shards = 6;
	struct err err;
	int64_t at;

	failing_store_use_cursors(&r->failing);
	restart(r, &shards);
	step(r);
	assert_true(store_queue_cursor(r->store, TABLE_PIN_TTL_QUEUE, shards, &at, &err));
	assert_int_equal(at, r->now);
	assert_true(store_queue_cursor(r->store, TABLE_PIN_TTL_QUEUE, 7, &at, &err));
	assert_int_equal(at, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_shard_expires_only_when_it_is_owned),
		cmocka_unit_test(a_scan_stores_its_cursor),
		cmocka_unit_test(what_the_queue_holds_is_met_on_time_and_never_early),
		cmocka_unit_test(what_expired_while_no_process_ran_ends_at_the_first_scan),
		cmocka_unit_test(what_is_made_after_a_scan_ends_at_the_next),
		cmocka_unit_test(what_is_pinned_shows_as_expiring_one_scan_before),
		cmocka_unit_test(what_no_node_has_never_shows_as_expiring),
		cmocka_unit_test(a_late_row_is_found_by_a_whole_scan),
		cmocka_unit_test(a_step_between_scans_reads_only_what_is_new),
		cmocka_unit_test(what_a_step_ended_is_left_alone_by_later_scans),
		cmocka_unit_test(a_step_ends_a_page_of_those_that_expire_at_one_moment),
	};
	return cmocka_run_group_tests_name("role/ttl", tests, NULL, NULL);
}
