#include "role/worker/fetch_room.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

#define MB                    UINT64_C(1000000)
#define USED(n)               .capacity = 100 * MB, .used = (n) * MB
#define BEFORE(present, size) .before = { .bytes = (present) * MB, .min_size = (size) * MB }

static const struct {
	const char *name;
	struct node_room room;
	struct room_fetch fetch;
	bool admits, stops;
} rows[] = {
	{ .name = "no StorageMax",
	  .room = { .used = MB },
	  .fetch = { BEFORE(0, 900) },
	  .admits = true },
	{ .name = "some room",
	  .room = { USED(99) },
	  .fetch = { .walked = 99 * MB },
	  .admits = true },
	{ .name = "an exact fit", .room = { USED(100) }, .fetch = { .walked = 100 * MB } },
	{ .name = "large", .room = { USED(101) }, .fetch = { .walked = 5 * MB }, .stops = true },
	{ .name = "small", .room = { USED(110) }, .fetch = { .walked = MB } },
	{ .name = "small, past the margin",
	  .room = { USED(111) },
	  .fetch = { .walked = MB },
	  .stops = true },
	{ .name = "a repair",
	  .room = { USED(109) },
	  .fetch = { .walked = 50 * MB, .was_held = true },
	  .admits = true },
	{ .name = "a walk of its own blocks",
	  .room = { USED(101) },
	  .fetch = { BEFORE(50, 50), .walked = 50 * MB } },
	{ .name = "collected, and as large as the room",
	  .room = { USED(0) },
	  .fetch = { BEFORE(0, 95) } },
	{ .name = "collected, but mostly shared",
	  .room = { USED(80) },
	  .fetch = { BEFORE(80, 95) },
	  .admits = true },
	{ .name = "another fetch needs the room",
	  .room = { USED(0), .reserved = 60 * MB },
	  .fetch = { BEFORE(0, 60) } },
	{ .name = "it has filled the disk",
	  .room = { USED(0), .full_at = 50 * MB },
	  .fetch = { BEFORE(0, 49) } },
	{ .name = "another has filled the disk",
	  .room = { USED(50), .full_at = 50 * MB },
	  .admits = true },
};

static void each_row_is_decided_as_listed(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (room_admits(rows[i].room, &rows[i].fetch) != rows[i].admits ||
		    room_stops(rows[i].room, &rows[i].fetch) != rows[i].stops)
			fail_msg("%s", rows[i].name);
}

static void a_stopped_fetch_is_not_admitted_again(void **state UNUSED)
{
	struct rand_seeded seeded;
	struct rand *r = &seeded.base;

	rand_init_seeded(&seeded, 1);
	for (int i = 0; i < 10000; i++) {
		const struct node_room room = { USED(rand_below(r, 130)) };
		const struct room_fetch fetch = { BEFORE(rand_below(r, 9), rand_below(r, 20)),
						  .walked = rand_below(r, 20) * MB,
						  .was_held = rand_below(r, 2) };

		assert_false(room_stops(room, &fetch) && room_admits(room, &fetch));
	}
}

static void fewer_fetches_start_at_once_as_a_node_fills(void **state UNUSED)
{
	assert_true(room_takes_another((struct node_room){ USED(0) }, 5));
	assert_false(room_takes_another((struct node_room){ USED(90) }, 1));
	assert_true(room_takes_another((struct node_room){ USED(200) }, 0));
}

static void one_overrun_excludes_nobody_and_several_only_their_owner(void **state UNUSED)
{
	struct map overruns = { 0 };

	overruns_add(&overruns, SLICE_LIT("a"), 50 * MB);
	overruns_add(&overruns, SLICE_LIT("b"), MB);
	assert_false(overruns_exclude(&overruns, SLICE_LIT("a"), 100 * MB));
	overruns_add(&overruns, SLICE_LIT("a"), MB);
	overruns_add(&overruns, SLICE_LIT("b"), MB);
	assert_true(overruns_exclude(&overruns, SLICE_LIT("a"), 100 * MB));
	assert_false(overruns_exclude(&overruns, SLICE_LIT("b"), 100 * MB));
	map_free(&overruns);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_overrun_excludes_nobody_and_several_only_their_owner),
		cmocka_unit_test(each_row_is_decided_as_listed),
		cmocka_unit_test(a_stopped_fetch_is_not_admitted_again),
		cmocka_unit_test(fewer_fetches_start_at_once_as_a_node_fills),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
