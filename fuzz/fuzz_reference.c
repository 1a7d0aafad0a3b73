/* Short texts that name something: deny list keys, references to CIDs, and addresses of Kubo. */
#include "fuzz_target.h"
#include "kubo/address.h"
#include "model/cid_ref.h"
#include "model/deny_key.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice text = SLICE_OF(data, size);
	struct cid_ref ref = cid_ref_split(text);
	const char *url = kubo_address_url(text, mem);
	struct deny_key key, again;
	struct err err;

	(void)cid_ref_find_link(text, &(struct cid){ 0 });
	assert(ref.cid.len + ref.path.len <= size);
	assert(strlen(url) <= size + strlen("https://[]:"));
	if (deny_key_parse(text, &key, &err)) {
		char written[DENY_KEY_TEXT_MAX];
		size_t len = deny_key_text(deny_key_slice(&key), written);
		bool ok = deny_key_parse(SLICE_OF(written, len), &again, &err);

		assert(ok && slice_eq(deny_key_slice(&key), deny_key_slice(&again)));
	}
	return 0;
}
