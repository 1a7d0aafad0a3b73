/*
 * owner_bounds.h -- how many fetches an owner may have running on one node, as his row tells.
 *
 * What was read is good for a while, and is better than nothing while the store does not answer:
 * a worker that looks after many owners must not wait for it again and again.  Belongs to the
 * worker's thread.
 */
#pragma once

#include "base/clock.h"
#include "model/pin.h"
#include "role/coordinator/cluster.h"

#define OWNER_BOUND_US (10 * US_PER_S) /* a row is read no sooner again */

struct known_bound {
	uint8_t owner[OWNER_MAX];
	size_t len;      /* 0: the slot is free */
	unsigned own;    /* from the owner's row; 0: none */
	int64_t read_at; /* mono */
};

struct fetch_bounds {
	struct cluster *cluster;
	struct clock *clock;
	unsigned most; /* the bound of every owner, whose row may say less; 0: none */
	bool silent;   /* the store did not answer in this step of the worker */
	struct known_bound known[256]; /* by hash; two owners of one slot read more often */
};

/* A bound of turn_init(); `bounds` is the struct. */
unsigned owner_bound(void *bounds, struct slice owner);
