#include "service/billing/rollups.h"

#include "billing/money.h"
#include "service/billing/balances.h"
#include "store/usage_log.h"

#define DAYS_AT_ONCE 366

static const char *const bytes_names[2] = { "bytes", "replica_bytes" };
static const char *const seconds_names[2] = { "byte_seconds", "replica_byte_seconds" };

static struct doc_name day_name(struct slice owner, int64_t day, struct arena *mem)
{
	return (struct doc_name){ DOCUMENT_STORAGE_USAGE, owner, slice_str(day_text(day, mem)) };
}

static struct doc_name cursor_name(struct slice owner)
{
	return (struct doc_name){ DOCUMENT_STORAGE_USAGE_CURSOR, owner, SLICE_LIT("next") };
}

static void set_pair(json_t *doc, const char *const names[2], const __int128 values[2],
		     struct arena *mem)
{
	for (int k = 0; k < 2; k++)
		doc_set_text(doc, names[k], decimal_text(values[k], 0, mem));
}

/* Leaves the values as they are if there is no document. */
static bool get_pair(const json_t *doc, const char *const names[2], __int128 values[2],
		     struct err *err)
{
	for (int k = 0; k < 2 && doc; k++)
		if (!signed_decimal_parse(doc_text(doc, names[k]), 0, &values[k]))
			return err_set(err, ERR_CORRUPT,
				       "a stored daily usage total is damaged; run `pinfold usage "
				       "recompute`");
	return true;
}

static bool read_cursor(const struct documents *docs, struct slice owner, struct usage_start *out,
			struct err *err)
{
	CLEANUP(json_decref) json_t *doc = NULL;

	if (!documents_get(docs, cursor_name(owner), &doc, err))
		return false;
	*out = (struct usage_start){ doc_int(doc, "day"), .read_from = doc_int(doc, "read_from") };
	return get_pair(doc, bytes_names, out->bytes, err);
}

struct update {
	json_t *members;
	bool skip_if_new;
};

static enum doc_step update_members(void *ctx, struct doc_edit *edit)
{
	const struct update *u = ctx;

	if (edit->exists ? json_equal(edit->body, u->members) : u->skip_if_new)
		return DOC_KEEP;
	json_object_update(edit->body, u->members);
	return DOC_PUT;
}

static bool write_day(const struct documents *docs, struct slice owner, int64_t day,
		      const struct day_usage *usage, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *doc = json_object();

	set_pair(doc, bytes_names, usage->bytes, mem);
	set_pair(doc, seconds_names, usage->byte_seconds, mem);
	return documents_edit(docs, day_name(owner, day, mem), update_members,
			      &(struct update){ doc, !usage->bytes[0] && !usage->byte_seconds[0] },
			      err);
}

bool rollups_update(const struct documents *docs, struct slice owner, enum rollup_scope scope,
		    struct err *err)
{
	const int64_t last = usage_today(docs) - 2;
	const struct month last_month = month_of(month_of(usage_today(docs)).first - 1);
	struct usage_start start = { 0 };
	int64_t from;

	if (scope == ROLLUP_ALL ? !balances_discard(docs, owner, err)
				: !read_cursor(docs, owner, &start, err))
		return false;
	if (scope == ROLLUP_LAST_MONTH && start.day > last_month.first &&
	    !balances_start(docs, owner, last_month, &start, err))
		return false;
	from = start.day;
	if (from == 0 && !usage_first_day(docs, owner, &from, err))
		return false;
	for (; from <= last; from = start.day) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		CLEANUP(json_decref) json_t *cursor = json_object();
		struct day_usage *days = arena_new_array(mem, struct day_usage, DAYS_AT_ONCE);
		int64_t to = last - from < DAYS_AT_ONCE ? last : from + DAYS_AT_ONCE - 1;

		if (!usage_replay(docs, owner, &start, from, to, days, err))
			return false;
		for (int64_t day = from; day <= to; day++)
			if (!write_day(docs, owner, day, &days[day - from], err))
				return false;
		doc_set_int(cursor, "day", start.day);
		doc_set_int(cursor, "read_from", start.read_from);
		set_pair(cursor, bytes_names, start.bytes, mem);
		if (!documents_put(docs, cursor_name(owner), cursor, 0, err))
			return false;
	}
	return true;
}

bool rollups_redate(const struct documents *docs, struct slice owner, int64_t after_us, size_t *n,
		    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct usage_start start;

	*n = 0;
	if (!read_cursor(docs, owner, &start, err))
		return false;
	if (after_us < (start.day + 3) * US_PER_DAY) /* these days were once trusted */
		after_us = (start.day + 3) * US_PER_DAY;
	for (uint8_t shard = 0; shard < USAGE_SHARDS; shard++)
		if (!store_redate_events(docs->store, usage_stream(owner, mem), shard, after_us,
					 clock_wall_us(docs->clock), n, err))
			return false;
	return true;
}

bool rollups_days(const struct documents *docs, struct slice owner, int64_t from, int64_t to,
		  struct arena *mem, struct day_usage **out, struct err *err)
{
	const size_t n = (size_t)(to - from + 1);
	struct day_usage *days = arena_new_array(mem, struct day_usage, n);
	CLEANUP(json_decref) json_t *stored = NULL;
	struct usage_start start;
	int64_t day = from;

	if (!read_cursor(docs, owner, &start, err) ||
	    !documents_list(docs, day_name(owner, from - 1, mem), n, &stored, err))
		return false;
	if (start.day > usage_today(docs)) /* the clock was set back */
		start = (struct usage_start){ 0 };
	for (; day <= to && day < start.day; day++) {
		const json_t *doc = json_object_get(stored, day_text(day, mem));

		if (!get_pair(doc, bytes_names, days[day - from].bytes, err) ||
		    !get_pair(doc, seconds_names, days[day - from].byte_seconds, err))
			return false;
	}
	*out = days;
	return day > to || usage_replay(docs, owner, &start, day, to, days + (day - from), err);
}
