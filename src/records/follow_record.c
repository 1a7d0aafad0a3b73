#include "service/follows/codec.h"

#include <assert.h>

#include "auth/bytes.h"
#include "billing/field_table.h"
#include "model/time_text.h"

#define NUMBER_MAX (INT64_C(1) << 62) /* so that sums of two do not overflow */

/* ---- members ---- */

struct reader { /* after a malformed member it gives zeros, and remembers the first one */
	struct arena *mem;
	const char *malformed;
};

static bool expect(struct reader *r, bool good, const char *name)
{
	if (!good && !r->malformed)
		r->malformed = name;
	return good;
}

static bool finish(const struct reader *r, struct err *err)
{
	return !r->malformed ||
	       err_set(err, ERR_CORRUPT, "a stored follow has a malformed %s", r->malformed);
}

static int64_t read_int(struct reader *r, const json_t *object, const char *name, int64_t min,
			int64_t max)
{
	const json_t *value = json_object_get(object, name);
	const int64_t n = json_integer_value(value);

	return expect(r, (!value || json_is_integer(value)) && n >= min && n <= max, name) ? n : 0;
}

static int64_t read_count(struct reader *r, const json_t *object, const char *name)
{
	return read_int(r, object, name, 0, NUMBER_MAX - 1);
}

static int64_t read_time(struct reader *r, const json_t *object, const char *name)
{
	return read_int(r, object, name, 0, TIME_TEXT_END - 1);
}

static struct slice read_text(struct reader *r, const json_t *object, const char *name)
{
	const json_t *value = json_object_get(object, name);

	expect(r, !value || json_is_string(value), name);
	return arena_copy(r->mem, json_slice(value));
}

static void read_chars(struct reader *r, const json_t *object, const char *name, char *out,
		       size_t size)
{
	const struct slice text = read_text(r, object, name);

	if (expect(r, text.len < size, name))
		memcpy(out, text.ptr, text.len + 1);
}

static struct cid read_cid(struct reader *r, const json_t *object, const char *name)
{
	struct cid cid = { 0 };
	struct err ignored;

	expect(r, cid_parse(read_text(r, object, name), &cid, NULL, &ignored), name);
	return cid;
}

static struct ulid read_ulid(struct reader *r, const json_t *object, const char *name)
{
	struct ulid id = { 0 };
	struct err ignored;

	expect(r, ulid_parse(read_text(r, object, name), &id, &ignored), name);
	return id;
}

static struct slice_list read_list(struct reader *r, const json_t *object, const char *name)
{
	const json_t *array = json_object_get(object, name);
	const size_t n = json_array_size(array);
	struct slice_list list = { arena_new_array(r->mem, struct slice, n), n };

	expect(r, !array || json_is_array(array), name);
	for (size_t i = 0; i < n; i++) {
		expect(r, json_is_string(json_array_get(array, i)), name);
		list.at[i] = arena_copy(r->mem, json_slice(json_array_get(array, i)));
	}
	return list;
}

static json_t *text_json(struct slice text)
{
	return json_stringn(text.len ? (const char *)text.ptr : "", text.len);
}

static json_t *list_json(struct slice_list list)
{
	json_t *array = list.n ? json_array() : NULL;

	for (size_t i = 0; i < list.n; i++)
		json_array_append_new(array, text_json(list.at[i]));
	return array;
}

static json_t *cid_json(const struct cid *cid)
{
	char text[CID_TEXT_MAX];

	return json_stringn(text, cid_text(cid, 0, text));
}

static json_t *ulid_json(const struct ulid *id)
{
	char text[ULID_TEXT_MAX];

	ulid_text(id, text);
	return json_string(text);
}

/* Takes over `members`. */
static void set_members(json_t *body, json_t *members)
{
	assert(members); /* all text was checked to be UTF-8 */
	json_object_update_new(body, members);
}

/* ---- parts ---- */

/* Without a key if `item` is NULL. */
static struct ipns_record read_record(struct reader *r, const json_t *item)
{
	struct ipns_record record = { 0 };
	struct err ignored;

	expect(r, !item || ipns_name_parse(read_text(r, item, "key"), &record.key, &ignored),
	       "key");
	record.sequence = read_int(r, item, "sequence", 0, INT64_MAX);
	record.valid_until = read_time(r, item, "valid_until");
	return record;
}

static json_t *record_json(const struct ipns_record *record)
{
	if (!*record->key.text)
		return NULL;
	return json_pack("{ss sI sI}", "key", record->key.text, "sequence",
			 (json_int_t)record->sequence, "valid_until",
			 (json_int_t)record->valid_until);
}

