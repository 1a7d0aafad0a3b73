/* Applies the deny list to what a node's gateway has resolved. */
#include "role/api/ipfs_gateway/serving.h"
#include "service/deny.h"

bool screen_cid(struct serving *s, const struct cid *cid, bool *denied, struct err *err)
{
	const struct deny *entry;

	if (!deny_find(s->api->options.store, cid, s->req->mem, &entry, err))
		return false;
	*denied |= entry != NULL;
	reply_cache_note_cid(s, cid, entry != NULL);
	return true;
}

static bool note_denied_at(struct serving *s, const char *suffix, bool *denied, struct err *err)
{
	struct arena *mem = s->req->mem;
	const char *path = arena_printf(mem, "%.*s%s", SLICE_FMT(s->target.dag_path), suffix);
	struct cid cid;

	return forward_resolve(&s->forward, s->request.root, slice_str(path), mem, &cid, err) &&
	       (cid.len == 0 || screen_cid(s, &cid, denied, err));
}

static bool note_denied_path(struct serving *s, bool *denied, struct err *err)
{
	const struct slice *roots;
	struct slice rest, text;
	struct cid cid;

	if (!forward_roots(&s->forward, &s->request, s->req->mem, &roots, err))
		return false;
	if (!roots)
		return note_denied_at(s, "", denied, err);
	for (rest = *roots; http_list_next(&rest, &text);)
		if (!cid_parse(text, &cid, NULL, err) || !screen_cid(s, &cid, denied, err))
			return false;
	return true;
}

bool screen_reply(struct serving *s, enum screening *out, struct err *err)
{
	struct store *store = s->api->options.store;
	struct forward *f = &s->forward;
	enum reply_form form;
	bool used, denied = false;

	*out = SCREEN_PASSED;
	if (!store_deny_list_used(store, &used, err))
		return false;
	if (!used || (f->head.status / 100 != 2 && f->head.status != 304))
		return true;
	form = gateway_reply_form(&f->head);
	if (!note_denied_path(s, &denied, err) ||
	    (form == REPLY_MAY_BE_INDEX && !note_denied_at(s, "/index.html", &denied, err)) ||
	    (form == REPLY_CAR && !car_screen_start(&s->screen, store, err)) ||
	    (f->end && !car_screen_check(&s->screen, &f->body, err) && !s->screen.denied))
		return false;
	if (denied || s->screen.denied)
		*out = SCREEN_DENIED;
	else if (form == REPLY_TAR)
		*out = SCREEN_IMPOSSIBLE;
	return true;
}
