#include "role/reconciler/known_peer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void each_change_gets_its_work(void **state UNUSED)
{
	static const struct {
		struct known_peer before, now;
		bool moves_copies, is_back;
	} rows[] = {
		{ .now.health = HEALTH_DOWN },
		{ .now.health = HEALTH_DEAD, .moves_copies = true },
		{ .before.health = HEALTH_DOWN },
		{ .before.health = HEALTH_DEAD, .moves_copies = true, .is_back = true },
		{ .before.unsure = true, .is_back = true },
		{ .now.wish = PLACE_DRAINING, .moves_copies = true },
		{ .before.wish = PLACE_PAUSED, .moves_copies = true, .is_back = true },
		{ .now.allow_fewer = true, .moves_copies = true },
		{ .now.full = true },
		{ .before.full = true, .is_back = true },
		{ .now.place = 1, .is_back = true },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		assert_int_equal(known_peer_moves_copies(&rows[i].before, &rows[i].now),
				 rows[i].moves_copies);
		assert_int_equal(known_peer_is_back(&rows[i].before, &rows[i].now),
				 rows[i].is_back);
	}
}

static void a_silent_peer_is_walked_twice(void **state UNUSED)
{
	struct known_peer before = { 0 };

	for (int64_t us = 1; us < 30; us++) {
		struct known_peer now = { .avoided = true };

		assert_int_equal(known_peer_needs_open_walk(&before, &now, us, 10),
				 us == 1 || us == 11);
		before = now;
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_change_gets_its_work),
		cmocka_unit_test(a_silent_peer_is_walked_twice),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
