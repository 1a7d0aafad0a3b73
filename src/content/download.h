/*
 * download.h -- reads pinned content from its holders through Kubo's RPC API, offline.
 *
 * Files, tars, CARs and blocks are made of verified blocks, and go on from the next holder if one fails.
 * What Kubo itself decodes follows a check of its blocks, and fails over only before its first byte.
 * After a failure, download_fault() tells its cause.
 */
#pragma once

#include "content/dag_lookup.h"
#include "dag/walk.h"
#include "interop/car_position.h"

enum download_format {
	DOWNLOAD_FILE,
	DOWNLOAD_CAR,
	DOWNLOAD_BLOCK,
	DOWNLOAD_TAR, /* a note takes the place of an entry that is denied, absent or unusable */
	DOWNLOAD_WALK, /* a CAR of the blocks that dag/walk.h wants; it ends before a denied or absent one */
	DOWNLOAD_PATH_CAR, /* the blocks along the path, and then those of `scope`; no inline ones */
	DOWNLOAD_DAG_STAT, /* as Kubo's dag/stat */
	DOWNLOAD_ENTRIES,  /* a line of JSON for each */
	DOWNLOAD_KUBO_LS,
	DOWNLOAD_KUBO_DAG_GET,
	DOWNLOAD_KUBO_FILES_STAT,
};

enum car_scope {
	CAR_SCOPE_ALL,
	CAR_SCOPE_ENTITY, /* a range of a file, or the shards of a directory */
	CAR_SCOPE_BLOCK,
};

struct download_part { /* what it points to outlives the download */
	enum download_format format;
	uint64_t offset, length;          /* of a file; or of a block, if the length is not 0 */
	struct slice name;                /* of a tar's first entry */
	int64_t mtime;                    /* of those that have none, in seconds */
	bool strict;                      /* a tar fails instead of leaving an entry out */
	bool partial;                     /* a CAR leaves out the blocks that have not arrived */
	struct car_position after;        /* a CAR leaves out these first blocks */
	const struct walk_position *from; /* of a walk; NULL: its root */
	bool single;                      /* it ends after its first block */
	struct slice
		positions; /* instead, only the blocks at these, with commas and in the walk's order */
	enum car_scope scope;
	bool repeats;        /* such a CAR has a block wherever it occurs */
	bool progress;       /* lines of it precede the result of DOWNLOAD_DAG_STAT */
	bool only_names;     /* Kubo's listing reads no entry */
	int gzip_level;      /* from 1 to 9; 0: the body is not compressed */
	const char *options; /* further parameters for Kubo, each with a leading '&'; may be NULL */
};

struct download;

/* It lives in `mem`.  Only the public members of `source` are set. */
struct download *download_new(const struct block_source *source, struct arena *mem);

/* For further reads before download_start(). */
struct block_source *download_source(struct download *d);

/* Releases what it holds outside `mem`.  It may be called again, and NULL is fine. */
void download_close(struct download *d);

/* Looks up a path of dag_path_clean(). */
bool download_find(struct download *d, const struct cid *root, struct slice path,
		   struct dag_node *out, struct err *err) MUST_CHECK;

/* The way of the last download_find(). */
const struct dag_trail *download_trail(const struct download *d);

/* Starts to read what was found, and waits for its first bytes. */
bool download_start(struct download *d, const struct download_part *part,
		    struct err *err) MUST_CHECK;

/* Appends the next piece, which may be empty. */
bool download_read(struct download *d, struct buf *out, bool *end, struct err *err) MUST_CHECK;

/* The cause of the last failure. */
enum content_fault download_fault(const struct download *d);

/* After CONTENT_ABSENT, the block that no holder has; NULL if the failure concerns no single block. */
const struct cid *download_missing_block(const struct download *d);

/* Whether a node has answered a command that interprets the content with an error, which the content may have caused. */
bool download_suspects_content(const struct download *d);
