/*
 * quorum_probe.h -- finds out whether the database answers at the session's consistency level.
 *
 * Each tick starts a read of another partition, without waiting for the earlier ones.  The quorum
 * counts as lost when none has succeeded for QUORUM_PROBE_TICKS ticks.  So a slow database, one dead
 * node, a few unavailable ranges and a pause of this process do not count.
 */
#pragma once

#include "base/clock.h"
#include "cql/cql.h"

#define QUORUM_PROBE_TICK_US US_PER_S
#define QUORUM_PROBE_TICKS   8

struct quorum_probe;

/* The session outlives the probe. */
bool quorum_probe_new(struct cql *db, const char *keyspace, struct quorum_probe **out,
		      struct err *err) MUST_CHECK;
void quorum_probe_free(struct quorum_probe *probe); /* NULL is fine */

/* Starts a read, and does not block.  For one thread. */
void quorum_probe_tick(struct quorum_probe *probe);

/* Whether the quorum counts as lost.  Any thread. */
bool quorum_probe_is_lost(const struct quorum_probe *probe);
