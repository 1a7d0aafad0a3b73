/*
 * usage_log.h -- the immutable record of what each owner stores.
 *
 * Whenever the billable size of a pin changes, the store appends an event to the stream "usage/OWNER".
 * An embedded store writes it atomically with the change, so its events simply add up.
 *
 * A cluster writes it before the pin's derived row and before the wake row is removed.  Writers race
 * and crash, so `before` may be stale and a row may never follow its event.  Therefore a cluster's
 * event carries the version of its row, and the highest version gives a pin's size, as it gives the
 * row.  A writer that sees no change restates the size, since it may be superseding an event that it
 * cannot see.
 */
#pragma once

#include "store/event_log.h"

#define USAGE_SHARDS 4 /* of an owner's stream; all events of a pin are in one */

struct usage_level {
	uint64_t bytes;  /* of the DAG; 0 until a copy is pinned */
	uint16_t copies; /* pinned, and no more than the pin asks for */
};

struct usage_event {
	struct ulid pin;
	struct usage_level before, after;
	bool may_repeat;  /* it is a cluster's */
	struct slice cid; /* binary */
};

/* Whether its writer saw no change. */
static inline bool usage_event_restates(const struct usage_event *e)
{
	return e->before.bytes == e->after.bytes && e->before.copies == e->after.copies;
}

/* The billable size of a pin; zero for NULL. */
struct usage_level usage_level_of(const struct owner_pin *pin);

/* Whether the pin's events are dated at its expiry by now, so that it costs nothing more.  An expiry
 * that was already past when it was set does not count. */
bool usage_has_expired(const struct owner_pin *pin, int64_t now_us);

/* The name of an owner's stream. */
struct slice usage_stream(struct slice owner, struct arena *mem);

/* The row of an event.  Its id follows from the pin, both levels and `cause`. */
struct event_row usage_event_row(struct slice owner, const struct usage_event *event, int64_t at_us,
				 uint64_t cause, struct arena *mem);

/* The `cause` of such a row, which in a cluster is the version of the pin's row. */
uint64_t usage_event_version(const struct event_row *row);

/* Reads the body of such a row.  The CID points into it. */
bool usage_event_decode(struct slice body, struct usage_event *out) MUST_CHECK;
