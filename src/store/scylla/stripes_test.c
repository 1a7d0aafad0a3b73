/* Where the key builder puts the writes of one large owner. */
#include "store/scylla/stripes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "store/derive.h"
#include "store/handle.h"
#include "store/random_row_test.h"

#define OWNER    SLICE_LIT("admin")
#define PINS     100000
#define PEERS    1000
#define RANGES   64
#define START_US (20800 * US_PER_DAY)

struct ring {
	struct stripes *stripes;
	unsigned writes[TABLE_COUNT + 1][RANGES]; /* the last row is for all tables */
};

static void send_write(struct ring *ring, const struct store_write *w)
{
	const void *row = w->row;
	struct owner_total total;
	unsigned range;

	if (w->table == TABLE_OWNER_TOTALS) {
		total = *(const struct owner_total *)row;
		total.writer = stripes_next_writer(ring->stripes, total.owner, total.writer,
						   START_US / US_PER_MS);
		row = &total;
	}
	range = (unsigned)((uint64_t)stripes_token(ring->stripes, w->table, row) >> 58);
	ring->writes[w->table][range]++;
	ring->writes[TABLE_COUNT][range]++;
}

/* All that the store writes for a new pin with one assigned copy, at 10,000 pins a second. */
static void send_pin(struct ring *ring, unsigned n, struct rand *rand, struct arena *mem)
{
	static const uint8_t key[SIPHASH_KEY_LEN];
	uint8_t bytes[36] = { 1, 0x55, 0x12, 0x20 }, random[8];
	const struct slice cid = SLICE_OF(bytes, sizeof(bytes));
	const int64_t now = START_US + 100 * (int64_t)n;
	const struct copy copy = { .peer_no = 1 + n % PEERS,
				   .gen = (uint64_t)now,
				   .desired = true };
	const struct wake wake = { .minute = minute_of(now), .due_at = now, .cid = cid };
	struct write_list out = { .mem = mem };
	const struct derivation how = { .out = &out, .version = (uint64_t)now, .cluster = true };
	struct slice tag = SLICE_LIT("backup");
	struct fact facts[2];
	const struct cid_view none = { cid }, view = { cid, facts, 2, &copy, 1 };
	const struct cid_change change = { facts, 2, &copy, 1 };
	struct folded_view was, is;
	struct owner_pin pin;

	rand_fill(rand, bytes + 4, 32);
	rand_fill(rand, random, sizeof(random));
	facts[0] = (struct fact){ .cid = cid, .owner = OWNER, .kind = FACT_CREATE };
	facts[0].request_id = ulid_make(now / US_PER_MS, (unsigned)(now % US_PER_MS), 0, random);
	facts[1] = facts[0];
	facts[1].kind = FACT_REVISION;
	facts[1].rev = (uint64_t)now;
	facts[1].name = SLICE_LIT("one name");
	facts[1].tags = (struct slice_list){ &tag, 1 };
	facts[1].expires_at = START_US + US_PER_DAY;
	was = view_fold(&none, cid_bucket(key, cid), mem);
	is = view_fold(&view, was.bucket, mem);
	pin = derive_owner_pin(&is, &is.requests[0], &(struct derive_now){ .now_us = now }, NULL);
	write_list_add(&out, (struct store_write){ .table = TABLE_WAKE, .row = &wake });
	view_truth_writes(&change, cid, is.bucket, how.version, &out, &out);
	derive_pin_writes(&how, NULL, (struct slice_list){ 0 }, &pin);
	derive_copy_writes(&how, &was, &is);
	for (size_t i = 0; i < out.n; i++)
		send_write(ring, &out.at[i]);
}

static void no_range_gets_three_times_its_share_of_one_owners_writes(void **state UNUSED)
{
	CLEANUP(stripes_free) struct stripes *stripes = stripes_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ring ring = { .stripes = stripes };
	struct rand_seeded rand;
	unsigned tables = 0;

	rand_init_seeded(&rand, 1);
	stripes_add(stripes, OWNER, (struct stripe_step){ 64, 0 });
	for (unsigned n = 0; n < PINS; n++, arena_reset(mem))
		send_pin(&ring, n, &rand.base, mem);
	for (unsigned t = 0; t <= TABLE_COUNT; t++) {
		unsigned all = 0, most = 0;

		for (unsigned r = 0; r < RANGES; r++) {
			all += ring.writes[t][r];
			most = ring.writes[t][r] > most ? ring.writes[t][r] : most;
		}
		if (all == 0)
			continue;
		printf("%-18s %8u writes, the busiest range has %.2f times the mean\n",
		       t < TABLE_COUNT ? table_schema(t)->name : "all", all,
		       (double)most * RANGES / all);
		assert_true(most * RANGES <= 3 * all);
		tables += t < TABLE_COUNT;
	}
	assert_int_equal(tables, 9);
}

static void a_later_step_moves_no_row(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 2);
	for (unsigned i = 0; i < 1000; i++) {
		CLEANUP(stripes_free) struct stripes *stripes = stripes_new();
		const struct owner_pin *pin = random_row(TABLE_OWNER_PINS, &rand.base, mem);
		unsigned count = 2U << rand_below(&rand.base, 7);
		int64_t ms = ulid_ms(&pin->request_id), token;

		stripes_add(stripes, pin->owner, (struct stripe_step){ count, ms });
		token = stripes_token(stripes, TABLE_OWNER_PINS, pin);
		stripes_add(stripes, pin->owner, (struct stripe_step){ 2 * count, ms + 1 });
		stripes_add(stripes, pin->owner, (struct stripe_step){ count, ms + 1 });
		assert_int_equal(stripes_token(stripes, TABLE_OWNER_PINS, pin), token);
		assert_int_equal(
			stripes_of_row(stripes, TABLE_OWNER_PINS, pin) % (STRIPES_MAX / count), 0);
		assert_int_equal(stripes_at(stripes, pin->owner, ms - 1).count, 1);
	}
}

static void the_shard_of_the_cid_is_the_top_of_a_queue_token(void **state UNUSED)
{
	static const uint8_t key[SIPHASH_KEY_LEN] = { 7 };
	CLEANUP(stripes_free) struct stripes *stripes = stripes_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;

	rand_init_seeded(&rand, 3);
	stripes_set_key(stripes, key);
	for (unsigned i = 0; i < 1000; i++) {
		const struct wake *wake = random_row(TABLE_WAKE, &rand.base, mem);
		uint64_t from_start =
			(uint64_t)stripes_token(stripes, TABLE_WAKE, wake) ^ UINT64_C(1) << 63;

		assert_int_equal(from_start >> 58, bucket_shard(cid_bucket(key, wake->cid)));
	}
}

static void stripes_double_with_the_size_of_an_owner(void **state UNUSED)
{
	assert_int_equal(stripes_for(0, 10), 1);
	assert_int_equal(stripes_for(10, 10), 1);
	assert_int_equal(stripes_for(11, 10), 2);
	assert_int_equal(stripes_for(41, 10), 8);
	assert_int_equal(stripes_for(UINT64_MAX, 10), STRIPES_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_range_gets_three_times_its_share_of_one_owners_writes),
		cmocka_unit_test(a_later_step_moves_no_row),
		cmocka_unit_test(the_shard_of_the_cid_is_the_top_of_a_queue_token),
		cmocka_unit_test(stripes_double_with_the_size_of_an_owner),
	};

	return cmocka_run_group_tests_name("store/stripes", tests, NULL, NULL);
}
