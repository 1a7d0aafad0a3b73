/*
 * unixfs.h -- reads one block of a UnixFS DAG in place.  Pure.
 *
 * Format: https://specs.ipfs.tech/unixfs/
 */
#pragma once

#include "base/buf.h"
#include "dag/dag_pb.h"

#define UNIXFS_LEAF_MAX ((uint64_t)2 << 20) /* bytes of data in the largest usual block */

enum unixfs_kind { UNIXFS_FILE, UNIXFS_DIRECTORY, UNIXFS_SYMLINK };

struct unixfs_sizes { /* of a file's parts; for unixfs_next_size() */
	struct slice fields, packed;
};

struct unixfs_attributes { /* 0: the block has none */
	unsigned mode;     /* the nine bits of the permissions */
	int64_t mtime;     /* seconds */
};

struct unixfs_node { /* points into its block */
	enum unixfs_kind kind;
	struct unixfs_attributes attributes;
	struct slice data;  /* a file's bytes before its parts, or a link's target */
	uint64_t size;      /* of the file with all its parts, or of the target */
	struct slice links; /* for dag_pb_next_link() */
	size_t n_links;
	struct unixfs_sizes sizes; /* one for each link of a file */
	unsigned slot_bits;        /* of a directory's shard, which has 2^slot_bits slots; else 0 */
};

/* ERR_INVALID unless the block is a consistent file, directory or symbolic link. */
bool unixfs_decode(const struct cid *cid, struct slice block, struct unixfs_node *out,
		   struct err *err) MUST_CHECK;

/* Takes the size of the next part from a copy of `sizes`.  False after the last. */
bool unixfs_next_size(struct unixfs_sizes *sizes, uint64_t *out);

/* Whether `cid` is a file of one block with exactly these bytes, in one of the usual encodings.
 * *block then points into `data` or `scratch`. */
bool unixfs_make_leaf(const struct cid *cid, struct slice data, struct buf *scratch,
		      struct slice *block);

/* The same without the block. */
bool unixfs_is_leaf(const struct cid *cid, struct slice data);

/* Whether the link to a part of `size` bytes claims a DAG that is too small to have further links. */
bool unixfs_claims_leaf(const struct cid *cid, uint64_t size, uint64_t dag_size);

/* ---- sharded directories ---- */

#define UNIXFS_HASH_BITS 64

/* The hash whose bits, from the highest on, choose the slots of a name. */
uint64_t unixfs_name_hash(struct slice name);

/* Removes the slot from the front of a link's name.  An empty rest means a further shard.  False if the
 * name is malformed. */
bool unixfs_take_slot(const struct unixfs_node *shard, struct slice *name, uint32_t *slot);

enum unixfs_found { UNIXFS_ABSENT, UNIXFS_FOUND, UNIXFS_IN_SHARD };

/* Looks a name up in one block of a directory.  *bits_used is 0 for its first block, and is passed on
 * when *out is the shard in which the search continues. */
enum unixfs_found unixfs_find(const struct unixfs_node *directory, struct slice name,
			      unsigned *bits_used, struct cid *out);
