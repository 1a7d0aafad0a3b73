#include "interop/import_pin.h"

#include <inttypes.h>
#include <stdlib.h>

#include "interop/cluster_pin_json.h"
#include "interop/settings_json.h"
#include "model/time_text.h"

/* Before 1.0, ipfs-cluster wrote a CID as {"/": "..."} and the type as a bit. */
static void convert_old_cluster(json_t *object)
{
	static const char *const links[] = { "cid", "reference", "pin_update" };
	static const char *const types[] = { "bad-type", "pin", "meta-pin", "clusterdag-pin",
					     "shard-pin" };
	json_int_t type = json_integer_value(json_object_get(object, "type"));

	for (size_t i = 0; i < ARRAY_LEN(links); i++) {
		json_t *cid = json_object_get(json_object_get(object, links[i]), "/");

		if (cid)
			json_object_set(object, links[i], cid);
	}
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (type == (json_int_t)1 << i)
			json_object_set_new(object, "type", json_string(types[i]));
}

static void copy_member(json_t *to, const char *name, json_t *value)
{
	if (value)
		json_object_set(to, name, value);
}

/* Gives the members of a Pinfold listing the names that ipfs-cluster has for them. */
static void convert_listing(json_t *object)
{
	json_t *replicas = json_object_get(object, "replicas");
	bool range = json_is_object(replicas);

	copy_member(object, "replication_factor_min",
		    range ? json_object_get(replicas, "min") : replicas);
	copy_member(object, "replication_factor_max",
		    range ? json_object_get(replicas, "max") : replicas);
	copy_member(object, "metadata", json_object_get(object, "meta"));
	copy_member(object, "expire_at", json_object_get(object, "expires"));
	copy_member(object, "timestamp", json_object_get(object, "created"));
}

static int by_bytes(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* Sorts the words, and drops duplicates. */
static bool make_set(const struct pin_setting *s, struct slice_list *words, struct err *err)
{
	const size_t n = words->n;

	if (n > 1)
		qsort(words->at, n, sizeof(*words->at), by_bytes);
	words->n = 0;
	for (size_t i = 0; i < n; i++) {
		if (words->at[i].len == 0 || words->at[i].len > PIN_TAG_MAX)
			return err_set(err, ERR_INVALID, "Each of %s must have 1 to %d bytes.",
				       s->name, PIN_TAG_MAX);
		if (words->n == 0 || !slice_eq(words->at[i], words->at[words->n - 1]))
			words->at[words->n++] = words->at[i];
	}
	return words->n <= (size_t)s->max ||
	       err_set(err, ERR_INVALID, "%s has %zu entries; at most %d are allowed", s->name,
		       words->n, s->max);
}

bool import_pin_settings(const json_t *object, struct arena *mem, struct import_settings *out,
			 struct err *err)
{
	struct members {
		struct slice expires;
		struct settings_json settings;
	} m = { 0 };
	struct json_field fields[1 + SETTINGS_JSON_MAX] = { { .name = "expires",
							      .kind = JSON_STR } };
	const size_t n = 1 + settings_json_fields(SETTINGS_BESIDE_CLUSTER,
						  offsetof(struct members, settings), fields + 1);
	struct pin_settings *values = &out->values;
	uint64_t found;

	for (size_t i = 0; i < n; i++)
		fields[i].nullable = true;
	if (!json_fields(object, "", fields, n, JSON_UNKNOWN_IGNORED, &m, &found, err))
		return false;
	for (size_t i = 0; i < n; i++) /* null means absent */
		if (json_is_null(json_object_get(object, fields[i].name)))
			found &= ~(UINT64_C(1) << i);
	if (!settings_json_read(&m.settings, SETTINGS_BESIDE_CLUSTER, found >> 1, mem, values,
				&out->given, err))
		return false;
	if (m.expires.ptr && !time_text_parse(m.expires, &values->expires_at, err))
		return err_wrap(err, "expires");
	if (values->expires_at < 0)
		return err_set(err, ERR_INVALID, "expires must not be before 1970.");
	*values = pin_settings_copy(values, mem);
	FOR_EACH_SETTING (s, out->given) {
		if (s->kind == KIND_WORDS && !make_set(s, pin_setting_at(s, values), err))
			return false;
	}
	return true;
}

bool import_pin_read(struct slice text, struct arena *mem, struct import_pin *out, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	json_t *object;

	if (!cluster_pin_json_parse(text, &doc, err))
		return false;
	object = json_root_to_change(doc);
	*out = (struct import_pin){ .from_status = json_object_get(object, "peer_map") != NULL };
	if (out->from_status)
		out->settings.unknown = SETTING_REPLICAS | SETTING_EXPIRY;
	convert_old_cluster(object);
	if (!out->from_status && !json_object_get(object, "replication_factor_min")) {
		const char *id = json_string_value(json_object_get(object, "id"));

		if (id)
			out->id = arena_copy(mem, slice_str(id));
		convert_listing(object);
	}
	if (!cluster_pin_json_object(object, mem, &out->pin, &out->owner, err) ||
	    !import_pin_settings(object, mem, &out->settings, err))
		return false;
	if (out->id.len > 0) { /* a Pinfold listing leaves out empty lists */
		out->settings.implied = SETTINGS_BESIDE_CLUSTER & ~out->settings.given;
		out->settings.given = SETTINGS_BESIDE_CLUSTER;
	}
	return true;
}

struct import_seen_pin {
	RB_ENTRY(import_seen_pin) link;
	struct slice cid, owner, id;
	uint64_t line;
};

static int by_cid_and_owner(struct import_seen_pin *a, struct import_seen_pin *b)
{
	int order = slice_cmp(a->cid, b->cid);

	return order ? order : slice_cmp(a->owner, b->owner);
}

RB_GENERATE_INTERNAL(import_seen, import_seen_pin, link, by_cid_and_owner, UNUSED static)

bool import_seen_add(struct import_seen *seen, const struct import_pin *pin, struct slice owner,
		     uint64_t line, struct arena *mem, struct err *err)
{
	struct import_seen_pin *entry, *earlier;

	if (pin->id.len == 0)
		return true;
	entry = arena_new_of(mem, struct import_seen_pin);
	*entry = (struct import_seen_pin){ .cid = arena_copy(mem, pin->pin.cid),
					   .owner = arena_copy(mem, owner),
					   .id = arena_copy(mem, pin->id),
					   .line = line };
	earlier = RB_INSERT(import_seen, seen, entry);
	if (!earlier || slice_eq(earlier->id, pin->id))
		return true;
	return err_set(err, ERR_INVALID,
		       "The owner has another pin of this CID on line %" PRIu64
		       ", and an import keeps only one. Add this one with `pinfold pin add -`.",
		       earlier->line);
}
