/*
 * store_stripes_contract.c -- an owner's pins behave the same however many stripes they have.
 * For the back ends of a cluster only.
 */
#include <stdio.h>

#include "store/scylla/stripe_table.h"
#include "store_fixture.h"

#define NONE ((struct slice){ NULL, 0 })
#define PINS 120

static struct owner_stripes expect(struct fixture *fx, const char *owner, uint64_t pins)
{
	struct owner_stripes stripes;
	struct err err;

	MUST(store_expect_pins(fx->store, slice_str(owner), pins, &stripes, &err));
	return stripes;
}

static void create_pins(struct fixture *fx, const char *owner, struct ulid *ids, unsigned from,
			unsigned to)
{
	struct slice tag = SLICE_LIT("t");

	for (unsigned i = from; i < to; i++) {
		ids[i] = create_pin(fx, cid_no(fx, i),
				    &(struct wish){ .owner = owner, .tags = { &tag, i % 2 } });
		fx->clock.now_us += i % 10 == 0 ? 5 * US_PER_S : US_PER_MS;
	}
}

/* Every `step`th of the ids, newest first, in pages of `limit`. */
static void assert_listed(struct fixture *fx, const char *owner, const struct pin_filter *filter,
			  const struct ulid *ids, int step, size_t limit)
{
	struct pin_page page = { .next = NONE };
	int next = PINS - 1;
	struct err err;

	do {
		MUST(store_list(fx->store, slice_str(owner), filter, page.next, limit, fx->mem,
				&page, &err));
		for (size_t i = 0; i < page.n; i++, next -= step) {
			assert_true(next >= 0);
			assert_int_equal(ulid_cmp(&page.rows[i].request_id, &ids[next]), 0);
		}
	} while (page.more);
	assert_true(next < 0);
}

static void pins_from_before_and_after_each_step_are_found_listed_and_counted(void **state)
{
	struct fixture *fx = *state;
	struct slice tag = SLICE_LIT("t");
	struct owner_usage usage;
	struct owner_row *owners;
	struct ulid ids[PINS];
	struct err err;
	size_t n;

	create_pins(fx, "large", ids, 0, 10);
	assert_int_equal(expect(fx, "large", 0).count, 1);
	assert_int_equal(expect(fx, "large", STRIPE_PINS).count, 2);
	create_pins(fx, "large", ids, 10, 100);
	assert_int_equal(expect(fx, "large", 15 * STRIPE_PINS).count, 16);
	create_pins(fx, "large", ids, 100, PINS);
	fixture_reopen(fx);
	for (unsigned i = 0; i < PINS; i++)
		assert_non_null(find_pin(fx, "large", ids[i]));
	assert_listed(fx, "large", &(struct pin_filter){ 0 }, ids, 1, 17);
	assert_listed(fx, "large", &(struct pin_filter){ 0 }, ids, 1, 1000);
	assert_listed(fx, "large", &(struct pin_filter){ .tags = { &tag, 1 } }, ids, 2, 25);
	MUST(store_usage(fx->store, SLICE_LIT("large"), &usage, &err));
	assert_int_equal(usage.pins[STATUS_QUEUED], PINS);
	assert_int_equal(rows_in(fx, TABLE_OWNER_TOTALS), 16);
	MUST(store_owners(fx->store, NONE, 10, fx->mem, &owners, &n, &err));
	assert_int_equal(n, 1);
	end_pin(fx, cid_no(fx, PINS - 1), "large", ids[PINS - 1], END_BY_OWNER, 0);
	assert_null(find_pin(fx, "large", ids[PINS - 1]));
	assert_int_equal(rows_in(fx, TABLE_OWNER_PINS), PINS - 1);
	assert_sound(fx);
}

static void stripes_wait_until_other_processes_know_them(void **state)
{
	struct fixture *fx = *state;
	struct err err;
	uint64_t epoch;
	bool held;

	MUST(store_lease(fx->store, SLICE_LIT("instance/0"), SLICE_LIT("this"), US_PER_H, NULL,
			 &held, &epoch, &err));
	assert_true(expect(fx, "alone", 2 * STRIPE_PINS).from_us <= fx->clock.now_us);
	MUST(store_lease(fx->store, SLICE_LIT("instance/1"), SLICE_LIT("other"), US_PER_H, NULL,
			 &held, &epoch, &err));
	assert_true(expect(fx, "shared", 2 * STRIPE_PINS).from_us >
		    fx->clock.now_us + STRIPE_DELAY_US - US_PER_MS);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)

int main(int argc, char **argv)
{
	static const struct CMUnitTest tests[] = {
		CASE(pins_from_before_and_after_each_step_are_found_listed_and_counted),
		CASE(stripes_wait_until_other_processes_know_them),
	};

	return contract_main(argc, argv, tests, ARRAY_LEN(tests));
}
