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

#define ROWS 3000

static bool read_page(void *all, const struct peer_pin *after, struct peer_pin **rows, size_t *n,
		      struct err *err UNUSED)
{
	const size_t first = after ? (size_t)(after - (struct peer_pin *)all) + 1 : 0;

	*rows = (struct peer_pin *)all + first;
	*n = ROWS - first < PIN_SAMPLE_ROWS ? ROWS - first : PIN_SAMPLE_ROWS;
	return true;
}

static void an_import_hides_neither_a_pinned_copy_nor_a_lost_one(void **state UNUSED)
{
	static struct peer_pin rows[ROWS];
	struct pin_sample sample;
	struct err err;

	for (size_t i = 0; i < ROWS; i++)
		rows[i] = (struct peer_pin){ .cid = SLICE_LIT("\x01\x55\x00\x01"
							      "a"),
					     .desired = true };
	rows[1500].state = COPY_PINNED;
	rows[2500].size = 100;
	assert_true(pin_sample_draw(read_page, rows, &sample, &err));
	assert_int_equal(__builtin_popcount(sample.stored), 1);
	assert_int_equal(__builtin_popcount(sample.former), 1);
	assert_int_equal(pin_sample_judge(&sample), NEWCOMER_CLONE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_url_that_has_the_pins_wins),
		cmocka_unit_test(an_import_hides_neither_a_pinned_copy_nor_a_lost_one),
	};

	return cmocka_run_group_tests_name("role/worker/pin_sample", tests, NULL, NULL);
}
