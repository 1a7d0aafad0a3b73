#include "records/traffic_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

#define SERVERS 5

static struct traffic_batch batch_of(int64_t id, int64_t bytes)
{
	struct traffic_batch batch = { .id = id };

	traffic_days_add(&batch.days, (enum traffic_kind)(id % TRAFFIC_KINDS), id % TRAFFIC_DAYS,
			 bytes);
	return batch;
}

static int64_t total_of(const struct traffic_days *days)
{
	return traffic_days_sum(days, 0, TRAFFIC_DAYS);
}

static void a_repeated_batch_is_known_until_too_many_follow(void **state UNUSED)
{
	struct traffic_batch first = batch_of(1, 1000);
	struct traffic_record record = { 0 };

	assert_int_equal(traffic_record_merge(&record, &first), TRAFFIC_ADDED);
	for (int64_t i = 0; i < TRAFFIC_RECENT; i++) {
		struct traffic_batch other = batch_of(2 + i, 1);

		assert_int_equal(traffic_record_merge(&record, &first), TRAFFIC_KNOWN);
		assert_int_equal(traffic_record_merge(&record, &other), TRAFFIC_ADDED);
	}
	assert_int_equal(traffic_record_merge(&record, &first), TRAFFIC_UNKNOWN);
	assert_int_equal(total_of(&record.days), 1000 + TRAFFIC_RECENT);
}

/* Each write is stored or not, and is acknowledged or not.  Server 0 rarely gets a turn. */
static void run_servers(uint64_t seed, unsigned *dropped)
{
	struct traffic_batch batches[SERVERS] = { 0 };
	struct traffic_record stored = { 0 };
	bool counted[SERVERS] = { false };
	int64_t expected = 0, next_id = 1;
	struct rand_seeded rand;

	rand_init_seeded(&rand, seed);
	for (unsigned step = 0; step < 500; step++) {
		const size_t i = rand_u64(&rand.base) % 40 == 0
					 ? 0
					 : 1 + rand_u64(&rand.base) % (SERVERS - 1);
		const uint64_t outcome = rand_u64(&rand.base) % 3;
		struct traffic_record next = stored;
		enum traffic_merge merge;

		if (batches[i].id == 0) {
			batches[i] =
				batch_of(next_id++, 1 + (int64_t)(rand_u64(&rand.base) % 1000));
			counted[i] = false;
		}
		merge = traffic_record_merge(&next, &batches[i]);
		assert_true(merge != TRAFFIC_ADDED || !counted[i]);
		assert_true(merge != TRAFFIC_KNOWN || counted[i]);
		*dropped += merge == TRAFFIC_UNKNOWN;
		if (merge == TRAFFIC_ADDED && outcome > 0) {
			stored = next;
			counted[i] = true;
			expected += total_of(&batches[i].days);
		}
		if (merge != TRAFFIC_ADDED || outcome == 2)
			batches[i].id = 0;
	}
	assert_int_equal(total_of(&stored.days), expected);
}

static void no_batch_counts_twice_whatever_becomes_of_its_writes(void **state UNUSED)
{
	unsigned dropped = 0;

	for (uint64_t seed = 1; seed <= 100; seed++)
		run_servers(seed, &dropped);
	assert_true(dropped > 0);
}

static void a_full_day_can_be_stored_and_read(void **state UNUSED)
{
	struct traffic_batch first = batch_of(30, INT64_MAX), second = first;
	struct traffic_record record = { 0 }, read;
	json_auto_t *body = json_object();
	struct err err;

	second.id = INT64_MAX;
	assert_int_equal(traffic_record_merge(&record, &first), TRAFFIC_ADDED);
	assert_int_equal(traffic_record_merge(&record, &second), TRAFFIC_ADDED);
	traffic_record_encode(&record, body);
	assert_true(traffic_record_decode(body, &read, &err));
	assert_memory_equal(&read, &record, sizeof(read));
	assert_int_equal(traffic_days_sum(&read.days, 30, 1), TRAFFIC_DAY_MAX);
	json_object_set_new(body, "batches", json_integer(-1));
	assert_false(traffic_record_decode(body, &read, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_repeated_batch_is_known_until_too_many_follow),
		cmocka_unit_test(no_batch_counts_twice_whatever_becomes_of_its_writes),
		cmocka_unit_test(a_full_day_can_be_stored_and_read),
	};

	return cmocka_run_group_tests_name("records/traffic_record", tests, NULL, NULL);
}
