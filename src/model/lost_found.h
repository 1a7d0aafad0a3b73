/*
 * lost_found.h -- the built-in owner of Kubo pins that no record explains (rule R17).
 *
 * A request of this owner is an *entry*.  It keeps copies that were found, and is never fetched.
 */
#pragma once

#include "model/request.h"

#define LOST_FOUND "lost+found"

/* Error texts in the report of a pin that was found.  A report has no other field for them. */
#define FOUND_DIRECT   "found as a direct pin"
#define FOUND_UPLOADED "pinned by an upload"

/* Whether this is the built-in owner. */
static inline bool owner_is_lost_found(struct slice owner)
{
	return slice_eq_str(owner, LOST_FOUND);
}

/* Whether a request is an entry. */
static inline bool request_is_entry(const struct request *r)
{
	return r->create && owner_is_lost_found(r->create->owner);
}

/* Whether the last report comes from a look at the node's pins, and answers no order.  Only such a
 * report has a stamp that is not above its generation. */
static inline bool copy_was_found(const struct copy *c)
{
	return c->state == COPY_PINNED && c->state_gen > c->gen && c->stamp <= c->state_gen;
}

/* The mode of the pin that a found copy stands for. */
static inline enum pin_mode found_mode(const struct copy *c)
{
	return slice_eq_str(c->error, FOUND_DIRECT) ? PIN_DIRECT : PIN_RECURSIVE;
}

/* A found copy that has stayed without an order, as on a paused node, and that its worker has measured. */
static inline bool copy_is_measured_stray(const struct copy *c)
{
	return !c->desired && copy_was_found(c) && copy_measured_size(c) > 0;
}

/* The mode of its pin, which for a measured stray no order states. */
static inline enum pin_mode copy_held_mode(const struct copy *c)
{
	return copy_is_measured_stray(c) ? found_mode(c) : (enum pin_mode)c->mode;
}
