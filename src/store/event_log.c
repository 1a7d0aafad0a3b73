#include "store/event_log.h"

#include <assert.h>
#include <inttypes.h>

#include "model/time_text.h"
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
		keyed[i] = rows[i];
		keyed[i].hour = hour_of(rows[i].at);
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

bool store_events(struct store *store, const struct event_query *query, struct arena *mem,
		  const struct event_row ***out, size_t *n, struct err *err)
{
	const struct event_row before =
		key_at(query->stream, query->shard, query->from_us > 0 ? query->from_us - 1 : -1);
	const struct event_row last = key_at(query->stream, query->shard, query->until_us);
	const struct store_query range = {
		.table = TABLE_EVENT_LOG,
		.equal = &last,
		.n_equal = KEY_SHARD,
		.after = query->after ? query->after : &before,
		.n_after = query->after ? table_schema(TABLE_EVENT_LOG)->n_key : KEY_TIME,
		.until = &last,
		.n_until = KEY_TIME,
		.limit = query->limit,
	};
	struct row_list list = { .table = TABLE_EVENT_LOG, .mem = mem };

	assert(query->limit > 0);
	if (!store_read(store, &range, row_list_add, &list, err))
		return false;
	*out = arena_new_array(mem, const struct event_row *, list.n);
	for (size_t i = 0; i < list.n; i++)
		(*out)[i] = list.at[i];
	*n = list.n;
	return true;
}

#define REDATE_PAGE 500

bool store_redate_events(struct store *store, struct slice stream, uint8_t shard, int64_t from_us,
			 int64_t to_us, size_t *n, struct err *err)
{
	struct event_query query = { stream, shard, from_us, TIME_TEXT_END - 1, NULL, REDATE_PAGE };
	CLEANUP(arena_free) struct arena *mem = NULL;

	assert(to_us < from_us);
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

bool store_trim_events(struct store *store, struct slice stream, int64_t before_us, struct err *err)
{
	for (uint8_t shard = 0; shard < EVENT_SHARDS; shard++) {
		const struct event_row first = key_at(stream, shard, 0);
		const struct event_row end = key_at(stream, shard, before_us);

		if (!store->ops->drop(store->backend, TABLE_EVENT_LOG, &first, &end, KEY_HOUR, err))
			return false;
	}
	return true;
}
