/*
 * build.h -- the settings and the single blocks of a UnixFS DAG that Pinfold builds.  Pure.
 *
 * build_file.h, build_directory.h and build_tree.h give the same blocks as `add` of Kubo 0.43, with chunks of
 * a fixed size, the balanced layout and SHA-256.
 */
#pragma once

#include "base/buf.h"
#include "model/cid.h"

#define BUILD_CHUNK_MAX       (UINT32_C(1) << 20)
#define BUILD_FILE_LINKS_MAX  16384 /* so that their block stays below 1 MiB */
#define BUILD_SHARD_BYTES_MAX (UINT32_C(4) << 20)
#define BUILD_FANOUT_MIN      8
#define BUILD_FANOUT_MAX      1024

enum size_estimate {                 /* what counts towards `shard_bytes` */
		     ESTIMATE_LINKS, /* names and CIDs */
		     ESTIMATE_BLOCK,
		     ESTIMATE_DISABLED,
};

struct build_options {
	uint32_t cid_version;
	bool raw_leaves;
	uint32_t chunk_bytes;
	uint32_t file_links;      /* in one block */
	uint32_t directory_links; /* a directory with more is sharded; 0: no limit */
	uint32_t shard_bytes;     /* and so is a larger one */
	enum size_estimate estimate;
	uint32_t fanout; /* of a shard */
};

/* Whether the builder takes these options. */
bool build_options_are_valid(const struct build_options *o);

/* Whether all members are equal. */
bool build_options_eq(const struct build_options *a, const struct build_options *b);

/* A finished DAG.  It is much smaller than a struct cid, because a tree keeps one for each file. */
struct built {
	uint64_t dag_size; /* of its blocks, with each repetition */
	uint8_t cid[36];
	uint8_t cid_len;
};

/* The binary CID, which points into *b. */
static inline struct slice built_slice(const struct built *b)
{
	return SLICE_OF(b->cid, b->cid_len);
}

/* The CID of its root. */
struct cid built_cid(const struct built *b);

struct builder {
	struct build_options options;
	/* Takes each block, after the blocks that it links to.  May be NULL. */
	void (*block)(void *ctx, const struct built *built, struct slice bytes);
	void *ctx;
	struct buf scratch; /* the caller frees it */
};

/* The block of one chunk, which points into `data` or the builder. */
struct slice build_leaf_bytes(struct builder *b, struct slice data);

/* Builds the block of one chunk. */
struct built build_leaf(struct builder *b, struct slice data);

/* Builds a symbolic link. */
struct built build_symlink(struct builder *b, struct slice target);

/* ---- a block with links ---- */

struct build_node { /* zeroed at first */
	struct buf bytes;
	uint64_t below; /* the sum of its links' sizes */
};

/* The bytes that a link adds to a block. */
size_t build_link_size(size_t name_len, const struct built *target);

/* Appends a link whose name is `prefix` followed by `name`. */
void build_node_link(struct build_node *node, struct slice prefix, struct slice name,
		     const struct built *target);

/* Builds the block with that UnixFS message, and leaves *node zeroed. */
struct built build_node_finish(struct builder *b, struct build_node *node, struct slice message);
