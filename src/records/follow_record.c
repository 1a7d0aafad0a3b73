#include "records/follow_record.h"

#include "model/time_text.h"
#include "records/value_fields.h"

#define COUNT_RANGE .max = ((INT64_C(1) << 62) - 1) /* so that sums of two do not overflow */
#define TIME_RANGE  .max = (TIME_TEXT_END - 1)
#define ALWAYS      .flags = FIELD_ALWAYS
#define REQUIRED    .flags = FIELD_REQUIRED

/* ---- the options of a pin ---- */

#define RECORD struct slice_list
static const struct field texts_field =
	FIELD("", field_list, at, NULL, FIELD_ITEMS(n, struct slice, field_slice));
#undef RECORD

static bool read_texts(const struct field_context *c, const struct field *f UNUSED,
		       const json_t *value, void *member, struct err *err)
{
	return field_list.read(c, &texts_field, value, &((struct slice_list *)member)->at, err);
}

static json_t *write_texts(const struct field_context *c, const struct field *f UNUSED,
			   const void *member, json_t *old)
{
	return field_list.write(c, &texts_field, &((const struct slice_list *)member)->at, old);
}

/* Keys and values alternate in one list. */
static bool read_pairs(const struct field_context *c, const struct field *f, const json_t *value,
		       void *member, struct err *err)
{
	struct pair_list *pairs = member;
	struct slice_list flat = { 0 };

	if (!read_texts(c, f, value, &flat, err) || flat.n % 2 != 0)
		return false;
	*pairs = (struct pair_list){ .at = arena_new_array(c->mem, struct pair, flat.n / 2),
				     .n = flat.n / 2 };
	for (size_t i = 0; i < pairs->n; i++)
		pairs->at[i] = (struct pair){ .key = flat.at[2 * i], .value = flat.at[2 * i + 1] };
	return true;
}

static json_t *write_pairs(const struct field_context *c, const struct field *f, const void *member,
			   json_t *old)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct pair_list *pairs = member;
	struct slice_list flat = { .at = arena_new_array(mem, struct slice, 2 * pairs->n) };

	for (size_t i = 0; i < pairs->n; i++) {
		flat.at[flat.n++] = pairs->at[i].key;
		flat.at[flat.n++] = pairs->at[i].value;
	}
	return write_texts(c, f, &flat, old);
}

static const struct field_type field_texts = { .read = read_texts, .write = write_texts };
static const struct field_type field_pairs = { .read = read_pairs, .write = write_pairs };

#define RECORD struct pin_ask
static const struct field ask_fields[] = {
	FIELD("given", field_int, given, NULL, ALWAYS, .max = UINT16_MAX),
	FIELD("direct", field_flag, direct, NULL, ALWAYS),
	FIELD("allocations", field_texts, allocations, NULL),
	FIELD("ttl", field_int, ttl_us, NULL, ALWAYS, TIME_RANGE),
	{ NULL },
};
static const struct field replica_fields[] = {
	FIELD("min_replicas", field_int, rf_min, NULL, ALWAYS, .min = -1, .max = PIN_REPLICAS_MAX),
	FIELD("max_replicas", field_int, rf_max, NULL, ALWAYS, .min = -1, .max = PIN_REPLICAS_MAX),
	{ NULL },
};
static const struct field expiry_fields[] = {
	FIELD("expires_at", field_int, expires_at, NULL, ALWAYS, TIME_RANGE),
	{ NULL },
};
#undef RECORD

