/* Where in an owner's pins the CIDs are that the IPFS proxy has returned from add and ls.  Kubo's clients read them next. */
#include "content/fair_cache.h"
#include "role/api/ipfs_cluster/proxy.h"

static void add_key(struct buf *key, const struct call *c, const struct cid *cid)
{
	const struct cid v1 = cid_as_v1(cid);

	buf_printf(key, "%.*s ", SLICE_FMT(c->owner));
	buf_add_slice(key, cid_slice(&v1));
}

void proxy_path_note(const struct call *c, struct slice cid_text, struct slice parent,
		     struct slice name)
{
	CLEANUP(buf_free) struct buf path = { 0 };
	CLEANUP(buf_free) struct buf key = { 0 };
	struct err ignored;
	struct cid cid;

	if (name.len == 0 || !cid_parse(cid_text, &cid, NULL, &ignored))
		return;
	add_key(&key, c, &cid);
	buf_printf(&path, "%.*s/%.*s", SLICE_FMT(parent), SLICE_FMT(name));
	fair_cache_put(c->api->proxy_paths, c->owner, buf_slice(&key), buf_slice(&path));
}

struct slice proxy_path_find(const struct call *c, const struct cid *cid)
{
	CLEANUP(buf_free) struct buf path = { 0 };
	CLEANUP(buf_free) struct buf key = { 0 };

	add_key(&key, c, cid);
	(void)fair_cache_get(c->api->proxy_paths, buf_slice(&key), &path);
	return arena_copy(c->mem, buf_slice(&path));
}
