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
	int64_t mtime;       /* in seconds; 0: it has none */
};

struct dag_trail {           /* of struct cid */
	struct buf segments; /* where the path stands at its root and after each segment */
	struct buf blocks;   /* that were read, also the shards between two segments */
};

/* Looks up a path of dag_path_clean(), and appends its way to `trail` unless that is NULL.  Kubo resolves the parts that
 * are not in DAG-PB blocks. */
bool dag_lookup(struct block_source *source, const struct cid *root, struct slice path,
		struct dag_node *out, struct dag_trail *trail, struct err *err) MUST_CHECK;

#define FILE_START_BYTES 4096 /* Kubo looks at no more to find a file's type */

/* Appends up to `max` bytes from the start of a file. */
bool dag_read_start(struct block_source *source, const struct dag_node *file, uint64_t max,
		    struct buf *out, struct err *err) MUST_CHECK;
