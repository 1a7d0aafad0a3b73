/* Every size, duration and time that Pinfold prints is read back by its parser. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/rand.h"
#include "billing/money.h"
#include "cli/client.h"
#include "cli/table.h"
#include "config/option_value.h"
#include "kubo/kubo.h"
#include "model/duration.h"
#include "model/time_text.h"

#define ROUNDS 20000

/* Each number of digits is equally likely. */
static int64_t any_magnitude(struct rand *rand)
{
	return (int64_t)(rand_u64(rand) >> (1 + rand_below(rand, 63)));
}

static uint64_t size_read_back(int64_t bytes)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *object = json_pack("{sI}", "size", (json_int_t)bytes);
	const char *text = member_size(mem, object, "size");
	uint64_t read = 0;

	if (!size_parse(text, &read))
		fail_msg("%s", text);
	return read;
}

static void sizes(void **state UNUSED)
{
	struct rand_seeded seeded;

	rand_init_seeded(&seeded, 1);
	for (int i = 0; i < ROUNDS; i++) {
		uint64_t power = 10 * rand_below(&seeded.base, 5);
		int64_t whole = (int64_t)(rand_below(&seeded.base, 1024) << power);
		int64_t halves = (int64_t)(rand_below(&seeded.base, 200) << power << 9);
		int64_t rounded = any_magnitude(&seeded.base) >> 4;
		CLEANUP(arena_free) struct arena *mem = arena_new();
		uint64_t read = 0;

		assert_int_equal(size_read_back(whole), whole);
		assert_int_equal(size_read_back(halves), halves);
		/* A table rounds to at least two digits; JSON has the number in full. */
		assert_in_range(size_read_back(rounded), rounded - rounded / 20,
				rounded + rounded / 20);
		assert_true(size_parse(arena_printf(mem, "%lld", (long long)rounded), &read));
		assert_int_equal(read, rounded);
	}
	assert_int_equal(size_read_back(KUBO_STORAGE_UNLIMITED), KUBO_STORAGE_UNLIMITED);
}

static void durations(void **state UNUSED)
{
	struct rand_seeded seeded;

	rand_init_seeded(&seeded, 2);
	for (int i = 0; i < ROUNDS; i++) {
		int64_t us = any_magnitude(&seeded.base), read;
		char text[DURATION_TEXT_MAX];
		struct err err;

		duration_text(us, text);
		assert_true(duration_parse(slice_str(text), &read, &err));
		assert_int_equal(read, us);
		assert_true(duration_is_plain(slice_str(text)));
	}
}

static void times(void **state UNUSED)
{
	struct rand_seeded seeded;

	rand_init_seeded(&seeded, 3);
	for (int i = 0; i < ROUNDS; i++) {
		int64_t us = (int64_t)rand_below(&seeded.base, TIME_TEXT_END), read;
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct slice day = slice_str(day_text(us / US_PER_DAY, mem));
		char text[TIME_TEXT_MAX];
		struct err err;

		time_text_us(us, text);
		assert_true(time_text_parse(slice_str(text), &read, &err));
		assert_int_equal(read, us);
		time_text_ms(us, text);
		assert_true(time_text_parse(slice_str(text), &read, &err));
		assert_int_equal(read, us - us % US_PER_MS);
		assert_true(time_text_parse(day, &read, &err));
		assert_int_equal(read, us - us % US_PER_DAY);
		assert_true(day_parse(day, "day", &read, &err));
		assert_int_equal(read, us / US_PER_DAY);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sizes),
		cmocka_unit_test(durations),
		cmocka_unit_test(times),
	};
	return cmocka_run_group_tests_name("cli/printed_values", tests, NULL, NULL);
}
