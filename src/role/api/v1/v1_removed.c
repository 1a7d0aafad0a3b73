/* /v1/removed: the pins that have ended, and their restoration. */
#include "model/time_text.h"
#include "role/api/pin_reply.h"
#include "role/api/settings.h"
#include "service/owner_pages.h"
#include "service/pins/pin_restore.h"

/* The time from which records count. */
static int64_t kept_since(const struct call *c)
{
	const int64_t keep_us = c->api->options.keep_removed_us;
	const int64_t now = clock_wall_us(c->api->options.clock);

	return now > keep_us ? now - keep_us : 0;
}

static bool is_off(struct call *c)
{
	return c->api->options.keep_removed_us == 0 &&
	       reply_error(c, API_CONFLICT,
			   "Removed pins are not recorded, because owner.keep_removed is 0s.");
}

static void write_id_if(struct json_writer *w, const char *name, const struct ulid *id)
{
	if (!ulid_is_zero(id))
		json_key_ulid(w, name, id);
}

/* ---- GET /v1/removed ---- */

static void write_removal(struct call *c, struct json_writer *w, const struct removal *r,
			  bool with_owner)
{
	const struct removal_ref ref = { .at_us = r->at_us, .id = r->pin.request_id };

	json_begin_object(w);
	v1_write_content(w, &r->pin);
	if (with_owner)
		json_key_str(w, "owner", r->pin.owner);
	json_key_time(w, "removed", r->at_us);
	json_key_cstr(w, "cause", removal_cause_name(r->cause));
	write_id_if(w, "replaced_by", &r->replaced_by);
	write_id_if(w, "restored_as", &r->restored_as);
	json_key_cstr(w, "ref", removal_ref_text(ref, c->mem));
	json_end_object(w);
}

struct asked {
	struct query q;
	struct ulid id;
	struct removal_query query;
};

static bool read_asked(struct call *c, struct asked *a, struct err *err)
{
	const struct pin_filter *filter = &a->q.filter;
	struct slice id, since;
	int64_t since_us = 0;

	if (!query_read(c->req->query, QUERY_V1, c->mem, &a->q, err) ||
	    !query_one(c->req->query, "id", c->mem, &id, err) ||
	    !query_one(c->req->query, "since", c->mem, &since, err))
		return false;
	if (id.ptr && !ulid_parse(id, &a->id, err))
		return err_wrap(err, "id");
	if (since.ptr && !time_text_parse(since, &since_us, err))
		return err_wrap(err, "since");
	a->query = (struct removal_query){
		.filter = filter,
		.id = id.ptr ? &a->id : NULL,
		.since_us = since_us > kept_since(c) ? since_us : kept_since(c),
		.limit = (size_t)a->q.limit,
	};
	return true;
}

struct listing {
	struct call *c;
	struct json_writer w;
	struct asked asked;
	size_t n;
};

/* An owner_page_fn. */
static bool write_owner(void *ctx, struct slice owner, struct slice *cursor, bool *full,
			struct err *err)
{
	struct listing *l = ctx;
	struct call *c = l->c;
	struct removal_query query = l->asked.query;
	struct removal_page page;
	struct removal_ref after;

