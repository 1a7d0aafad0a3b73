#include "planning/picture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool overtakes_a_removal(enum copy_state state, enum copy_holding held)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct copy removed = {
		.peer_no = 1, .gen = 20, .state_gen = 20, .stamp = 21, .state = COPY_UNPINNED
	};
	struct copy late = { .peer_no = 1, .state_gen = 10, .stamp = 11, .state = (uint8_t)state };
	struct picture p = { 0 };

	late.held = held;
	picture_take_reports(&p, &(struct cid_view){ .copies = &removed, .n_copies = 1 },
			     &(struct replan_item){ .observed = &late, .n_observed = 1 }, mem);
	assert_int_equal(p.n_reported, 0);
	return p.n_pinned_late == 1;
}

static void any_pin_for_an_earlier_order_overtakes_a_removal(void **state UNUSED)
{
	assert_true(overtakes_a_removal(COPY_PINNED, HOLDS_NOTHING));
	assert_true(overtakes_a_removal(COPY_PINNING, HOLDS_ROOT));
	assert_false(overtakes_a_removal(COPY_PINNING, HOLDS_NOTHING));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_pin_for_an_earlier_order_overtakes_a_removal),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
