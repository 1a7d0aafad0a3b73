/*
 * recount.h -- compares one owner's totals with the rows of its pins, for the files of this folder only.
 *
 * Nobody is locked out, so a count holds only if the totals stand still from its first page to its last.
 *
 * A plain recount believes a difference when two counts, write_us apart, find the same one.  If the totals
 * of a cluster move, it becomes a claimed recount:
 *
 *	claim -> wait for all writers -> count -> correct -> end the claim -> wait -> free the slot
 *
 * Writers then set their changes aside (shares.h).  The other rows of the totals stand still, and are
 * compared with the shares that the pins had before those changes.
 */
#pragma once

#include "store/handle.h"

#define CLAIM_STALE_US (45 * US_PER_S) /* a claim that is not renewed for so long has no holder */

struct recount_sum { /* wraps around, as format_add() does: sizes are what a node says */
	uint64_t pins[STATUS_COUNT], bytes[STATUS_COUNT];
};

enum recount_phase {
	RECOUNT_FIRST,
	RECOUNT_SECOND,
	RECOUNT_CLAIM,
	RECOUNT_CLAIMED,
	RECOUNT_END_CLAIM,
	RECOUNT_FREE_SLOT,
	RECOUNT_DONE,
};

struct recount {
	enum recount_phase phase;
	int64_t due_us; /* mono; the next step has nothing to do before then */
	bool gave_up;   /* without a result */

	/* private */
	struct store *store;
	bool repair;
	uint8_t owner[OWNER_MAX];
	size_t owner_len;
	unsigned disturbed;         /* counts that were given up */
	bool counting;              /* one is under way, and the next three belong to it */
	struct recount_sum totals;  /* the rows that have to stand still */
	struct recount_sum rows;    /* the pins so far */
	struct owner_pin last;      /* the key of the last of them, without the owner */
	struct recount_sum gap;     /* of the first count */
	struct recount_claim claim; /* without the owner */
	struct recount_sum aside;   /* what earlier recounts have had set aside */
	bool again;                 /* the owner is to be marked when the claim ends */
	int64_t renewed_us, counted_from_us, free_at_us; /* mono */
};

/* Prepares a recount that starts with RECOUNT_FIRST or RECOUNT_CLAIM.  Reads nothing, and *out needs no
 * freeing.  With `repair` the difference is added to the totals.  ERR_CORRUPT: no owner has such a name. */
bool recount_begin(struct store *store, struct slice owner, enum recount_phase phase, bool repair,
		   struct recount *out, struct err *err) MUST_CHECK;

/* Prepares the removal of a claim whose holder is gone.  Its owner is marked again. */
bool recount_adopt(struct store *store, const struct recount_claim *claim, struct recount *out,
		   struct err *err) MUST_CHECK;

/* The owner that is recounted. */
struct slice recount_owner(const struct recount *r);

/* Takes one step, which counts up to `limit` pins.  *wrong is the number of statuses whose totals this step
 * has found to be wrong.  A failure ends the recount, though its claim may still have to be ended. */
bool recount_step(struct recount *r, size_t limit, size_t *wrong, struct err *err) MUST_CHECK;

/* ---- several at once ---- */

#define RECOUNTS_MAX 1024

struct recounts { /* all zero: none */
	struct recount *at[RECOUNTS_MAX];
	size_t n;
};

/* Adds a copy.  There must be room. */
void recounts_add(struct recounts *all, const struct recount *r);

/* Drops all.  Their claims become stale. */
void recounts_clear(struct recounts *all);

/* When the first of them is due; INT64_MAX if there is none. */
int64_t recounts_due(const struct recounts *all);

/* Steps the one that is due first, as recount_step(), and sets `wrong`, `owner` and `unchecked`. */
bool recounts_step(struct recounts *all, size_t limit, struct totals_step *out,
		   struct err *err) MUST_CHECK;
