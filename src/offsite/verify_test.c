#include "offsite/verify.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum content { WHOLE, CUT, MISSING };
enum entry { LIVE, ENDED, MALFORMED, NONE };

static void the_files_the_entries_and_the_backup_give_the_verdict(void **state UNUSED)
{
	static const struct {
		enum content content;
		enum entry entry;
		enum verdict alone, expected;
	} cases[] = {
		{ .content = WHOLE,
		  .entry = LIVE,
		  .alone = VERDICT_INTACT,
		  .expected = VERDICT_INTACT },
		{ .content = WHOLE,
		  .entry = ENDED,
		  .alone = VERDICT_INTACT,
		  .expected = VERDICT_INTACT },
		{ .content = WHOLE,
		  .entry = MALFORMED,
		  .alone = VERDICT_DAMAGED,
		  .expected = VERDICT_DAMAGED },
		{ .content = WHOLE,
		  .entry = NONE,
		  .alone = VERDICT_UNFINISHED,
		  .expected = VERDICT_DAMAGED },
		{ .content = CUT,
		  .entry = LIVE,
		  .alone = VERDICT_DAMAGED,
		  .expected = VERDICT_DAMAGED },
		{ .content = CUT,
		  .entry = ENDED,
		  .alone = VERDICT_REMOVED,
		  .expected = VERDICT_DAMAGED },
		{ .content = CUT,
		  .entry = NONE,
		  .alone = VERDICT_UNFINISHED,
		  .expected = VERDICT_DAMAGED },
		{ .content = MISSING,
		  .entry = LIVE,
		  .alone = VERDICT_DAMAGED,
		  .expected = VERDICT_DAMAGED },
		{ .content = MISSING,
		  .entry = NONE,
		  .alone = VERDICT_ABSENT,
		  .expected = VERDICT_DAMAGED },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct archive_survey content = {
			.good = { .n = cases[i].content != MISSING },
			.problem = cases[i].content == WHOLE ? NULL : "cut"
		};
		struct index_entry entry = { .ended_at = cases[i].entry == ENDED };
		const struct index_entries index = { .at = &entry,
						     .n = cases[i].entry <= ENDED,
						     .n_malformed = cases[i].entry == MALFORMED };
		const struct verified expected = verify_judge(&content, &index, EXPECT_LIVE);

		assert_int_equal(verify_judge(&content, &index, EXPECT_NOTHING).verdict,
				 cases[i].alone);
		assert_int_equal(verify_judge(&content, &index, EXPECT_UNKNOWN).verdict,
				 cases[i].alone == VERDICT_REMOVED ? VERDICT_DAMAGED
								   : cases[i].alone);
		assert_int_equal(expected.verdict, cases[i].expected);
		assert_int_equal(expected.problem != NULL, expected.verdict == VERDICT_DAMAGED);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_files_the_entries_and_the_backup_give_the_verdict),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
