/* What every request of every dialect passes before its handler. */
#include "model/excerpt.h"
#include "role/api/call.h"

#define SIGN_INS_PER_S 20 /* from one address */
#define GUESSES_PER_S  2  /* wrong passwords from one address */

static void rate_headers(struct call *c, const struct rate_answer *rate)
{
	int64_t reset = clock_wall_us(c->api->options.clock) + rate->full_us;

	reply_header(c, "X-RateLimit-Limit", arena_printf(c->mem, "%u", rate->limit));
	reply_header(c, "X-RateLimit-Remaining", arena_printf(c->mem, "%u", rate->remaining));
	reply_header(c, "X-RateLimit-Reset",
		     arena_printf(c->mem, "%lld", (long long)((reset + US_PER_S - 1) / US_PER_S)));
}

/* By the key's own owner: acting for others does not help. */
bool call_within_rate(struct call *c, bool *within, struct err *err)
{
	struct slice owner = slice_str(c->who.owner);
	const struct owner_row *row;
	struct rate_answer rate;
	uint32_t per_s;

	*within = true;
	if (!pins_owner(c->api->options.pins, owner, c->mem, &row, err))
		return false;
	per_s = pins_bounds(c->api->options.pins, row).max_requests_per_s;
	if (per_s == 0)
		return true;
	*within =
		rate_take(c->api->rate, owner, per_s, clock_mono_us(c->api->options.clock), &rate);
	rate_headers(c, &rate);
	if (!*within) {
		reply_error(c, API_RATE, "");
		reply_header(c, "Retry-After",
			     arena_printf(c->mem, "%lld",
					  (long long)((rate.retry_us + US_PER_S - 1) / US_PER_S)));
	}
	return true;
}

static bool admit_sign_in(struct call *c)
{
	struct slice bucket = slice_str(arena_printf(c->mem, "from %s", ip_text(&c->address).text));
	struct rate_answer rate;

	if (rate_take(c->api->rate, bucket, SIGN_INS_PER_S, clock_mono_us(c->api->options.clock),
		      &rate))
		return true;
	reply_error(c, API_RATE, "too many sign-in requests from this address");
	reply_header(c, "Retry-After", "1");
	return false;
}

bool reply_denied(struct call *c, enum verdict verdict, const char *why)
{
	c->decision.verdict = verdict;
	c->decision.why = why;
	return reply_error(c, verdict == VERDICT_STEP_UP ? API_STEP_UP : API_FORBIDDEN, why);
}

bool reply_unauthenticated(struct call *c, const char *why)
{
	c->decision = (struct decision){ VERDICT_DENIED, why };
	/* Clients of ipfs-cluster look for the first word. */
	return reply_error(c, API_UNAUTHORIZED,
			   c->ipfs_cluster ? "unauthorized: the key is missing or invalid" : "");
}

bool call_is_at_once(struct call *c)
{
	struct key_identity key;
	struct slice token;

	if (c->route->action != ACTION_METRICS_READ)
		return c->route->action == ACTION_PUBLIC;
	if (!call_credential(c, &token) || !keys_recall(c->api->options.keys, token, &key) ||
	    !key_scope_allows(key.scopes, SCOPE_METRICS))
		return false;
	c->who = access_key_principal(&key);
	c->decision =
		(struct decision){ VERDICT_GRANTED, key_scope_name(key.scopes), c->who.grants };
	return true;
}

bool call_authorize(struct call *c, enum action action, struct slice owner, bool *go,
		    struct err *err)
{
	const struct access_request request = { action, owner, c->address };
	struct decision decision;

	c->decision.verdict = VERDICT_DENIED;
	c->decision.why = NULL;
	if (!access_authorize(c->api->options.access, &c->who, &request, c->mem, &decision, err))
		return false;
	c->decision = decision;
	call_note_grants(c, owner, decision.grants);
	c->further_actions |= UINT64_C(1) << action;
	*go = decision.verdict == VERDICT_GRANTED;
	return *go || reply_denied(c, decision.verdict, decision.why);
}

struct permit {
	enum action action;
	struct slice owner;
	bool granted;
	struct permit *next;
};

bool call_may(struct call *c, enum action action, struct slice owner, bool *out, struct err *err)
{
	const struct access_request request = { .action = action,
						.owner = owner,
						.address = c->address };
	struct permit *permit = c->permits;
	struct decision decision;

	while (permit && !(permit->action == action && slice_eq(permit->owner, owner)))
		permit = permit->next;
	if (!permit) {
		if (!access_authorize(c->api->options.access, &c->who, &request, c->mem, &decision,
				      err))
			return false;
		permit = arena_new_of(c->mem, struct permit);
		*permit = (struct permit){ .action = action,
					   .owner = arena_copy(c->mem, owner),
					   .granted = decision.verdict == VERDICT_GRANTED,
					   .next = c->permits };
		c->permits = permit;
	}
	*out = permit->granted;
	return true;
}

