/*
 * follows.h -- adds, reads, changes and removes follows in the store.
 *
 * Nothing here makes or removes a pin: visit.h does that.  A write is durable after store_when_durable().
 */
#pragma once

#include "base/map.h"
#include "service/follows/schedule.h"

/* The owner and name of a follow, which point into it. */
static inline struct follow_ref follow_ref_of(const struct follow *f)
{
	return (struct follow_ref){ f->owner, slice_str(f->name.text) };
}

/* The follow in `mem`, or NULL. */
bool follows_get(const struct documents *docs, struct follow_ref ref, struct arena *mem,
		 struct follow **out, struct err *err) MUST_CHECK;

/* Up to `limit` names that an owner follows, in order, after `after.name`. */
bool follows_list(const struct documents *docs, struct follow_ref after, size_t limit,
		  struct arena *mem, struct slice_list *out, struct err *err) MUST_CHECK;

/* Adds the pin id of each version of the owner's follows and sites to the keys of `out`. */
bool follows_version_pins(const struct documents *docs, struct slice owner, struct map *out,
			  struct err *err) MUST_CHECK;

/* Sets the state of each version from its pin.  `pins`, which may be NULL, gets the rows. */
bool follows_read_states(const struct documents *docs, struct follow *f, struct arena *mem,
			 const struct owner_pin **pins, struct err *err) MUST_CHECK;

/* Sets pinfold.gateway on the pins of all versions.  *refusal changes only if one is refused. */
bool follows_set_gateway(struct pins *pins, const struct pins_call *call, const struct follow *f,
			 struct slice value, struct arena *mem, struct pins_result *refusal,
			 struct err *err) MUST_CHECK;

enum follow_put {
	FOLLOW_CREATED,
	FOLLOW_CHANGED,
	FOLLOW_TOO_MANY,
	FOLLOW_KEPT /* it exists, and it or the new one is a site */
};

/* Stores a new follow unless its owner has `max`.  If the owner follows the name already, only the
 * interval, `keep`, `max_size`, the pin options and the author are taken from `f`, and an opt-out of
 * the gateway stays unless `f` sets pinfold.gateway.  A check becomes due. */
bool follows_put(const struct documents *docs, const struct follow *f, size_t max,
		 enum follow_put *out, struct err *err) MUST_CHECK;

/* Applies `fn` to the stored follow atomically, and makes *f the result; its versions keep their states.
 * `fn` is called again after a concurrent change.  *found is false if the follow was removed. */
typedef void follow_change_fn(void *ctx, struct follow *f);
bool follows_change(const struct documents *docs, struct follow *f, follow_change_fn *fn, void *ctx,
		    struct arena *mem, bool *found, struct err *err) MUST_CHECK;

/* Stops following a name.  The pins stay.  *last is the follow as it was deleted, in `mem`, or NULL if
 * there was none or it was malformed. */
bool follows_remove(const struct documents *docs, struct follow_ref ref, struct arena *mem,
		    bool *found, struct follow **last, struct err *err) MUST_CHECK;
