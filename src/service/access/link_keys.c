#include "service/access/link_keys.h"

#include "auth/bytes.h"
#include "service/fields.h"

static const struct {
	const char *purpose;
	int64_t max_us;
} links[LINK_KEYS] = {
	{ .purpose = UPLOAD_LINK_PURPOSE, .max_us = UPLOAD_LINK_MAX_US },
	{ .purpose = DOWNLOAD_LINK_PURPOSE, .max_us = DOWNLOAD_LINK_MAX_US },
};

void link_keys_export(const struct keys *keys, const char *store_id, int64_t stopped_at,
		      struct arena *mem, struct document out[LINK_KEYS])
{
	for (size_t i = 0; i < LINK_KEYS; i++) {
		const struct digest key = keys_derive(keys, links[i].purpose);
		CLEANUP(json_decref)
		json_t *body = json_pack("{ss}", "key", hex_text(digest_slice(&key), mem));

		out[i] = (struct document){ .kind = slice_str(
						    document_schema(DOCUMENT_LINK_KEY)->name),
					    .scope = slice_str(links[i].purpose),
					    .key = slice_str(store_id),
					    .body = documents_encode(body, mem),
					    .expires_at = stopped_at + links[i].max_us };
	}
}

bool link_keys_unseal(const struct documents *docs, const char *purpose, struct slice token,
		      struct arena *mem, struct slice *plain, struct err *err)
{
	const struct doc_name scope = { .kind = DOCUMENT_LINK_KEY,
					.scope = slice_str(purpose),
					.key = SLICE_LIT("") };
	CLEANUP(json_decref) json_t *all = NULL;

	if (!documents_all(docs, scope, &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it)) {
		struct digest key;

		if (hex_parse(doc_text(json_object_iter_value(it), "key"), key.bytes, DIGEST_LEN) &&
		    unseal(&key, token, mem, plain))
			return true;
	}
	*plain = (struct slice){ 0 };
	return true;
}
