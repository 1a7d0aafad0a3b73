#include "service/audit/search.h"

#include "model/time_text.h"
#include "service/audit/record.h"
#include "service/audit/retention.h"

#define PAGE_ROWS   128
#define SCAN_ROWS   50000
#define WINDOW_ROWS 1000
#define PAGE_BYTES  ((size_t)4 << 20)

struct shard_reader {
	struct event_query query;
	struct event_row position;
	struct arena *mem;
	const struct event_row **rows;
	size_t n, next;
	bool exhausted;
};

struct merge {
	struct shard_reader shards[AUDIT_SHARDS];
};

static void merge_clear_at_scope_end(struct merge *merge)
{
	for (size_t i = 0; i < AUDIT_SHARDS; i++)
		arena_free(merge->shards[i].mem);
}

static bool refill(struct store *store, struct shard_reader *r, struct err *err)
{
	if (r->next < r->n || r->exhausted)
		return true;
	if (r->n > 0) {
		r->position = *r->rows[r->n - 1];
		r->position.stream = AUDIT_STREAM;
		r->query.after = &r->position;
	}
	arena_reset(r->mem);
	r->next = r->n = 0;
	if (!store_events(store, &r->query, r->mem, &r->rows, &r->n, err))
		return false;
	r->exhausted = r->n < r->query.limit;
	return true;
}

/* The oldest unread row of all shards, valid until the next call; NULL at the end.  A row's id
 * starts with its time, so ids give the order. */
static bool next_row(struct store *store, struct merge *merge, const struct event_row **out,
		     struct err *err)
{
	struct shard_reader *oldest = NULL;

	for (size_t i = 0; i < AUDIT_SHARDS; i++) {
		struct shard_reader *r = &merge->shards[i];

		if (!refill(store, r, err))
			return false;
		if (r->next < r->n && (!oldest || ulid_cmp(&r->rows[r->next]->id,
							   &oldest->rows[oldest->next]->id) < 0))
			oldest = r;
	}
	*out = oldest ? oldest->rows[oldest->next++] : NULL;
	return true;
}

static bool start_merge(struct audit *audit, const struct audit_search *s, struct merge *merge,
			struct err *err)
{
	struct ulid after = { 0 };
	struct audit_horizon horizon;
	int64_t since;

	if (s->cursor.len > 0 && !ulid_parse(s->cursor, &after, err))
		return err_wrap(err, "cursor");
	if (!audit_horizon(audit, false, &horizon, err))
		return false;
	since = s->since > horizon.at ? s->since : horizon.at;
	for (uint8_t i = 0; i < AUDIT_SHARDS; i++) {
		struct shard_reader *r = &merge->shards[i];
		int64_t at = ulid_us(&after);

		r->mem = arena_new();
		r->exhausted = since > s->until || at > s->until;
		r->query =
			(struct event_query){ AUDIT_STREAM, i, since, s->until, NULL, PAGE_ROWS };
		r->position =
			(struct event_row){ AUDIT_STREAM, i, (uint32_t)(at / US_PER_H), at, after };
		if (s->cursor.len > 0 && at >= since)
			r->query.after = &r->position;
	}
	return true;
}

static bool add_personal(struct audit *audit, struct slice owner, json_t *record, struct arena *mem,
			 struct err *err)
{
	enum personal_state state;
	struct slice plain;

	if (!json_object_get(record, "personal"))
		return true;
	if (!personal_open(audit_personal_keys(audit), owner, record, mem, &plain, &state, err))
		return false;
	if (state == PERSONAL_READABLE)
		json_object_update_new(record,
				       json_loadb((const char *)plain.ptr, plain.len, 0, NULL));
	else
		json_object_set_new(record, state == PERSONAL_ERASED ? "erased" : "unreadable",
				    json_true());
	json_object_del(record, "key");
	json_object_del(record, "personal");
	return true;
}

static json_t *time_json(int64_t us)
{
	char text[TIME_TEXT_MAX];

	time_text_us(us >= 0 && us < TIME_TEXT_END ? us : 0, text);
	return json_string(text);
}

static json_t *id_json(const struct ulid *id)
{
	char text[ULID_TEXT_MAX];

	ulid_text(id, text);
	return json_string(text);
}

/* Fills `record` as the API shows it. */
static bool describe(struct audit *audit, const struct event_row *row, json_t *record,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct audit_body body;

	json_object_set_new(record, "id", id_json(&row->id));
	json_object_set_new(record, "time", time_json(row->at));
	if (row->subject.len > 0)
		json_object_set_new(record, "owner",
				    json_stringn((const char *)row->subject.ptr, row->subject.len));
	if (!audit_body_parse(row->body, &body)) {
		json_object_set_new(record, "action", json_string("audit:unreadable"));
		return true;
	}
	json_object_update(record, json_root_to_change(body.json));
	json_doc_free(body.json);
	json_object_set_new(record, "time",
			    time_json(json_integer_value(json_object_get(record, "time"))));
	json_object_set_new(record, "hash", json_string(hex_text(digest_slice(&body.seal), mem)));
	return add_personal(audit, row->subject, record, mem, err);
}

