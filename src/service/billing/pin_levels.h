/*
 * pin_levels.h -- the sizes of the pins that changed last, while a cluster's usage events are replayed
 * in order.  Memory is bounded; a pin that has dropped out has the size that its next event states.
 */
#pragma once

#include "store/usage_log.h"

struct pin_levels;

/* `from_us` is the time of the first event that will be read; 0 if no pin is older.  It remembers at
 * least `capacity` pins, a power of two. */
struct pin_levels *pin_levels_new(int64_t from_us, size_t capacity);
void pin_levels_free(struct pin_levels *levels); /* NULL is fine */
DEFINE_CLEANUP(struct pin_levels, pin_levels_free)

/* Records the event of a row, and corrects its `before`.  An event that is superseded becomes one
 * without a change. */
void pin_levels_apply(struct pin_levels *levels, const struct event_row *row,
		      struct usage_event *event);
