#include "service/access/policies.h"

static struct doc_name policy_name(struct slice owner)
{
	return (struct doc_name){ DOCUMENT_POLICY, owner, SLICE_LIT("policy") };
}

bool policies_get(struct access *access, struct slice owner, json_t **out, struct err *err)
{
	if (!documents_get(&access->docs, policy_name(owner), out, err))
		return false;
	if (!*out)
		*out = json_object();
	return true;
}

bool policies_set(struct access *access, struct slice owner, const json_t *policy, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct policy *compiled;
	bool ok, found;

	if (!policy_parse(policy, mem, &compiled, err))
		return false;
	ok = policy_is_empty(compiled)
		     ? documents_delete(&access->docs, policy_name(owner), &found, err)
		     : documents_put(&access->docs, policy_name(owner), policy, 0, err);
	cache_forget_document(access->cache, policy_name(owner));
	return ok;
}

static bool decode_policy(const json_t *body, struct arena *mem, const void **out, struct err *err)
{
	const struct policy *policy = NULL;

	if (body && !policy_parse(body, mem, &policy, err)) {
		err->code = ERR_CORRUPT;
		return err_wrap(err, "a stored policy is invalid");
	}
	*out = policy;
	return true;
}

static bool get_policy(struct access *access, struct slice owner, struct cached **out,
		       struct err *err)
{
	return cache_document(access->cache, &access->docs, policy_name(owner), ACCESS_CACHE_US,
			      decode_policy, out, err);
}

bool policies_load(struct access *access, struct slice owner, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	return get_policy(access, owner, &entry, err);
}

static bool check_policy(struct access *access, struct slice owner, const struct principal *who,
			 const struct access_request *request, struct arena *mem,
			 const char **denied, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	struct grants grants;
	const char *why;

	if (!get_policy(access, owner, &entry, err))
		return false;
	if (!entry->value)
		return true;
	if (!access_grants(access, who, request->owner, &grants, err))
		return false;
	why = policy_denies(entry->value, who, grants.here | grants.everywhere, request, mem);
	if (why)
		*denied = arena_printf(mem, "the policy for %.*s denies this: %s", SLICE_FMT(owner),
				       why);
	return true;
}

bool policies_check(struct access *access, const struct principal *who,
		    const struct access_request *request, struct arena *mem, const char **denied,
		    struct err *err)
{
	/* A request that concerns no single owner is subject to the policy of the caller's own. */
	bool own = slice_eq(request->owner, ALL_OWNERS) ||
		   action_info(request->action)->service_wide ||
		   request->action == ACTION_SELF_READ || request->action == ACTION_SELF_WRITE ||
		   request->action == ACTION_TOTP_WRITE;
	const struct slice owner = own ? slice_str(who->owner) : request->owner;

	*denied = NULL;
	return check_policy(access, ALL_OWNERS, who, request, mem, denied, err) &&
	       (*denied || owner.len == 0 ||
		check_policy(access, owner, who, request, mem, denied, err));
}
