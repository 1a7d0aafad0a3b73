/* Restoring pins, and the content that stays after its pin has ended (rule R17). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "contract/role/roles.h"
#include "service/lost_found.h"
#include "service/pins/pin_restore.h"
#include "service/recovery.h"
#include "store/kept.h"

#define SETTLE_US (2 * US_PER_MIN)
#define ADA       SLICE_LIT("ada")

static struct roles *start(void)
{
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });

	removals_keep(r->store);
	return r;
}

/* With a `ttl_us` of 0 the pin never expires. */
static struct ulid pin_for(struct roles *r, unsigned n, int64_t ttl_us)
{
	return roles_pin(r, "ada", n, &(struct pin_ask){ .given = ASK_EXPIRY, .ttl_us = ttl_us });
}

/* Restores the newest record of a pin. */
static struct restore_result restore(struct roles *r, struct ulid id, struct restore_expiry expiry)
{
	const struct removal_query query = {
		.owner = ADA, .filter = &(struct pin_filter){ 0 }, .id = &id, .limit = 10
	};
	const struct pins_call call = { .owner = ADA, .route = SLICE_LIT("restore") };
	struct removal_ref ref = { .id = id };
	struct restore_result result;
	struct removal_page page;
	struct err err;
	uint64_t mark;

	assert_true(removals_list(r->store, &query, r->mem, &page, &err));
	assert_true(page.n > 0);
	ref.at_us = page.at[page.n - 1].at_us;
	assert_true(pins_restore(r->pins, &call, &ref, 1, expiry, 0, r->mem, &result, &mark, &err));
	return result;
}

static void a_live_pin_stands_in_only_if_it_lasts_as_long(void **state UNUSED)
{
	static const struct {
		int64_t removed_h, live_h; /* 0: it never expires */
		struct restore_expiry expiry;
		bool stands_in;
	} cases[] = {
		{ .removed_h = 0, .live_h = 0, .stands_in = true },
		{ .removed_h = 0, .live_h = 2 },
		{ .removed_h = 2, .live_h = 0, .stands_in = true },
		{ .removed_h = 2, .live_h = 2, .stands_in = true },
		{ .removed_h = 2, .live_h = 1 },
		{ .removed_h = 1, .live_h = 2, .expiry = { .given = true } },
		{ .removed_h = 1, .live_h = 2, .expiry = { .given = true, .ttl_us = US_PER_DAY } },
		{ .live_h = 2, .expiry = { .given = true, .ttl_us = US_PER_H }, .stands_in = true },
	};
	CLEANUP(roles_free) struct roles *r = start();

	for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
		const struct ulid id = pin_for(r, i, cases[i].removed_h * US_PER_H);
		struct restore_result restored;

		roles_unpin(r, "ada", id);
		pin_for(r, i, cases[i].live_h * US_PER_H);
		restored = restore(r, id, cases[i].expiry);
		assert_int_equal(restored.result.outcome, PINS_DONE);
		assert_int_equal(restored.already, cases[i].stands_in);
	}
}

static enum pins_outcome restore_as_it_was(struct roles *r, struct ulid id)
{
	const struct restore_result restored = restore(r, id, (struct restore_expiry){ 0 });

	assert_false(restored.already);
	return restored.result.outcome;
}

/* Each CID has 1,000 bytes. */
static void a_restored_size_counts_at_once_and_only_once(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start();
	const struct owner_row quota = { .owner = ADA, .max_bytes = 3500 };
	struct ulid ids[4], third;
	struct err err;
	bool done;

	for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
		ids[i] = pin_for(r, i, 0);
	roles_run(r, SETTLE_US);
	for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
		roles_unpin(r, "ada", ids[i]);
	roles_run(r, SETTLE_US);
	assert_true(pins_set_owner(r->pins, NULL, &quota, &done, &err));

	assert_int_equal(restore_as_it_was(r, ids[0]), PINS_DONE);
	roles_run(r, SETTLE_US);
	assert_int_equal(restore_as_it_was(r, ids[1]), PINS_DONE);
	third = restore(r, ids[2], (struct restore_expiry){ 0 }).result.request_id;
	assert_int_equal(restore_as_it_was(r, ids[3]), PINS_QUOTA);
	roles_unpin(r, "ada", third);
	assert_int_equal(restore_as_it_was(r, ids[3]), PINS_DONE);
}

