/* /v1/pins/{id}/content, stat, entries, missing and links, and /v1/downloads. */
#include "role/api/download_reply.h"
#include "role/api/settings.h"
#include "service/access/link_keys.h"
#include "service/access/sessions.h"

#define LINK_US      (5 * US_PER_MIN)
#define LINK_SKEW_US US_PER_MIN /* between the clocks of servers */

/* The parameters of format=walk. */
static bool read_walk_options(struct call *c, struct download_part *part, struct err *err)
{
	struct walk_position *position = arena_new_of(c->mem, struct walk_position);
	struct slice from, single;

	if (!query_one(c->req->query, "from", c->mem, &from, err) ||
	    !query_one(c->req->query, "single", c->mem, &single, err))
		return false;
	if (part->format != DOWNLOAD_WALK)
		return from.len + single.len == 0 ||
		       err_set(err, ERR_INVALID, "from and single require format=walk");
	part->from = position;
	part->single = slice_eq_str(single, "true");
	if (single.len > 0 && !part->single && !slice_eq_str(single, "false"))
		return err_set(err, ERR_INVALID, "single must be true or false");
	if (!part->single || slice_count(from, ',') == 0)
		return walk_parse_position(from, position, err) || err_wrap(err, "from");
	part->from = NULL;
	part->positions = from;
	while (from.len > 0)
		if (!walk_parse_position(slice_cut(&from, ','), position, err))
			return err_wrap(err, "from");
	return true;
}

static bool read_car_options(struct call *c, struct download_part *part, struct err *err)
{
	struct slice partial, after;

	if (!query_one(c->req->query, "partial", c->mem, &partial, err) ||
	    !query_one(c->req->query, "after", c->mem, &after, err))
		return false;
	if (after.len > 0 && part->format != DOWNLOAD_CAR)
		return err_set(err, ERR_INVALID, "after requires format=car");
	if (after.len > 0 && !car_position_parse(after, &part->after, err))
		return err_wrap(err, "after");
	part->partial = slice_eq_str(partial, "true");
	if (partial.len > 0 && !part->partial && !slice_eq_str(partial, "false"))
		return err_set(err, ERR_INVALID, "partial must be true or false");
	return !part->partial || part->format == DOWNLOAD_CAR ||
	       err_set(err, ERR_INVALID, "partial requires format=car");
}

static bool download(struct call *c, struct download_ask ask, bool has_format, struct err *err)
{
	struct slice path, format = { 0 };
	struct err why = { 0 };

	if (!call_ulid(c, &ask.id))
		return true;
	if (!query_one(c->req->query, "path", c->mem, &path, &why) ||
	    (has_format && !query_one(c->req->query, "format", c->mem, &format, &why)) ||
	    !download_ask_set(&ask, path, format, c->mem, &why))
		return reply_error(c, API_INVALID, why.text);
	if (has_format &&
	    (!read_walk_options(c, &ask.part, &why) || !read_car_options(c, &ask.part, &why)))
		return reply_error(c, API_INVALID, why.text);
	return download_reply(c, &ask, err);
}

bool v1_pin_content(struct call *c, struct err *err)
{
	return download(c, (struct download_ask){ .part.format = DOWNLOAD_FILE }, true, err);
}

bool v1_pin_stat(struct call *c, struct err *err)
{
	return download(c, (struct download_ask){ .stat = STAT_NODE }, false, err);
}

bool v1_pin_entries(struct call *c, struct err *err)
{
	return download(c, (struct download_ask){ .part.format = DOWNLOAD_ENTRIES }, false, err);
}

bool v1_pin_missing(struct call *c, struct err *err)
{
	struct download_ask ask = { .path = SLICE_LIT(""), .stat = STAT_MISSING };

	return !call_ulid(c, &ask.id) || download_reply(c, &ask, err);
}

bool v1_pin_contains(struct call *c, struct err *err)
{
	struct download_ask ask = { .path = SLICE_LIT(""), .stat = STAT_CONTAINS };

	struct slice cid;

	if (!query_one(c->req->query, "cid", c->mem, &cid, err))
		return false;
	if (!cid_parse(cid, &ask.wanted, NULL, err))
		return err_wrap(err, "cid");
	return !call_ulid(c, &ask.id) || download_reply(c, &ask, err);
}

/* ---- links ---- */

struct link { /* what its token holds beside its creator */
	struct slice owner, id, path, format;
	int64_t created_at, expires_at;
};

#define AT(member) .offset = offsetof(struct link, member)

static const struct json_field link_fields[] = {
	{ "owner", JSON_STR, AT(owner), .required = true },
	{ "id", JSON_STR, AT(id), .required = true },
	{ "path", JSON_STR, AT(path) },
	{ "format", JSON_STR, AT(format) },
	{ "created", JSON_INT, AT(created_at), .min = 0, .max = INT64_MAX },
	{ "expires", JSON_INT, AT(expires_at), .min = 0, .max = INT64_MAX },
};