static struct signed_record read_signed(struct reader *r, const json_t *item)
{
	struct signed_record record = { .ttl_us = read_count(r, item, "ttl"),
					.valid_until = read_time(r, item, "valid_until") };

	expect(r, !item || base64url_parse(read_text(r, item, "bytes"), r->mem, &record.bytes),
	       "bytes");
	return record;
}

static json_t *signed_json(const struct signed_record *record)
{
	CLEANUP(arena_free) struct arena *mem = NULL;

	if (record->bytes.len == 0)
		return NULL;
	mem = arena_new();
	return json_pack("{ss sI sI}", "bytes", base64url_text(record->bytes, mem), "ttl",
			 (json_int_t)record->ttl_us, "valid_until",
			 (json_int_t)record->valid_until);
}

static struct sized_cid read_sized(struct reader *r, const json_t *item)
{
	if (!item)
		return (struct sized_cid){ 0 };
	return (struct sized_cid){ .cid = read_cid(r, item, "cid"),
				   .size = (uint64_t)read_int(r, item, "size", 0, INT64_MAX) };
}

static json_t *sized_json(const struct sized_cid *sized)
{
	if (sized->cid.len == 0)
		return NULL;
	return json_pack("{so sI}", "cid", cid_json(&sized->cid), "size", (json_int_t)sized->size);
}

static void read_records(struct reader *r, const json_t *body, struct ipns_records *out)
{
	const json_t *array = json_object_get(body, "records");

	out->n = expect(r, json_array_size(array) <= IPNS_RECORDS_MAX, "records")
			 ? json_array_size(array)
			 : 0;
	for (size_t i = 0; i < out->n; i++)
		out->at[i] = read_record(r, json_array_get(array, i));
}

static json_t *records_json(const struct ipns_records *records)
{
	json_t *array = json_array();

	for (size_t i = 0; i < records->n; i++)
		json_array_append_new(array, record_json(&records->at[i]));
	return array;
}

static struct pair_list read_meta(struct reader *r, const json_t *pin)
{
	const struct slice_list flat = read_list(r, pin, "meta");
	struct pair_list meta = { arena_new_array(r->mem, struct pair, flat.n / 2), flat.n / 2 };

	expect(r, flat.n % 2 == 0, "meta");
	for (size_t i = 0; i < meta.n; i++)
		meta.at[i] = (struct pair){ flat.at[2 * i], flat.at[2 * i + 1] };
	return meta;
}

static void read_setting(struct reader *r, const json_t *pin, const struct pin_setting *s,
			 void *out)
{
	int32_t *numbers = out;

	switch (s->kind) {
	case KIND_TEXT:
		*(struct slice *)out = read_text(r, pin, s->name);
		break;
	case KIND_PAIRS:
		*(struct pair_list *)out = read_meta(r, pin);
		break;
	case KIND_WORDS:
	case KIND_ADDRESSES:
		*(struct slice_list *)out = read_list(r, pin, s->name);
		break;
	case KIND_RANGE:
		numbers[0] = (int32_t)read_int(r, pin, "min_replicas", -1, s->max);
		numbers[1] = (int32_t)read_int(r, pin, "max_replicas", -1, s->max);
		break;
	case KIND_NUMBER:
		numbers[0] = (int32_t)read_int(r, pin, s->name, INT32_MIN, INT32_MAX);
		break;
	case KIND_TIME:
		*(int64_t *)out = read_time(r, pin, "expires_at");
		break;
	case KIND_SWITCH: /* it is in the metadata */
		break;
	}
}

static struct pin_ask read_pin(struct reader *r, const json_t *pin)
{
	struct pin_ask ask = {
		.given = (unsigned)read_int(r, pin, "given", 0, UINT16_MAX),
		.direct = json_is_true(json_object_get(pin, "direct")),
		.allocations = read_list(r, pin, "allocations"),
		.ttl_us = read_time(r, pin, "ttl"),
	};

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		read_setting(r, pin, s, pin_setting_at(s, &ask.settings));
	}
	return ask;
}

static json_t *meta_json(struct pair_list pairs)
{
	json_t *flat = pairs.n ? json_array() : NULL;

	for (size_t i = 0; i < pairs.n; i++) {
		json_array_append_new(flat, text_json(pairs.at[i].key));
		json_array_append_new(flat, text_json(pairs.at[i].value));
	}
	return flat;
}

