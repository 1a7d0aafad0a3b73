#include "role/api/transfer_watch.h"

#define RECHECK_US US_PER_S

struct transfer_watch transfer_watch(const struct call *c)
{
	struct clock *clock = c->api->options.clock;

	return (struct transfer_watch){ .c = c,
					.begun_at = clock_wall_us(clock),
					.due_at = clock_mono_us(clock) + RECHECK_US };
}

bool transfer_check_is_due(struct transfer_watch *w)
{
	const int64_t now = clock_mono_us(w->c->api->options.clock);

	if (now < w->due_at)
		return false;
	w->due_at = now + RECHECK_US;
	return true;
}

/* *auth is what the credential stands for now, or stood for until it expired. */
static bool identify(const struct transfer_watch *w, struct arena *mem, struct authentication *auth,
		     struct err *err)
{
	const struct call *c = w->c;
	const int64_t expires_at = c->who.expires_at;
	bool revoked;

	if (!call_identify(c, mem, auth, err))
		return false;
	if (!auth->refused || expires_at == 0 || clock_wall_us(c->api->options.clock) < expires_at)
		return true;
	if (w->begun_at >= expires_at) /* it was resumed, and its token is refused now */
		return true;
	if (!access_revoked_since(c->api->options.access, &c->who, w->begun_at, &revoked, err))
		return false;
	if (!revoked)
		*auth = (struct authentication){ .who = c->who };
	return true;
}

bool transfer_check(const struct transfer_watch *w, struct transfer_refusal *out, struct err *err)
{
	const struct call *c = w->c;
	const struct access_request request = { .action = c->route->action,
						.owner = c->owner,
						.address = c->address };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct authentication auth;
	struct decision decision;

	*out = (struct transfer_refusal){ .error = API_UNAUTHORIZED };
	if (!identify(w, mem, &auth, err))
		return false;
	if (auth.refused) {
		out->why = "the credential was revoked during the transfer";
		return true;
	}
	if (!access_authorize(c->api->options.access, &auth.who, &request, mem, &decision, err))
		return false;
	/* A second factor expires too, and was recent when the transfer began. */
	if (decision.verdict == VERDICT_DENIED)
		*out = (struct transfer_refusal){
			.error = API_FORBIDDEN,
			.why = arena_printf(c->mem, "the transfer is no longer allowed: %s",
					    decision.why),
		};
	return true;
}

bool transfer_goes_on(struct transfer_watch *w, struct err *err)
{
	struct transfer_refusal refusal = { 0 };

	if (transfer_check_is_due(w) && !transfer_check(w, &refusal, err))
		return false;
	return !refusal.why || err_set(err, ERR_DENIED, "%s", refusal.why);
}
