/* download_forms.h -- the ways in which download.c makes a body; private to this folder. */
#pragma once

#include <zlib.h>

#include "content/download.h"
#include "dag/walk.h"

#define PIECE_BYTES ((size_t)64 << 10)  /* a piece ends when it has at least this many */
#define PIECE_STEPS 1024                /* or after this many steps */
#define LARGE_BYTES ((uint64_t)4 << 20) /* of a file that is read by leaf_stream.h */

struct download {
	struct arena *mem;
	struct block_source source;
	struct dag_node node;
	struct dag_trail trail;
	struct cid root;
	struct slice dag_path; /* that was found below `root` */
	struct download_part part;

	struct buf piece; /* ready for the caller */
	bool end;
	struct err failure; /* follows the piece */
	z_stream *gzip;

	struct walk *walk;
	struct walk_position *next; /* taken from part.positions; NULL before the first */
	uint64_t n_blocks, n_notes; /* that were sent */
	bool in_file;               /* of a tar */
	bool holds_file; /* it goes into `held`, and into the piece only when it is whole */
	struct buf held;
	struct walk *probe; /* of the large file that `walk` is about to enter */

	struct block_stream car;
	struct car_position read; /* the blocks that were left out for part.after */
	uint64_t n_bytes;         /* of the blocks so far, for DOWNLOAD_DAG_STAT */
	struct map
		sent; /* for DOWNLOAD_PATH_CAR, by CID: a bool, true if all below it was sent too */

	struct node_call *call;
	bool has_sent;
	bool has_kubo_objected;
};

/* Each appends to d->piece, perhaps nothing, or sets d->end.  They set d->source.fault if they fail. */

/* A file, a tar or the blocks of a walk (download_walk.c). */
bool download_fill_from_walk(struct download *d, struct err *err) MUST_CHECK;

/* The CAR of any DAG (download_car.c). */
bool download_fill_from_car(struct download *d, struct err *err) MUST_CHECK;

/* The sizes of any DAG (download_car.c). */
bool download_fill_with_stat(struct download *d, struct err *err) MUST_CHECK;

/* A CAR as a gateway sends it (download_path_car.c). */
bool download_fill_path_car(struct download *d, struct err *err) MUST_CHECK;

/* A reply that Kubo makes (download_kubo.c). */
bool download_fill_from_kubo(struct download *d, struct err *err) MUST_CHECK;

/* A listing, which an absent entry does not end (download_entries.c). */
bool download_fill_with_entries(struct download *d, struct err *err) MUST_CHECK;
