/* What store/event_log.h promises, on every back end. */
#include "store/event_weeks.h"
#include "store_fixture.h"

#define USAGE SLICE_LIT("usage")
#define HOUR0 (20000 * US_PER_DAY)

static struct event_row event(struct slice stream, uint8_t shard, int64_t at, uint8_t id)
{
	return (struct event_row){ .stream = stream, .shard = shard, .at = at, .id.bytes = { id } };
}

static void append(struct fixture *fx, struct event_row row)
{
	struct err err;

	MUST(store_append(fx->store, &row, 1, &err));
}

static size_t read_page(struct fixture *fx, struct event_query query,
			const struct event_row ***rows)
{
	struct err err;
	size_t n;

	MUST(store_events(fx->store, &query, fx->mem, rows, &n, &err));
	return n;
}

static size_t count(struct fixture *fx, struct slice stream, uint8_t shard)
{
	const struct event_row **rows;

	return read_page(fx, (struct event_query){ stream, shard, 0, INT64_MAX, NULL, 100 }, &rows);
}

static void pages_are_ordered_and_bounded_by_time(void **state)
{
	struct fixture *fx = *state;
	struct event_query query = { USAGE, 3, HOUR0 + US_PER_H, HOUR0 + 3 * US_PER_H, NULL, 3 };
	const struct event_row **rows;
	size_t seen = 0, n;

	for (int i = 19; i >= 0; i--) /* two records every half hour */
		append(fx, event(USAGE, 3, HOUR0 + (i / 2) * 30 * US_PER_MIN, (uint8_t)i));
	append(fx, event(USAGE, 4, HOUR0 + US_PER_H, 99));
	append(fx, event(SLICE_LIT("usage2"), 3, HOUR0 + US_PER_H, 99));
	do {
		n = read_page(fx, query, &rows);
		for (size_t i = 0; i < n; i++)
			assert_int_equal(rows[i]->id.bytes[0], 4 + seen++);
		query.after = n > 0 ? rows[n - 1] : NULL;
	} while (n == query.limit);
	assert_int_equal(seen, 10);
}

static void a_repeated_append_leaves_one_record(void **state)
{
	struct fixture *fx = *state;

	append(fx, event(USAGE, 0, HOUR0, 1));
	append(fx, event(USAGE, 0, HOUR0, 1));
	assert_int_equal(count(fx, USAGE, 0), 1);
}

static void records_of_a_clock_that_was_ahead_move_to_the_present(void **state)
{
	struct fixture *fx = *state;
	const int64_t now = fx->clock.now_us, ahead = now + 365 * US_PER_DAY;
	const struct event_query all = { USAGE, 0, 0, INT64_MAX, NULL, 100 };
	const struct event_row **rows;
	struct err err;
	size_t n = 0;

	append(fx, event(USAGE, 0, now - 1, 3));
	fx->clock.now_us = ahead;
	append(fx, event(USAGE, 0, ahead, 2));
	append(fx, event(USAGE, 0, ahead + US_PER_H, 1));
	fx->clock.now_us = now;
	fixture_reopen(fx);
	MUST(store_redate_events(fx->store, USAGE, 0, now + US_PER_DAY, now, &n, &err));
	assert_int_equal(n, 2);
	assert_int_equal(read_page(fx, all, &rows), 3);
	for (int i = 0; i < 3; i++) {
		assert_int_equal(rows[i]->at, now - 1 + i);
		assert_int_equal(rows[i]->id.bytes[0], 3 - i);
	}
}

static void amounts_keep_all_128_bits_across_a_restart(void **state)
{
	struct fixture *fx = *state;
	const __int128 most = (__int128)(~(unsigned __int128)0 >> 1);
	const __int128 amounts[] = { 0, 1, -1, (__int128)1 << 64, most, -most - 1 };
	const struct event_row **rows;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(amounts); i++) {
		struct event_row row = event(USAGE, 0, HOUR0, (uint8_t)i);

		row.amount = amounts[i];
		row.subject = SLICE_LIT("ada");
		row.body = SLICE_LIT("\0body");
		append(fx, row);
	}
	MUST(store_sync(fx->store, store_mark(fx->store), &err));
	fixture_reopen(fx);
	assert_int_equal(read_page(fx, (struct event_query){ USAGE, 0, HOUR0, HOUR0, NULL, 9 },
				   &rows),
			 ARRAY_LEN(amounts));
	for (size_t i = 0; i < ARRAY_LEN(amounts); i++) {
		assert_true(rows[i]->amount == amounts[i]);
		assert_true(slice_eq_str(rows[i]->subject, "ada"));
		assert_true(slice_eq(rows[i]->body, SLICE_LIT("\0body")));
	}
}