/* Sets the owner that is acted for, and authorises the route's action for it. */
static bool authorize_route(struct call *c, bool *go, struct err *err)
{
	const struct slice *named = http_header_get(c->req, "Pinfold-Owner");
	bool valid = !named || owner_valid(*named);

	c->owner = named && valid ? *named : slice_str(c->who.owner);
	if (!call_authorize(c, c->route->action, valid ? c->owner : ALL_OWNERS, go, err))
		return false;
	c->further_actions = 0;
	if (!*go || valid)
		return true;
	*go = false;
	return reply_error(c, API_INVALID,
			   arena_printf(c->mem,
					"Pinfold-Owner is \"%s\"; it must be 1 to %d printable "
					"characters without spaces",
					excerpt(*named).text, OWNER_MAX));
}

/* Sets c->who, unless it replies.  After too many wrong passwords from an address, the right one is
 * refused too, or the reply would still tell them apart. */
static bool authenticate(struct call *c, struct err *err)
{
	const bool has_password = call_user(c, c->mem) != NULL;
	const struct slice from =
		has_password ? slice_str(arena_printf(c->mem, "%s", ip_text(&c->address).text))
			     : SLICE_LIT("");
	const int64_t now = clock_mono_us(c->api->options.clock);
	struct authentication auth;
	struct rate_answer rate;

	if (has_password && !rate_allows(c->api->guess_rate, from, GUESSES_PER_S, now)) {
		c->decision = (struct decision){ VERDICT_DENIED,
						 "too many wrong passwords from this address" };
		reply_error(c, API_RATE, c->decision.why);
		reply_header(c, "Retry-After", "1");
		return true;
	}
	if (!call_identify(c, c->mem, &auth, err))
		return false;
	if (auth.refused && has_password)
		rate_take(c->api->guess_rate, from, GUESSES_PER_S, now, &rate);
	if (auth.refused)
		return reply_unauthenticated(c, auth.refused);
	c->who = auth.who;
	return true;
}

/* Nothing is read about another owner before the caller is known to have a role there. */
static bool admit_known(struct call *c, bool *go, struct err *err)
{
	const bool names_owner = http_header_get(c->req, "Pinfold-Owner");

	if (!names_owner && !call_refresh_caches(c, slice_str(c->who.owner), err))
		return false;
	if (!authorize_route(c, go, err) || (*go && !call_within_rate(c, go, err)))
		return false;
	return !names_owner || !*go || call_refresh_caches(c, c->owner, err);
}

/* A closed store may hold credentials that were revoked.  An upload link has no `who`, and so no role. */
static bool admit_while_closed(struct call *c, bool *go, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct grants grants = { 0 };
	bool is_closed;

	if (!closed_watch_read(o->closed, o->store, &is_closed, err))
		return false;
	*go = !is_closed || c->route->action == ACTION_METRICS_READ;
	if (*go)
		return true;
	if (*c->who.subject && !access_grants(o->access, &c->who, ALL_OWNERS, &grants, err))
		return false;
	*go = grants_allow(grants, ACTION_CLUSTER_WRITE) != NULL;
	if (*go)
		return true;
	c->decision = (struct decision){ .verdict = VERDICT_DENIED, .why = CLOSED_AFTER_RESTORE };
	return reply_error(c, API_UNAVAILABLE, CLOSED_AFTER_RESTORE);
}

bool call_admit(struct call *c, bool *go, struct err *err)
{
	c->address = call_address(c);
	*go = call_is_at_once(c);
	if (*go)
		return true;
	if (call_is_by_upload_link(c)) {
		c->target = "upload link"; /* the audit log must not get the token */
		return admit_while_closed(c, go, err);
	}
	if (c->route->action == ACTION_SIGN_IN) {
		*go = admit_sign_in(c);
		return true;
	}
	if (!authenticate(c, err) || (!c->refused && !admit_while_closed(c, go, err)))
		return false;
	if (!*go)
		return true;
	*go = false;
	return admit_known(c, go, err);
}

bool call_key_is_good(const struct call *c, bool *good, struct err *err)
{
	const struct access_request request = { c->route->action, c->owner, c->address };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct decision decision = { VERDICT_DENIED };
	struct authentication auth;

	if (!call_identify(c, mem, &auth, err) ||
	    (!auth.refused &&
	     !access_authorize(c->api->options.access, &auth.who, &request, mem, &decision, err)))
		return false;
	*good = decision.verdict == VERDICT_GRANTED;
	return true;
}

bool call_goes_on(const struct call *c, struct err *err)
{
	bool good;

	return call_key_is_good(c, &good, err) &&
	       (good || err_set(err, ERR_DENIED, "the credential was revoked or has expired"));
}
