#include "store/fallback.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Two whole copies lie in the zone "a". */
static void a_copy_is_a_fallback_only_if_no_other_request_pays_for_it(void **state UNUSED)
{
	static const struct {
		const char *zone, *others_zone; /* NULL: there is no other request */
		enum pin_mode others_mode;
		int32_t minimum, maximum, others_maximum;
		unsigned pinned, fallback;
	} cases[] = {
		{ "a", NULL, PIN_RECURSIVE, 3, 3, 0, 2, 0 },
		{ "b", NULL, PIN_RECURSIVE, 1, 1, 0, 0, 1 },
		{ "b", NULL, PIN_RECURSIVE, 3, 3, 0, 0, 2 },
		{ "b", NULL, PIN_RECURSIVE, 1, 3, 0, 1, 2 },
		{ "b", NULL, PIN_RECURSIVE, 1, 2, 0, 1, 1 },
		{ "b", NULL, PIN_RECURSIVE, 1, 2, 0, 2, 0 },
		{ "b", NULL, PIN_RECURSIVE, -1, -1, 0, 1, 0 },
		{ "b", "a", PIN_RECURSIVE, 1, 1, 2, 0, 0 },
		{ "b", "c", PIN_RECURSIVE, 1, 1, 2, 0, 1 },
		{ "b", "a", PIN_DIRECT, 1, 1, 2, 0, 1 },
		{ "b", NULL, PIN_RECURSIVE, 1, 3, 0, 0, 2 },
		{ "b", NULL, PIN_RECURSIVE, -1, -1, 0, 0, 2 },
		{ "b", "a", PIN_RECURSIVE, 3, 3, 1, 0, 1 },
		{ "b", "a", PIN_RECURSIVE, 3, 3, -1, 0, 0 },
	};
	const struct peer_zone nodes[] = { { .peer_no = 1, .zone = SLICE_LIT("a") },
					   { .peer_no = 2, .zone = SLICE_LIT("a") } };
	struct copy copies[2];
	const struct cid_view view = { .copies = copies, .n_copies = 2 };

	for (uint32_t i = 0; i < 2; i++)
		copies[i] = (struct copy){ .peer_no = i + 1,
					   .desired = true,
					   .mode = PIN_RECURSIVE,
					   .gen = 1,
					   .state_gen = 1,
					   .state = COPY_PINNED,
					   .size = 7 };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct slice zones[] = { slice_str(cases[i].zone),
					 slice_str(cases[i].others_zone ? cases[i].others_zone
									: "") };
		const struct fact facts[] = {
			{ .mode = PIN_RECURSIVE,
			  .rf_min = cases[i].minimum,
			  .rf_max = cases[i].maximum,
			  .zones = { &zones[0], 1 } },
			{ .mode = cases[i].others_mode,
			  .rf_min = 1,
			  .rf_max = cases[i].others_maximum,
			  .zones = { &zones[1], 1 } },
		};
		struct request requests[] = {
			{ .life = REQUEST_LIVE, .create = &facts[0], .revision = &facts[0] },
			{ .life = REQUEST_LIVE, .create = &facts[1], .revision = &facts[1] },
		};
		const struct folded_view folded = { .view = &view,
						    .requests = requests,
						    .n_requests = cases[i].others_zone ? 2 : 1 };
		const struct fallback s =
			fallback_of(&folded, &requests[0], (struct peer_zones){ nodes, 2 },
				    (struct request_copies){ .pinned = cases[i].pinned });

		assert_int_equal(s.copies, cases[i].fallback);
		assert_int_equal(s.size, s.copies ? 7 : 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_copy_is_a_fallback_only_if_no_other_request_pays_for_it),
	};

	return cmocka_run_group_tests_name("store/fallback", tests, NULL, NULL);
}
