/* v1_sites.h -- what /v1/sites shares with /v1/add and /v1/follows. */
#pragma once

#include "role/api/call.h"
#include "service/follows/publish.h"

/* Reads the label and the members keep, base and domains of `settings`, and runs publish_begin().  *out is NULL if the
 * call was refused and replied to. */
bool v1_site_begin(struct call *c, struct slice label, const json_t *settings,
		   const struct pin_ask *pin, struct publishing **out, struct err *err) MUST_CHECK;

/* After a change: audits it, and has the gateway and the follower notice it. */
bool v1_site_end(struct call *c, const struct publishing *p, struct err *err) MUST_CHECK;

/* Brings a site up to date before it is shown.  When it returns, every gateway serves the version that *f has. */
bool v1_site_settle(struct call *c, struct follow *f, struct err *err) MUST_CHECK;

/* ---- v1_follows.c ---- */

/* Tells this server's follower that a follow is due. */
void follow_wake(const struct call *c);

/* Records c->target, because call_audit() leaves the changes of routes for pins to their handlers. */
bool follow_audit(struct call *c, struct err *err) MUST_CHECK;
