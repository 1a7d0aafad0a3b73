/*
 * traffic_meter.h -- counts the bytes that this server sends for each owner, and applies the monthly caps.
 *
 * Counting touches only memory.  A flush writes one batch for each owner, and keeps a batch that has
 * failed for the next flush.  A crash therefore loses what was counted since the last one.  Thread-safe.
 */
#pragma once

#include "service/traffic.h"

#define TRAFFIC_FLUSH_US (10 * US_PER_S)
#define TRAFFIC_CACHE_US (5 * US_PER_S) /* of a cap, and of what other servers have written */

struct traffic_meter;

/* `default_cap` is as for traffic_cap_of().  What `docs` points to outlives the meter. */
struct traffic_meter *traffic_meter_new(struct documents docs, int64_t default_cap);
void traffic_meter_free(struct traffic_meter *m); /* NULL is fine; it does not flush */

/* Counts bytes for today, and returns that day.  Those of an empty owner are ignored. */
int64_t traffic_meter_count(struct traffic_meter *m, struct slice owner, enum traffic_kind kind,
			    size_t bytes);

/* Takes back bytes that were counted on a day and never sent. */
void traffic_meter_take_back(struct traffic_meter *m, struct slice owner, enum traffic_kind kind,
			     int64_t day, uint64_t bytes);

/* Whether the owner has no cap, or has used less this month.  It may read the store, and goes by what
 * it last knew if that fails. */
bool traffic_meter_under_cap(struct traffic_meter *m, struct slice owner);

/* The cap that applies to an owner, from the store. */
bool traffic_meter_cap(const struct traffic_meter *m, struct slice owner, int64_t *out,
		       struct err *err) MUST_CHECK;

/* As traffic_set_own_cap().  It takes effect on this server at once. */
bool traffic_meter_set_cap(struct traffic_meter *m, struct slice owner, int64_t cap,
			   struct err *err) MUST_CHECK;

/* An owner's stored month, with what this server has not written yet. */
bool traffic_meter_read(struct traffic_meter *m, struct slice owner, struct month month,
			struct traffic_days *out, struct err *err) MUST_CHECK;

/* Writes what was counted.  Only one thread at a time may call it. */
bool traffic_meter_flush(struct traffic_meter *m, struct err *err) MUST_CHECK;
