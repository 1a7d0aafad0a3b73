#include "store/event_log.h"

#include <assert.h>
#include <inttypes.h>

#include "model/time_text.h"
#include "store/event_weeks.h"
#include "store/handle.h"

/* How many key columns select a shard, an hour of it, and a time in that hour. */
enum { KEY_SHARD = 2, KEY_HOUR = 3, KEY_TIME = 4 };

bool store_append(struct store *store, const struct event_row *rows, size_t n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct store_write *writes = arena_new_array(mem, struct store_write, n);
	struct event_row *keyed = arena_new_array(mem, struct event_row, n);

	for (size_t i = 0; i < n; i++) {
		if (rows[i].stream.len == 0 || rows[i].shard >= EVENT_SHARDS || rows[i].at < 0)
			return err_set(err, ERR_INVALID,
				       "cannot append an audit, usage or webhook record: it needs "
				       "a log name, a partition number below %d and a time from "
				       "1970 on (partition %u, time %" PRIi64 ")",
				       EVENT_SHARDS, rows[i].shard, rows[i].at);
	}
	for (size_t i = 0; i < n; i++) {
		keyed[i] = rows[i];
		keyed[i].hour = hour_of(rows[i].at);
		if (!event_weeks_place(store, &keyed[i], mem, err))
			return false;
		writes[i] = (struct store_write){ .table = TABLE_EVENT_LOG,
						  .kind = WRITE_PUT,
						  .row = &keyed[i] };
	}
	return n == 0 || store->ops->write(store->backend, writes, n, err);
}

static struct event_row key_at(struct slice stream, uint8_t shard, int64_t at)
{
	return (struct event_row){
		.stream = stream, .shard = shard, .hour = hour_of(at), .at = at
	};
}

/* Adds to `list`, until it has query->limit records, those of the query that are stored in `stream`. */
static bool read_stream(struct store *store, const struct event_query *query, struct slice stream,
			struct row_list *list, struct err *err)
{
	const struct event_row last = key_at(stream, query->shard, query->until_us);
	struct event_row after = query->after
					 ? *query->after
					 : key_at(stream, query->shard,
						  query->from_us > 0 ? query->from_us - 1 : -1);
	const struct store_query range = {
		.table = TABLE_EVENT_LOG,
		.equal = &last,
		.n_equal = KEY_SHARD,
		.after = &after,
		.n_after = query->after ? table_schema(TABLE_EVENT_LOG)->n_key : KEY_TIME,
		.until = &last,
		.n_until = KEY_TIME,
		.limit = query->limit - list->n,
	};

	after.stream = stream;
	return store_read(store, &range, row_list_add, list, err);
}

#define WEEKS_MAX 1000000 /* of one shard; more than fit in the times that records can have */

/* The index records of a shard's weeks that overlap the two times. */
static bool read_weeks(struct store *store, uint8_t shard, int64_t from_us, int64_t until_us,
		       struct row_list *weeks, struct err *err)
{
	const struct event_query query = { .shard = shard,
					   .from_us = from_us - from_us % WEEK_US,
					   .until_us = until_us,
					   .limit = WEEKS_MAX };

	return read_stream(store, &query, EVENT_WEEKS_INDEX, weeks, err);
}

/* Always through the index, so that a verification misses whatever a search would miss. */
static bool read_weekly(struct store *store, const struct event_query *query, struct row_list *list,
			struct err *err)
{
	const int64_t from = query->after ? query->after->at : query->from_us;
	struct row_list weeks = { .table = TABLE_EVENT_LOG, .mem = list->mem };

	if (!read_weeks(store, query->shard, from, query->until_us, &weeks, err))
		return false;
	for (size_t i = 0; i < weeks.n && list->n < query->limit; i++) {
		const struct event_row *week = weeks.at[i];

		if (!read_stream(store, query, event_week_stream(week->at, list->mem), list, err))
			return false;
	}
	return true;
}

