/* A secrets file, or the data of a Vault secret. */
#include "fuzz_target.h"

#include "auth/keyring.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct err err = { 0 };
	struct keyring ring;

	if (!json_parse(SLICE_OF(data, size), &(struct json_limits){ 0 }, &doc, &err))
		return 0;
	if (!keyring_parse(json_root(doc), &ring, &err)) {
		assert(err.code == ERR_INVALID && *err.text);
		return 0;
	}
	for (size_t i = 0; i < ring.n; i++)
		assert(keyring_find(&ring, ring.keys[i].kind, ring.keys[i].version) ==
		       &ring.keys[i]);
	return 0;
}
