/* /v1/policy: the attribute rules of the owner that is acted for, or of all owners. */
#include "role/api/settings.h"
#include "service/access/policies.h"

bool v1_get_policy(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *policy = NULL;
	struct slice owner;

	if (!owner_or_all(c, &owner))
		return true;
	return policies_get(c->api->options.access, owner, &policy, err) && reply_value(c, policy);
}

bool v1_put_policy(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct slice owner;

	if (!owner_or_all(c, &owner) || !(doc = call_json(c)))
		return true;
	c->target_owner = owner;
	if (!policies_set(c->api->options.access, owner, json_root(doc), err))
		return false;
	reply_when_durable(c, store_mark(c->api->options.store));
	reply_value(c, json_root(doc));
	c->target = arena_printf(c->mem, "policy for %.*s now %.*s", SLICE_FMT(owner),
				 SLICE_FMT(buf_slice(&c->res->body)));
	return true;
}
