/*
 * stripes.h -- which stripe a row is stored in, and so its token.  No I/O; any thread.
 *
 * A stripe is a number from 0 to 255 that moves a token to another 256th of the ring (layout.h).
 * A set of `n` stripes is every (256 / n)th one, so it contains all smaller sets.
 *
 *	wake, pin_ttl_queue     64 stripes, by the shard of the CID
 *	pins_by_peer            64 stripes, likewise
 *	owner_pins, tags_index  the owner's count at the time of the request id, by a hash of the id
 *	owner_totals            the owner's count but at most 64, in turn
 *	event_log               see log_stripes.h
 *
 * An owner starts with one stripe.  Its schedule only gains entries "n stripes from this time on",
 * so a row never moves.  stripe_table.h stores the schedules.
 */
#pragma once

#include "store/scylla/layout.h"
#include "store/shard.h"

#define STRIPES_MAX 256

/* By default an owner gets a stripe for this many pins: about 3.5 GiB, which fits one tablet. */
#define STRIPE_PINS (UINT64_C(1) << 24)

/* The stripe count for an owner of `pins` pins: a power of two from 1 to STRIPES_MAX. */
unsigned stripes_for(uint64_t pins, uint64_t pins_per_stripe);

struct stripes;

/* Empty schedules, and a cluster key of zeros. */
struct stripes *stripes_new(void) __attribute__((returns_nonnull));
void stripes_free(struct stripes *s); /* NULL is fine */
DEFINE_CLEANUP(struct stripes, stripes_free)

/* Sets the key that gives CIDs their shard.  Call it before other threads use `s`. */
void stripes_set_key(struct stripes *s, const uint8_t key[SIPHASH_KEY_LEN]);

struct stripe_step {
	unsigned count;  /* a power of two, at most STRIPES_MAX */
	int64_t from_ms; /* applies to request ids from this time on */
};

/* Adds a step to an owner's schedule, unless it has one with that count. */
void stripes_add(struct stripes *s, struct slice owner, struct stripe_step step);

/* The step with the highest count that applies at `ms`; one stripe from 0 on if there is none. */
struct stripe_step stripes_at(struct stripes *s, struct slice owner, int64_t ms);

/* The `writer` of the owner_totals row that takes the next addition by `writer`.  The first is in
 * stripe 0, where the listing of owners finds it. */
uint16_t stripes_next_writer(struct stripes *s, struct slice owner, uint16_t writer,
			     int64_t now_ms);

/* The stripe of an id in a set of `count`. */
uint8_t stripes_of_id(const struct ulid *id, unsigned count);

/* The stripe of a row whose first layout_stripe_columns() are set. */
uint8_t stripes_of_row(struct stripes *s, enum table table, const void *row);

/* The token of a row: the key builder for all writes. */
int64_t stripes_token(struct stripes *s, enum table table, const void *row);
