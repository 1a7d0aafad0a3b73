/*
 * event_weeks.h -- how a cluster spreads the audit log over the ring; private to store/.
 *
 * A shard of a stream lies in one token range, so it would grow on one replica set forever.  A cluster
 * therefore stores each week of the audit log as a stream of its own, and lists the weeks of each shard in
 * an index stream.  Records from before that stay in the plain stream.  Callers of event_log.h see one.
 */
#pragma once

#include "store/event_log.h"
#include "store/streams.h"

#define WEEK_US (7 * US_PER_DAY)

/* Whether this store may have records of the stream in weekly streams. */
bool event_weeks_apply(const struct store *store, struct slice stream);

/* The name of the weekly stream that holds time `at_us`. */
struct slice event_week_stream(int64_t at_us, struct arena *mem);

/* Gives a record the stream that it is to be stored in, and first lists its week in the index. */
bool event_weeks_place(struct store *store, struct event_row *row, struct arena *mem,
		       struct err *err) MUST_CHECK;