/* An empty list is left out. */
static json_t *setting_members(const struct pin_setting *s, const void *value)
{
	const int32_t *numbers = value;

	switch (s->kind) {
	case KIND_TEXT:
		return json_pack("{so}", s->name, text_json(*(const struct slice *)value));
	case KIND_PAIRS:
		return json_pack("{so*}", s->name, meta_json(*(const struct pair_list *)value));
	case KIND_WORDS:
	case KIND_ADDRESSES:
		return json_pack("{so*}", s->name, list_json(*(const struct slice_list *)value));
	case KIND_RANGE:
		return json_pack("{si si}", "min_replicas", numbers[0], "max_replicas", numbers[1]);
	case KIND_NUMBER:
		return json_pack("{si}", s->name, numbers[0]);
	case KIND_TIME:
		return json_pack("{sI}", "expires_at", (json_int_t) * (const int64_t *)value);
	case KIND_SWITCH:
		break;
	}
	return json_object();
}

static json_t *pin_json(const struct pin_ask *ask)
{
	unsigned given = ask->given;
	json_t *pin;

	if (given & SETTING_GATEWAY) /* earlier releases know it only as a key of the metadata */
		given = (given & ~(unsigned)SETTING_GATEWAY) | SETTING_META;
	pin = json_pack("{si sb so* sI}", "given", (int)given, "direct", (int)ask->direct,
			"allocations", list_json(ask->allocations), "ttl", (json_int_t)ask->ttl_us);
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		set_members(pin, setting_members(s, pin_setting_in(s, &ask->settings)));
	}
	return pin;
}

static void read_author(struct reader *r, const json_t *author, struct follow_author *out)
{
	struct principal *who = &out->who;
	struct err ignored;

	*who = (struct principal){
		.method =
			(enum auth_method)read_int(r, author, "method", AUTH_KEY, AUTH_METHODS - 1),
		.grants = { (unsigned)read_int(r, author, "roles", 0, UINT16_MAX),
			    (unsigned)read_int(r, author, "global_roles", 0, UINT16_MAX),
			    (uint8_t)read_int(r, author, "scopes", 0, UINT8_MAX) },
		.needs_mfa = json_is_true(json_object_get(author, "needs_mfa")),
		.mfa_at = read_time(r, author, "mfa_at"),
		.issued_at = read_time(r, author, "issued_at"),
	};
	read_chars(r, author, "subject", who->subject, sizeof(who->subject));
	read_chars(r, author, "owner", who->owner, sizeof(who->owner));
	read_chars(r, author, "key_id", who->key_id, sizeof(who->key_id));
	expect(r, ip_parse(read_text(r, author, "address"), &out->address, &ignored), "address");
}

static json_t *author_json(const struct follow_author *author)
{
	const struct principal *who = &author->who;

	return json_pack("{ss ss ss si si si si sb sI sI ss}", "subject", who->subject, "owner",
			 who->owner, "key_id", who->key_id, "method", (int)who->method, "roles",
			 (int)who->grants.here, "global_roles", (int)who->grants.everywhere,
			 "scopes", (int)who->grants.scopes, "needs_mfa", (int)who->needs_mfa,
			 "mfa_at", (json_int_t)who->mfa_at, "issued_at", (json_int_t)who->issued_at,
			 "address", ip_text(&author->address).text);
}

/* ---- records ---- */

bool follow_decode(const json_t *body, struct arena *mem, struct follow *out, struct err *err)
{
	const json_t *versions = json_object_get(body, "versions");
	struct reader r = { mem };

	out->id = read_count(&r, body, "id");
	out->created_at = read_time(&r, body, "created_at");
	out->every_us = read_int(&r, body, "every", 1, FOLLOW_EVERY_MAX_US);
	out->keep = read_int(&r, body, "keep", 1, FOLLOW_KEEP_MAX);
	out->max_size = (uint64_t)read_int(&r, body, "max_size", 0, INT64_MAX);
	out->oversized = read_sized(&r, json_object_get(body, "oversized"));
	out->pin = read_pin(&r, json_object_get(body, "pin"));
	read_author(&r, json_object_get(body, "author"), &out->author);
	read_records(&r, body, &out->records);
	out->wanted =
		json_object_get(body, "wanted") ? read_cid(&r, body, "wanted") : (struct cid){ 0 };
	out->wanted_record = read_record(&r, json_object_get(body, "wanted_record"));
	out->serial = read_count(&r, body, "serial");
	out->n_versions = 0;
	expect(&r, json_is_array(versions) && json_array_size(versions) <= FOLLOW_VERSIONS_MAX,
	       "versions");
	for (size_t i = 0; i < json_array_size(versions) && !r.malformed; i++) {
		const json_t *item = json_array_get(versions, i);

		out->versions[out->n_versions++] = (struct follow_version){
			.pin = read_ulid(&r, item, "pin"),
			.cid = read_cid(&r, item, "cid"),
			.found_at = read_time(&r, item, "found_at"),
			.was_pinned = json_is_true(json_object_get(item, "was_pinned")),
			.record = read_record(&r, json_object_get(item, "record")),
			.signed_record = read_signed(&r, json_object_get(item, "signed")),
		};
	}
	return finish(&r, err);
}

