/* Policies as admins write them. */
#include "fuzz_target.h"

#include "auth/policy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct principal who = { .subject = "key:a" };
	const struct pin_attributes pin = { SLICE_LIT("\x01\x55\x00\x00"), SLICE_LIT("name") };
	const struct access_request request = { ACTION_PINS_WRITE, .pin = &pin };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err = { 0 };
	const struct policy *policy;
	const char *why;

	if (!json_parse(SLICE_OF(data, size), &(struct json_limits){ 0 }, &doc, &err))
		return 0;
	if (!policy_parse(json_root(doc), mem, &policy, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	why = policy_denies(policy, &who, 1, &request, mem);
	assert(!why || slice_starts_with(slice_str(why), "rule "));
	return 0;
}
