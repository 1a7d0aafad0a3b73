/* Where in an owner's pins the CIDs are that the IPFS proxy has returned from add and ls.  Kubo's clients read them next. */
#include <assert.h>

#include "content/dag_path.h"
#include "content/fair_cache.h"
#include "role/api/download_reply.h"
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

/* ---- the reply of ls ---- */

/* The reply is one line of any length, so its entries are decoded one by one.  No JSON string can contain this. */
#define ENTRY_START "{\"Name\":"

struct listing {
	struct call *c;
	struct slice directory;
	char rest
		[2 *
		 DAG_PATH_MAX]; /* the end of the last piece, which may have the start of an entry */
	size_t rest_len;
};

static void note_entries(void *listing, struct slice piece)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct listing *l = listing;
	const char *start, *at, *end;

	if (piece.len == 0)
		return;
	buf_add(&text, l->rest, l->rest_len);
	buf_add_slice(&text, piece);
	assert(text.ptr);
	at = (const char *)text.ptr;
	end = at + text.len;
	while ((start = memmem(at, (size_t)(end - at), ENTRY_START, strlen(ENTRY_START)))) {
		json_auto_t *entry = json_loadb(
			start, (size_t)(end - start),
			JSON_DISABLE_EOF_CHECK | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);

		if (!entry)
			break;
		proxy_path_note(l->c, json_slice(json_object_get(entry, "Hash")), l->directory,
				json_slice(json_object_get(entry, "Name")));
		at = start + 1;
	}
	l->rest_len = (size_t)(end - at) < sizeof(l->rest) ? (size_t)(end - at) : sizeof(l->rest);
	memcpy(l->rest, end - l->rest_len, l->rest_len);
}

void proxy_paths_watch_listing(struct call *c, struct download_ask *ask)
{
	struct listing *listing = arena_new_of(c->mem, struct listing);

	listing->c = c;
	listing->directory =
		slice_str(arena_printf(c->mem, "%s%.*s", c->target, SLICE_FMT(ask->path)));
	ask->see_piece = note_entries;
	ask->see_ctx = listing;
}
