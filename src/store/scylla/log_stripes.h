/*
 * log_stripes.h -- the stripes of event_log.  Pure.
 *
 * Each shard of an owner's usage and removed pins has the owner's stripes (stripes.h).  Each shard of a
 * week of the audit log has those of AUDIT_SCHEDULE, which grow with the database.  Other streams have one.
 *
 * A record is written to the stripe that its id has under the count at the record's time.  Unlike a pin,
 * it may also be stored under any smaller count: it was written under schema 7, which had one
 * stripe, or dated after a step that its writer did not know.  A record that is written again can so be in
 * two stripes.  A larger count never gives an id a lower stripe, so the highest stripe has the newest copy.
 *
 * As a key does not determine a token, a read across all streams cannot be resumed after a key.
 */
#pragma once

#include "store/scylla/stripes.h"

#define AUDIT_SCHEDULE    SLICE_LIT("audit log") /* no owner has a space in its name */
#define AUDIT_STRIPES_MAX 64
#define LOG_COPIES_MAX    9 /* one for each count from 1 to STRIPES_MAX */

/* The stripe count of the audit log in a data centre of so many database nodes. */
unsigned log_audit_stripes(uint64_t nodes);

/* The name of the schedule that a stream follows; empty if it is never striped. */
struct slice log_schedule(struct slice stream);

/* The stripe count of a stream at that time. */
unsigned log_stripe_count(struct stripes *stripes, struct slice stream, int64_t ms);

struct log_copies {
	uint8_t stripes[LOG_COPIES_MAX]; /* highest first; the last is 0 */
	size_t n;
};

/* The stripes in which a record may be stored. */
struct log_copies log_copies_of(struct stripes *stripes, const struct event_row *record);
