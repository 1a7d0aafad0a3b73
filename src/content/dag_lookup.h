/* dag_lookup.h -- finds a path in a pin.  Every block on the way passes the checks of block_source.h. */
#pragma once

#include "content/block_source.h"
#include "dag/unixfs.h"

enum dag_type { DAG_ABSENT, DAG_FILE, DAG_DIRECTORY, DAG_SYMLINK, DAG_BLOCK /* not UnixFS */ };

/* "file", "directory" and so on. */
const char *dag_type_name(enum dag_type type);

/* The type of a UnixFS node. */
enum dag_type dag_type_of(enum unixfs_kind kind);

struct dag_node {
	enum dag_type type;
	struct cid cid;
	uint64_t size;       /* of a file's data, of a link's target, or of a DAG_BLOCK */
	uint64_t block_size; /* of its first block */
};

/* Looks up a path of dag_path_clean().  Kubo resolves the parts that are not in DAG-PB blocks. */
bool dag_lookup(struct block_source *source, const struct cid *root, struct slice path,
		struct dag_node *out, struct err *err) MUST_CHECK;
