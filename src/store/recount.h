/*
 * recount.h -- the totals of an owner against the rows of his pins, for the files of this folder
 * alone.
 *
 *	totals -> a page of pins -> totals -> ... the last page -> totals
 *
 * Nobody is held off meanwhile.  Every change of his pins changes his totals, so a count holds only
 * if these stay the same from its beginning to its end.  One change may undo another, though: a pin
 * that was added before the rows were read and removed behind them makes a gap where there is none.
 * So a gap is believed when two counts find the same.  Of an owner who never rests nothing is said.
 */
#pragma once

#include "store/handle.h"

struct recount_sum { /* over the sign, as format_add() does: sizes are what a node says */
	uint64_t pins[STATUS_COUNT], bytes[STATUS_COUNT];
};

struct recount {
	bool suspects; /* the first count has found a gap */
	bool done;
	size_t wrong; /* once done: statuses whose totals were not the sum of the rows */

	/* Its own. */
	struct store *store;
	bool repair;
	uint8_t owner[OWNER_MAX];
	size_t owner_len;
	unsigned disturbed;        /* counts during which the totals changed */
	bool counting;             /* one is under way, and the next three are its */
	struct recount_sum totals; /* as stored */
	struct recount_sum rows;   /* so far */
	struct owner_pin last;     /* the key of the last of them, without the owner */
	struct recount_sum gap;    /* that it suspects */
};

/* Reads nothing yet; *out needs no freeing.  With `repair` a gap is added to the totals.
 * ERR_CORRUPT: no owner has such a name. */
bool recount_begin(struct store *store, struct slice owner, bool repair, struct recount *out,
		   struct err *err) MUST_CHECK;

/* Counts up to `limit` pins, at least 1.  Until `done`, which it is after a failure too. */
bool recount_step(struct recount *r, size_t limit, struct err *err) MUST_CHECK;
