#include "service/access/discovery.h"

#include "base/loopback.h"
#include "model/excerpt.h"

bool oidc_discover(struct fetcher *fetcher, const char *issuer, struct json_doc **out,
		   struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct fetch_request request = {
		.url = arena_printf(mem, "%s%s.well-known/openid-configuration", issuer,
				    slice_ends_with(slice_str(issuer), "/") ? "" : "/"),
		.repeatable = true,
	};
	struct slice body, named;

	if (!fetch_body(fetcher, &request, mem, &body, err))
		return false;
	if (!json_parse(body, &(struct json_limits){ 0 }, &doc, err))
		return err_wrap(err, "the discovery document");
	named = json_slice(json_object_get(json_root(doc), "issuer"));
	if (!slice_eq_str(named, issuer))
		return err_set(err, ERR_INVALID,
			       "the discovery document names the issuer \"%s\", which must match "
			       "exactly",
			       excerpt(named).text);
	*out = TAKE(doc);
	return true;
}

bool oidc_endpoint(const struct json_doc *discovery, const char *name, const char **out,
		   struct err *err)
{
	const char *issuer = json_string_value(json_object_get(json_root(discovery), "issuer"));
	const char *url = json_string_value(json_object_get(json_root(discovery), name));

	if (!url || !url_is_protected(url) || (url_is_loopback(url) && !url_is_loopback(issuer)))
		return err_set(err, ERR_INVALID, "the discovery document has no usable %s", name);
	*out = url;
	return true;
}
