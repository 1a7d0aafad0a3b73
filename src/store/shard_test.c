#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/mem/store_mem.h"
#include "store/store.h"

static void the_lanes_divide_any_servers_shards_evenly(void **state UNUSED)
{
	for (unsigned processors = 1; processors <= 200; processors++) {
		const unsigned count = lanes_for(processors);
		uint64_t all = 0;

		assert_in_range(count, 8, SHARDS);
		for (unsigned i = 0; i < count; i++) {
			const uint64_t shards =
				lane_shards((struct shard_lane){ .index = i, .count = count });

			assert_int_equal(all & shards, 0);
			assert_int_equal(__builtin_popcountll(shards), SHARDS / count);
			assert_int_equal(
				__builtin_popcountll(shards & SHARDS_ALL >> (SHARDS - count)), 1);
			all |= shards;
		}
		assert_int_equal(all, SHARDS_ALL);
	}
	assert_int_equal(lane_shards((struct shard_lane){ 0 }), SHARDS_ALL);
}

static struct store *open_store(struct store_mem *mem, struct clock *clock, struct rand *rand,
				unsigned instance)
{
	struct store *store;
	struct err err;

	assert_true(store_open(
		store_mem_attach(mem, clock, 0, NULL),
		&(struct store_options){ .instance = instance, .clock = clock, .rand = rand },
		&store, &err));
	return store;
}

/* With equal times, one change of a CID would delete the wake row of another. */
static void wake_times_are_packed_but_unique_and_never_late(void **state UNUSED)
{
	CLEANUP(store_mem_free) struct store_mem *mem = store_mem_new_loose(NULL);
	const struct slice cid = SLICE_LIT("\x01\x55\x00\x01x");
	int64_t at = INT64_C(1800000000000000), last[2] = { 0 };
	unsigned partitions = 0;
	struct store *stores[2];
	struct rand_seeded rand;
	struct clock clock;

	clock_init_system(&clock);
	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 2; i++)
		stores[i] = open_store(mem, &clock, &rand.base, i + 1);
	for (const int64_t end = at + 25 * WAKE_WINDOW_US; at < end;) {
		for (unsigned i = 0; i < 2; i++) {
			const int64_t due = store_wake_time(stores[i], &cid, 1, at);

			assert_in_range(at - due, 0, WAKE_WINDOW_US + US_PER_S / 4);
			assert_true(due > last[i]);
			assert_int_equal(due % 1000, i + 1);
			partitions += i == 0 && due / (US_PER_S / 4) != last[0] / (US_PER_S / 4);
			last[i] = due;
		}
		at += (int64_t)rand_below(&rand.base, 2) * 200 * US_PER_MS;
	}
	assert_in_range(partitions, 25, 26);
	store_close(stores[0]);
	store_close(stores[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_lanes_divide_any_servers_shards_evenly),
		cmocka_unit_test(wake_times_are_packed_but_unique_and_never_late),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