/* ---- kept content ---- */

static bool is_on_node(struct roles *r, unsigned n)
{
	return fake_kubo_pin(r->fake, 0, roles_text(r, n)) != NULL;
}

/* Replaces a pin with one that no node may hold. */
static struct ulid replace_in_vain(struct roles *r, struct ulid id, unsigned n)
{
	struct slice zone = SLICE_LIT("nowhere");

	roles_run(r, SETTLE_US);
	id = roles_replace(r, "ada", id, n,
			   &(struct pin_ask){ .given = ASK_ZONES,
					      .zones = { .at = &zone, .n = 1 } });
	roles_run(r, SETTLE_US);
	return id;
}

static enum pins_outcome remove_kept(struct roles *r, struct slice owner, struct ulid id)
{
	struct pins_result result;
	struct err err;
	uint64_t mark;

	assert_true(pins_remove_kept(r->pins, &(struct pins_call){ .owner = owner }, id, r->mem,
				     &result, &mark, &err));
	roles_run(r, SETTLE_US);
	return result.outcome;
}

static size_t count_listed(struct roles *r, unsigned n, bool with_kept)
{
	const struct slice cid = roles_cid(r, n), first = { 0 };
	const struct pin_filter filter = { .cids = &cid, .n_cids = 1, .with_kept = with_kept };
	struct pin_page own, all;
	struct err err;

	assert_true(store_list(r->store, ADA, &filter, first, 10, r->mem, &own, &err));
	assert_true(store_list_all(r->store, &filter, first, 10, r->mem, &all, &err));
	assert_int_equal(own.n, all.n);
	return own.n;
}

static void removing_kept_content_ends_only_the_keeping(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start();
	const struct ulid old = pin_for(r, 1, US_PER_DAY), keeper = replace_in_vain(r, old, 2);
	struct restore_result restored = restore(r, old, (struct restore_expiry){ 0 });
	const int64_t expires_at = restored.result.pin->expires_at;
	struct owner_usage usage;
	struct err err;

	/* The restore of the replacement must not count as that of the removal below. */
	roles_unpin(r, "ada", restored.result.request_id);
	assert_int_equal(count_listed(r, 1, false), 0);
	assert_int_equal(count_listed(r, 1, true), 1);
	assert_int_equal(remove_kept(r, SLICE_LIT("bob"), old), PINS_NOT_FOUND);
	assert_int_equal(remove_kept(r, ADA, keeper), PINS_NOT_FOUND);
	assert_true(is_on_node(r, 1));

	assert_int_equal(remove_kept(r, ADA, old), PINS_DONE);
	assert_int_equal(remove_kept(r, ADA, old), PINS_NOT_FOUND);
	assert_false(is_on_node(r, 1));
	assert_int_equal(count_listed(r, 1, true), 0);
	assert_true(store_usage(r->store, ADA, &usage, &err));
	assert_int_equal(usage.bytes, 0);
	assert_int_equal(usage.pins[STATUS_QUEUED], 1);

	restored = restore(r, old, (struct restore_expiry){ 0 });
	assert_false(restored.already);
	assert_int_equal(restored.result.pin->expires_at, expires_at);
	roles_run(r, SETTLE_US);
	assert_true(is_on_node(r, 1));
}

