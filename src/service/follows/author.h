/*
 * author.h -- lets a follow change pins with the rights of the caller who added it (rule R12).
 *
 * Memberships, policies and the key are checked anew each time.  The roles that came with an access
 * token are those of the day on which the follow was added, until `pinfold auth revoke`.
 */
#pragma once

#include "service/access/access.h"
#include "service/audit/audit.h"
#include "service/follows/follow.h"

#define FOLLOW_ROUTE "follow" /* the scope of the idempotency keys of versions */

/* What is kept of a caller.  A follow outlives the caller's session or token. */
struct follow_author follow_author_of(const struct principal *who, struct ip address,
				      int64_t now_us);

struct author_call {
	struct access *access;
	struct audit *audit;
	const struct follow *follow;
	enum action action; /* for the audit log */
	const char *role;   /* set by the gate: what allowed the action */
};

/* Sets *why to the reason if the author's credential has ended, and otherwise to NULL. */
bool author_has_ended(struct access *access, const struct follow_author *author, const char **why,
		      struct err *err) MUST_CHECK;

/* What to pass to the verbs of pins.h.  It points to `call`. */
struct pins_call author_pins_call(struct author_call *call);
