#include "service/billing/usage.h"

#include "base/log.h"
#include "billing/money.h"
#include "service/billing/pin_levels.h"

#define PAGE   1000
#define EVENTS 4000 /* of a page, which costs a large owner two requests for each stripe */
#define DAY_S  86400
#define REREAD 100000    /* events after which a replay no longer reads the oldest again */
#define RECENT (1 << 18) /* pins of one shard whose size is remembered */

struct doc_name metering_name(void)
{
	return (struct doc_name){ DOCUMENT_METERING, SLICE_LIT("all"), SLICE_LIT("start") };
}

int64_t metering_last_run(const json_t *metering)
{
	const int64_t day = doc_int(metering, "rolled_up_on");

	return day > 0 ? day : doc_int(metering, "open_month");
}

static struct doc_name opening_name(struct slice owner)
{
	return (struct doc_name){ DOCUMENT_OPENING_BALANCE, owner, SLICE_LIT("bytes") };
}

int64_t usage_today(const struct documents *docs)
{
	return clock_wall_us(docs->clock) / US_PER_DAY;
}

bool each_owner(const struct documents *docs, owner_fn *fn, void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice after = { 0 };
	struct owner_row *rows;
	size_t n;

	do {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds `after` */

		mem = arena_new();
		if (!store_owners(docs->store, after, PAGE, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			after = rows[i].owner;
			if (!fn(docs, after, ctx, err))
				return false;
		}
	} while (n == PAGE);
	return true;
}

/* Leaves out the pins whose later events are dated before `at_us`, because they have expired. */
static bool sum_pins(const struct documents *docs, struct slice owner, int64_t at_us,
		     __int128 bytes[2], struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pin_page page = { 0 };

	bytes[0] = bytes[1] = 0;
	do {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds the cursor */

		mem = arena_new();
		if (!store_list(docs->store, owner, &(struct pin_filter){ .with_kept = true },
				page.next, PAGE, mem, &page, err))
			return false;
		for (size_t i = 0; i < page.n; i++) {
			struct usage_level level = usage_level_of(&page.rows[i]);

			if (usage_has_expired(&page.rows[i], at_us))
				continue;
			bytes[0] += level.bytes;
			bytes[1] += (__int128)level.bytes * level.copies;
		}
	} while (page.next.len > 0);
	return true;
}

bool usage_of_pins(const struct documents *docs, struct slice owner, __int128 bytes[2],
		   struct err *err)
{
	return sum_pins(docs, owner, 0, bytes, err);
}

static bool open_owner(const struct documents *docs, struct slice owner, void *ctx UNUSED,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	const int64_t now_us = clock_wall_us(docs->clock);
	__int128 bytes[2];

	if (!sum_pins(docs, owner, now_us, bytes, err)) {
		log_error("cannot meter the existing pins of owner %.*s: %s", SLICE_FMT(owner),
			  err->text);
		return store_unreadable(err);
	}
	body = json_pack("{sssssI}", "bytes", decimal_text(bytes[0], 0, mem), "replica_bytes",
			 decimal_text(bytes[1], 0, mem), "at", (json_int_t)now_us);
	/* Of servers that start together the first wins: it read the pins before any of them ran. */
	return documents_create(docs, opening_name(owner), body, 0, &(bool){ false }, err);
}

bool usage_open(const struct documents *docs, struct err *err)
{
	CLEANUP(json_decref) json_t *start = NULL;

	if (!documents_get(docs, metering_name(), &start, err))
		return false;
	if (start)
		return true;
	start = json_pack("{sI}", "open_month", (json_int_t)month_of(usage_today(docs)).first);
	return each_owner(docs, open_owner, NULL, err) &&
	       documents_create(docs, metering_name(), start, 0, &(bool){ false }, err);
}

struct rollup {
	int64_t from, until_s;
	struct usage_start *start;
	struct day_usage *days; /* first the changes within each day */
	int64_t events, last_us;
	bool repeats; /* an event was a cluster's */
};

static int64_t day_end(const struct rollup *r, int64_t day)
{
	return (day + 1) * DAY_S < r->until_s ? (day + 1) * DAY_S : r->until_s;
}

/* A change before the first day counts from its start, and one ahead of the clock from now. */
static void add_change(struct rollup *r, int64_t at_us, const __int128 change[2])
{
	int64_t s = at_us / US_PER_S, day;

	s = s < r->from * DAY_S ? r->from * DAY_S : s > r->until_s ? r->until_s : s;
	day = s / DAY_S;
	for (int k = 0; k < 2; k++) {
		r->days[day - r->from].bytes[k] += change[k];
		r->days[day - r->from].byte_seconds[k] += change[k] * (day_end(r, day) - s);
	}
}

static bool add_event(struct rollup *r, struct pin_levels *levels, const struct event_row *row,
		      struct err *err)
{
	struct usage_event e;

	if (!usage_event_decode(row->body, &e))
		return err_set(err, ERR_CORRUPT, "a usage event is malformed");
	if (e.may_repeat)
		pin_levels_apply(levels, row, &e);
	r->events++;
	r->repeats |= e.may_repeat;
	r->last_us = row->at > r->last_us ? row->at : r->last_us;
	if (row->at < r->start->day * US_PER_DAY) /* read only to learn the pin's size */
		return true;
	add_change(r, row->at,
		   (__int128[]){ (__int128)e.after.bytes - e.before.bytes,
				 (__int128)e.after.bytes * e.after.copies -
					 (__int128)e.before.bytes * e.before.copies });
	return true;
}

static bool add_shard(struct store *store, struct event_query query, struct rollup *r,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(pin_levels_free) struct pin_levels *levels = pin_levels_new(query.from_us, RECENT);
	const struct event_row **rows;
	size_t n;

	do {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds the position */

		mem = arena_new();
		if (!store_events(store, &query, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			query.after = rows[i];
			if (!add_event(r, levels, rows[i], err))
				return false;
		}
	} while (n == query.limit);
	return true;
}

bool usage_replay(const struct documents *docs, struct slice owner, struct usage_start *start,
		  int64_t from, int64_t to, struct day_usage *days, struct err *err)
{
	CLEANUP(arena_free) struct arena *scratch = arena_new();
	CLEANUP(json_decref) json_t *opening = NULL;
	struct event_query query = { usage_stream(owner, scratch),
				     .until_us = (to + 1) * US_PER_DAY - 1, .limit = EVENTS };
	struct rollup r = { from, clock_wall_us(docs->clock) / US_PER_S, start, days };
	__int128 bytes[2];

	if (r.until_s < to * DAY_S) /* the clock was just set back */
		r.until_s = to * DAY_S;
	if (!documents_get(docs, opening_name(owner), &opening, err))
		return false;
	query.from_us = json_integer_value(json_object_get(opening, "at"));
	if (opening && (!decimal_parse(doc_text(opening, "bytes"), 0, &bytes[0]) ||
			!decimal_parse(doc_text(opening, "replica_bytes"), 0, &bytes[1])))
		return err_set(err, ERR_CORRUPT,
			       "the record of how much this owner stored when metering began is "
			       "damaged, so its usage cannot be computed");
	if (opening && query.from_us >= start->day * US_PER_DAY && query.from_us <= query.until_us)
		add_change(&r, query.from_us, bytes);
	add_change(&r, 0, start->bytes);
	if (query.from_us < start->read_from * US_PER_DAY)
		query.from_us = start->read_from * US_PER_DAY;
	for (; query.shard < USAGE_SHARDS && query.from_us <= query.until_us; query.shard++)
		if (!add_shard(docs->store, query, &r, err))
			return false;
	for (int64_t i = 1; i <= to - from; i++)
		for (int k = 0; k < 2; k++) {
			r.days[i].bytes[k] += r.days[i - 1].bytes[k];
			r.days[i].byte_seconds[k] += r.days[i - 1].bytes[k] *
						     (day_end(&r, from + i) - (from + i) * DAY_S);
		}
	start->day = to + 1;
	if (r.events > 0 && !r.repeats) /* such events need no earlier ones */
		start->read_from = to + 1;
	else if (r.events > REREAD)
		start->read_from = r.last_us / US_PER_DAY;
	memcpy(start->bytes, days[to - from].bytes, sizeof(start->bytes));
	return true;
}

bool usage_days(const struct documents *docs, struct slice owner, int64_t from, int64_t to,
		struct arena *mem, struct day_usage **out, struct err *err)
{
	*out = arena_new_array(mem, struct day_usage, (size_t)(to - from + 1));
	return usage_replay(docs, owner, &(struct usage_start){ 0 }, from, to, *out, err);
}

bool usage_first_day(const struct documents *docs, struct slice owner, int64_t *out,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *opening = NULL;
	struct event_query query = { usage_stream(owner, mem),
				     .until_us = clock_wall_us(docs->clock), .limit = 1 };

	if (!documents_get(docs, opening_name(owner), &opening, err))
		return false;
	for (; !opening && query.shard < USAGE_SHARDS; query.shard++) {
		const struct event_row **rows;
		size_t n;

		if (!store_events(docs->store, &query, mem, &rows, &n, err))
			return false;
		if (n > 0)
			query.until_us = rows[0]->at;
	}
	*out = (opening ? doc_int(opening, "at") : query.until_us) / US_PER_DAY;
	return true;
}

bool usage_any(const struct documents *docs, struct slice owner, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_query query = { usage_stream(owner, mem),
				     .until_us = clock_wall_us(docs->clock) + US_PER_DAY,
				     .limit = 1 };
	const struct event_row **rows;
	size_t n = 0;

	for (; n == 0 && query.shard < USAGE_SHARDS; query.shard++)
		if (!store_events(docs->store, &query, mem, &rows, &n, err))
			return false;
	*out = n > 0;
	return true;
}
