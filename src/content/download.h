/*
 * download.h -- reads pinned content from its holders through Kubo's RPC API, offline.
 *
 * If a holder fails, the next one continues: a file at its offset, and a CAR or a block by reading it
 * again up to there, which must give the same bytes.  A listing has no fixed order, so it fails over
 * only before its first entry.  ERR_UNAVAILABLE has a text for the tenant.
 */
#pragma once

#include "content/holders.h"
#include "model/cid.h"

enum dag_type { DAG_ABSENT, DAG_FILE, DAG_DIRECTORY, DAG_SYMLINK, DAG_BLOCK /* not UnixFS */ };
const char *dag_type_name(enum dag_type type); /* "file", ... */

struct dag_node {
	enum dag_type type;
	struct cid cid;
	uint64_t size; /* of a file's data, or of a block */
};

enum download_format {
	DOWNLOAD_FILE,
	DOWNLOAD_CAR,
	DOWNLOAD_BLOCK,
	DOWNLOAD_ENTRIES, /* a line of JSON for each */
	/* Kubo's own reply to that command.  These fail over only before their first byte. */
	DOWNLOAD_KUBO_GET,
	DOWNLOAD_KUBO_LS,
};

struct download;

/* It lives in `mem`. */
struct download *download_new(struct node_loads *loads, struct holders holders, struct arena *mem);

/* Releases what it holds outside `mem`.  It may be called again. */
void download_close(struct download *d);

/* Looks up a path of dag_path_clean(). */
bool download_find(struct download *d, const struct cid *root, struct slice path,
		   struct dag_node *out, struct err *err) MUST_CHECK;

/* Starts to read what was found, and waits for its first bytes.  Only a file has a range. */
bool download_start(struct download *d, enum download_format format, uint64_t offset,
		    uint64_t length, struct err *err) MUST_CHECK;

/* The same for a reply of Kubo.  `options` are further parameters, each with a leading '&'. */
bool download_start_kubo(struct download *d, enum download_format format, const char *options,
			 struct err *err) MUST_CHECK;

/* Appends the next piece, which may be empty. */
bool download_read(struct download *d, struct buf *out, bool *end, struct err *err) MUST_CHECK;
