/*
 * totals.h -- what this writer has added to the totals of owners.
 *
 * The rows of a writer are written by him alone, so he need not read one before he adds to it: what
 * he has written before is kept here.  Any thread; the mutex is held across no call.
 *
 * The rows of one owner and writer, one for each status, are a set.  Callers share its sums, so a write
 * includes every row with an addition that is not known to be stored.  Otherwise one caller could store
 * the subtraction of another's failed change of status, and leave out its addition.
 */
#pragma once

#include "store/rows.h"

struct totals;
struct totals *totals_new(void) __attribute__((returns_nonnull));
void totals_free(struct totals *totals); /* NULL is fine */

/* Keeps the set of this key's owner and writer known until totals_let_go(), which must follow; many may
 * at once.  False: what is stored is not known, and nothing is held. */
bool totals_hold(struct totals *totals, const struct owner_total *key);

struct totals_write { /* to be written atomically */
	struct owner_total rows[TOTAL_STATUSES];
	size_t n;
	int64_t at; /* the timestamp: not before `now_us`, and later than all before it */
};

/* Adds to `n` rows of a set that is held, for good: from now on the sums of all others have it too. */
struct totals_write totals_add(struct totals *totals, const struct owner_total *more, size_t n,
			       int64_t now_us);

/* `at` is that of the holder's write, or 0 if it added nothing.  Unless that write is `stored`, the set
 * is read again once nobody holds it. */
void totals_let_go(struct totals *totals, const struct owner_total *key, int64_t at, bool stored);

struct stored_sums { /* of a set, by status */
	int64_t pins[TOTAL_STATUSES], bytes[TOTAL_STATUSES];
};

/* Tells what is stored.  By one thread at a time, which has read it after totals_hold() did not know
 * it. */
void totals_tell(struct totals *totals, const struct owner_total *key,
		 const struct stored_sums *stored);