void follow_encode(const struct follow *f, json_t *body)
{
	json_t *versions = json_array();

	for (const struct follow_version *v = f->versions; v < f->versions + f->n_versions; v++)
		json_array_append_new(
			versions, json_pack("{so so sI sb so* so*}", "pin", ulid_json(&v->pin),
					    "cid", cid_json(&v->cid), "found_at",
					    (json_int_t)v->found_at, "was_pinned",
					    (int)v->was_pinned, "record", record_json(&v->record),
					    "signed", signed_json(&v->signed_record)));
	json_object_del(body, "wanted");
	json_object_del(body, "wanted_record");
	json_object_del(body, "max_size");
	json_object_del(body, "oversized");
	set_members(body, json_pack("{so* so*}", "max_size",
				    f->max_size ? json_integer((json_int_t)f->max_size) : NULL,
				    "oversized", sized_json(&f->oversized)));
	set_members(body, json_pack("{sI sI sI sI so so so so* so* sI so}", "id", (json_int_t)f->id,
				    "created_at", (json_int_t)f->created_at, "every",
				    (json_int_t)f->every_us, "keep", (json_int_t)f->keep, "pin",
				    pin_json(&f->pin), "author", author_json(&f->author), "records",
				    records_json(&f->records), "wanted",
				    f->wanted.len ? cid_json(&f->wanted) : NULL, "wanted_record",
				    f->wanted.len ? record_json(&f->wanted_record) : NULL, "serial",
				    (json_int_t)f->serial, "versions", versions));
}

static const char *problem_name(unsigned problem)
{
	static const char *const names[] = { "ok", "unresolved", "older_record", "refused" };

	return problem < ARRAY_LEN(names) ? names[problem] : NULL;
}

#define AT(member) offsetof(struct follow_schedule, member)

static const struct field schedule_fields[] = {
	{ "due_at", FIELD_INT, AT(due_at) },
	{ "written_at", FIELD_INT, AT(written_at) },
	{ "turn", FIELD_INT, AT(turn) },
	{ "checked_at", FIELD_INT, AT(checked_at) },
	{ "resolved_at", FIELD_INT, AT(resolved_at) },
	{ "failures", FIELD_INT, AT(failures) },
	{ "problem", FIELD_ENUM, AT(problem), .name_of = problem_name },
	{ "error", FIELD_TEXT, AT(error) },
	{ "detail", FIELD_TEXT, AT(detail) },
	{ "listed", FIELD_TEXT, AT(listed) },
	{ "notified", FIELD_TEXT, AT(notified) },
	{ NULL },
};

struct follow_schedule follow_schedule_decode(const json_t *body, struct arena *mem)
{
	const struct follow_schedule empty = {
		.error = "", .detail = "", .listed = "", .notified = ""
	};
	struct follow_schedule s = empty;
	struct err ignored;

	return fields_read(&(struct field_context){ mem }, schedule_fields, body, &s, &ignored) &&
			       s.due_at < TIME_TEXT_END && s.checked_at < TIME_TEXT_END &&
			       s.resolved_at < TIME_TEXT_END
		       ? s
		       : empty;
}

void follow_schedule_encode(const struct follow_schedule *s, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, schedule_fields, s, body);
}

bool follow_listing_decode(const json_t *body, struct arena *mem, struct follow_listing *out,
			   struct err *err)
{
	struct reader r = { mem };

	out->owner = read_text(&r, body, "owner");
	expect(&r, owner_valid(out->owner), "owner");
	out->follow_id = read_count(&r, body, "follow");
	out->rank = read_count(&r, body, "rank");
	out->pin = read_ulid(&r, body, "pin");
	out->cid = read_cid(&r, body, "cid");
	read_records(&r, body, &out->records);
	return finish(&r, err);
}

void follow_listing_encode(const struct follow_listing *listing, json_t *body)
{
	set_members(body,
		    json_pack("{so sI sI so so so}", "owner", text_json(listing->owner), "follow",
			      (json_int_t)listing->follow_id, "rank", (json_int_t)listing->rank,
			      "pin", ulid_json(&listing->pin), "cid", cid_json(&listing->cid),
			      "records", records_json(&listing->records)));
}
