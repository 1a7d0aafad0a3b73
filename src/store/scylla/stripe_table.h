/*
 * stripe_table.h -- the stored stripe schedules of owners, and a process's copy of them.
 *
 * Only large owners and the audit log have rows, so the table is one partition that each process
 * reads whole once a minute.
 * Rows are added by a lightweight transaction and read at serial consistency, so a step
 * never appears after a reader has missed it.  A new step must take effect only when every process
 * knows it: STRIPE_DELAY_US covers the age of a copy and the clock skew that start-up allows.
 *
 * A process that is alone may skip that delay, but another can start at any moment.  So it first
 * proposes the step with the delay, then reads the instance leases, and only then decides the time.
 * A process that takes a lease reloads its copy before it uses it, and any load decides a proposed
 * step for the delayed time.  Either the proposer sees the lease or the new process sees the step,
 * and the first decision wins.  A proposed step is stored with its time negated.
 */
#pragma once

#include <stdatomic.h>

#include "base/clock.h"
#include "cql/cql.h"
#include "store/scylla/stripes.h"

#define STRIPE_TABLE    "owner_stripes" LAYOUT_SUFFIX
#define STRIPE_DELAY_US (35 * US_PER_MIN)

struct stripe_table {
	struct cql *db;
	const char *keyspace;
	enum cql_consistency serial;
	struct clock *clock;
	struct stripes *stripes;     /* the copy; borrowed */
	struct single_flight *loads; /* borrowed; only stripe_table_refresh() needs it */
	/* Zero at first. */
	atomic_flag refreshing;
	_Atomic int64_t loaded_mono, loaded_wall; /* when the last successful read began */
	_Atomic unsigned invalidations, loaded_invalidations; /* now, and at that moment */
};

/* Reads all schedules into t->stripes. */
bool stripe_table_load(struct stripe_table *t, struct err *err) MUST_CHECK;

/* Reloads them if that is due.  Fails only if the copy is too old to be used. */
bool stripe_table_refresh(struct stripe_table *t, struct err *err) MUST_CHECK;

/* Makes the next stripe_table_refresh() reload them or fail. */
void stripe_table_invalidate(struct stripe_table *t);

/* Stores an undecided step, unless the owner has one with that count.  Its time must be at least
 * STRIPE_DELAY_US ahead. */
bool stripe_table_propose(struct stripe_table *t, struct slice owner, struct stripe_step step,
			  struct err *err) MUST_CHECK;

/* Sets the time of a proposed step unless another process has decided it, then reloads. */
bool stripe_table_decide(struct stripe_table *t, struct slice owner, struct stripe_step proposed,
			 int64_t from_ms, struct err *err) MUST_CHECK;

/* Stores a step unless the owner has one with that count, then reloads. */
bool stripe_table_add(struct stripe_table *t, struct slice owner, struct stripe_step step,
		      struct err *err) MUST_CHECK;
