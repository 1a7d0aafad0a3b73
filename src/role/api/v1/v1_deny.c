/* /v1/deny: content that nobody may pin. */
#include "role/api/v1/v1_deny.h"
#include "model/cid.h"
#include "model/utf8.h"
#include "role/api/settings.h"
#include "service/deny.h"

#define REASON_MAX 255 /* bytes */

static const char *key_text(struct arena *mem, struct slice key)
{
	char *text = arena_alloc(mem, DENY_KEY_TEXT_MAX);

	deny_key_text(key, text);
	return text;
}

static void write_members(struct json_writer *w, const struct deny *row, struct arena *mem)
{
	json_key_cstr(w, "digest", key_text(mem, row->digest));
	json_key_str_if(w, "reason", row->reason);
	json_key_time(w, "added", row->added_at);
	if (row->cid.len > 0) /* a key is shown as its name */
		json_key_cid(w, row->cid,
			     row->cid.len > 1 && row->cid.ptr[1] == CODEC_LIBP2P_KEY ? 'k' : 0);
}

bool v1_list_deny(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct err why = { 0 };
	struct deny_key key = { 0 };
	struct deny after;
	const void **rows;
	struct query q;
	size_t n;

	if (!page_read(c, &q))
		return true;
	if (q.cursor.len > 0 && !deny_key_parse(q.cursor, &key, &why))
		return reply_error(c, API_INVALID,
				   "invalid cursor; pass \"next\" of the previous page");
	after = (struct deny){ .digest = deny_key_slice(&key) };
	if (!store_rows(c->api->options.store, TABLE_DENY_LIST, q.cursor.len ? &after : NULL,
			(size_t)q.limit, c->mem, &rows, &n, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "entries");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++) {
		json_begin_object(&w);
		write_members(&w, rows[i], c->mem);
		json_end_object(&w);
	}
	json_end_array(&w);
	if (n == (size_t)q.limit)
		json_key_cstr(&w, "next",
			      key_text(c->mem, ((const struct deny *)rows[n - 1])->digest));
	json_end_object(&w);
	return reply_json(c, 200);
}

struct deny_in {
	struct slice cid, digest, reason;
};

bool v1_read_deny(struct call *c, const json_t *body, struct arena *mem, struct deny *row,
		  struct err *err)
{
	static const struct json_field fields[] = {
		{ "cid", JSON_STR, .offset = offsetof(struct deny_in, cid) },
		{ "digest", JSON_STR, .offset = offsetof(struct deny_in, digest) },
		{ "reason", JSON_STR, .offset = offsetof(struct deny_in, reason) },
	};
	struct deny_in in = { 0 };
	struct deny_key *key = arena_new_of(mem, struct deny_key);
	uint64_t given;
	struct cid *cid = arena_new_of(mem, struct cid);

	if (!json_fields(body, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err))
		return false;
	if (!in.cid.ptr == !in.digest.ptr)
		return err_set(err, ERR_INVALID, "set either cid or digest");
	if (in.cid.ptr) {
		if (!deny_parse_target(in.cid, cid, err))
			return false;
		*key = deny_key_of(cid, DENY_MULTIHASH);
		row->cid = cid_slice(cid);
	} else if (!deny_key_parse(in.digest, key, err)) {
		return false;
	}
	if (in.reason.len > REASON_MAX)
		return err_set(err, ERR_INVALID, "reason has %zu bytes; at most %d are allowed",
			       in.reason.len, REASON_MAX);
	row->digest = deny_key_slice(key);
	row->reason = in.reason;
	row->added_at = clock_wall_us(c->api->options.clock);
	return true;
}

bool v1_add_deny(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct json_writer w = reply_writer(c);
	struct err why = { 0 };
	struct deny row = { .cid = { NULL, 0 } };
	bool added;

	if (!doc)
		return true;
	if (!v1_read_deny(c, json_root(doc), c->mem, &row, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!deny_add(c->api->options.store, &row, c->mem, &added, err))
		return false;
	reply_when_durable(c, store_mark(c->api->options.store));
	order_log(c, "deny add", key_text(c->mem, row.digest), "", "");
	json_begin_object(&w);
	write_members(&w, &row, c->mem);
	v1_write_deny_hits(c, &row, &w);
	json_end_object(&w);
	return reply_json(c, 201);
}

/* A digest names one entry.  A CID names the entries of every kind that forbid it. */
static size_t keys_named(struct slice text, struct deny_key keys[DENY_KINDS])
{
	struct err ignored;
	struct cid cid;

	if (deny_key_parse(text, &keys[0], &ignored))
		return 1;
	if (!deny_parse_target(text, &cid, &ignored))
		return 0;
	for (int kind = 0; kind < DENY_KINDS; kind++)
		keys[kind] = deny_key_of(&cid, (enum deny_kind)kind);
	return DENY_KINDS;
}

bool v1_remove_deny(struct call *c, struct err *err)
{
	struct deny_key keys[DENY_KINDS];
	size_t n = keys_named(c->params[0], keys);
	bool any = false;

	for (size_t i = 0; i < n; i++) {
		bool removed;

		if (!deny_remove(c->api->options.store, deny_key_slice(&keys[i]), c->mem, &removed,
				 err))
			return false;
		if (removed)
			order_log(c, "deny rm", key_text(c->mem, deny_key_slice(&keys[i])), "", "");
		any |= removed;
	}
	if (!any)
		return reply_missing(c, "deny list entry");
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_empty(c, 204);
}
