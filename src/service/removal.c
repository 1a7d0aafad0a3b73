#include "service/removal.h"

#include <assert.h>
#include <stddef.h>

#include "base/buf.h"
#include "interop/settings_json.h"
#include "service/documents.h"
#include "store/streams.h"

#define STORED_SETTINGS (SETTINGS_ALL & ~(unsigned)SETTING_GATEWAY) /* that is in the metadata */

const char *removal_cause_name(enum removal_cause cause)
{
	static const char *const names[REMOVAL_CAUSES] = {
		[REMOVAL_REMOVED] = "removed",    [REMOVAL_EXPIRED] = "expired",
		[REMOVAL_REPLACED] = "replaced",  [REMOVAL_DEBT] = REASON_DEBT,
		[REMOVAL_FOLLOW] = REASON_FOLLOW,
	};

	return cause < REMOVAL_CAUSES ? names[cause] : NULL;
}

struct slice removal_stream(struct slice owner, struct arena *mem)
{
	return slice_str(arena_printf(mem, REMOVAL_STREAM_PREFIX "%.*s", SLICE_FMT(owner)));
}

uint8_t removal_shard(const struct ulid *id)
{
	return id->bytes[sizeof(id->bytes) - 1] % REMOVAL_SHARDS;
}

static enum removal_cause cause_of(const struct fact *end)
{
	if (end->cause == END_BY_TTL)
		return REMOVAL_EXPIRED;
	if (end->cause == END_BY_REPLACEMENT)
		return REMOVAL_REPLACED;
	if (slice_eq_str(end->reason, REASON_DEBT))
		return REMOVAL_DEBT;
	return slice_eq_str(end->reason, REASON_FOLLOW) ? REMOVAL_FOLLOW : REMOVAL_REMOVED;
}

struct removal removal_of(const struct ended_pin *ended, struct arena *mem)
{
	const struct cid_view *view = ended->view;
	uint32_t *peers = arena_new_array(mem, uint32_t, view->n_copies);
	struct removal r = { .pin = *ended->row,
			     .at_us = (int64_t)ended->end->rev,
			     .cause = cause_of(ended->end),
			     .replaced_by = ended->end->replaced_by,
			     .peers = peers };

	for (const struct copy *c = view->copies; c && c < view->copies + view->n_copies; c++)
		if (copy_status(c).holds != HOLDS_NOTHING && r.n_peers < PIN_REPLICAS_MAX)
			peers[r.n_peers++] = c->peer_no;
	return r;
}

/* ---- the stored form ---- */

static void write_id(struct json_writer *w, const char *name, const struct ulid *id)
{
	char text[ULID_TEXT_MAX];

	if (ulid_is_zero(id))
		return;
	ulid_text(id, text);
	json_key_cstr(w, name, text);
}

struct event_row removal_encode(const struct removal *r, struct arena *mem)
{
	CLEANUP(buf_free) struct buf body = { 0 };
	struct json_writer w = json_writer(&body);
	char text[CID_TEXT_MAX] = "";
	struct err ignored;
	struct cid cid;

	if (cid_decode(r->pin.cid, &cid, &ignored))
		cid_text(&cid, (char)r->pin.cid_base, text);
	json_begin_object(&w);
	json_key_cstr(&w, "cid", text);
	json_key_bool(&w, "direct", r->pin.mode == PIN_DIRECT);
	json_key_u64(&w, "created", (uint64_t)r->pin.created_at);
	json_key_u64(&w, "size", r->pin.size > INT64_MAX ? INT64_MAX : r->pin.size);
	json_key_cstr(&w, "cause", removal_cause_name(r->cause));
	write_id(&w, "replaced_by", &r->replaced_by);
	write_id(&w, "restored_as", &r->restored_as);
	json_key(&w, "peers");
	json_begin_array(&w);
	for (size_t i = 0; i < r->n_peers; i++)
		json_u64(&w, r->peers[i]);
	json_end_array(&w);
	settings_json_write(&w, &r->pin.settings,
			    settings_json_shown(&r->pin.settings) & STORED_SETTINGS);
	json_end_object(&w);
	return (struct event_row){ .stream = removal_stream(r->pin.owner, mem),
				   .shard = removal_shard(&r->pin.request_id),
				   .at = r->at_us,
				   .id = r->pin.request_id,
				   .subject = r->pin.owner,
				   .body = arena_copy(mem, buf_slice(&body)) };
}

