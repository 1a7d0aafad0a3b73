/* The IPFS Pinning Service API 1.0.0: what is asked; pin_changes.c has what is changed. */
#include "role/api/pin_reply.h"
#include "role/api/query.h"

#define SEARCHES_MAX 50 /* of PIN_SCAN_BUDGET rows each, for one page: ten million rows */

/* By request id, or by CID: the owner's newest request for it. */
static bool find(struct call *c, const struct owner_pin **out, struct err *err)
{
	struct store *store = c->api->options.store;
	struct err ignored;
	struct ulid id;
	struct cid cid;

	*out = NULL;
	if (ulid_parse(c->params[0], &id, &ignored))
		return store_find(store, c->owner, id, c->mem, out, err);
	return !cid_parse(c->params[0], &cid, NULL, &ignored) ||
	       store_find_cid(store, c->owner, cid_slice(&cid), c->mem, out, err);
}

bool psa_get(struct call *c, struct err *err)
{
	struct pin_reply reply = { .call = c };
	const struct owner_pin *row;

	if (!find(c, &row, err) || !pin_reply_delegates(c, &reply.extra, err))
		return false;
	if (!row)
		return reply_error(c, API_NOT_FOUND, "");
	if (row->status != STATUS_PINNED && !pin_reply_look(c, row, &reply.extra, err))
		return false;
	pin_reply_write(&reply, row);
	return reply_json(c, 200);
}

/* Replies with the page, or tells in *fit how many of its rows are enough for one. */
static bool reply_page(struct call *c, const struct query *q, const struct pin_page *page,
		       const struct pin_extra *extra, size_t *fit, struct err *err)
{
	struct json_writer w = reply_writer(c);
	size_t n;

	if (!psa_count(c, q, page, &n, err))
		return false;
	json_begin_object(&w);
	json_key_u64(&w, "count", n);
	json_key(&w, "results");
	json_begin_array(&w);
	for (*fit = 0; *fit < page->n; ++*fit) {
		psa_write_status(&w, &page->rows[*fit], extra);
		if (c->res->body.len > PAGE_BYTES && *fit > 0) {
			c->res->body.len = 0;
			return true;
		}
	}
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

/* Are the rows only passed over by their status?  Then the client has asked for nothing out of the
 * way: plain GET /pins is for what is pinned, and all that was made of late may be queued. */
static bool by_status_alone(const struct pin_filter *f)
{
	return f->meta.n == 0 &&
	       (!f->name.ptr || f->match == MATCH_EXACT || f->match == MATCH_IEXACT);
}

/* One page.  Where a search ends with nothing found, the next one goes on behind it. */
static bool search(struct call *c, const struct query *q, size_t limit, struct pin_page *page,
		   struct err *err)
{
	const struct api_options *o = &c->api->options;
	unsigned left = by_status_alone(&q->filter) ? SEARCHES_MAX : 1;
	int64_t until = clock_mono_us(o->clock) + o->search_us;
	bool alone = false, ok;

	*page = (struct pin_page){ .cut = true };
	do {
		ok = store_list_by_time(o->store, c->owner, &q->filter, page->next, limit, c->mem,
					page, err);
	} while (ok && page->cut && page->n == 0 && --left > 0 && psa_may_search(c, until, &alone));
	if (alone)
		search_slot_release(&c->api->searches, c->owner);
	return ok;
}

/* Who asked for statuses alone has asked for nothing wrong. */
static bool reply_not_found_yet(struct call *c, const struct pin_filter *filter)
{
	if (!by_status_alone(filter))
		return reply_error(c, API_TOO_BROAD, "");
	return reply_error(
		c, API_UNAVAILABLE,
		"none of the newest pins has the requested status, and the search of older pins "
		"was stopped early, by its time limit or by other searches. Retry later, ask for "
		"more statuses (status=queued,pinning,pinned,failed), skip ahead with before, or "
		"page through GET /v1/pins");
}

/* A page that is too long is read again with the limit that suits it, so that it ends as every
 * other does: between two milliseconds, and its count tells that there is more. */
bool psa_list(struct call *c, struct err *err)
{
	struct pin_extra extra = { .view = NULL };
	struct err why = { 0 };
	struct pin_page page;
	struct query q;

	if (!query_read(c->req->query, QUERY_PSA, c->mem, &q, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!pin_reply_delegates(c, &extra, err))
		return false;
	for (size_t limit = (size_t)q.limit, fit;; limit = fit) {
		if (!search(c, &q, limit, &page, err))
			return false;
		if (page.cut && page.n == 0)
			return reply_not_found_yet(c, &q.filter);
		if (!reply_page(c, &q, &page, &extra, &fit, err))
			return false;
		if (fit == page.n)
			return true;
	}
}
