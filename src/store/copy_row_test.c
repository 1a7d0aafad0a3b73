#include "store/copy_row.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/copy_status.h"
#include "store/random_row_test.h"
#include "store/schema.h"

#define ANSWER(s)     .gen = 20, .stamp = 50, .state_gen = 20, .state = COPY_##s
#define UNASKED       .stamp = 50, .state_gen = 50, .state = COPY_PINNED
#define TEXT(name, t) .name = { .ptr = (const uint8_t *)(t), .len = sizeof(t) - 1 }
#define OVER_QUOTA    .partial = { .state = PARTIAL_KEPT, .limit = FETCH_LIMIT_QUOTA, .bytes = 3 }

static const struct {
	const char *name;
	struct copy stored, meant;
	uint64_t held_stamp;
} cases[] = {
	{ .name = "no report", .stored = { .gen = 20 }, .meant = { .gen = 20 } },
	{ .name = "a plain failure",
	  .stored = { ANSWER(ERROR), TEXT(error, "stalled; twice"), .next_at = 9 },
	  .meant = { ANSWER(ERROR), TEXT(error, "stalled; twice"), .next_at = 9 } },
	{ .name = "intact",
	  .stored = { ANSWER(PINNED), TEXT(error, "checked: intact") },
	  .meant = { ANSWER(PINNED), .check = CHECK_INTACT } },
	{ .name = "repaired",
	  .stored = { ANSWER(PINNED), TEXT(error, "checked: repaired") },
	  .meant = { ANSWER(PINNED), .check = CHECK_REPAIRED } },
	{ .name = "skipped",
	  .stored = { ANSWER(PINNED), TEXT(error, "not checked: slow; gave up") },
	  .meant = { ANSWER(PINNED), .check = CHECK_SKIPPED, TEXT(finding, "slow; gave up") } },
	{ .name = "a check of a pin that is gone",
	  .stored = { ANSWER(PINNING), TEXT(error, "checked: intact") },
	  .meant = { ANSWER(PINNING) } },
	{ .name = "damaged",
	  .stored = { ANSWER(PINNED), TEXT(error, "damaged: block b is corrupt") },
	  .meant = { ANSWER(PINNED), .check = CHECK_DAMAGED,
		     TEXT(finding, "block b is corrupt") } },
	{ .name = "a failed repair",
	  .stored = { ANSWER(ERROR), TEXT(error, "damaged: block b is missing; open /x; denied") },
	  .meant = { ANSWER(ERROR), .check = CHECK_DAMAGED, TEXT(finding, "block b is missing"),
		     TEXT(error, "open /x; denied") } },
	{ .name = "only the root, before `held` existed",
	  .stored = { ANSWER(PINNED), .size = 7,
		      TEXT(error, "damaged: only the root block is pinned") },
	  .meant = { ANSWER(PINNED), .held = HOLDS_ROOT } },
	{ .name = "only the root, measured",
	  .stored = { ANSWER(PINNED), .size = 7, .held = HOLDS_ROOT,
		      TEXT(error, "damaged: only the root block is pinned") },
	  .held_stamp = 50,
	  .meant = { ANSWER(PINNED), .size = 7, .held = HOLDS_ROOT } },
	{ .name = "found", .stored = { UNASKED }, .meant = { UNASKED, .found = FOUND_RECURSIVE } },
	{ .name = "found as direct",
	  .stored = { UNASKED, TEXT(error, "found as a direct pin") },
	  .meant = { UNASKED, .found = FOUND_DIRECT } },
	{ .name = "uploaded",
	  .stored = { UNASKED, TEXT(error, "pinned by an upload") },
	  .meant = { UNASKED, .found = FOUND_UPLOADED } },
	{ .name = "an answer that has inherited such a text",
	  .stored = { ANSWER(PINNED), TEXT(error, "pinned by an upload") },
	  .meant = { ANSWER(PINNED) } },
	{ .name = "an estimate",
	  .stored = { ANSWER(PINNED), .size = 7, .next_at = 1 },
	  .meant = { ANSWER(PINNED), .size = 7, .is_estimate = true } },
	{ .name = "stopped by the quota",
	  .stored = { ANSWER(ERROR), .failure = FAILURE_INVALID, OVER_QUOTA },
	  .held_stamp = 50,
	  .meant = { ANSWER(ERROR), .failure = FAILURE_QUOTA, OVER_QUOTA } },
	{ .name = "columns that an earlier report has left",
	  .stored = { ANSWER(ERROR), .failure = FAILURE_INVALID, .held = HOLDS_ROOT, OVER_QUOTA },
	  .held_stamp = 49,
	  .meant = { ANSWER(ERROR), .failure = FAILURE_INVALID } },
};

static bool same(const struct copy *a, const struct copy *b)
{
	const struct copy_row x = copy_row_of(a), y = copy_row_of(b);

	return row_eq(TABLE_PLACEMENTS_BY_CID, &x, &y);
}

static void each_encoded_fact_gets_its_field(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct copy read = copy_of_row(&(struct copy_row){
			.copy = cases[i].stored, .held_stamp = cases[i].held_stamp });

		if (!same(&read, &cases[i].meant))
			fail_msg("%s", cases[i].name);
	}
}

/* Kubo's error texts quote the content, which a tenant chooses. */
static void the_texts_of_a_typed_row_mean_nothing(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct copy_row row = copy_row_of(&cases[i].stored);
		const struct copy read = copy_of_row(&row);

		assert_true(same(&read, &cases[i].stored));
		assert_false(copy_is_damaged(&read));
	}
}

static void any_copy_is_read_as_it_was_written(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (int i = 0; i < 1000; i++) {
		const struct copy_row *any = random_row(TABLE_PLACEMENTS_BY_CID, &rand.base, mem);
		const struct copy_row row = copy_row_of(&any->copy);
		const struct copy read = copy_of_row(&row);

		assert_true(same(&read, &any->copy));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_encoded_fact_gets_its_field),
		cmocka_unit_test(the_texts_of_a_typed_row_mean_nothing),
		cmocka_unit_test(any_copy_is_read_as_it_was_written),
	};

	return cmocka_run_group_tests_name("store/copy_row", tests, NULL, NULL);
}
