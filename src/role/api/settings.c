#include "role/api/settings.h"

#include "model/excerpt.h"
#include "model/time_text.h"
#include "model/utf8.h"

#define OVERLAP_MAX_US (30 * US_PER_DAY)

bool page_read(struct call *c, struct query *q)
{
	struct err why = { 0 };

	return query_read(c->req->query, QUERY_PAGE, c->mem, q, &why) ||
	       (reply_error(c, API_INVALID, why.text), false);
}

bool v1_read_flag(struct call *c, const char *name, bool *out)
{
	struct slice text;
	struct err why;

	if (!query_one(c->req->query, name, c->mem, &text, &why))
		return reply_error(c, API_INVALID, why.text), false;
	if (text.ptr && !slice_eq_str(text, "true") && !slice_eq_str(text, "false"))
		return reply_error(c, API_INVALID,
				   arena_printf(c->mem, "the parameter '%s' must be true or false.",
						name)),
		       false;
	*out = slice_eq_str(text, "true");
	return true;
}

bool all_owners_allowed(struct call *c, const struct query *q)
{
	struct err err;
	bool go = true;

	if (q->all_owners)
		c->target_owner = ALL_OWNERS;
	if (q->all_owners && !call_authorize(c, c->route->action, ALL_OWNERS, &go, &err))
		return reply_fault(c, &err), false;
	if (!go)
		return false;
	if (q->all_owners && http_header_get(c->req, "Pinfold-Owner"))
		return reply_error(c, API_INVALID,
				   "Pinfold-Owner cannot be combined with all_owners=true"),
		       false;
	return true;
}

bool owner_or_all(struct call *c, struct slice *out)
{
	struct query q = { 0 };
	struct slice text;
	struct err why;

	if (!query_one(c->req->query, "all_owners", c->mem, &text, &why))
		return reply_error(c, API_INVALID, why.text), false;
	q.all_owners = slice_eq_str(text, "true");
	if (text.ptr && !q.all_owners && !slice_eq_str(text, "false"))
		return reply_error(c, API_INVALID, "all_owners must be true or false"), false;
	*out = q.all_owners ? ALL_OWNERS : c->owner;
	return all_owners_allowed(c, &q);
}

bool body_fields(struct call *c, const struct json_field *fields, size_t n, void *out,
		 struct json_doc **doc)
{
	CLEANUP(json_decref) json_t *empty = json_object();
	struct err why;
	uint64_t given;

	if (c->req->body.len > 0 && !(*doc = call_json(c)))
		return false;
	return json_fields(*doc ? json_root(*doc) : empty, "", fields, n, JSON_UNKNOWN_REFUSED, out,
			   &given, &why) ||
	       (reply_error(c, API_INVALID, why.text), false);
}

static int add_dumped(const char *text, size_t len, void *out)
{
	buf_add(out, text, len);
	return 0;
}

bool reply_value(struct call *c, const json_t *value)
{
	json_dump_callback(value, add_dumped, &c->res->body, JSON_COMPACT);
	return reply_json(c, 200);
}

void reply_no_store(struct call *c)
{
	http_response_header(c->res, "Cache-Control", SLICE_LIT("no-store"));
}

bool expiry_read(struct slice ttl, bool has_ttl, struct slice expires, bool has_expires,
		 int64_t now_us, int64_t *out, struct err *err)
{
	int64_t us;

	*out = 0;
	if (has_ttl && has_expires)
		return err_set(err, ERR_INVALID, "set either ttl or expires, not both");
	if (has_ttl) {
		if (!v1_read_duration(ttl, "ttl", &us, err))
			return false;
		if (us == 0 || us > 36600 * US_PER_DAY)
			return err_set(err, ERR_INVALID, "ttl must be from 1us to 36600d");
		*out = now_us + us;
	}
	if (has_expires && expires.ptr) {
		if (!time_text_parse(expires, out, err))
			return err_wrap(err, "expires");
		if (*out <= now_us)
			return err_set(err, ERR_INVALID,
				       "expires is in the past; it must be in the future");
	}
	return true;
}

bool word_check(struct slice word, const char *name, struct err *err)
{
	if (!utf8_check(word, NULL, err))
		return err_wrap(err, "%s", name);
	if (word.len > PIN_TAG_MAX)
		return err_set(err, ERR_INVALID, "%s has %zu bytes; at most %d are allowed", name,
			       word.len, PIN_TAG_MAX);
	for (size_t i = 0; i < word.len; i++) {
		if (word.ptr[i] < 0x20 || word.ptr[i] == 0x7f || word.ptr[i] == ',')
			return err_set(err, ERR_INVALID,
				       "%s is \"%s\"; commas and control characters are not "
				       "allowed",
				       name, excerpt(word).text);
	}
	return true;
}

bool overlap_read(struct call *c, int64_t *us)
{
	static const struct json_field fields[] = { { "overlap", JSON_STR } };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct slice overlap = { NULL, 0 };
	struct err why = { 0 };
	uint64_t given;

	*us = KEYS_OVERLAP_US;
	if (c->req->body.len == 0)
		return true;
	if (!(doc = call_json(c)))
		return false;
	if (!json_fields(json_root(doc), "", fields, 1, JSON_UNKNOWN_REFUSED, &overlap, &given,
			 &why) ||
	    (given && !v1_read_duration(overlap, "overlap", us, &why)))
		return reply_error(c, API_INVALID, why.text), false;
	if (*us > OVERLAP_MAX_US)
		return reply_error(c, API_INVALID, "overlap is too long; at most 30d are allowed"),
		       false;
	return true;
}
