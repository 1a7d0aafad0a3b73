#include "store/scylla/log_stripes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/rand.h"

static void a_stream_follows_the_schedule_of_its_owner_or_of_the_audit_log(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ "usage/ada", "ada" },         { "removed/a/b", "a/b" },
		{ "usage/audit@1", "audit@1" }, { "audit@2968", "audit log" },
		{ "audit@weeks", "" },          { "audit", "" },
		{ "webhook/ada", "" },          { "recount/1/2", "" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_true(slice_eq_str(log_schedule(slice_str(cases[i][0])), cases[i][1]));
	assert_false(owner_valid(AUDIT_SCHEDULE));
}

static void the_audit_log_has_a_stripe_for_four_nodes(void **state UNUSED)
{
	assert_int_equal(log_audit_stripes(4), 1);
	assert_int_equal(log_audit_stripes(5), 2);
	assert_int_equal(log_audit_stripes(128), 32);
	assert_int_equal(log_audit_stripes(100000), AUDIT_STRIPES_MAX);
}

/* Steps come in any order, and the record is written after each. */
static void every_write_is_found_and_the_last_one_first(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned run = 0; run < 1000; run++) {
		CLEANUP(stripes_free) struct stripes *stripes = stripes_new();
		struct event_row record = { .stream = SLICE_LIT("usage/ada"),
					    .at = 50 * US_PER_MS };
		struct log_copies copies;
		uint8_t written[8];

		rand_fill(&rand.base, record.id.bytes, sizeof(record.id.bytes));
		for (size_t i = 0; i < ARRAY_LEN(written); i++) {
			struct stripe_step step = { .count = 2U << rand_below(&rand.base, 8) };

			step.from_ms = (int64_t)rand_below(&rand.base, 100);
			stripes_add(stripes, SLICE_LIT("ada"), step);
			written[i] = stripes_of_row(stripes, TABLE_EVENT_LOG, &record);
			assert_true(i == 0 || written[i] >= written[i - 1]);
		}
		copies = log_copies_of(stripes, &record);
		assert_int_equal(copies.stripes[0], written[ARRAY_LEN(written) - 1]);
		for (size_t i = 0; i < ARRAY_LEN(written); i++)
			assert_non_null(memchr(copies.stripes, written[i], copies.n));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stream_follows_the_schedule_of_its_owner_or_of_the_audit_log),
		cmocka_unit_test(the_audit_log_has_a_stripe_for_four_nodes),
		cmocka_unit_test(every_write_is_found_and_the_last_one_first),
	};

	return cmocka_run_group_tests_name("store/log_stripes", tests, NULL, NULL);
}
