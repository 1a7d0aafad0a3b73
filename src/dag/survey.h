/*
 * survey.h -- visits each distinct block of any DAG once, breadth first, and knows its path.  Pure.
 *
 * Unlike walk.h, it does a bounded amount of work however often links repeat.
 */
#pragma once

#include "base/buf.h"
#include "base/map.h"
#include "model/cid.h"

#define SURVEY_NAME_MAX 255  /* bytes of a name that are kept */
#define SURVEY_PATH_MAX 4096 /* bytes of a path's end that are written */

struct survey_block {
	struct cid cid;
	bool is_leaf; /* its codec has no links, or the link to it leaves no room for one */

	/* Private. */
	const struct survey_block *parent;
	struct buf name; /* empty for a part, a shard, and a link outside UnixFS */
};

struct survey {
	bool is_cut;    /* links were left out, because it had reached `max_blocks` */
	bool is_unsure; /* a block was malformed, so its links are not known */

	/* Private. */
	size_t max_blocks;
	struct map blocks; /* by CID, in the order of their visits */
	const struct survey_block *current;
};

/* Its first block is the root. */
struct survey survey_start(const struct cid *root, size_t max_blocks);

/* The next block, or NULL after the last. */
const struct survey_block *survey_next(struct survey *s);

/* Adds the links in the bytes of the current block. */
void survey_give(struct survey *s, struct slice bytes);

/* Appends the path of the file or directory that has the block, such as "/a/b" or "/". */
void survey_write_path(const struct survey_block *block, struct buf *out);

/* Releases all its blocks. */
void survey_free(struct survey *s);
