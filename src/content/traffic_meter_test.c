#include "content/traffic_meter.h"

#include "service/store_test.h"

#define ADA SLICE_LIT("ada")
#define BOB SLICE_LIT("bob")

struct fixture { /* two servers on one store */
	struct test_store t;
	struct documents docs;
	struct traffic_meter *meters[2];
	bool faulty, down;
	unsigned calls; /* to the store */
	struct err err;
};

static enum store_mem_fate fate(void *fixture, void *instance UNUSED, enum store_mem_call call,
				const struct store_write *write UNUSED)
{
	static const enum store_mem_fate fates[] = { FATE_LAND, FATE_LAND_UNKNOWN, FATE_LOST,
						     FATE_FAIL };
	struct fixture *f = fixture;

	f->calls++;
	if (f->down)
		return FATE_FAIL;
	if (!f->faulty || call != STORE_MEM_SWAP)
		return FATE_LAND;
	return fates[rand_below(&f->t.rand.base, ARRAY_LEN(fates))];
}

static int start(void **state)
{
	struct fixture *f = *state = test_calloc(1, sizeof(*f));

	test_store_open(&f->t, &(struct store_mem_loose){ .fate = fate, .ctx = f });
	f->docs = (struct documents){ .store = f->t.store, .clock = &f->t.clock };
	for (size_t i = 0; i < ARRAY_LEN(f->meters); i++)
		f->meters[i] = traffic_meter_new(f->docs, 0);
	return 0;
}

static int stop(void **state)
{
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_LEN(f->meters); i++)
		traffic_meter_free(f->meters[i]);
	test_store_close(&f->t);
	test_free(f);
	return 0;
}

static struct month this_month(const struct fixture *f)
{
	return month_of(f->t.now / US_PER_DAY);
}

static int64_t stored(struct fixture *f, struct month month)
{
	struct traffic_record record;

	assert_true(traffic_read(&f->docs, ADA, month, &record, &f->err));
	return traffic_days_sum(&record.days, 0, TRAFFIC_DAYS);
}

static void two_servers_count_each_byte_once_through_failed_writes(void **state)
{
	struct fixture *f = *state;
	int64_t sent = 0;
	unsigned failed = 0;

	f->faulty = true;
	for (size_t i = 0; i < 1000; i++) {
		const size_t bytes = rand_below(&f->t.rand.base, 1000);
		struct traffic_days seen;

		traffic_meter_count(f->meters[i % 2], ADA, TRAFFIC_GATEWAY, bytes);
		sent += (int64_t)bytes;
		failed += !traffic_meter_flush(f->meters[i % 2], &f->err);
		assert_true(traffic_meter_read(f->meters[0], ADA, this_month(f), &seen, &f->err));
		assert_true(traffic_days_sum(&seen, 0, TRAFFIC_DAYS) <= sent);
		f->t.now += US_PER_S;
	}
	f->faulty = false;
	assert_true(failed > 100);
	assert_true(traffic_meter_flush(f->meters[0], &f->err));
	assert_true(traffic_meter_flush(f->meters[1], &f->err));
	assert_int_equal(stored(f, this_month(f)), sent);
}

static void an_outage_across_the_end_of_a_month_keeps_both_months(void **state)
{
	struct fixture *f = *state;
	const struct month first = this_month(f);

	f->down = true;
	traffic_meter_count(f->meters[0], ADA, TRAFFIC_LINKS, 5);
	assert_false(traffic_meter_flush(f->meters[0], &f->err));
	f->t.now = first.end * US_PER_DAY;
	traffic_meter_count(f->meters[0], ADA, TRAFFIC_LINKS, 7);
	assert_false(traffic_meter_flush(f->meters[0], &f->err));
	f->down = false;
	assert_true(traffic_meter_flush(f->meters[0], &f->err));
	assert_int_equal(stored(f, first), 5);
	assert_int_equal(stored(f, this_month(f)), 7);
}

static void a_cap_counts_all_servers_and_starts_again_each_month(void **state)
{
	struct fixture *f = *state;
	struct traffic_meter *here = f->meters[0], *there = f->meters[1];

	assert_true(traffic_meter_under_cap(here, ADA));
	assert_true(traffic_meter_set_cap(here, ADA, 100, &f->err));
	traffic_meter_count(here, ADA, TRAFFIC_GATEWAY, 99);
	assert_true(traffic_meter_under_cap(here, ADA));
	traffic_meter_count(here, ADA, TRAFFIC_DOWNLOADS, 1);
	assert_false(traffic_meter_under_cap(here, ADA));
	assert_true(traffic_meter_under_cap(here, BOB));
	assert_true(traffic_meter_under_cap(there, ADA));
	assert_true(traffic_meter_flush(here, &f->err));
	assert_false(traffic_meter_under_cap(here, ADA));
	f->t.now += TRAFFIC_CACHE_US;
	assert_false(traffic_meter_under_cap(there, ADA));
	f->down = true;
	f->t.now += TRAFFIC_CACHE_US;
	assert_false(traffic_meter_under_cap(there, ADA));
	f->down = false;
	f->t.now = this_month(f).end * US_PER_DAY;
	assert_true(traffic_meter_under_cap(there, ADA));
}

static void requests_and_idle_flushes_do_not_use_the_store(void **state)
{
	struct fixture *f = *state;

	assert_true(traffic_meter_under_cap(f->meters[0], ADA));
	f->calls = 0;
	assert_true(traffic_meter_flush(f->meters[0], &f->err));
	for (unsigned i = 0; i < 1000; i++) {
		assert_true(traffic_meter_under_cap(f->meters[0], ADA));
		traffic_meter_count(f->meters[0], ADA, TRAFFIC_GATEWAY, 1);
	}
	assert_int_equal(f->calls, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

static void bytes_that_were_stored_can_be_taken_back(void **state)
{
	struct fixture *f = *state;
	const int64_t day = traffic_meter_count(f->meters[0], ADA, TRAFFIC_GATEWAY, 1000);

	assert_true(traffic_meter_set_cap(f->meters[0], ADA, 500, &f->err));
	assert_true(traffic_meter_flush(f->meters[0], &f->err));
	assert_false(traffic_meter_under_cap(f->meters[0], ADA));
	traffic_meter_take_back(f->meters[0], ADA, TRAFFIC_GATEWAY, day, 900);
	assert_true(traffic_meter_flush(f->meters[0], &f->err));
	assert_true(traffic_meter_under_cap(f->meters[0], ADA));
	assert_int_equal(stored(f, this_month(f)), 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(two_servers_count_each_byte_once_through_failed_writes),
		TEST(an_outage_across_the_end_of_a_month_keeps_both_months),
		TEST(a_cap_counts_all_servers_and_starts_again_each_month),
		TEST(requests_and_idle_flushes_do_not_use_the_store),
		cmocka_unit_test_setup_teardown(bytes_that_were_stored_can_be_taken_back, start,
						stop),
	};

	return cmocka_run_group_tests_name("content/traffic_meter", tests, NULL, NULL);
}