static void retention_drops_whole_hours_of_one_stream(void **state)
{
	static const uint8_t shards[] = { 0, EVENT_SHARDS - 1 };
	struct fixture *fx = *state;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(shards); i++) {
		append(fx, event(USAGE, shards[i], HOUR0 - US_PER_DAY, 1));
		append(fx, event(USAGE, shards[i], HOUR0 - 1, 2));
		append(fx, event(USAGE, shards[i], HOUR0, 3));
	}
	append(fx, event(SLICE_LIT("audit"), 0, HOUR0 - US_PER_DAY, 1));
	MUST(store_trim_events(fx->store, USAGE, HOUR0 + 59 * US_PER_MIN, &err));
	for (size_t i = 0; i < ARRAY_LEN(shards); i++)
		assert_int_equal(count(fx, USAGE, shards[i]), 1);
	assert_int_equal(count(fx, SLICE_LIT("audit"), 0), 1);
}

/* A cluster has the older records in the plain stream, and the newer ones in a stream for each week. */
static void the_audit_log_reads_and_trims_as_one_stream(void **state)
{
	struct fixture *fx = *state;
	struct event_query query = { SLICE_LIT("audit"), 2, HOUR0 + 1, INT64_MAX, NULL, 4 };
	const struct event_row **rows;
	size_t seen = 1, n;
	struct err err;

	for (int i = 0; i < 20; i++) {
		struct event_row row =
			event(query.stream, 2, HOUR0 + i * 2 * US_PER_DAY, (uint8_t)i);
		const struct store_write plain = { TABLE_EVENT_LOG, WRITE_PUT, .row = &row };

		row.hour = (uint32_t)(row.at / US_PER_H);
		if (i < 5 || i == 12)
			MUST(fx->backend->ops->write(fx->backend, &plain, 1, &err));
		if (i >= 4 && i != 12)
			append(fx, row);
	}
	assert_int_equal(count(fx, event_week_stream(HOUR0 + 30 * US_PER_DAY, fx->mem), 2) > 0,
			 !fx->serial);
	do {
		n = read_page(fx, query, &rows);
		for (size_t i = 0; i < n; i++) {
			assert_int_equal(rows[i]->id.bytes[0], seen++);
			assert_true(slice_eq(rows[i]->stream, query.stream));
		}
		query.after = n > 0 ? rows[n - 1] : NULL;
	} while (n == query.limit);
	assert_int_equal(seen, 20);
	MUST(store_trim_events(fx->store, query.stream, HOUR0 + 27 * US_PER_DAY, &err));
	assert_int_equal(count(fx, query.stream, 2), 6);
	MUST(store_trim_events(fx->store, query.stream, HOUR0 + 50 * US_PER_DAY, &err));
	assert_int_equal(rows_in(fx, TABLE_EVENT_LOG), 0);
}

static void an_invalid_record_fails_the_whole_append(void **state)
{
	struct fixture *fx = *state;
	const struct event_row bad[] = { event(SLICE_LIT(""), 0, HOUR0, 2),
					 event(USAGE, EVENT_SHARDS, HOUR0, 2),
					 event(USAGE, 0, -1, 2) };

	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		const struct event_row rows[] = { event(USAGE, 0, HOUR0, 1), bad[i] };
		struct err err = { 0 };

		assert_false(store_append(fx->store, rows, ARRAY_LEN(rows), &err));
		assert_int_equal(err.code, ERR_INVALID);
	}
	assert_int_equal(rows_in(fx, TABLE_EVENT_LOG), 0);
}

/* On the cluster store, a shard of each of these two streams has the same partitions. */
static void retention_spares_a_stream_with_the_same_hash(void **state)
{
	const struct slice trimmed = SLICE_LIT("removed/customer-000053"),
			   other = SLICE_LIT("usage/customer-056860");
	struct fixture *fx = *state;
	struct err err;

	for (uint8_t shard = 0; shard < 4; shard++) {
		append(fx, event(trimmed, shard, HOUR0, 1));
		append(fx, event(other, shard, HOUR0, 2));
	}
	MUST(store_trim_events(fx->store, trimmed, HOUR0 + US_PER_DAY, &err));
	for (uint8_t shard = 0; shard < 4; shard++) {
		assert_int_equal(count(fx, trimmed, shard), 0);
		assert_int_equal(count(fx, other, shard), 1);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int main(int argc, char **argv)
{
	static const struct CMUnitTest tests[] = {
		TEST(pages_are_ordered_and_bounded_by_time),
		TEST(a_repeated_append_leaves_one_record),
		TEST(records_of_a_clock_that_was_ahead_move_to_the_present),
		TEST(amounts_keep_all_128_bits_across_a_restart),
		TEST(retention_drops_whole_hours_of_one_stream),
		TEST(retention_spares_a_stream_with_the_same_hash),
		TEST(the_audit_log_reads_and_trims_as_one_stream),
		TEST(an_invalid_record_fails_the_whole_append),
	};

	return contract_main(argc, argv, tests, ARRAY_LEN(tests));
}
