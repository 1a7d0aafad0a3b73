#include "reconcile/drain.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool is_among(const void *holders, uint32_t peer_no)
{
	return *(const unsigned *)holders >> peer_no & 1;
}

static void fewer_copies_need_the_flag_and_every_eligible_peer(void **state UNUSED)
{
	static const struct {
		unsigned flag;
		enum place_wish wish; /* of peer 2 */
		enum peer_health health;
		unsigned holders;
		bool want;
	} cases[] = {
		{ true, PLACE_ACTIVE, HEALTH_UP, 06, true },
		{ false, PLACE_ACTIVE, HEALTH_UP, 06, false },
		{ true, PLACE_ACTIVE, HEALTH_UP, 02, false },
		{ true, PLACE_ACTIVE, HEALTH_DOWN, 02, false },
		{ true, PLACE_ACTIVE, HEALTH_DEAD, 02, true },
		{ true, PLACE_PAUSED, HEALTH_UP, 02, true },
		{ true, PLACE_DRAINING, HEALTH_UP, 04, false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct place_peer peers[] = {
			{ .peer_no = 0, .wish = PLACE_DRAINING, .allow_fewer = cases[i].flag },
			{ .peer_no = 1, .wish = PLACE_ACTIVE, .health = HEALTH_UP },
			{ .peer_no = 2, .wish = cases[i].wish, .health = cases[i].health },
		};

		assert_int_equal(drain_allows_fewer(peers, peers, 3, (struct slice_list){ 0 },
						    (struct slice_list){ 0 }, is_among,
						    &cases[i].holders),
				 cases[i].want);
	}
}

static void the_last_copy_stays(void **state UNUSED)
{
	struct slice east = SLICE_LIT("east");
	const struct place_peer peers[] = {
		{ .peer_no = 0, .wish = PLACE_DRAINING, .allow_fewer = true, .zone = east },
		{ .peer_no = 1, .wish = PLACE_ACTIVE, .health = HEALTH_UP },
	};

	assert_false(drain_allows_fewer(peers, peers, 1, (struct slice_list){ 0 },
					(struct slice_list){ 0 }, is_among, &(unsigned){ 03 }));
	assert_false(drain_allows_fewer(peers, peers, 2, (struct slice_list){ &east, 1 },
					(struct slice_list){ 0 }, is_among, &(unsigned){ 03 }));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(fewer_copies_need_the_flag_and_every_eligible_peer),
		cmocka_unit_test(the_last_copy_stays),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
