/*
 * store_log_stripes_contract.c -- an owner's event streams behave the same however many stripes they have.
 * For the back ends of a cluster only.
 */
#include <stdlib.h>

#include "model/time_text.h"
#include "store/event_log.h"
#include "store/scylla/stripes.h"
#include "store_fixture.h"
#include "written_ranges.h"

#define STREAM  SLICE_LIT("usage/big")
#define RECORDS 300

static struct event_row records[RECORDS];

static void grow(struct fixture *fx, unsigned count)
{
	struct owner_stripes stripes;
	struct err err;

	MUST(store_expect_pins(fx->store, SLICE_LIT("big"), count * STRIPE_PINS, &stripes, &err));
	assert_int_equal(stripes.count, count);
}

static int compare_records(const void *a, const void *b)
{
	return row_key_cmp(TABLE_EVENT_LOG, a, b, table_schema(TABLE_EVENT_LOG)->n_key);
}

/* Many of the records share a time or a minute.  Returns a time after the last one. */
static int64_t append(struct fixture *fx, size_t from, size_t to, int64_t at)
{
	struct rand_seeded rand;
	struct err err;

	rand_init_seeded(&rand, from + 1);
	for (size_t i = from; i < to; i++) {
		const uint64_t dice = rand_below(&rand.base, 40);

		at += dice == 0 ? US_PER_H : dice < 4;
		records[i] = (struct event_row){ .stream = STREAM,
						 .hour = (uint32_t)(at / US_PER_H),
						 .at = at };
		rand_fill(&rand.base, records[i].id.bytes, sizeof(records[i].id.bytes));
	}
	qsort(records + from, to - from, sizeof(*records), compare_records);
	MUST(store_append(fx->store, records + from, to - from, &err));
	return at + US_PER_S;
}

/* The query must give exactly those of the first `n` records that are within its times. */
static void assert_read(struct fixture *fx, struct event_query query, size_t n)
{
	const struct event_row **rows;
	size_t next = 0, found;
	struct err err;

	query.stream = STREAM;
	while (next < n && records[next].at < query.from_us)
		next++;
	while (n > next && records[n - 1].at > query.until_us)
		n--;
	do {
		MUST(store_events(fx->store, &query, fx->mem, &rows, &found, &err));
		for (size_t i = 0; i < found; i++) {
			assert_true(next < n);
			assert_true(row_eq(TABLE_EVENT_LOG, rows[i], &records[next++]));
			query.after = rows[i];
		}
	} while (found == query.limit);
	assert_int_equal(next, n);
}

static void assert_all_found(struct fixture *fx, size_t n)
{
	const void *row;
	struct err err;

	assert_read(fx, (struct event_query){ .until_us = INT64_MAX, .limit = 17 }, n);
	for (size_t i = 0; i < n; i++) {
		MUST(store_row(fx->store, TABLE_EVENT_LOG, &records[i], fx->mem, &row, &err));
		assert_non_null(row);
		assert_true(row_eq(TABLE_EVENT_LOG, row, &records[i]));
	}
}

static void records_from_before_and_after_each_step_are_read_once_and_trimmed(void **state)
{
	struct fixture *fx = *state;
	struct rand_seeded rand;
	struct err err;

	fx->clock.now_us = append(fx, 0, 100, fx->clock.now_us);
	grow(fx, 2);
	fx->clock.now_us = append(fx, 100, 200, fx->clock.now_us) + US_PER_H;
	grow(fx, 8);
	append(fx, 200, RECORDS, fx->clock.now_us);
	assert_int_equal(written_ranges(fx, "event_log/usage"), 8);
	fixture_reopen(fx);
	assert_all_found(fx, RECORDS);
	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 20; i++) {
		const int64_t from_us = records[rand_below(&rand.base, RECORDS)].at;
		const int64_t until_us = records[rand_below(&rand.base, RECORDS)].at;
		const struct event_query query = { .from_us = from_us,
						   .until_us = until_us,
						   .limit = 1 + rand_below(&rand.base, 100) };

		assert_read(fx, query, RECORDS);
	}
	MUST(store_trim_shard(fx->store, STREAM, 0, records[200].at, &err));
	assert_int_equal(rows_in(fx, TABLE_EVENT_LOG), RECORDS - 200);
	MUST(store_trim_shard(fx->store, STREAM, 0, TIME_TEXT_END - 1, &err));
	assert_int_equal(rows_in(fx, TABLE_EVENT_LOG), 0);
}

/* A clock that was a year ahead has dated 40 records, and the owner has grown since. */
static void append_ahead_of_steps(struct fixture *fx)
{
	const int64_t at = append(fx, 0, 20, fx->clock.now_us + 365 * US_PER_DAY);

	grow(fx, 2);
	append(fx, 20, 40, at);
	grow(fx, 8);
}

static void a_record_that_is_rewritten_in_another_stripe_is_read_once_as_rewritten(void **state)
{
	struct fixture *fx = *state;
	struct err err;

	append_ahead_of_steps(fx);
	assert_all_found(fx, 40);
	for (size_t i = 0; i < 40; i++)
		records[i].body = SLICE_LIT("rewritten");
	MUST(store_append(fx->store, records, 40, &err));
	assert_true(rows_in(fx, TABLE_EVENT_LOG) > 40);
	assert_all_found(fx, 40);
}

static void a_redated_record_is_deleted_from_every_stripe(void **state)
{
	struct fixture *fx = *state;
	struct err err;
	size_t n = 0;

	append_ahead_of_steps(fx);
	MUST(store_append(fx->store, records + 10, 20, &err));
	MUST(store_redate_events(fx->store, STREAM, 0, records[0].at, fx->clock.now_us, &n, &err));
	assert_int_equal(n, 40);
	assert_int_equal(rows_in(fx, TABLE_EVENT_LOG), 40);
	assert_read(
		fx,
		(struct event_query){ .from_us = records[0].at, .until_us = INT64_MAX, .limit = 1 },
		0);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)

int main(int argc, char **argv)
{
	static const struct CMUnitTest tests[] = {
		CASE(records_from_before_and_after_each_step_are_read_once_and_trimmed),
		CASE(a_record_that_is_rewritten_in_another_stripe_is_read_once_as_rewritten),
		CASE(a_redated_record_is_deleted_from_every_stripe),
	};

	return contract_main(argc, argv, tests, ARRAY_LEN(tests));
}
