/* Applies the deny list to the path of a request. */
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

bool screen_found(struct serving *s, bool *denied, struct err *err)
{
	const struct found *found = &s->found;

	for (size_t i = 1; i < found->n_segments; i++) /* the first is the root */
		if (!screen_cid(s, &found->segments[i], denied, err))
			return false;
	return found->index.type == DAG_ABSENT || screen_cid(s, &found->index.cid, denied, err);
}