	if (cursor->len > 0 && !removal_ref_parse(*cursor, &after))
		return err_set(err, ERR_INVALID,
			       "The cursor is not valid. Use \"next\" from the previous page.");
	query.owner = owner;
	query.after = cursor->len > 0 ? &after : NULL;
	query.limit -= l->n;
	if (!removals_list(c->api->options.store, &query, c->mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++) {
		write_removal(c, &l->w, &page.at[i], l->asked.q.all_owners);
		l->n++;
		if (c->res->body.len < PAGE_BYTES)
			continue;
		page.more = true;
		page.next = (struct removal_ref){ .at_us = page.at[i].at_us,
						  .id = page.at[i].pin.request_id };
		break;
	}
	*cursor = slice_str(page.more ? removal_ref_text(page.next, c->mem) : "");
	*full = l->n == l->asked.query.limit;
	return true;
}

static bool write_page(struct listing *l, struct slice *next, struct err *err)
{
	struct call *c = l->c;
	bool full;

	*next = l->asked.q.cursor;
	if (l->asked.q.all_owners)
		return owner_pages_read(c->api->options.store, *next, write_owner, l, c->mem, next,
					err);
	return write_owner(l, c->owner, next, &full, err);
}

bool v1_list_removed(struct call *c, struct err *err)
{
	struct listing l = { .c = c, .w = reply_writer(c) };
	struct slice next;
	struct err why;

	if (!read_asked(c, &l.asked, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!all_owners_allowed(c, &l.asked.q) || is_off(c))
		return true;
	json_begin_object(&l.w);
	json_key(&l.w, "pins");
	json_begin_array(&l.w);
	if (!write_page(&l, &next, err))
		return false;
	json_end_array(&l.w);
	json_key_str_if(&l.w, "next", next);
	json_end_object(&l.w);
	return reply_json(c, 200);
}

/* ---- POST /v1/removed/restore ---- */

struct order {
	struct slice_list texts;
	struct removal_ref *refs;
	struct restore_expiry expiry;
};

static bool read_order(struct call *c, json_t *body, struct order *out, struct err *err)
{
	CLEANUP(json_decref) json_t *rest = json_copy(body);
	struct pin_ask ask;

	if (!json_is_array(json_object_get(body, "refs")))
		return err_set(err, ERR_INVALID, "refs must be a list of the ref of each pin");
	if (!v1_read_strings(json_object_get(body, "refs"), "refs", PINS_BATCH_MAX, c->mem,
			     &out->texts, err))
		return false;
	out->refs = arena_new_array(c->mem, struct removal_ref, out->texts.n);
	for (size_t i = 0; i < out->texts.n; i++)
		if (!removal_ref_parse(out->texts.at[i], &out->refs[i]))
			return err_set(err, ERR_INVALID,
				       "refs[%zu] is not the ref of a removed pin", i);
	json_object_del(rest, "refs");
	if (!v1_read_pin(rest, V1_PIN_PATCH, c->mem, &ask, err))
		return false;
	if (ask.given & ~(unsigned)SETTING_EXPIRY)
		return err_set(err, ERR_INVALID, "only ttl or expires can be given beside refs");
	out->expiry = (struct restore_expiry){ .given = ask.given != 0,
					       .ttl_us = ask.ttl_us,
					       .expires_at = ask.expires_at };
	return true;
}

static void write_result(struct json_writer *w, struct slice ref, const struct restore_result *r)
{
	const enum pins_outcome outcome = r->result.outcome;

	json_begin_object(w);
	json_key_str(w, "ref", ref);
	if (outcome == PINS_DONE) {
		json_key_cstr(w, "result", r->already ? "exists" : "restored");
		json_key_ulid(w, "id", &r->result.request_id);
	} else {
		json_key_cstr(w, "result", "refused");
		json_key_cstr(w, "code", api_error_code(api_error_outcome(outcome)));
		json_key_cstr(w, "detail", r->result.why);
	}
	json_end_object(w);
}

bool v1_restore_removed(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	const struct pins_call call = call_pins(c);
	struct json_writer w = reply_writer(c);
	struct restore_result *results;
	struct order order = { 0 };
	struct err why;
	uint64_t mark;

	if (!doc)
		return true;
	if (!read_order(c, (json_t *)(uintptr_t)json_root(doc), &order, &why))
		return reply_error(c, API_INVALID, why.text);
	if (is_off(c))
		return true;
	results = arena_new_array(c->mem, struct restore_result, order.texts.n);
	if (!pins_restore(c->api->options.pins, &call, order.refs, order.texts.n, order.expiry,
			  kept_since(c), c->mem, results, &mark, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "results");
	json_begin_array(&w);
	for (size_t i = 0; i < order.texts.n; i++)
		write_result(&w, order.texts.at[i], &results[i]);
	json_end_array(&w);
	json_end_object(&w);
	reply_when_durable(c, mark);
	return reply_json(c, 200);
}
