/* download_forms.h -- the ways in which download.c makes a body; private to this folder. */
#pragma once

#include "content/download.h"
#include "dag/walk.h"

#define PIECE_BYTES ((size_t)64 << 10) /* a piece ends when it has at least this many */

struct download {
	struct arena *mem;
	struct block_source source;
	struct dag_node node;
	const char *path; /* that was found, from its root on, escaped */
	struct cid root;
	struct slice dag_path; /* the same below `root`, not escaped */
	struct download_part part;

	struct buf piece; /* ready for the caller */
	bool end;
	struct err failure; /* follows the piece */

	struct walk *walk;
	struct walk_position *next; /* taken from part.positions; NULL before the first */
	uint64_t n_blocks, n_notes; /* that were sent */
	bool in_file;               /* of a tar */
	bool holds_file; /* it goes into `held`, and into the piece only when it is whole */
	struct buf held;
	struct walk *probe; /* of the large file that `walk` is about to enter */

	struct block_stream car;
	struct car_position read; /* of the current holder's CAR; part.after is what was sent */

	struct node_call *call;
	struct kubo_objects entries;
	struct buf reply;
	bool has_sent;
	bool has_kubo_objected;
};

/* Each appends to d->piece, perhaps nothing, or sets d->end.  They set d->source.fault if they fail. */

/* A file, a tar or the blocks of a walk (download_walk.c). */
bool download_fill_from_walk(struct download *d, struct err *err) MUST_CHECK;

/* Kubo's CAR of any DAG (download_car.c). */
bool download_fill_from_car(struct download *d, struct err *err) MUST_CHECK;

/* A reply that Kubo makes, and that cannot be verified (download_kubo.c). */
bool download_fill_from_kubo(struct download *d, struct err *err) MUST_CHECK;

/* A listing from verified blocks, which an absent entry does not end (download_entries.c). */
bool download_fill_with_entries(struct download *d, struct err *err) MUST_CHECK;

struct download_entry {
	struct slice name, cid, target;
	enum dag_type type;
	uint64_t size;
	bool is_missing;
};

/* Appends one line of a listing. */
void download_write_entry(struct buf *out, const struct download_entry *entry);

/* Ends the call of download_fill_from_kubo(). */
void download_close_call(struct download *d);
