#include "role/worker/pin_sample.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void the_url_that_has_the_pins_wins(void **state UNUSED)
{
	static const struct {
		const char *name;
		uint32_t stored, newcomer, incumbent;
		bool answers;
		enum newcomer expected;
	} cases[] = {
		{ "no pins", 0, 0, 0, true, NEWCOMER_SAME },
		{ "no pins, moved", 0, 0, 0, false, NEWCOMER_BETTER },
		{ "second address", 0xf, 0xf, 0xf, true, NEWCOMER_SAME },
		{ "both have lost one", 0xf, 0x7, 0x7, true, NEWCOMER_SAME },
		{ "pinned between the questions", 0x7, 0x7, 0xf, true, NEWCOMER_SAME },
		{ "empty clone", 0xf, 0, 0xf, true, NEWCOMER_CLONE },
		{ "copy of the disk", 0xf, 0x7, 0xf, true, NEWCOMER_CLONE },
		{ "clone while the node reboots", 0xf, 0x1, 0, false, NEWCOMER_CLONE },
		{ "moved", 0xf, 0x7, 0, false, NEWCOMER_BETTER },
		{ "the clone answered first", 0, 0xf, 0x1, true, NEWCOMER_BETTER },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct pin_sample sample = { .n = 4,
						   .stored = cases[i].stored,
						   .newcomer = cases[i].newcomer,
						   .incumbent = cases[i].incumbent,
						   .incumbent_answers = cases[i].answers };

		if (pin_sample_judge(&sample) != cases[i].expected)
			fail_msg("%s", cases[i].name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(the_url_that_has_the_pins_wins) };

	return cmocka_run_group_tests_name("role/worker/pin_sample", tests, NULL, NULL);
}
