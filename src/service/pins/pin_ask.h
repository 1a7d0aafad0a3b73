/*
 * pin_ask.h -- what may be asked of a pin: checks, reserved `meta` keys, defaults.
 *
 * Plain clients of the Pinning Service API set what that standard lacks by reserved keys
 * of `meta`; they are validated and stay in `meta` as they are:
 *
 *	pinfold.replicas   "2", "2-3" (at least 2, at best 3) or "all"
 *	pinfold.ttl        "30d", "12h": from now on; "never"
 *	pinfold.tags       "red,blue"
 *	pinfold.priority   "-100" to "100", higher first
 *	pinfold.gateway    "on", or "off": the gateway does not serve this pin
 *
 * In a change they count where they say something else than before: who sends the whole map back
 * with one more key changes nothing beside.  A field of the same meaning may stand beside a key
 * that does not count, not beside one that does.
 *
 * Other keys that begin with "pinfold." are refused, so that a typing error is not a pin
 * with other properties than were meant.  Pure.
 */
#pragma once

#include "model/revision.h"
#include "service/pins/pins.h"

/* The settings that `ask` sets, directly or through reserved keys.  It need not be checked. */
unsigned pin_ask_sets(const struct pin_ask *ask);

/* The settings that a checked `ask` sets, and in which `pin` has another value.  A ttl is not compared. */
unsigned pin_ask_differences(const struct pin_ask *ask, const struct pin_settings *pin,
			     struct arena *mem);

/* Gives `ask`, which need not be checked, each of the settings `which` of `from` that it does not set.
 * *out tells which those were.  ERR_INVALID if its meta has no room for an opt-out of the gateway. */
bool pin_ask_inherit(struct pin_ask *ask, const struct pin_settings *from, unsigned which,
		     struct arena *mem, unsigned *out, struct err *err) MUST_CHECK;

/* Checks every field of `ask` and copies it into `mem` in canonical form: lists that are
 * sets sorted and unique, reserved meta keys read into the fields they name.  `creating`: of a new
 * request, whose CID and origins are looked at too.  ERR_INVALID names field, value and
 * what is allowed. */
bool pin_ask_check(const struct pin_ask *ask, bool creating, struct arena *mem, struct pin_ask *out,
		   struct err *err) MUST_CHECK;

struct pin_ask_context {
	const struct owner_row *owner;
	int32_t rf_min, rf_max; /* of a new request, if neither it nor its owner says */
	int64_t from_us;        /* what a ttl and the owner's bound count from */
	int64_t now_us;
};

/* The change that a checked `ask` makes to the settings `old`; out->values has all settings after it.
 * Without `old` it is a new request, which gets the owner's defaults.  ERR_INVALID if the owner's
 * bounds do not allow it, or if a date has passed both at `from_us` and at `now_us`, because the
 * server that began the call may have been ahead. */
bool pin_ask_apply(const struct pin_ask *ask, const struct pin_settings *old,
		   const struct pin_ask_context *context, struct arena *mem,
		   struct revision_change *out, struct err *err) MUST_CHECK;

/* The time to live of a new pin that gives none.  0: it does not expire. */
int64_t pin_default_ttl(const struct owner_row *owner);

/* SHA-256 over a checked `ask`, the request it is about and the revision expected: equal
 * for two calls that ask for the same. */
struct slice pin_ask_fingerprint(const struct pin_ask *ask, struct ulid about, uint64_t if_rev,
				 struct arena *mem);
