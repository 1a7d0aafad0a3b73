/*
 * reservations.h -- the space that is promised to copies on their way, counted once for a process.
 *
 * Planner, reconciler and TTL step place copies side by side.  If each counted for itself, each
 * would promise the same free bytes again.  So all go by one count (what it means: reserve.h),
 * which follows every change of copies that the process writes.
 *
 * It is also counted anew from the store, in rounds of RESERVATIONS_PAGE open copies a call, which
 * take a tenth of the time at most: a cluster may need seconds for one.  By that it knows what was
 * on its way before the process began, and mends what came to differ: a change that could not be
 * written, and what other processes promise.  These see of each other what a round has met: until
 * then, which is the time between two refreshes of the peers unless very many copies are on their
 * way or the store is slow, each may promise what is free.
 *
 * A copy that has arrived counts until its peer has measured what is free since.  One that is being
 * written just when a round reads there may be left out until the next: of that and of what other
 * processes do planner.keep_free takes care.
 */
#pragma once

#include "service/peers.h"

#define RESERVATIONS_PAGE 4096 /* open copies read in one call */

struct reservations; /* any thread */

/* Store and clock outlive it. */
struct reservations *reservations_new(struct store *store, struct clock *clock)
	__attribute__((returns_nonnull));
void reservations_free(struct reservations *r); /* NULL is fine */
DEFINE_CLEANUP(struct reservations, reservations_free)

/* Says how many servers place copies.  Until the next round, each of the others is assumed to have
 * promised as much as this one. */
void reservations_set_servers(struct reservations *r, unsigned n);

/* Takes note of what is free on the peers, as just loaded. */
void reservations_see(struct reservations *r, const struct peers *peers);

/* Goes on with the round; nothing while another thread does, or so soon after the last call.
 * Copies on peers whose space is not known do not count. */
bool reservations_count(struct reservations *r, const struct peers *peers,
			struct err *err) MUST_CHECK;

/* Sets what is free on each of the peers, which were all seen, what is promised there, and the
 * usual size.  Goes on with the first round, if that is not over: before it is too little is known.
 */
bool reservations_tell(struct reservations *r, struct peers *peers, struct err *err) MUST_CHECK;

/* The same from what has been counted so far, without reading the store. */
void reservations_tell_counted(struct reservations *r, struct peers *peers);

/* Sets the peers' backlogs as they were last counted, and then their weights.  Without `r` they have no backlog. */
void reservations_weigh(struct reservations *r, struct place_peer *peers, size_t n,
			struct arena *mem);

struct copies_change { /* of a CID: those in the store, and those that it is to have */
	struct slice cid;
	const struct copy *from, *to;
	size_t n_from, n_to;
};

/* This is about to be written, or was not after all.  Tells `peers` anew: what others have promised
 * meanwhile counts for the next decision as well. */
void reservations_change(struct reservations *r, const struct copies_change *change,
			 struct peers *peers);
void reservations_take_back(struct reservations *r, const struct copies_change *change,
			    struct peers *peers);
