#include "cli/cmd/pin_replace.h"

#include "cli/cmd/pin_ref.h"
#include "cli/table.h"
#include "model/pin_meta.h"
#include "model/ulid.h"

/* A reserved key would contradict the member that it has set, which is inherited instead. */
static void inherit_meta(json_t *body, json_t *old)
{
	json_t *meta = json_object(), *value;
	const char *key;

	json_object_foreach(old, key, value)
	{
		if (!slice_starts_with(slice_str(key), "pinfold."))
			json_object_set(meta, key, value);
	}
	json_object_update(meta, json_object_get(body, "meta"));
	json_object_set_new(body, "meta", meta);
}

void pin_replace_inherit(json_t *body, const json_t *old)
{
	static const char *const kept[] = { "name",      "tags",     "zones",
					    "peer_tags", "replicas", "priority" };
	json_t *expires = json_object_get(old, "expires"), *meta = json_object_get(body, "meta");
	json_t *gateway = json_object_get(json_object_get(old, "meta"), PIN_META_GATEWAY);

	for (size_t i = 0; i < ARRAY_LEN(kept); i++)
		if (!json_object_get(body, kept[i]) && json_object_get(old, kept[i]))
			json_object_set(body, kept[i], json_object_get(old, kept[i]));
	if (!meta || (json_object_size(meta) == 1 && json_object_get(meta, PIN_META_GATEWAY)))
		inherit_meta(body, json_object_get(old, "meta"));
	meta = json_object_get(body, "meta");
	if (gateway && !json_object_get(meta, PIN_META_GATEWAY)) /* new meta does not publish it */
		json_object_set(meta, PIN_META_GATEWAY, gateway);
	if (!json_object_get(body, "ttl") && !json_object_get(body, "expires"))
		json_object_set(body, "expires", expires ? expires : json_null());
}

enum exit_code pin_replace_find(struct client *client, const char *what, json_t *body,
				const char **id)
{
	CLEANUP(json) json_t *found = json_array();
	struct arena *mem = client->in->mem;
	enum exit_code code;
	json_t *pin = NULL;
	struct err ignored;
	struct ulid ulid;

	if (ulid_parse(slice_str(what), &ulid, &ignored)) {
		code = client_call(client, "GET", arena_printf(mem, "/v1/pins/%s", what), NULL,
				   &pin);
		json_array_append_new(found, pin);
	} else {
		code = pin_ref_list_named(client, what, found);
	}
	if (code)
		return code;
	if (json_array_size(found) != 1) {
		fprintf(stderr, "pinfold: --replace: %s named \"%s\". %s\n",
			json_array_size(found) ? "Several pins are" : "No pin is",
			text_cleaned(what, mem),
			json_array_size(found) ? "Choose one by its id."
					       : "Use --name for a new pin.");
		return EXIT_FAILED;
	}
	pin_replace_inherit(body, json_array_get(found, 0));
	*id = member(mem, json_array_get(found, 0), "id", "");
	return EXIT_DONE;
}
