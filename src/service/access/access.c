#include "service/access/access.h"

#include "base/alloc.h"
#include "base/log.h"
#include "service/access/members.h"
#include "service/access/oidc.h"
#include "service/access/opa.h"
#include "service/access/policies.h"
#include "service/access/revocations.h"
#include "service/access/second_factor.h"
#include "service/access/sessions.h"

struct access *access_new(const struct access_options *options)
{
	struct access *access = xcalloc(1, sizeof(*access));

	access->options = *options;
	access->docs = (struct documents){ options->store, options->clock };
	access->cache = cache_new(options->clock);
	return access;
}

void access_free(struct access *access)
{
	if (!access)
		return;
	cache_free(access->cache);
	xfree(access);
}

struct principal access_key_principal(const struct key_identity *key)
{
	struct principal who = { .subject = KEY_SUBJECT,
				 .method = AUTH_KEY,
				 .grants = grants_of_key(key->scopes),
				 .expires_at = key->expires_at };

	memcpy(who.subject + strlen(KEY_SUBJECT), key->key_id, sizeof(key->key_id));
	memcpy(who.key_id, key->key_id, sizeof(who.key_id));
	memcpy(who.owner, key->owner, sizeof(who.owner));
	return who;
}

static bool authenticate_key(struct access *access, struct slice text, struct arena *mem,
			     struct authentication *out, struct err *err)
{
	struct key_identity key;
	struct slice id, secret;
	bool good;

	if (!keys_verify(access->options.keys, text, &key, &good, err))
		return false;
	if (good)
		out->who = access_key_principal(&key);
	else if (api_key_parse(text, &id, &secret))
		out->refused = arena_printf(
			mem, "API key %.*s is unknown, wrong, expired or revoked", SLICE_FMT(id));
	else
		out->refused = "the credential is malformed";
	return true;
}

static bool authenticate_token(struct access *access, struct slice token, struct arena *mem,
			       struct authentication *out, struct err *err)
{
	bool revoked = false;

	if (!oidc_verify(access->options.oidc, token, mem, out, err) ||
	    (!out->refused &&
	     !revocations_cover(access, out->who.subject, out->who.issued_at, &revoked, err)))
		return false;
	if (revoked)
		*out = (struct authentication){
			.refused =
				arena_printf(mem, "this token of %s was revoked", out->who.subject)
		};
	return true;
}

bool access_authenticate(struct access *access, struct slice credential, struct arena *mem,
			 struct authentication *out, struct err *err)
{
	const struct access_options *o = &access->options;

	*out = (struct authentication){ 0 };
	if (o->remote.authenticate)
		return o->remote.authenticate(o->remote.ctx, credential, mem, out, err);
	if (slice_starts_with(credential, SESSION_PREFIX))
		return sessions_verify(access, credential, mem, out, err);
	if (o->oidc && credential.len > 0 && memchr(credential.ptr, '.', credential.len))
		return authenticate_token(access, credential, mem, out, err);
	return authenticate_key(access, credential, mem, out, err);
}

bool access_revoked_since(struct access *access, const struct principal *who, int64_t at_us,
			  bool *out, struct err *err)
{
	if (!revocations_cover(access, who->subject, at_us, out, err))
		return false;
	return *out || !*who->key_id ||
	       keys_is_revoked(access->options.keys, slice_str(who->key_id), out, err);
}

static struct grants credential_grants(const struct principal *who, struct slice owner)
{
	struct grants grants = who->grants;

	if (!slice_eq_str(owner, who->owner))
		grants.here = 0;
	return grants;
}

bool access_grants(struct access *access, const struct principal *who, struct slice owner,
		   struct grants *out, struct err *err)
{
	struct slice subject = slice_str(who->subject);
	unsigned here = 0, everywhere = 0;

	if (who->method != AUTH_ANONYMOUS &&
	    (!members_roles(access, subject, owner, &here, err) ||
	     !members_roles(access, subject, ALL_OWNERS, &everywhere, err)))
		return false;
	*out = credential_grants(who, owner);
	out->here |= here;
	out->everywhere |= everywhere;
	return true;
}

