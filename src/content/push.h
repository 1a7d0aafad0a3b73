/* push.h -- streams one body into the `dag/import` of all targets, through a ring of a fixed size. */
#pragma once

#include "content/targets.h"

struct push_totals { /* as Kubo counts them */
	uint64_t blocks, bytes;
};

struct push;

/* Starts the calls.  The texts of `request` outlive the push.  `expected_bytes` is an estimate, or 0. */
struct push *push_start(struct targets *targets, const struct kubo_request *request,
			uint64_t expected_bytes);

/* Waits while the ring is full, and after the `last` bytes until the targets have stored all.  It fails once no target is left.  Not
 * after a failure. */
bool push_write(struct push *p, struct slice bytes, bool last, struct err *err) MUST_CHECK;

/* Whether the ring still has the whole body of a push that has succeeded. */
bool push_can_repeat(const struct push *p);

/* Sends that body to an active target again.  A failure is in t->why. */
bool push_repeat(struct push *p, struct target *t) MUST_CHECK;

/* What a push that has succeeded has stored. */
struct push_totals push_totals(const struct push *p);

/* The bytes that were passed to a target. */
uint64_t push_sent(struct push *p, const struct target *t);

/* Aborts the calls, and closes the targets.  NULL is fine. */
void push_free(struct push *p);
