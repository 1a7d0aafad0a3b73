/*
 * direct_pins.h -- one listing of a node's direct pins in place of a probe for each waiting task.
 *
 * A recursive pin replaces a direct one, which may be the user's own, so a fetch must know whether there
 * is one.  Most nodes have none or a few.  A listing answers for the tasks that were queued before it
 * began, and only for a second.  No task waits for it.
 */
#pragma once

#include "base/clock.h"
#include "kubo/kubo.h"

#define DIRECT_PINS_MAX      256 /* a longer listing is abandoned */
#define DIRECT_PINS_BACKLOG  32  /* waiting tasks that make a listing worth its cost */
#define DIRECT_PINS_VALID_US US_PER_S

struct node;
struct task;

struct direct_pins {                      /* all zero: nothing is known */
	uint64_t started;                 /* listings so far */
	uint64_t op;                      /* the running one; 0: none */
	int64_t began_at;                 /* mono; of the last one */
	int64_t next_at;                  /* mono; none starts before */
	bool complete;                    /* the last one has listed every direct pin */
	unsigned n;                       /* it may exceed DIRECT_PINS_MAX */
	uint32_t hashes[DIRECT_PINS_MAX]; /* of their binary CIDs */
};

/* Starts a listing if enough tasks wait and the last one is no longer recent. */
bool direct_pins_step(struct node *node, struct err *err) MUST_CHECK;

/* Takes a part of the running listing, or its end. */
void direct_pins_take(struct node *node, const struct kubo_done *done);

/* True if a listing shows that the task's CID has no direct pin. */
bool direct_pins_exclude(const struct node *node, const struct task *task);
