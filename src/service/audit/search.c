#include "service/audit/search.h"

#include "model/time_text.h"
#include "service/audit/record.h"
#include "service/audit/retention.h"

#define PAGE_ROWS  128
#define SCAN_ROWS  50000
#define PAGE_BYTES ((size_t)4 << 20)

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

bool audit_search(struct audit *audit, const struct audit_search *search, json_t **out,
		  struct err *err)
{
	CLEANUP(json_decref) json_t *page = json_pack("{s[]}", "records");
	json_t *records = json_object_get(page, "records");
	CLEANUP(merge_clear) struct merge merge = { 0 };
	const struct event_row *row = NULL;
	size_t scanned = 0, bytes = 0;

	if (!start_merge(audit, search, &merge, err))
		return false;
	do {
		CLEANUP(json_decref) json_t *record = NULL;

		if (!next_row(audit_options_of(audit)->store, &merge, &row, err))
			return false;
		if (!row || (search->owner.len > 0 && !slice_eq(row->subject, search->owner)))
			continue;
		record = json_object();
		if (!describe(audit, row, record, err))
			return false;
		if (matches(search, record)) {
			json_array_append(records, record);
			bytes += row->body.len;
		}
	} while (row && ++scanned < SCAN_ROWS && bytes < PAGE_BYTES &&
		 json_array_size(records) < search->limit);
	if (row)
		json_object_set_new(page, "next", id_json(&row->id));
	*out = TAKE(page);
	return true;
}