static void the_middle_of_a_chain_does_not_take_older_content_with_it(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start();
	const struct ulid old = pin_for(r, 1, 0);
	const struct ulid middle = replace_in_vain(r, replace_in_vain(r, old, 2), 2);
	const struct ulid last = replace_in_vain(r, middle, 3);
	const struct request_ref from = { .cid = roles_cid(r, 1), .owner = ADA, .id = old };
	const struct owner_pin *row;
	struct err err;

	assert_true(store_find_keeper(r->store, from, r->mem, &row, &err));
	assert_memory_equal(&row->request_id, &last, sizeof(last));
	assert_true(store_find_kept(r->store, row, r->mem, &row, &err));
	assert_memory_equal(&row->request_id, &old, sizeof(old));
	assert_int_equal(remove_kept(r, ADA, middle), PINS_PRECONDITION);
	assert_true(is_on_node(r, 1));
	assert_int_equal(remove_kept(r, ADA, old), PINS_DONE);
	assert_int_equal(remove_kept(r, ADA, middle), PINS_DONE);
}

/* ---- lost+found ---- */

static const struct owner_pin *entry_of(struct roles *r, unsigned n)
{
	const struct owner_pin *entry;
	struct err err;

	assert_true(store_find_cid(r->store, SLICE_LIT(LOST_FOUND), roles_cid(r, n), r->mem, &entry,
				   &err));
	return entry;
}

static void spend_an_hour_in_restore_mode(struct roles *r)
{
	const struct documents docs = { .store = r->store, .clock = &r->clock };
	struct err err;

	roles_run(r, SETTLE_US);
	assert_true(recovery_mark_restored(&docs, 0, &err));
	roles_run(r, US_PER_H);
	assert_true(reconciler_resume(r->reconciler, &err));
	roles_run(r, 2 * SETTLE_US);
}

static void content_that_is_overdue_after_a_restore_becomes_an_entry(void **state UNUSED)
{
	enum { OVERDUE, LATER, SHARED, KEPT, NEVER_ARRIVED };
	CLEANUP(roles_free) struct roles *r = start();

	roles_revise(r, "ada", replace_in_vain(r, pin_for(r, KEPT, 0), NEVER_ARRIVED),
		     &(struct pin_ask){ .given = ASK_EXPIRY, .ttl_us = US_PER_H });
	pin_for(r, OVERDUE, US_PER_H);
	pin_for(r, LATER, US_PER_H + 2 * SETTLE_US);
	pin_for(r, SHARED, US_PER_H);
	pin_for(r, SHARED, 0);
	spend_an_hour_in_restore_mode(r);
	assert_int_equal(roles_entries(r), 2);
	assert_int_equal(count_listed(r, LATER, true), 0);
	assert_false(is_on_node(r, LATER));
	assert_true(is_on_node(r, KEPT));
	assert_true(is_on_node(r, OVERDUE));

	roles_unpin(r, LOST_FOUND, entry_of(r, OVERDUE)->request_id);
	roles_run(r, SETTLE_US);
	assert_null(entry_of(r, OVERDUE));
	assert_false(is_on_node(r, OVERDUE));
}

static void overdue_content_survives_on_a_node_that_is_down(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start();

	pin_for(r, 1, US_PER_H);
	roles_run(r, SETTLE_US);
	fake_kubo_restart(r->fake, 0, 2 * US_PER_H);
	spend_an_hour_in_restore_mode(r);
	roles_run(r, 2 * US_PER_H);
	assert_true(is_on_node(r, 1));
	assert_int_equal(roles_entries(r), 1);
	assert_int_equal(entry_of(r, 1)->status, STATUS_PINNED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_live_pin_stands_in_only_if_it_lasts_as_long),
		cmocka_unit_test(a_restored_size_counts_at_once_and_only_once),
		cmocka_unit_test(removing_kept_content_ends_only_the_keeping),
		cmocka_unit_test(the_middle_of_a_chain_does_not_take_older_content_with_it),
		cmocka_unit_test(content_that_is_overdue_after_a_restore_becomes_an_entry),
		cmocka_unit_test(overdue_content_survives_on_a_node_that_is_down),
	};

	return cmocka_run_group_tests_name("role/undo", tests, NULL, NULL);
}
