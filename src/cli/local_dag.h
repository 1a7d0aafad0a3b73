/* local_dag.h -- builds the DAG of local files, and hashes them on all cores. */
#pragma once

#include "base/map.h"
#include "cli/upload_files.h"
#include "dag/build.h"

#define LOCAL_BLOCKS_MAX 4000000 /* that are kept */

struct local_block {
	const struct local_file *file; /* has the chunk of a leaf; NULL: `bytes` is the block */
	uint64_t offset;
	struct slice bytes; /* of a leaf, only the length of its chunk */
	uint32_t size;      /* of the block */
	uint32_t n_files;   /* whose root it is */
	bool is_held;       /* for the caller */
};

struct local_dag {
	const struct upload_files *files; /* one top-level entry, unless they are wrapped */
	struct build_options options;
	bool wrap;
	bool keeps_blocks; /* not with a stream */
	bool shows_progress;

	/* Results, zeroed at first. */
	struct cid root;
	struct map
		blocks; /* struct local_block by CID, each after those that it links to; the caller frees it */
};

/* ERR_TOO_MUCH for too many blocks.  The bytes of the blocks live in the arena of the files. */
bool local_dag_build(struct local_dag *dag, struct err *err) MUST_CHECK;