/* The table for one row of pin_setting_table.  It may be built in `room`. */
static const struct field *fields_of(const struct pin_setting *s, struct field room[2])
{
	room[0] = (struct field){ .name = s->name,
				  .offset = offsetof(struct pin_ask, settings) + s->offset,
				  .flags = FIELD_ALWAYS };
	room[1] = (struct field){ 0 };
	switch (s->kind) {
	case KIND_TEXT:
		room[0].type = &field_slice;
		break;
	case KIND_PAIRS:
		room[0].type = &field_pairs;
		break;
	case KIND_WORDS:
	case KIND_ADDRESSES:
		room[0].type = &field_texts;
		break;
	case KIND_NUMBER:
		room[0].type = &field_int;
		room[0].size = sizeof(int32_t);
		room[0].min = INT32_MIN;
		room[0].max = INT32_MAX;
		break;
	case KIND_RANGE:
		return replica_fields;
	case KIND_TIME:
		return expiry_fields;
	case KIND_SWITCH: /* it is in the metadata */
		break;
	}
	return room;
}

static bool read_ask(const struct field_context *c, const struct field *f UNUSED,
		     const json_t *value, void *ask, struct err *err)
{
	struct field room[2];

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (!fields_read(c, fields_of(s, room), value, ask, err))
			return false;
	}
	return json_is_object(value) && fields_read(c, ask_fields, value, ask, err);
}

static json_t *write_ask(const struct field_context *c, const struct field *f UNUSED,
			 const void *member, json_t *old UNUSED)
{
	struct pin_ask ask = *(const struct pin_ask *)member;
	json_t *object = json_object();
	struct field room[2];

	if (ask.given & SETTING_GATEWAY) /* it is stored as a key of the metadata */
		ask.given = (ask.given & ~(unsigned)SETTING_GATEWAY) | SETTING_META;
	fields_write(c, ask_fields, &ask, object);
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		fields_write(c, fields_of(s, room), &ask, object);
	}
	return object;
}

static const struct field_type field_pin_ask = { .read = read_ask, .write = write_ask };

/* ---- parts ---- */

#define RECORD struct ipns_record
static const struct field record_fields[] = {
	FIELD("key", field_ipns_name, key, NULL, REQUIRED),
	FIELD("sequence", field_int, sequence, NULL, ALWAYS, .max = INT64_MAX),
	FIELD("valid_until", field_int, valid_until, NULL, ALWAYS, TIME_RANGE),
	{ NULL },
};
#undef RECORD

static bool has_key(const void *record)
{
	return *((const struct ipns_record *)record)->key.text;
}

#define RECORD struct signed_record
static const struct field signed_fields[] = {
	FIELD("bytes", field_bytes, bytes, NULL),
	FIELD("ttl", field_int, ttl_us, NULL, ALWAYS, COUNT_RANGE),
	FIELD("valid_until", field_int, valid_until, NULL, ALWAYS, TIME_RANGE),
	{ NULL },
};
#undef RECORD

static bool has_bytes(const void *record)
{
	return ((const struct signed_record *)record)->bytes.len > 0;
}

#define RECORD struct sized_cid
static const struct field sized_fields[] = {
	FIELD("cid", field_cid, cid, NULL, REQUIRED),
	FIELD("size", field_int, size, NULL, ALWAYS, .max = INT64_MAX),
	{ NULL },
};
#undef RECORD

static bool has_cid(const void *sized)
{
	return ((const struct sized_cid *)sized)->cid.len > 0;
}

#define RECORD struct follow_author
static const struct field author_fields[] = {
	FIELD("subject", field_chars, who.subject, NULL, ALWAYS),
	FIELD("owner", field_chars, who.owner, NULL, ALWAYS),
	FIELD("key_id", field_chars, who.key_id, NULL, ALWAYS),
	FIELD("method", field_int, who.method, NULL, REQUIRED, .min = AUTH_KEY,
	      .max = AUTH_METHODS - 1),
	FIELD("roles", field_int, who.grants.here, NULL, ALWAYS, .max = UINT16_MAX),
	FIELD("global_roles", field_int, who.grants.everywhere, NULL, ALWAYS, .max = UINT16_MAX),
	FIELD("scopes", field_int, who.grants.scopes, NULL, ALWAYS, .max = UINT8_MAX),
	FIELD("needs_mfa", field_flag, who.needs_mfa, NULL, ALWAYS),
	FIELD("mfa_at", field_int, who.mfa_at, NULL, ALWAYS, TIME_RANGE),
	FIELD("issued_at", field_int, who.issued_at, NULL, ALWAYS, TIME_RANGE),
	FIELD("address", field_ip, address, NULL, REQUIRED),
	{ NULL },
};
#undef RECORD

