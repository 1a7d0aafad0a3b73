/* list_providers.c -- the JSON listings of Pinata, Lighthouse, Storacha, web3.storage and NFT.Storage. */
#include <stdlib.h>

#include "interop/list_parts.h"
#include "model/pin_settings.h"
#include "json/json_reader.h"

/* The first of these members that is present and not null. */
static json_t *first_of(const json_t *object, const char *const *names)
{
	for (; *names; names++) {
		json_t *value = json_object_get(object, *names);

		if (value && !json_is_null(value))
			return value;
	}
	return NULL;
}

#define FIRST_OF(object, ...) first_of((object), (const char *const[]){ __VA_ARGS__, NULL })

static json_t *cid_in(const json_t *object)
{
	json_t *cid = FIRST_OF(object, "cid", "ipfs_pin_hash", "ipfs_hash", "IpfsHash", "root",
			       "Cid", "Hash");

	return json_is_object(cid) ? json_object_get(cid, "/") : cid;
}

bool list_provider_is_pin(const json_t *object)
{
	static const char *const marks[] = {
		"ipfs_pin_hash", "IpfsHash",   "root",          "keyvalues",      "number_of_files",
		"mime_type",     "created_at", "date_unpinned", "dagSize",        "deals",
		"pins",          "pin",        "ipfs_hash",     "fileSizeInBytes"
	};

	for (size_t i = 0; i < ARRAY_LEN(marks); i++)
		if (json_object_get(object, marks[i]))
			return cid_in(object) != NULL;
	return false;
}

json_t *list_page(json_t *value, bool *foreign, bool *more)
{
	json_t *data = json_object_get(value, "data"), *page;

	if (cid_in(value))
		return NULL;
	if (json_is_object(data) && !cid_in(data))
		value = data;
	page = FIRST_OF(value, "results", "pins");
	*foreign = !page;
	if (!page)
		page = FIRST_OF(value, "rows", "files", "fileList", "value", "data");
	*more = FIRST_OF(value, "next") ||
		json_string_length(FIRST_OF(value, "next_page_token", "cursor")) > 0 ||
		json_integer_value(FIRST_OF(value, "count", "totalFiles")) >
			(json_int_t)json_array_size(page);
	return json_is_array(page) || cid_in(page) ? page : NULL;
}

json_t *list_metadata(struct list_reader *r, json_t *pairs)
{
	json_t *meta = json_object(), *value;
	const char *key;

	json_object_foreach(pairs, key, value)
	{
		char *text = json_is_string(value) || json_is_null(value)
				     ? NULL
				     : json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY |
								 JSON_REAL_PRECISION(15));

		if (text && r->use == LIST_PIN_ADD)
			list_note(r, "Stored metadata values that are not strings as JSON text");
		if (!json_is_null(value))
			json_object_set_new(meta, key,
					    text ? json_string(text) : json_incref(value));
		free(text);
	}
	return meta;
}

bool list_skips_unpinned(struct list_reader *r)
{
	if (r->use != LIST_DENY)
		list_note(r, "Skipped pins that are marked as unpinned");
	return r->use != LIST_DENY;
}

bool list_is_unpinned_status(struct slice status)
{
	if (slice_eq_str(status, "gc")) /* Blockfrost's state after it has deleted the content */
		return true;
	return status.len == strlen("unpinned") &&
	       strncasecmp((const char *)status.ptr, "unpinned", status.len) == 0;
}

/* Settings that someone has added to a listing under the names of the bulk API. */
static void keep_settings(const json_t *object, json_t *fields)
{
	if (FIRST_OF(object, "ttl"))
		json_object_set(fields, "ttl", FIRST_OF(object, "ttl"));
	FOR_EACH_SETTING (s, SETTINGS_BESIDE_CLUSTER | SETTING_REPLICAS | SETTING_EXPIRY) {
		if (FIRST_OF(object, s->name))
			json_object_set(fields, s->name, FIRST_OF(object, s->name));
	}
}

/* `metadata` holds the pairs themselves, unless it has the members of Pinata's older API. */
static json_t *pairs_in(const json_t *object, const json_t *inner)
{
	json_t *pairs = FIRST_OF(object, "keyvalues", "meta");
	json_t *metadata = FIRST_OF(object, "metadata");

	if (!pairs)
		pairs = FIRST_OF(inner, "keyvalues", "meta");
	if (pairs || json_object_get(metadata, "keyvalues") ||
	    json_object_get(object, "ipfs_pin_hash"))
		return pairs;
	return metadata;
}

void list_provider_pin(struct list_reader *r, const json_t *object)
{
	/* Pinata's older API keeps the name and pairs in `metadata`, and NFT.Storage in `pin`. */
	const json_t *inner = FIRST_OF(object, "pin", "metadata");
	json_t *pairs = pairs_in(object, inner), *fields;
	struct slice name = json_slice(FIRST_OF(object, "name", "fileName"));

	if ((json_string_length(FIRST_OF(object, "date_unpinned", "deleted")) > 0 ||
	     list_is_unpinned_status(json_slice(FIRST_OF(object, "status", "state"))) ||
	     list_is_unpinned_status(json_slice(json_object_get(inner, "status")))) &&
	    list_skips_unpinned(r))
		return;
	fields = json_object();
	if (r->use == LIST_PIN_ADD) {
		list_note(r, "Read only the CID, name, metadata and pin settings of another "
			     "service's listing");
		list_set(fields, "name", name.len > 0 ? name : json_slice(FIRST_OF(inner, "name")));
		if (json_object_size(pairs) > 0)
			json_object_set_new(fields, "meta", list_metadata(r, pairs));
		keep_settings(object, fields);
	}
	list_emit(r, text_trim(json_slice(cid_in(object))), fields);
}