static const char *explain_missing_role(const struct principal *who,
					const struct access_request *request, struct arena *mem)
{
	const struct action_info *action = action_info(request->action);

	if (who->method == AUTH_KEY && slice_eq_str(request->owner, who->owner))
		return arena_printf(mem,
				    "this API key has the scope %s, but %s is required, or a role "
				    "that allows %s",
				    key_scope_name(who->grants.scopes),
				    action_scope_name(request->action), action->name);
	if (action->service_wide || slice_eq(request->owner, ALL_OWNERS))
		return arena_printf(mem, "%s has no role for all owners that allows %s",
				    who->subject, action->name);
	return arena_printf(mem, "%s has no role for owner %.*s that allows %s", who->subject,
			    SLICE_FMT(request->owner), action->name);
}

static bool needs_step_up(struct access *access, const struct principal *who, enum action action,
			  bool *out, struct err *err)
{
	int64_t now = clock_wall_us(access->options.clock);

	*out = false;
	if (!action_info(action)->sensitive ||
	    (who->mfa_at > 0 && now - who->mfa_at <= access->options.step_up_us))
		return true;
	*out = who->needs_mfa;
	return *out || second_factor_enabled(access, slice_str(who->subject), out, err);
}

/* Monitoring must work while the store or OPA is down, and an admin must be able to correct a
 * policy that locks everybody out. */
static bool rules_apply(enum action action)
{
	return action != ACTION_METRICS_READ && action != ACTION_POLICY_WRITE;
}

bool access_authorize(struct access *access, const struct principal *who,
		      const struct access_request *request, struct arena *mem, struct decision *out,
		      struct err *err)
{
	const struct access_options *o = &access->options;
	const char *role, *denied = NULL;
	bool step_up;

	*out = (struct decision){ VERDICT_DENIED, "", credential_grants(who, request->owner) };
	if (o->remote.authorize)
		return o->remote.authorize(o->remote.ctx, who, request, mem, out, err);
	if ((who->method != AUTH_KEY || !grants_allow(out->grants, request->action)) &&
	    !access_grants(access, who, request->owner, &out->grants, err))
		return false;
	role = grants_allow(out->grants, request->action);
	if (!role) {
		out->why = explain_missing_role(who, request, mem);
		return true;
	}
	if (!needs_step_up(access, who, request->action, &step_up, err))
		return false;
	if (step_up) {
		out->verdict = VERDICT_STEP_UP;
		out->why = arena_printf(mem, "%s needs a recent second factor; sign in again",
					action_info(request->action)->name);
		return true;
	}
	if (rules_apply(request->action) &&
	    (!policies_check(access, who, request, mem, &denied, err) ||
	     (!denied && !opa_check(access, who, request, mem, &denied, err))))
		return false;
	out->verdict = denied ? VERDICT_DENIED : VERDICT_GRANTED;
	out->why = denied ? denied : role;
	return true;
}

struct worker_verdict {
	const char *denied;
	int64_t decided_at; /* mono us */
};

const char *access_check_worker(struct access *access, const struct principal *who,
				struct ip address, struct arena *mem)
{
	const struct slice key =
		slice_str(arena_printf(mem, "worker %s %s", ip_text(&address).text, who->subject));
	const struct access_request request = { ACTION_WORKER_CALL, ALL_OWNERS, address };
	CLEANUP(cached_release) struct cached *last = NULL, *next = NULL;
	const struct worker_verdict *known;
	struct worker_verdict *verdict;
	const char *denied = NULL;
	struct err err;
	uint64_t epoch;

	last = cache_get(access->cache, key, &epoch);
	known = last ? last->value : NULL;
	if (known && clock_mono_us(access->options.clock) - known->decided_at < ACCESS_CACHE_US)
		return known->denied ? arena_printf(mem, "%s", known->denied) : NULL;
	if (!policies_check(access, who, &request, mem, &denied, &err) ||
	    (!denied && !opa_check_worker(access, who, &request, mem, &denied, &err))) {
		log_err(LOG_WARN, &err, "keeping the last decision about a worker");
		denied = known && known->denied ? arena_printf(mem, "%s", known->denied) : NULL;
	}
	next = cached_new();
	next->value = verdict = arena_new_of(next->mem, struct worker_verdict);
	verdict->denied = denied ? arena_printf(next->mem, "%s", denied) : NULL;
	verdict->decided_at = clock_mono_us(access->options.clock);
	cache_put(access->cache, key, next, US_PER_DAY, epoch);
	return denied;
}
