/* The settings of an issuer and the claims of its token, as a JSON list of the two. */
#include "fuzz_target.h"

#include "auth/issuer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err = { 0 };
	struct principal who;
	struct issuer issuer;

	if (!json_parse(SLICE_OF(data, size), &(struct json_limits){ 0 }, &doc, &err))
		return 0;
	if (!issuer_parse(json_array_get(json_root(doc), 0), mem, &issuer, &err) ||
	    !issuer_principal(&issuer, json_array_get(json_root(doc), 1), &who, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	assert(owner_valid(slice_str(who.subject)) && owner_valid(slice_str(who.owner)));
	assert(slice_starts_with(slice_str(who.subject), "oidc:"));
	assert(!(who.grants.here & ROLES_SERVICE_WIDE));
	return 0;
}
