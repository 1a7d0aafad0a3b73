/*
 * ttl.h -- the role that sees to expiries.
 *
 * Every scan_us it reads the expiry queue from two scans before the last whole scan on (the first
 * time from the stored cursor, or else from its beginning), so that no row is missed that came late or by a slow clock, and hands
 * what has expired to replan(), which ends it after looking at the request itself; what it met
 * expired before it leaves alone, unless the row may have come since.  It shows
 * requests as `expiring` one scan before.  In between it steps when an expiry is due that the queue
 * held already; such a step reads only what expired since the step before, and shows only
 * what was not near enough then.
 *
 * A step reads a page: millions may expire at one moment, and who stops the role waits for no more.
 *
 * Nothing expires early, nothing more than one scan late: late are requests that were made
 * after a scan and expire before the next.
 */
#pragma once

#include "planning/replan.h"

struct ttl_options {
	struct replan_options replan;
	int64_t scan_us;
	size_t batch_max;
	/* Whose expiries are handled; all by default.  A shard that was gained is scanned at the next
	 * step.  The owner of shard 0 drops old rows. */
	struct shard_source shards;
	bool is_stirred; /* ttl_stir() is called, so the queue need not be polled otherwise */
};

struct ttl;

struct ttl *ttl_new(const struct ttl_options *options);
void ttl_free(struct ttl *t); /* NULL is fine */
DEFINE_CLEANUP(struct ttl, ttl_free)

/* Says that pins are changing, so that the queue is polled for a while.  Every change has a wake row, so the
 * planner knows.  Returns true if the role's thread has to be woken for that.  Any thread. */
bool ttl_stir(struct ttl *t);

/* As planner_step(). */
bool ttl_step(struct ttl *t, int64_t *due_us, struct err *err) MUST_CHECK;
