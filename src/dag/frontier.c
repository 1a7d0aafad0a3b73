#include "dag/frontier.h"

#include <assert.h>
#include <openssl/sha.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/map.h"
#include "dag/block_links.h"

#define ANCESTORS_DEPTH 32 /* above a block; the first FRONTIER_MAX are remembered */

struct ancestor {
	struct ancestor *parent;
	bool is_taken;
	struct cid cid;
};

struct key {
	uint8_t bytes[SHA256_DIGEST_LENGTH];
};

struct wanted {
	LIST_ENTRY(wanted) link; /* unless it was skipped */
	struct ancestor *parent;
	bool is_skipped;
	struct cid cid;
};

struct frontier {
	uint64_t salt;
	bool only_root, has_overflowed;
	struct map wanted, accepted; /* by struct key */
	LIST_HEAD(, wanted) order;
	struct wanted *previous; /* the last link that the current block has added */
	struct ancestor current; /* that block; its CID is empty before the root */
	struct arena *ancestors;
	size_t n_ancestors;
};

static struct key key_of(const struct frontier *f, const struct cid *cid)
{
	const struct cid v1 = cid_as_v1(cid);
	uint8_t input[sizeof(f->salt) + CID_MAX];
	struct key key;

	memcpy(mempcpy(input, &f->salt, sizeof(f->salt)), v1.bytes, v1.len);
	SHA256(input, sizeof(f->salt) + v1.len, key.bytes);
	return key;
}

static struct ancestor *remember_current(struct frontier *f)
{
	if (f->current.cid.len == 0 || f->n_ancestors == FRONTIER_MAX)
		return NULL;
	f->n_ancestors++;
	return memcpy(arena_new_of(f->ancestors, struct ancestor), &f->current, sizeof(f->current));
}

static void add_link(void *frontier, const struct cid *cid)
{
	struct frontier *f = frontier;
	const struct key key = key_of(f, cid);
	struct wanted *added;

	if (map_get(&f->accepted, MAP_KEY(key)) || map_get(&f->wanted, MAP_KEY(key)))
		return;
	f->has_overflowed |= f->wanted.n >= FRONTIER_MAX;
	if (f->has_overflowed)
		return;
	added = map_ensure(&f->wanted, MAP_KEY(key), sizeof(*added));
	added->cid = *cid;
	added->parent = f->previous ? f->previous->parent : remember_current(f);
	if (f->previous)
		LIST_INSERT_AFTER(f->previous, added, link);
	else
		LIST_INSERT_HEAD(&f->order, added, link);
	f->previous = added;
}

struct frontier *frontier_new(const struct cid *root, bool only_root, uint64_t salt)
{
	struct frontier *f = xmalloc(sizeof(*f));

	*f = (struct frontier){ .salt = salt, .only_root = only_root, .ancestors = arena_new() };
	add_link(f, root);
	return f;
}

void frontier_free(struct frontier *f)
{
	if (!f)
		return;
	map_free(&f->wanted);
	map_free(&f->accepted);
	arena_free(f->ancestors);
	xfree(f);
}

static struct wanted *find(const struct frontier *f, const struct cid *cid)
{
	const struct key key = key_of(f, cid);

	return map_get(&f->wanted, MAP_KEY(key));
}

bool frontier_wants(const struct frontier *f, const struct cid *cid)
{
	return find(f, cid) != NULL;
}

size_t frontier_size(const struct frontier *f)
{
	return f->wanted.n;
}

bool frontier_next(const struct frontier *f, struct cid *out)
{
	const struct wanted *first = LIST_FIRST(&f->order);

	if (first)
		*out = first->cid;
	return first != NULL;
}

static void unlist(struct wanted *block)
{
	assert(block);
	if (!block->is_skipped)
		LIST_REMOVE(block, link);
	block->is_skipped = true;
}

void frontier_skip(struct frontier *f, const struct cid *cid)
{
	unlist(find(f, cid));
}

bool frontier_take_ancestor(struct frontier *f, const struct cid *cid, struct cid *out)
{
	const struct wanted *block = find(f, cid);
	struct ancestor *above = block ? block->parent : NULL, *highest = NULL;

	for (int depth = 0; above && depth < ANCESTORS_DEPTH; depth++, above = above->parent)
		if (!above->is_taken)
			highest = above;
	if (!highest)
		return false;
	highest->is_taken = true;
	*out = highest->cid;
	return true;
}

bool frontier_accept(struct frontier *f, const struct cid *cid, struct slice block, struct err *err)
{
	struct wanted *wanted = find(f, cid);
	char text[CID_TEXT_MAX];

	unlist(wanted);
	f->current = (struct ancestor){ .parent = wanted->parent, .cid = wanted->cid };
	if (f->accepted.n >= FRONTIER_MAX)
		map_remove(&f->accepted, map_first(&f->accepted));
	(void)map_ensure(&f->accepted, map_key(wanted), 1);
	map_remove(&f->wanted, wanted);
	f->previous = NULL;
	if (!f->only_root && !block_links(cid, block, add_link, f)) {
		cid_text(cid, 0, text);
		return err_set(err, ERR_INVALID, "block %s is malformed", text);
	}
	return !f->has_overflowed ||
	       err_set(err, ERR_TOO_MUCH, "over %d blocks are missing at once", FRONTIER_MAX);
}
