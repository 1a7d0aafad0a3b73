/*
 * usage_log.h -- the immutable record of what each owner stores.
 *
 * Whenever the billable size of a pin changes, the store
 * appends an event to the stream "usage/OWNER".  An embedded store writes it atomically with the
 * change.  A cluster writes it before the pin's derived row and before the wake row is removed, so
 * an event may be repeated by a retry or a concurrent writer but is not lost.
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
	bool may_repeat;  /* another event may describe the same change */
	struct slice cid; /* binary */
};

/* The billable size of a pin; zero for NULL. */
struct usage_level usage_level_of(const struct owner_pin *pin);

/* The name of an owner's stream. */
struct slice usage_stream(struct slice owner, struct arena *mem);

/* The row of an event.  Its id follows from the pin, both levels and `cause`. */
struct event_row usage_event_row(struct slice owner, const struct usage_event *event, int64_t at_us,
				 uint64_t cause, struct arena *mem);

/* Reads the body of such a row.  The CID points into it. */
bool usage_event_decode(struct slice body, struct usage_event *out) MUST_CHECK;
