#include "model/unfinished.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const struct copy_need dag = { .mode = PIN_RECURSIVE };

static struct copy stalled(struct copy_partial partial)
{
	struct copy copy = { .gen = 1,
			     .desired = true,
			     .mode = PIN_RECURSIVE,
			     .stamp = 2,
			     .state_gen = 1,
			     .state = COPY_ERROR,
			     .failure = FAILURE_STALLED };

	copy.partial = partial;
	return copy;
}

static void only_a_search_without_any_block_is_not_found(void **state UNUSED)
{
	static const struct {
		struct fetch_sample sample;
		uint8_t state;
		bool is_not_found;
	} cases[] = {
		{ .state = PARTIAL_NONE, .is_not_found = true },
		{ .state = PARTIAL_NONE, .sample.bytes = 1 },
		{ .state = PARTIAL_UNKNOWN },
		{ .state = PARTIAL_COLLECTED, .sample.running_us = US_PER_H },
		{ .sample.running_us = UNFINISHED_SEARCH_US - 1 },
		{ .sample = { .running_us = US_PER_H, .blocks = 1 }, .is_not_found = true },
		{ .sample = { .running_us = US_PER_H, .blocks = 2 } },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct copy copy = stalled((struct copy_partial){ .state = cases[i].state });

		assert_int_equal(unfinished_of(&copy, &cases[i].sample, 1, dag).is_not_found,
				 cases[i].is_not_found);
	}
}

static void the_furthest_copy_speaks_for_all(void **state UNUSED)
{
	struct copy copies[] = {
		stalled((struct copy_partial){
			.state = PARTIAL_COLLECTED, .min_size = 9, .limit = FETCH_LIMIT_ROOM }),
		stalled((struct copy_partial){ .state = PARTIAL_UNPROTECTED, .bytes = 5 }),
		stalled((struct copy_partial){ .state = PARTIAL_NONE }),
	};
	const struct fetch_sample samples[ARRAY_LEN(copies)] = { 0 };
	const struct unfinished_pin u = unfinished_of(copies, samples, ARRAY_LEN(copies), dag);
	const char *notes[UNFINISHED_NOTES_MAX];

	assert_int_equal(u.partial.bytes, 5);
	assert_int_equal(u.partial.min_size, 9);
	assert_int_equal(unfinished_notes(&u, notes), 2);
	assert_non_null(strstr(notes[0], "no room"));
	assert_non_null(strstr(notes[1], "unprotected"));
	copies[2].state = COPY_PINNED;
	assert_false(unfinished_of(copies, samples, ARRAY_LEN(copies), dag).has_begun);
}

static void kept_blocks_are_at_risk_only_on_a_nearly_full_node(void **state UNUSED)
{
	/* By enum partial_state, and for one value of a later release. */
	static const char with_room[] = "y--yyy--", nearly_full[] = "y-yyyy--";

	for (uint8_t i = 0; with_room[i]; i++) {
		const struct copy copy = stalled((struct copy_partial){ .state = i, .bytes = 1 });

		assert_int_equal(unfinished_risk(&copy, false) != NULL, with_room[i] == 'y');
		assert_int_equal(unfinished_risk(&copy, true) != NULL, nearly_full[i] == 'y');
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_search_without_any_block_is_not_found),
		cmocka_unit_test(the_furthest_copy_speaks_for_all),
		cmocka_unit_test(kept_blocks_are_at_risk_only_on_a_nearly_full_node),
	};

	return cmocka_run_group_tests_name("model/unfinished", tests, NULL, NULL);
}
