/*
 * bulk_pace.h -- whether an owner's bulk calls have to wait for the planner and the reconciler.
 *
 * On a cluster, pins are accepted faster than they are planned and their reports stored.  Only an owner whose
 * own recent lines can explain the backlog waits for it (rule R15).  Any thread.
 */
#pragma once

#include "base/clock.h"
#include "base/slice.h"

#define BULK_BACKLOG_MIN  2000            /* messages; nobody waits for fewer */
#define BULK_HALF_LIFE_US (30 * US_PER_S) /* of an owner's lines */

struct bulk_pace;

/* Knows of no lines. */
struct bulk_pace *bulk_pace_new(void) __attribute__((returns_nonnull));
void bulk_pace_free(struct bulk_pace *pace); /* NULL is fine */

/* Counts lines that an owner's bulk call has carried out at the monotonic time `now_us`. */
void bulk_pace_add(struct bulk_pace *pace, struct slice owner, size_t lines, int64_t now_us);

/* Whether the owner has to wait while `waiting` hints and reports are queued. */
bool bulk_pace_delays(struct bulk_pace *pace, struct slice owner, uint64_t waiting, int64_t now_us);
