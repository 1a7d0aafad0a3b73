/* build_check_test.h -- keeps built blocks and reads them back with walk.h, for the builder's test and fuzz target. */
#pragma once

#include <assert.h>

#include "base/arena.h"
#include "base/map.h"
#include "dag/block_hash.h"
#include "dag/build.h"
#include "dag/walk.h"

struct kept_blocks {
	struct arena *mem;
	struct map by_cid; /* of struct slice */
};

/* For builder.block. */
static inline void keep_block(void *ctx, const struct built *built, struct slice bytes)
{
	const struct cid cid = built_cid(built);
	struct kept_blocks *kept = ctx;

	assert(block_matches(&cid, bytes));
	*(struct slice *)map_ensure(&kept->by_cid, built_slice(built), sizeof(bytes)) =
		arena_copy(kept->mem, bytes);
}

/* A block that must have been kept. */
static inline struct slice kept_block(const struct kept_blocks *kept, const struct cid *cid)
{
	const struct slice *block = map_get(&kept->by_cid, cid_slice(cid));

	assert(block);
	return *block;
}

/* The CID at a path that must exist. */
static inline struct cid kept_lookup(const struct kept_blocks *kept, struct cid at,
				     struct slice path)
{
	while (path.len > 0) {
		const struct slice name = slice_cut(&path, '/');
		enum unixfs_found found = UNIXFS_IN_SHARD;
		struct unixfs_node node;
		unsigned bits = 0;
		struct err err;

		while (found == UNIXFS_IN_SHARD &&
		       unixfs_decode(&at, kept_block(kept, &at), &node, &err))
			found = unixfs_find(&node, name, &bits, &at);
		assert(found == UNIXFS_FOUND);
	}
	return at;
}

/* Appends the bytes of all files below `root`, and gives the size of its blocks. */
static inline uint64_t kept_read(const struct kept_blocks *kept, struct cid root, struct buf *out)
{
	CLEANUP(walk_free) struct walk *walk = walk_new(&(struct walk_options){ .root = root });
	uint64_t size = 0;

	for (const struct walk_step *step = walk_step(walk); step->kind != WALK_END;) {
		assert(step->kind != WALK_BROKEN && step->kind != WALK_REFUSED);
		if (step->kind == WALK_DATA)
			buf_add_slice(out, step->data);
		if (step->kind != WALK_WANT) {
			walk_next(walk);
			continue;
		}
		size += kept_block(kept, &step->cid).len;
		walk_give(walk, kept_block(kept, &step->cid));
	}
	return size;
}