static bool field_matches(const json_t *record, const char *name, struct slice wanted)
{
	return wanted.len == 0 || slice_eq(json_slice(json_object_get(record, name)), wanted);
}

static bool matches(const struct audit_search *s, const json_t *record)
{
	enum action action;

	if (s->changes && field_matches(record, "decision", SLICE_LIT("granted")) &&
	    action_parse(json_slice(json_object_get(record, "action")), &action) &&
	    !action_info(action)->mutates)
		return false;
	return field_matches(record, "subject", s->subject) &&
	       field_matches(record, "action", s->action) &&
	       field_matches(record, "decision", s->decision);
}

struct page {
	json_t *records;
	size_t scanned, bytes;
	struct ulid last; /* of the rows that were looked at */
	bool has_last;
};

static bool add_row(struct audit *audit, const struct audit_search *search,
		    const struct event_row *row, struct page *page, struct err *err)
{
	CLEANUP(json_decref) json_t *record = NULL;

	page->last = row->id;
	page->has_last = true;
	if (search->owner.len > 0 && !slice_eq(row->subject, search->owner))
		return true;
	record = json_object();
	if (!describe(audit, row, record, err))
		return false;
	if (matches(search, record)) {
		json_array_append(page->records, record);
		page->bytes += row->body.len;
	}
	return true;
}

static bool is_full(const struct audit_search *search, const struct page *page)
{
	return page->has_last && (page->scanned >= SCAN_ROWS || page->bytes >= PAGE_BYTES ||
				  json_array_size(page->records) >= search->limit);
}

static bool read_oldest_first(struct audit *audit, const struct audit_search *search,
			      struct page *page, struct err *err)
{
	CLEANUP(merge_clear) struct merge merge = { 0 };
	const struct event_row *row;

	if (!start_merge(audit, search, &merge, err))
		return false;
	for (; !is_full(search, page); page->scanned++) {
		if (!next_row(audit_options_of(audit)->store, &merge, &row, err))
			return false;
		if (!row)
			break;
		if (!add_row(audit, search, row, page, err))
			return false;
	}
	return true;
}

/* The rows of a range of time, oldest first. */
struct window {
	int64_t since, until;
	struct event_row *rows;
	size_t n;
	bool overflows; /* it has too many rows to hold, and can be narrowed */
};

static bool read_window(struct audit *audit, struct window *w, struct arena *mem, struct err *err)
{
	CLEANUP(merge_clear) struct merge merge = { 0 };
	const struct event_row *row;
	size_t cap = 0, bytes = 0;

	if (!start_merge(audit, &(struct audit_search){ w->since, w->until }, &merge, err))
		return false;
	while (!w->overflows) {
		if (!next_row(audit_options_of(audit)->store, &merge, &row, err))
			return false;
		if (!row)
			break;
		w->rows = arena_grow(mem, w->rows, w->n, &cap, sizeof(*w->rows));
		w->rows[w->n++] = (struct event_row){ .at = row->at,
						      .id = row->id,
						      .subject = arena_copy(mem, row->subject),
						      .body = arena_copy(mem, row->body) };
		bytes += row->body.len;
		w->overflows = w->since < w->until && (w->n > WINDOW_ROWS || bytes > PAGE_BYTES);
	}
	return true;
}

/* The store reads a shard only forwards.  So this steps back through windows of time, which widen
 * where the log is sparse and narrow where it is dense, and reverses each. */
static bool read_newest_first(struct audit *audit, const struct audit_search *search,
			      struct page *page, struct err *err)
{
	int64_t until = search->until, width = US_PER_S, since;
	struct audit_horizon horizon;
	struct ulid before = { 0 };

	if (search->cursor.len > 0 && !ulid_parse(search->cursor, &before, err))
		return err_wrap(err, "cursor");
	if (search->cursor.len > 0 && ulid_us(&before) < until)
		until = ulid_us(&before);
	if (!audit_horizon(audit, false, &horizon, err))
		return false;
	since = search->since > horizon.at ? search->since : horizon.at;
	while (until >= since && !is_full(search, page)) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct window w = { until - since < width ? since : until - width + 1, until };

		if (!read_window(audit, &w, mem, err))
			return false;
		if (w.overflows) {
			page->scanned += w.n;
			width = (w.until - w.since) / 8 + 1;
			continue;
		}
		for (size_t i = w.n; i-- > 0 && !is_full(search, page); page->scanned++)
			if ((search->cursor.len == 0 || ulid_cmp(&w.rows[i].id, &before) < 0) &&
			    !add_row(audit, search, &w.rows[i], page, err))
				return false;
		until = w.since - 1;
		width *= w.n < WINDOW_ROWS / 4 ? 4 : 1;
	}
	return true;
}

bool audit_search(struct audit *audit, const struct audit_search *search, json_t **out,
		  struct err *err)
{
	CLEANUP(json_decref) json_t *reply = json_pack("{s[]}", "records");
	struct page page = { json_object_get(reply, "records") };

	if (!(search->newest_first ? read_newest_first : read_oldest_first)(audit, search, &page,
									    err))
		return false;
	if (is_full(search, &page))
		json_object_set_new(reply, "next", id_json(&page.last));
	*out = TAKE(reply);
	return true;
}
