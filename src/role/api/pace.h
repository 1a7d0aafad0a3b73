/*
 * pace.h -- when an owner's calls that change pins may run, on a cluster store (rules R15 and R22).
 *
 * Calls wait while any server is behind with that owner's work, or while the owner has its share of the
 * handler threads.  They start in the order in which they came.  Any thread; nothing blocks.
 */
#pragma once

#include <sys/queue.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/map.h"
#include "store/roster.h"

#define PACE_DELAY_MAX_US (5 * US_PER_S)  /* for a backlog, so that no client times out */
#define PACE_QUEUE_MAX_US (10 * US_PER_S) /* after that, for a thread of the owner's share */
#define PACE_SHARED_US    (5 * US_PER_S)  /* an owner counts as active for so long after a call */
#define PACE_VALID_US     US_PER_S        /* of a server's list of owners */
#define PACE_HERE         MEMBERS_MAX     /* as a source: this server */

/* The owners that have to wait, in `mem`: once `limit` hints and reports are queued, those with at least an equal
 * share of the limit.  `by_owner` maps owners to their part of `total`, as size_t.  Pure. */
struct slice_list pace_owners_behind(const struct map *by_owner, size_t total, size_t limit,
				     struct arena *mem);

struct pace;

/* Each owner may have `running_max` calls running, or two thirds of that while several owners are active.
 * wake() gets the token of a call that may start. */
struct pace *pace_new(unsigned running_max, void (*wake)(void *token))
	__attribute__((returns_nonnull));
void pace_free(struct pace *pace); /* NULL is fine; no call is left */

/* Replaces the owners that a server, named by its member number or PACE_HERE, is behind with. */
void pace_set_behind(struct pace *pace, unsigned source, struct slice_list owners, int64_t now_us);

/* Whether any server is behind with the owner's work. */
bool pace_is_behind(struct pace *pace, struct slice owner, int64_t now_us);

struct pace_turn { /* of one call; private, and stays in place until pace_leave() */
	TAILQ_ENTRY(pace_turn) link;
	struct paced_owner *owner;
	bool runs, overdue;
	void *token;
};

/* Returns true if the call may run now.  Otherwise it is queued. */
bool pace_enter(struct pace *pace, struct pace_turn *turn, struct slice owner, int64_t now_us);

/* Has the token of a queued call woken when it may run, at once if it already may. */
void pace_watch(struct pace *pace, struct pace_turn *turn, void *token);

enum pace_urgency {
	PACE_IN_TURN,
	PACE_OVERDUE, /* it no longer waits for a backlog, but still for the owner's share */
	PACE_AT_ONCE,
};

/* Returns true if a queued call may run now.  *token is the one of pace_watch() if it was not woken, and
 * otherwise NULL. */
bool pace_poll(struct pace *pace, struct pace_turn *turn, enum pace_urgency urgency, int64_t now_us,
	       void **token);

/* Ends a call that runs. */
void pace_leave(struct pace *pace, struct pace_turn *turn, int64_t now_us);