struct stored {
	struct slice cid, cause, replaced_by, restored_as;
	bool direct;
	int64_t created, size;
	const json_t *peers;
	struct settings_json settings;
};

#define AT(member) .offset = offsetof(struct stored, member)

static const struct json_field own_fields[] = {
	{ .name = "cid", .kind = JSON_STR, .required = true, AT(cid) },
	{ .name = "direct", .kind = JSON_FLAG, AT(direct) },
	{ .name = "created", .kind = JSON_INT, AT(created), .max = INT64_MAX },
	{ .name = "size", .kind = JSON_INT, AT(size), .max = INT64_MAX },
	{ .name = "cause", .kind = JSON_STR, .required = true, AT(cause) },
	{ .name = "replaced_by", .kind = JSON_STR, AT(replaced_by) },
	{ .name = "restored_as", .kind = JSON_STR, AT(restored_as) },
	{ .name = "peers", .kind = JSON_LIST, AT(peers) },
};

static bool read_settings(const json_t *body, struct stored *s, struct arena *mem,
			  struct pin_settings *out, struct err *err)
{
	struct json_field fields[ARRAY_LEN(own_fields) + SETTINGS_JSON_MAX];
	struct pin_settings read = { 0 };
	size_t n = ARRAY_LEN(own_fields);
	unsigned given;
	uint64_t found;

	memcpy(fields, own_fields, sizeof(own_fields));
	n += settings_json_fields(STORED_SETTINGS, offsetof(struct stored, settings), fields + n);
	if (!json_fields(body, "", fields, n, JSON_UNKNOWN_IGNORED, s, &found, err) ||
	    !settings_json_read(&s->settings, STORED_SETTINGS, found >> ARRAY_LEN(own_fields), mem,
				&read, &given, err))
		return false;
	*out = pin_settings_copy(&read, mem);
	return true;
}

static bool read_id(struct slice text, struct ulid *out, struct err *err)
{
	return !text.ptr || ulid_parse(text, out, err);
}

static bool read_body(const json_t *body, struct arena *mem, struct removal *r, struct err *err)
{
	struct stored s = { 0 };
	uint32_t *peers;
	struct cid cid;
	char base;

	if (!read_settings(body, &s, mem, &r->pin.settings, err) ||
	    !cid_parse(s.cid, &cid, &base, err))
		return false;
	r->pin.cid = arena_copy(mem, cid_slice(&cid));
	r->pin.cid_base = (uint8_t)base;
	r->pin.mode = s.direct ? PIN_DIRECT : PIN_RECURSIVE;
	r->pin.created_at = s.created;
	r->pin.size = (uint64_t)s.size;
	for (enum removal_cause cause = 0; cause < REMOVAL_CAUSES; cause++)
		if (slice_eq_str(s.cause, removal_cause_name(cause)))
			r->cause = cause;
	r->n_peers = json_array_size(s.peers);
	r->peers = peers = arena_new_array(mem, uint32_t, r->n_peers);
	for (size_t i = 0; i < r->n_peers; i++)
		peers[i] = (uint32_t)json_integer_value(json_array_get(s.peers, i));
	return read_id(s.replaced_by, &r->replaced_by, err) &&
	       read_id(s.restored_as, &r->restored_as, err);
}

bool removal_decode(const struct event_row *row, struct arena *mem, struct removal *out,
		    struct err *err)
{
	CLEANUP(json_decref)
	json_t *body = json_loadb((const char *)row->body.ptr, row->body.len, JSON_ALLOW_NUL, NULL);
	struct err why = { .text = "it is not a JSON object" };

	*out = (struct removal){ .pin = { .owner = arena_copy(mem, row->subject),
					  .request_id = row->id },
				 .at_us = row->at };
	if (json_is_object(body) && read_body(body, mem, out, &why))
		return true;
	return err_set(err, ERR_CORRUPT, "the record of a removed pin is damaged: %s", why.text);
}
