/*
 * walk.h -- walks a UnixFS DAG depth first, as a sequence of steps.  Pure.
 *
 * It asks for each block where it occurs, also for a repeated one, and keeps only the blocks above the
 * current one.  Any DAG is safe: an entry that is entered has a name of one path segment that is unique in
 * its directory, and a file that is left without WALK_BROKEN had its declared size.
 *
 * The server and `pinfold get` run the same walk, so the order of the blocks is part of the API.
 */
#pragma once

#include "base/buf.h"
#include "base/cleanup.h"
#include "dag/unixfs.h"

#define WALK_DIRECTORIES_MAX 256 /* above an entry */
#define WALK_DEPTH_MAX       512 /* blocks above a block */

enum walk_kind {
	WALK_WANT,    /* needs a block: walk_give() it, or skip all below it with walk_next() */
	WALK_ENTER,   /* an entry begins */
	WALK_DATA,    /* bytes of the open file */
	WALK_LEAVE,   /* the innermost open entry ends */
	WALK_REFUSED, /* an entry is left out */
	WALK_BROKEN,  /* the rest of the innermost open entry is left out */
	WALK_END,
};

enum walk_role { WALK_ENTRY, WALK_PART /* of a file */, WALK_SHARD /* of a directory */ };

struct walk_step { /* valid until the next one */
	enum walk_kind kind;
	struct slice path; /* of the entry: "" for the root, else "/a/b" */
	struct slice name; /* its last segment */
	const char *why;   /* of WALK_REFUSED and WALK_BROKEN */

	enum unixfs_kind type;               /* of WALK_ENTER and WALK_LEAVE */
	struct unixfs_attributes attributes; /* of WALK_ENTER */
	struct slice data;                   /* of WALK_DATA, or a link's target */
	uint64_t offset;                     /* of WALK_DATA and of a wanted part, in its file */
	uint64_t size;                       /* of a file, or of a wanted part */
	uint64_t dag_size;                   /* of a block and all below it, as the DAG claims */

	/* Of WALK_WANT. */
	struct cid cid; /* also of an entry that is refused for its name */
	enum walk_role role;
	bool whole;        /* all blocks below it are wanted too */
	bool before_start; /* it only leads to the position at which the walk starts */
};

struct walk_position { /* of a block: the index of the link that is followed at each level */
	uint32_t links[WALK_DEPTH_MAX];
	size_t n;
};

struct walk_options {
	struct cid root;
	uint64_t offset, length;           /* of a root that is a file; length 0: to its end */
	const struct walk_position *start; /* outlives the walk; NULL: the root */
};

struct walk;

/* Its first step wants the root. */
struct walk *walk_new(const struct walk_options *options) __attribute__((returns_nonnull));
void walk_free(struct walk *w); /* NULL is fine */
DEFINE_CLEANUP(struct walk, walk_free)

/* The current step. */
const struct walk_step *walk_step(const struct walk *w);

/* Goes on to the next step. */
void walk_next(struct walk *w);

/* Answers WALK_WANT with a block that matches its CID.  It must stay valid until the next WALK_WANT. */
void walk_give(struct walk *w, struct slice block);

/* Skips the rest of the innermost open entry.  The next step leaves it. */
void walk_abandon(struct walk *w);

/* Appends the position of the wanted block, such as "3.17", or nothing for the root. */
void walk_write_position(const struct walk *w, struct buf *out);

enum walk_order { WALK_BEFORE, WALK_ABOVE, WALK_AT, WALK_PAST };

/* Where the wanted block is, as seen from a position.  What is below the position is past it. */
enum walk_order walk_compare(const struct walk *w, const struct walk_position *position);

/* Reads the text of a position.  ERR_INVALID. */
bool walk_parse_position(struct slice text, struct walk_position *out, struct err *err) MUST_CHECK;
