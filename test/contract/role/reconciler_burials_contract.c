/* What is over is forgotten, and not before: ends, replacements, revisions. */
#include "contract/role/reconciler_roles.h"
#include "planning/wanted.h"
#include "service/billing/usage.h"

#define SWEEPS (3 * US_PER_H)

static size_t facts_of(struct roles *r, unsigned cid)
{
	struct cid_view view;
	struct err err = { 0 };

	if (!store_view(r->store, roles_cid(r, cid), r->mem, &view, &err))
		fail_msg("%s", err.text);
	return view.n_facts;
}

static int priority(struct roles *r, const char *owner, struct ulid id)
{
	const struct owner_pin *row = NULL;
	struct err err = { 0 };

	if (!store_find(r->store, slice_str(owner), id, r->mem, &row, &err))
		fail_msg("%s", err.text);
	assert_non_null(row);
	return row->priority;
}

static void a_request_that_another_replaced_is_forgotten_in_time(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);

	roles_replace(r, "ada", roles_pin(r, "ada", 1, NULL), 2, &(struct pin_ask){ 0 });
	roles_replace(r, "ada", roles_pin(r, "ada", 3, NULL), 3, &(struct pin_ask){ 0 });
	roles_run(r, US_PER_MIN);
	assert_int_equal(facts_of(r, 1), 5); /* it was kept, and then released */
	assert_int_equal(facts_of(r, 3), 5);
	roles_run(r, SWEEPS);
	assert_int_equal(facts_of(r, 1), 0);
	assert_int_equal(facts_of(r, 2), 2);
	assert_int_equal(facts_of(r, 3), 2);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 2);
}

/* The owner has one pin, and so many bytes count in its quota and are metered. */
static void assert_held(struct roles *r, uint64_t bytes)
{
	const struct documents docs = { .store = r->store, .clock = &r->clock };
	const int64_t today = usage_today(&docs);
	struct day_usage *metered;
	struct owner_usage usage;
	uint64_t pins = 0;
	struct err err;

	assert_true(store_usage(r->store, SLICE_LIT("ada"), &usage, &err));
	for (size_t i = 0; i < STATUS_COUNT; i++)
		pins += usage.pins[i];
	assert_int_equal(pins, 1);
	assert_int_equal(usage.bytes, bytes);
	assert_true(usage_days(&docs, SLICE_LIT("ada"), today, today, r->mem, &metered, &err));
	assert_true(metered->bytes[0] == bytes);
}

/* What it was replaced for may never come: until it has, its copies have to be kept. */
static void a_replaced_request_is_not_forgotten_before_the_other_is_pinned(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);
	struct ulid old = roles_pin(r, "ada", 1, NULL);
	uint64_t size;

	fake_kubo_content(r->fake, roles_text(r, 2), 777, 1);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 2), FAKE_KUBO_NEVER);
	size = roles_copy(r, 1, 1).size;
	roles_replace(r, "ada", old, 2, &(struct pin_ask){ 0 });
	roles_run(r, 2 * US_PER_DAY);
	assert_int_equal(facts_of(r, 1), 4); /* with the record that it is kept */
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	assert_true(size > 0);
	assert_held(r, size);

	fake_kubo_fetch(r->fake, 0, roles_text(r, 2), 0);
	roles_run(r, 3 * SWEEPS);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	assert_held(r, roles_copy(r, 2, 1).size);
}

/* CID 1 is pinned, replaced by 2, that by 3, and so on; none but the first is to be had.  The last.
 */
static struct ulid replaced_again(struct roles *r, unsigned last)
{
	struct ulid id = roles_pin(r, "ada", 1, NULL);

	roles_run(r, 10 * US_PER_S);
	for (unsigned n = 2; n <= last; n++) {
		fake_kubo_fetch(r->fake, 0, roles_text(r, n), FAKE_KUBO_NEVER);
		id = roles_replace(r, "ada", id, n, &(struct pin_ask){ 0 });
		roles_run(r, 10 * US_PER_S);
	}
	return id;
}

