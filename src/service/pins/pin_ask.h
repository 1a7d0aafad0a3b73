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

#include "service/pins/pins.h"

/* Whether a pin with this meta has opted out of the gateway. */
bool pin_meta_opts_out(struct pair_list meta);

/* The bit of enum ask_field that a reserved key of meta sets; 0 for any other key. */
unsigned pin_meta_field(struct slice key);

/* Sets pinfold.gateway in the meta of `ask`, which is in canonical form.  ERR_INVALID if the meta has no
 * room for it. */
bool pin_ask_set_gateway(struct pin_ask *ask, struct slice value, struct arena *mem,
			 struct err *err) MUST_CHECK;

/* For an ask that takes the place of one with `old_meta`: keeps an opt-out, unless `ask` sets
 * pinfold.gateway itself.  It fails as above. */
bool pin_ask_keep_opt_out(struct pin_ask *ask, struct pair_list old_meta, struct arena *mem,
			  struct err *err) MUST_CHECK;

/* Checks every field of `ask` and copies it into `mem` in canonical form: lists that are
 * sets sorted and unique, reserved meta keys read into the fields they name.  `creating`: of a new
 * request, whose CID and origins are looked at too.  ERR_INVALID names field, value and
 * what is allowed. */
bool pin_ask_check(const struct pin_ask *ask, bool creating, struct arena *mem, struct pin_ask *out,
		   struct err *err) MUST_CHECK;

/* The fields of a revision by a checked `ask` and, where it is silent, by `old` (NULL: a
 * new request, which gets the owner's defaults, else rf_min and rf_max).  `from_us`: what a
 * ttl and the owner's bound count from.  ERR_INVALID if the owner's bounds do not allow it, or
 * if a date has passed both then and at `now_us`: who began a call may have been ahead. */
bool pin_ask_apply(const struct pin_ask *ask, const struct fact *old, const struct owner_row *owner,
		   int32_t rf_min, int32_t rf_max, int64_t from_us, int64_t now_us,
		   struct fact *out, struct err *err) MUST_CHECK;

/* The time to live of a new pin that gives none.  0: it does not expire. */
int64_t pin_default_ttl(const struct owner_row *owner);

/* Do two revisions say the same? */
bool pin_ask_same(const struct fact *a, const struct fact *b);

/* SHA-256 over a checked `ask`, the request it is about and the revision expected: equal
 * for two calls that ask for the same. */
struct slice pin_ask_fingerprint(const struct pin_ask *ask, struct ulid about, uint64_t if_rev,
				 struct arena *mem);
