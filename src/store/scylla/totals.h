/*
 * totals.h -- what this writer has added to the totals of owners.
 *
 * The rows of a writer are written by him alone, so he need not read one before he adds to it: what
 * he has written before is kept here.  Any thread; the mutex is held across no call.
 */
#pragma once

#include "store/rows.h"

struct totals;
struct totals *totals_new(void) __attribute__((returns_nonnull));
void totals_free(struct totals *totals); /* NULL is fine */

/* Keeps the row with this key known until totals_let_go(), which must follow; many may at once.
 * False: what is stored is not known, and nothing is held. */
bool totals_hold(struct totals *totals, const struct owner_total *key);

/* Adds to a row that is held, for good: from now on the sums of all others have it too.  *sum is what
 * is to be written, dated *at: not before `now_us`, and later than all before it. */
void totals_add(struct totals *totals, const struct owner_total *more, int64_t now_us,
		struct owner_total *sum, int64_t *at);

/* The same for `n` different rows that are written with one timestamp. */
void totals_add_together(struct totals *totals, const struct owner_total *more, size_t n,
			 int64_t now_us, struct owner_total *sums, int64_t *at);

/* `doubted`: something was added whose sum may not be stored, so the row has to be read again. */
void totals_let_go(struct totals *totals, const struct owner_total *key, bool doubted);

/* Tells what is stored, all zero but for the key if nothing is.  By one thread at a time, which has
 * read it after totals_hold() did not know it. */
void totals_tell(struct totals *totals, const struct owner_total *stored);