/* One who publishes again and again, faster than it can be fetched, keeps what he had. */
static void a_request_whose_replacement_was_replaced_waits_for_the_last_one(void **state UNUSED)
{
	for (unsigned last = 2; last <= 20; last += 3) {
		CLEANUP(roles_free) struct roles *r = one_node_with(0);

		replaced_again(r, last);
		roles_run(r, SWEEPS);
		assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
		assert_int_equal(roles_copy(r, 1, 1).desired, true);
		fake_kubo_fetch(r->fake, 0, roles_text(r, last), 0);
		roles_run(r, 3 * SWEEPS);
		assert_int_equal(roles_copy(r, last, 1).state, COPY_PINNED);
		assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
		assert_int_equal(facts_of(r, 1), 0);
	}
}

static void a_chain_of_replacements_goes_with_the_removal_of_its_last(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);

	roles_unpin(r, "ada", replaced_again(r, 4));
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 0);
}

/* One who publishes what can be had: each version goes when the next one is there, for good. */
static void what_a_pinned_replacement_let_go_does_not_come_back(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);
	struct ulid id = roles_pin(r, "ada", 1, NULL);

	for (unsigned n = 2; n <= 40; n++) {
		roles_run(r, US_PER_S);
		id = roles_replace(r, "ada", id, n, &(struct pin_ask){ 0 });
	}
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 41), FAKE_KUBO_NEVER);
	roles_replace(r, "ada", id, 41, &(struct pin_ask){ 0 });
	roles_run(r, SWEEPS);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	assert_int_equal(roles_copy(r, 40, 1).state, COPY_PINNED);
	assert_false(roles_copy(r, 39, 1).desired);
}

/* Names are changed by replacing, which must not make each look at the CID dearer. */
static void a_look_at_a_cid_that_was_replaced_often_takes_little_memory(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ulid id = roles_pin(r, "ada", 1, NULL);
	struct wanted_request *wanted;
	struct cid_view view;
	struct err err = { 0 };
	size_t n = 0;

	for (unsigned i = 0; i < 300; i++)
		id = roles_replace(r, "ada", id, i % 3 ? 1 : 2, &(struct pin_ask){ 0 });
	if (!store_view(r->store, roles_cid(r, 1), r->mem, &view, &err) ||
	    !wanted_requests(r->store, &view, r->now, mem, &wanted, &n, NULL, &err))
		fail_msg("%s", err.text);
	assert_int_equal(n, 201);
	assert_in_range(arena_size(mem), 1, 1 << 20);
}

static void what_ended_is_forgotten_while_others_keep_the_cid(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);
	bool found;
	struct ulid kept = roles_pin(r, "ada", 1, NULL), gone = { 0 };

	for (unsigned i = 0; i < 20; i++) {
		gone = roles_pin(r, "bob", 1, NULL);
		roles_unpin(r, "bob", gone);
	}
	roles_run(r, US_PER_MIN);
	assert_int_equal(facts_of(r, 1), 2 + 20 * 3);
	roles_run(r, SWEEPS);
	assert_int_equal(facts_of(r, 1), 2);
	assert_int_equal(roles_status(r, "ada", kept, &found), STATUS_PINNED);
	assert_int_equal(roles_copy(r, 1, 1).state, COPY_PINNED);
	roles_status(r, "bob", gone, &found);
	assert_false(found);
}

/* It tells why they go, when others are pinned at last. */
static void an_end_is_not_forgotten_while_its_copies_are_held(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = roles_new(&(struct roles_options){ .nodes = 3, .guard_least = 1 });
	struct ulid ended;

	roles_run(r, 10 * US_PER_S);
	set_zone(r, 1, "east");
	set_zone(r, 2, "east");
	set_zone(r, 3, "west");
	roles_run(r, 10 * US_PER_S);
	ended = pin_in(r, "ada", 1, "east", 2);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_fetch(r->fake, 2, roles_text(r, 1), FAKE_KUBO_NEVER);
	pin_in(r, "bob", 1, "west", 1);
	roles_unpin(r, "ada", ended);
	roles_run(r, SWEEPS);
	assert_int_equal(pins_on(r, 0) + pins_on(r, 1), 1); /* bob's maximum */
	assert_int_equal(facts_of(r, 1), 2 + 3);
	fake_kubo_fetch(r->fake, 2, roles_text(r, 1), FAKE_KUBO_LOCAL);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(pins_on(r, 0) + pins_on(r, 1), 0);
	assert_int_equal(r->guarded, 0);
	roles_run(r, SWEEPS);
	assert_int_equal(facts_of(r, 1), 2);
}