#define RECORD struct follow_version
static const struct field version_fields[] = {
	FIELD("pin", field_ulid, pin, NULL, REQUIRED),
	FIELD("cid", field_cid, cid, NULL, REQUIRED),
	FIELD("found_at", field_int, found_at, NULL, ALWAYS, TIME_RANGE),
	FIELD("was_pinned", field_flag, was_pinned, NULL, ALWAYS),
	FIELD("record", field_object, record, NULL, .fields = record_fields, .is_set = has_key),
	FIELD("signed", field_object, signed_record, NULL, .fields = signed_fields,
	      .is_set = has_bytes),
	FIELD("number", field_int, number, NULL, COUNT_RANGE),
	FIELD("dropped", field_flag, is_dropped, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct site_domain
static const struct field domain_fields[] = {
	FIELD("name", field_ipns_name, name, NULL, REQUIRED),
	FIELD("verified_at", field_int, verified_at, NULL, TIME_RANGE),
	FIELD("was_verified", field_flag, was_verified, NULL),
	FIELD("misses", field_int, misses, NULL, TIME_RANGE),
	FIELD("missing_since", field_int, missing_since, NULL, TIME_RANGE),
	FIELD("error", field_text, error, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct site
static const struct field site_fields[] = {
	FIELD("label", field_chars, label.text, NULL, REQUIRED),
	FIELD("last_number", field_int, last_number, NULL, COUNT_RANGE),
	FIELD("changed_at", field_int, changed_at, NULL, TIME_RANGE),
	FIELD("served", field_int, served, NULL, COUNT_RANGE),
	FIELD("switched_at", field_int, switched_at, NULL, TIME_RANGE),
	FIELD("lost_number", field_int, lost_number, NULL, COUNT_RANGE),
	FIELD("asked_number", field_int, asked_number, NULL, COUNT_RANGE),
	FIELD("asked_epoch", field_int, asked_epoch, NULL, COUNT_RANGE),
	FIELD("record", field_object, record, NULL, .fields = signed_fields, .is_set = has_bytes),
	FIELD("target", field_cid, target, NULL),
	FIELD("sequence", field_int, sequence, NULL, .max = INT64_MAX),
	FIELD("signed_epoch", field_int, signed_epoch, NULL, COUNT_RANGE),
	FIELD("announced_at", field_int, announced_at, NULL, TIME_RANGE),
	FIELD("rival", field_text, rival, NULL),
	FIELD("domains", field_inline_list, domains, NULL, .flags = FIELD_REPLACED,
	      FIELD_ITEMS(n_domains, struct site_domain, field_object, .fields = domain_fields)),
	{ NULL },
};
#undef RECORD

static bool is_name(const void *name)
{
	return *((const struct ipns_name *)name)->text;
}

static bool has_label(const void *site)
{
	return *((const struct site *)site)->label.text;
}

/* ---- records ---- */

#define RECORD struct follow
static bool has_wanted_record(const void *record)
{
	const struct follow *f =
		(const void *)((const char *)record - offsetof(struct follow, wanted_record));

	return f->wanted.len > 0 && has_key(record);
}

const struct field follow_fields[] = {
	FIELD("id", field_int, id,
	      "A random id that tells it from an earlier follow of the same name.", ALWAYS,
	      COUNT_RANGE),
	FIELD("created_at", field_int, created_at, "The time of creation.", ALWAYS, TIME_RANGE),
	FIELD("every", field_int, every_us, "The interval between checks, in microseconds.",
	      REQUIRED, .min = 1, .max = FOLLOW_EVERY_MAX_US),
	FIELD("keep", field_int, keep, "The number of pinned versions that are kept.", REQUIRED,
	      .min = 1, .max = FOLLOW_KEEP_MAX),
	FIELD("max_size", field_int, max_size, "The largest version in bytes, if there is a limit.",
	      .max = INT64_MAX),
	FIELD("oversized", field_object, oversized,
	      "The `cid` and `size` of the last target that exceeded it.", .flags = FIELD_REPLACED,
	      .fields = sized_fields, .is_set = has_cid),
	FIELD("pin", field_pin_ask, pin, "The options of each version's pin."),
	FIELD("author", field_object, author,
	      "Whose rights apply: the `subject`, its credential's roles, and its `address`.",
	      .flags = FIELD_REQUIRED | FIELD_REPLACED, .fields = author_fields),
	FIELD("records", field_inline_list, records.at,
	      "The newest IPNS records seen, each with `key`, `sequence` and `valid_until`.",
	      .flags = FIELD_ALWAYS | FIELD_REPLACED,
	      FIELD_ITEMS(records.n, struct ipns_record, field_object, .fields = record_fields)),
	FIELD("first_key", field_ipns_name, first_key,
	      "The first key, if the name last led through several.", .is_set = is_name),
	FIELD("wanted", field_cid, wanted, "The CID of a target that has no pin yet."),
	FIELD("wanted_record", field_object, wanted_record,
	      "The IPNS record that led to it, if any.", .flags = FIELD_REPLACED,
	      .fields = record_fields, .is_set = has_wanted_record),
	FIELD("serial", field_int, serial,
	      "Counts the targets; it is part of the idempotency key of their pins.", ALWAYS,
	      COUNT_RANGE),
	FIELD("versions", field_inline_list, versions,
	      "Oldest first, each with `pin`, `cid`, `found_at`, `was_pinned`, `record` and, for "
	      "the newest versions of a key, the `signed` IPNS record. Those of a site have a "
	      "`number`, and may be `dropped`.",
	      .flags = FIELD_REQUIRED | FIELD_REPLACED,
	      FIELD_ITEMS(n_versions, struct follow_version, field_object,
			  .fields = version_fields)),
	FIELD("site", field_object, site,
	      "Of a published name: its `label`, its signed `record` with `target` and `sequence`, "
	      "the target of a newer `rival` record, and its `domains`. A domain counts the checks "
	      "without a TXT record in `misses`, from `missing_since`.",
	      .fields = site_fields, .is_set = has_label),
	{ NULL },
};
#undef RECORD

bool follow_decode(const json_t *body, struct arena *mem, struct follow *out, struct err *err)
{
	const struct ipns_name name = out->name;
	const struct slice owner = out->owner;

	memset(out, 0, sizeof(*out));
	out->name = name;
	out->owner = owner;
	return fields_read(&(struct field_context){ .mem = mem }, follow_fields, body, out, err) ||
	       err_wrap(err, "a stored follow is damaged");
}

void follow_encode(const struct follow *f, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, follow_fields, f, body);
}

static const char *problem_name(unsigned problem)
{
	static const char *const names[] = { "ok",       "unresolved", "older_record", "refused",
					     "unserved", "superseded", "unannounced" };

	return problem < ARRAY_LEN(names) ? names[problem] : NULL;
}

#define RECORD struct follow_schedule
const struct field follow_schedule_fields[] = {
	FIELD("due_at", field_int, due_at,
	      "The time of the next visit, or the end of a server's lease; 0 is at once.",
	      TIME_RANGE),
	FIELD("written_at", field_int, written_at, "The time at which `due_at` was set."),
	FIELD("turn", field_int, turn,
	      "Counts leases and changes, so that a change during a visit is noticed."),
	FIELD("checked_at", field_int, checked_at,
	      "The time of the last check of the name; 0 asks for one.", TIME_RANGE),
	FIELD("resolved_at", field_int, resolved_at, "The time of the last check that succeeded.",
	      TIME_RANGE),
	FIELD("failures", field_int, failures,
	      "The number of consecutive checks that had a problem."),
	FIELD("problem", field_enum, problem,
	      "`unresolved`, `older_record`, `refused`, `unserved`, `superseded` or `unannounced`.",
	      .name_of = problem_name),
	FIELD("error", field_text, error, "The problem in words."),
	FIELD("detail", field_text, detail, "The node's own message, which only operators see."),
	FIELD("notified", field_text, notified,
	      "The cause of the last `follow.failed`, until a version is pinned again."),
	FIELD("listed", field_text, listed, "The key of its `followed_name` document."),
	{ NULL },
};
#undef RECORD

struct follow_schedule follow_schedule_decode(const json_t *body, struct arena *mem)
{
	const struct follow_schedule empty = {
		.error = "", .detail = "", .listed = "", .notified = ""
	};
	struct follow_schedule s = empty;

	if (fields_read(&(struct field_context){ .mem = mem }, follow_schedule_fields, body, &s,
			&(struct err){ 0 }))
		return s;
	return empty;
}

void follow_schedule_encode(const struct follow_schedule *s, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, follow_schedule_fields, s, body);
}

static bool is_id(const void *id)
{
	return !ulid_is_zero(id);
}

#define RECORD struct follow_listing
const struct field followed_name_fields[] = {
	FIELD("owner", field_slice, owner, "The owner of the follow.", REQUIRED),
	FIELD("follow", field_int, follow_id, "The id of the follow.", ALWAYS, COUNT_RANGE),
	FIELD("pin", field_ulid, pin, "The id of its newest pinned version.", .is_set = is_id),
	FIELD("cid", field_cid, cid, "The CID of that version."),
	FIELD("site", field_ipns_name, site,
	      "Instead of a version: the published name whose current version is served.",
	      .is_set = is_name),
	FIELD("rank", field_int, rank,
	      "Orders the versions of different owners; the highest is served.", ALWAYS,
	      COUNT_RANGE),
	FIELD("records", field_inline_list, records.at,
	      "The IPNS records that led to it, as in `follow`.",
	      .flags = FIELD_ALWAYS | FIELD_REPLACED,
	      FIELD_ITEMS(records.n, struct ipns_record, field_object, .fields = record_fields)),
	{ NULL },
};
#undef RECORD

bool follow_listing_decode(const json_t *body, struct arena *mem, struct follow_listing *out,
			   struct err *err)
{
	*out = (struct follow_listing){ 0 };
	if (!fields_read(&(struct field_context){ .mem = mem }, followed_name_fields, body, out,
			 err))
		return err_wrap(err, "the stored listing of a followed name is damaged");
	if (!is_name(&out->site) && out->cid.len == 0)
		return err_set(err, ERR_CORRUPT,
			       "the stored listing of a followed name has no version");
	return owner_valid(out->owner) ||
	       err_set(err, ERR_CORRUPT,
		       "the stored listing of a followed name has no valid owner");
}

void follow_listing_encode(const struct follow_listing *listing, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, followed_name_fields, listing, body);
}

#define RECORD struct site_key
const struct field site_key_fields[] = {
	FIELD("name", field_ipns_name, name, "The IPNS name.", REQUIRED),
	FIELD("sealed", field_text, sealed, "The encrypted Ed25519 seed.", REQUIRED),
	FIELD("key_version", field_int, key_version,
	      "The version of the `totp_key` that encrypted it; 0 is derived from the store's "
	      "pepper.",
	      ALWAYS, .max = UINT32_MAX),
	FIELD("sequence", field_int, sequence,
	      "The highest sequence of the site when it was last removed.", .max = INT64_MAX),
	FIELD("last_number", field_int, last_number, "The number of its last version at that time.",
	      COUNT_RANGE),
	{ NULL },
};
#undef RECORD
