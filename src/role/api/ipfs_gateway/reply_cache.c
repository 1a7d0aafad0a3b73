/*
 * The gateway's cache of replies.
 *
 * Its key is the request as a node would get it, which names a CID, so an entry never becomes stale.  It is asked only after the
 * checks of the pin, and an entry lists the CIDs that the deny list was applied to, so that each hit repeats that.
 *
 * An entry is the body, the head as text, those CIDs, and a struct trailer.
 */
#include <assert.h>

#include "content/fair_cache.h"
#include "role/api/ipfs_gateway/serving.h"

#define BODY_MAX ((size_t)512 << 10)

struct trailer {
	size_t body_len, n_cids;
};

static bool may_use_cache(const struct serving *s)
{
	if (s->api->options.gateway.cache_bytes == 0 || s->unpinned)
		return false;
	return s->form.format == FORMAT_WEB && !s->request.head;
}

/* An entry from before the deny list was in use has no CIDs. */
static struct slice key_of(const struct serving *s, bool is_screened)
{
	const struct forward_request *r = &s->request;

	return slice_str(arena_printf(s->req->mem, "%d%d%d %s %.*s%.*s", is_screened,
				      s->target.is_published, gateway_target_has_origin(&s->target),
				      r->root, SLICE_FMT(r->path), SLICE_FMT(r->headers)));
}

static void take_last(struct buf *entry, void *out, size_t len)
{
	assert(len <= entry->len);
	entry->len -= len;
	memcpy(out, entry->ptr + entry->len, len);
}

/* An entry with a denied CID is a miss, because a denied _redirects changes the reply without refusing it. */
bool reply_cache_find(struct serving *s, bool *found, struct err *err)
{
	CLEANUP(buf_free) struct buf entry = { 0 };
	bool is_screened, denied = false;
	struct trailer trailer;
	struct slice key;

	*found = false;
	if (!may_use_cache(s))
		return true;
	if (!store_deny_list_used(s->api->options.store, &is_screened, err))
		return false;
	key = key_of(s, is_screened);
	if (!fair_cache_get(s->api->gateway_replies, key, &entry)) {
		s->caching.key = key;
		return true;
	}
	take_last(&entry, &trailer, sizeof(trailer));
	for (size_t i = 0; i < trailer.n_cids; i++) {
		struct cid cid;

		take_last(&entry, &cid, sizeof(cid));
		if (!screen_cid(s, &cid, &denied, err))
			return false;
	}
	if (denied)
		return true;
	if (!gateway_head_parse(SLICE_OF(entry.ptr + trailer.body_len,
					 entry.len - trailer.body_len),
				s->req->mem, &s->head, err))
		return false;
	entry.len = trailer.body_len;
	kubo_bytes_move(&s->body, &entry);
	*found = s->end = true;
	return true;
}

void reply_cache_note_cid(struct serving *s, const struct cid *cid, bool denied)
{
	if (denied)
		reply_cache_close(s);
	else if (s->caching.key.len > 0 && !cid_eq(cid, &s->root))
		buf_add(&s->caching.cids, cid, sizeof(*cid));
}

static bool is_worth_keeping(const struct serving *s)
{
	const struct gateway_head *head = &s->head;

	if (s->status != 0 && s->status != 200)
		return false;
	if (head->status == 304)
		return true;
	return head->status == 200 && head->sized && head->length <= BODY_MAX;
}

static void store_entry(struct serving *s)
{
	struct reply_caching *c = &s->caching;
	const struct trailer trailer = { .body_len = c->entry.len,
					 .n_cids = c->cids.len / sizeof(struct cid) };

	gateway_head_write(&s->head, &c->entry);
	buf_add_slice(&c->entry, buf_slice(&c->cids));
	buf_add(&c->entry, &trailer, sizeof(trailer));
	fair_cache_put(s->api->gateway_replies, s->relay.payer, c->key, buf_slice(&c->entry));
}

void reply_cache_feed(struct serving *s, struct slice piece)
{
	const struct gateway_head *head = &s->head;

	if (s->caching.key.len == 0)
		return;
	if (is_worth_keeping(s)) {
		buf_add_slice(&s->caching.entry, piece);
		if (head->status == 200 && s->caching.entry.len < head->length)
			return;
		store_entry(s);
	}
	reply_cache_close(s);
}

void reply_cache_close(struct serving *s)
{
	s->caching.key.len = 0;
	buf_free(&s->caching.entry);
	buf_free(&s->caching.cids);
}