static const char *text_of(struct slice text, struct arena *mem)
{
	return (const char *)arena_copy(mem, text).ptr;
}

static json_t *encode_link(const struct link *link, struct arena *mem)
{
	return json_pack("{ss ss ss ss sI sI}", "owner", text_of(link->owner, mem), "id",
			 text_of(link->id, mem), "path", text_of(link->path, mem), "format",
			 text_of(link->format, mem), "created", (json_int_t)link->created_at,
			 "expires", (json_int_t)link->expires_at);
}

struct link_input {
	struct slice path, format, ttl;
};

static bool plan_link(struct call *c, const struct link_input *in, struct link *out,
		      struct err *err)
{
	const int64_t now = clock_wall_us(c->api->options.clock);
	struct download_ask ask = { 0 };
	int64_t ttl_us = LINK_US;

	if (!download_ask_set(&ask, in->path, in->format, c->mem, err) ||
	    (in->ttl.ptr && !v1_read_duration(in->ttl, "ttl", &ttl_us, err)))
		return false;
	if (ttl_us <= 0 || ttl_us > DOWNLOAD_LINK_MAX_US)
		return err_set(err, ERR_INVALID, "ttl must be above 0 and at most 1h");
	*out = (struct link){ c->owner, c->params[0], ask.path, in->format, now, now + ttl_us };
	if (c->who.expires_at > 0 && c->who.expires_at < out->expires_at)
		out->expires_at = c->who.expires_at;
	return true;
}

bool v1_create_download_link(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "path", JSON_STR, .offset = offsetof(struct link_input, path) },
		{ "format", JSON_STR, .offset = offsetof(struct link_input, format) },
		{ "ttl", JSON_STR, .offset = offsetof(struct link_input, ttl) },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	CLEANUP(json_decref) json_t *claims = NULL;
	struct json_writer w = reply_writer(c);
	struct link_input in = { 0 };
	struct session_origin origin;
	const struct owner_pin *pin;
	struct err why = { 0 };
	struct link link;
	struct ulid id;

	if (!call_ulid(c, &id) || !body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	if (!plan_link(c, &in, &link, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!store_find(c->api->options.store, c->owner, id, c->mem, &pin, err) ||
	    !call_origin(c, &origin, err))
		return false;
	if (!pin)
		return reply_missing(c, "pin");
	claims = encode_link(&link, c->mem);
	reply_no_store(c);
	json_begin_object(&w);
	json_key_cstr(&w, "path",
		      arena_printf(c->mem, "/v1/downloads/%s",
				   session_seal(c->api->options.access, DOWNLOAD_LINK_PURPOSE,
						&c->who, &origin, claims, c->mem)));
	json_key_time(&w, "expires", link.expires_at);
	json_end_object(&w);
	return reply_json(c, 201);
}

static bool refuse_link(struct call *c)
{
	c->decision =
		(struct decision){ VERDICT_DENIED, "this link is invalid, expired or revoked" };
	return reply_error(c, API_NOT_FOUND, c->decision.why);
}

/* The creator must still be allowed to read the pin, and from this address. */
static bool follow_link(struct call *c, struct err *err)
{
	const int64_t now = clock_wall_us(c->api->options.clock);
	struct download_ask ask = { .by_link = true };
	CLEANUP(json_decref) json_t *claims = NULL;
	struct authentication auth;
	struct link link = { 0 };
	uint64_t given;
	bool go;

	if (!session_unseal(c->api->options.access, DOWNLOAD_LINK_PURPOSE, c->params[0], 0, c->mem,
			    &auth, &claims, err) ||
	    (claims && !json_fields(claims, "", link_fields, ARRAY_LEN(link_fields),
				    JSON_UNKNOWN_REFUSED, &link, &given, err)))
		return false;
	/* A link that a wrong clock has dated ahead must not last until then. */
	if (auth.refused || now >= link.expires_at || now < link.created_at - LINK_SKEW_US)
		return refuse_link(c);
	c->who = auth.who;
	c->owner = arena_copy(c->mem, link.owner);
	if (!ulid_parse(link.id, &ask.id, err) ||
	    !download_ask_set(&ask, link.path, link.format, c->mem, err) ||
	    !call_authorize(c, ACTION_PINS_READ, c->owner, &go, err))
		return false;
	c->id = ask.id;
	c->target = arena_printf(c->mem, "download link of %.*s", SLICE_FMT(link.id));
	if (go && !call_within_rate(c, &go, err))
		return false;
	return !go || download_reply(c, &ask, err);
}

/* It is audited as a read, and never with its token. */
bool v1_download(struct call *c, struct err *err)
{
	c->target = "download link";
	if (!follow_link(c, err))
		reply_fault(c, err);
	call_audit_failure(c, slice_str(c->target), c->refused ? c->refused : "ok");
	return true;
}