bool store_events(struct store *store, const struct event_query *query, struct arena *mem,
		  const struct event_row ***out, size_t *n, struct err *err)
{
	const unsigned n_key = table_schema(TABLE_EVENT_LOG)->n_key;
	struct row_list plain = { .table = TABLE_EVENT_LOG, .mem = mem }, weekly = plain;

	assert(query->limit > 0);
	if (!read_stream(store, query, query->stream, &plain, err) ||
	    (event_weeks_apply(store, query->stream) && !read_weekly(store, query, &weekly, err)))
		return false;
	for (size_t i = 0; i < weekly.n; i++)
		((struct event_row *)weekly.at[i])->stream = arena_copy(mem, query->stream);
	*out = arena_new_array(mem, const struct event_row *, plain.n + weekly.n);
	*n = 0;
	/* A record that was appended again may be in both. */
	for (size_t p = 0, w = 0; *n < query->limit && p + w < plain.n + weekly.n;) {
		int order = p == plain.n    ? 1
			    : w == weekly.n ? -1
					    : row_key_cmp(TABLE_EVENT_LOG, plain.at[p],
							  weekly.at[w], n_key);

		(*out)[(*n)++] = order <= 0 ? plain.at[p] : weekly.at[w];
		p += order <= 0;
		w += order >= 0;
	}
	return true;
}

#define REDATE_PAGE 500

bool store_redate_events(struct store *store, struct slice stream, uint8_t shard, int64_t from_us,
			 int64_t to_us, size_t *n, struct err *err)
{
	struct event_query query = { stream, shard, from_us, TIME_TEXT_END - 1, NULL, REDATE_PAGE };
	CLEANUP(arena_free) struct arena *mem = NULL;

	assert(to_us < from_us && !event_weeks_apply(store, stream));
	for (size_t found = REDATE_PAGE; found == REDATE_PAGE; *n += found) {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds the position */
		const struct event_row **rows;
		struct store_write *writes;
		struct event_row *moved;

		mem = arena_new();
		if (!store_events(store, &query, mem, &rows, &found, err))
			return false;
		moved = arena_new_array(mem, struct event_row, found);
		writes = arena_new_array(mem, struct store_write, 2 * found);
		for (size_t i = 0; i < found; i++) {
			moved[i] = *(query.after = rows[i]);
			moved[i].at = to_us++;
			moved[i].hour = hour_of(moved[i].at);
			writes[i] = (struct store_write){ TABLE_EVENT_LOG, WRITE_PUT,
							  .row = &moved[i] };
			/* It must outrank a write by the clock that dated the record. */
			writes[found + i] = (struct store_write){
				TABLE_EVENT_LOG, WRITE_DELETE,
				.version = (uint64_t)(rows[i]->at + US_PER_DAY), .row = rows[i]
			};
		}
		if (found > 0 &&
		    !(store_serial(store)
			      ? store->ops->write(store->backend, writes, 2 * found, err)
			      : store->ops->write(store->backend, writes, found, err) &&
					store->ops->write(store->backend, writes + found, found,
							  err)))
			return false;
	}
	return true;
}

static bool drop_before(struct store *store, struct slice stream, uint8_t shard, int64_t before_us,
			struct err *err)
{
	const struct event_row first = key_at(stream, shard, 0);
	const struct event_row end = key_at(stream, shard, before_us);

	return store->ops->drop(store->backend, TABLE_EVENT_LOG, &first, &end, KEY_HOUR, err);
}

/* The index goes last, so that a repetition finds what is left. */
static bool drop_weeks(struct store *store, uint8_t shard, int64_t before_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct row_list weeks = { .table = TABLE_EVENT_LOG, .mem = mem };

	if (!read_weeks(store, shard, 0, before_us, &weeks, err))
		return false;
	for (size_t i = 0; i < weeks.n; i++) {
		const struct event_row *week = weeks.at[i];

		if (!drop_before(store, event_week_stream(week->at, mem), shard, before_us, err))
			return false;
	}
	return weeks.n == 0 ||
	       drop_before(store, EVENT_WEEKS_INDEX, shard, before_us - before_us % WEEK_US, err);
}

bool store_trim_events(struct store *store, struct slice stream, int64_t before_us, struct err *err)
{
	for (uint8_t shard = 0; shard < EVENT_SHARDS; shard++)
		if (!drop_before(store, stream, shard, before_us, err) ||
		    (event_weeks_apply(store, stream) && !drop_weeks(store, shard, before_us, err)))
			return false;
	return true;
}

bool store_trim_shard(struct store *store, struct slice stream, uint8_t shard, int64_t before_us,
		      struct err *err)
{
	assert(!event_weeks_apply(store, stream));
	return drop_before(store, stream, shard, before_us, err);
}