static void revisions_that_a_newer_one_outdid_are_forgotten(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);
	struct ulid id = roles_pin(r, "ada", 1, NULL);

	for (int i = 1; i <= 20; i++)
		roles_revise(r, "ada", id,
			     &(struct pin_ask){ .given = ASK_PRIORITY, .priority = i });
	assert_int_equal(facts_of(r, 1), 2 + 20);
	roles_run(r, SWEEPS);
	assert_int_equal(facts_of(r, 1), 2);
	assert_int_equal(priority(r, "ada", id), 20);
	/* The newest that is old, and all that is not. */
	roles_revise(r, "ada", id, &(struct pin_ask){ .given = ASK_PRIORITY, .priority = 0 });
	assert_int_equal(facts_of(r, 1), 3);
}

/* Makes a pin under `key`, by a process that dies before it can say so, and ends it. */
static void make_and_end(struct roles *r, unsigned cid, struct slice key)
{
	const struct pin_ask asks[] = { { .key = SLICE_LIT("first") },
					{ .key = SLICE_LIT("like it") },
					{ .key = key } };
	struct ulid id = { 0 };
	unsigned calls = 0;

	for (unsigned i = 0; i < ARRAY_LEN(asks); i++) {
		unsigned before = r->failing.calls;

		if (i == 2) /* the last call is the one that says so */
			r->failing.fail_at = before + calls;
		id = roles_pin(r, "ada", cid + 2 - i, &asks[i]);
		calls = r->failing.calls - before;
	}
	assert_int_equal(r->failing.calls, r->failing.fail_at);
	roles_unpin(r, "ada", id);
}

/* All clocks are ahead for a while: what ended just now is forgotten as if it were long ago, and
 * nothing but what planners wrote down of that tells it from what was never made. */
static void what_ended_does_not_come_back_when_it_is_made_again_under_its_key(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = one_node_with(0);
	const struct pins_call call = { .owner = SLICE_LIT("ada"), .route = SLICE_LIT("create") };
	const struct pin_ask ask = { .key = SLICE_LIT("key"), .cid = roles_cid(r, 1) };
	int64_t ended = r->now;
	struct pins_result result;
	struct err err = { 0 };
	uint64_t mark;

	make_and_end(r, 1, ask.key);
	r->now += US_PER_DAY;
	roles_run(r, SWEEPS);
	assert_int_equal(facts_of(r, 1), 0);
	r->now = ended + 2 * US_PER_MIN;
	assert_true(pins_create(r->pins, &call, &ask, 1, r->mem, &result, &mark, &err));
	assert_int_equal(result.outcome, PINS_KEY_REUSED);
	assert_int_equal(facts_of(r, 1), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_request_that_another_replaced_is_forgotten_in_time),
		cmocka_unit_test(a_replaced_request_is_not_forgotten_before_the_other_is_pinned),
		cmocka_unit_test(a_request_whose_replacement_was_replaced_waits_for_the_last_one),
		cmocka_unit_test(a_chain_of_replacements_goes_with_the_removal_of_its_last),
		cmocka_unit_test(what_a_pinned_replacement_let_go_does_not_come_back),
		cmocka_unit_test(a_look_at_a_cid_that_was_replaced_often_takes_little_memory),
		cmocka_unit_test(what_ended_is_forgotten_while_others_keep_the_cid),
		cmocka_unit_test(an_end_is_not_forgotten_while_its_copies_are_held),
		cmocka_unit_test(revisions_that_a_newer_one_outdid_are_forgotten),
		cmocka_unit_test(what_ended_does_not_come_back_when_it_is_made_again_under_its_key),
	};
	return cmocka_run_group_tests_name("role/reconciler_burials", tests, NULL, NULL);
}
