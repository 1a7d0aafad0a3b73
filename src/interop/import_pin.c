#include "interop/import_pin.h"

#include <inttypes.h>
#include <stdlib.h>

#include "interop/cluster_pin_json.h"
#include "interop/flag_names.h"
#include "interop/settings_json.h"
#include "model/duration.h"
#include "model/excerpt.h"
#include "model/origin_url.h"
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

/* An import knows only the time at which a pin expires. */
static bool convert_ttl(json_t *object, int64_t now_us, struct err *err)
{
	const json_t *ttl = json_object_get(object, "ttl");
	char text[TIME_TEXT_MAX];
	int64_t us;

	if (!ttl || json_is_null(ttl))
		return true;
	if (!duration_parse(json_slice(ttl), &us, err))
		return err_wrap(err, "ttl");
	if (us == 0 || us >= TIME_TEXT_END - now_us || json_object_get(object, "expires"))
		return err_set(err, ERR_INVALID,
			       "ttl must be positive, end before the year 10000, and not be "
			       "combined with expires");
	time_text_ms(now_us + us, text);
	json_object_set_new(object, "expires", json_string(text));
	json_object_set_new(object, "expire_at", json_string(text));
	return true;
}

static bool convert_gateway(json_t *object, struct err *err)
{
	json_t *gateway = json_object_get(object, "gateway");
	const json_t *meta = json_object_get(object, "metadata");

	if (!gateway || json_is_null(gateway))
		return true;
	if (!slice_eq_str(json_slice(gateway), "on") && !slice_eq_str(json_slice(gateway), "off"))
		return err_set(err, ERR_INVALID, "gateway must be \"on\" or \"off\"");
	if (!meta || json_is_null(meta))
		json_object_set_new(object, "metadata", json_object());
	json_object_set(json_object_get(object, "metadata"), PIN_META_GATEWAY, gateway);
	return true;
}

static bool is_read(const char *name)
{
	static const char *const others[] = { "cid",        "owner",      "mode",       "max_depth",
					      "type",       "ttl",        "metadata",   "expire_at",
					      "created",    "timestamp",  "shard_size", "reference",
					      "pin_update", "allocations" };

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (strcmp(name, s->name) == 0)
			return true;
	}
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (strcmp(name, others[i]) == 0)
			return true;
	return false;
}

/* For a pin that somebody has written.  The output of a program has many members that describe a state. */
static const char *name_unread(json_t *object, struct arena *mem)
{
	const char *name, *unread = NULL;
	json_t *value;

	json_object_foreach(object, name, value)
	{
		if (!is_read(name))
			unread = arena_printf(mem, "%.200s%signored the field \"%s\"",
					      unread ? unread : "", unread ? "; " : "",
					      excerpt(slice_str(name)).text);
	}
	return unread;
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

bool import_pin_read(struct slice text, int64_t now_us, struct arena *mem, struct import_pin *out,
		     struct err *err)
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

		if (id) {
			out->id = arena_copy(mem, slice_str(id));
			if (json_object_get(object, ORIGIN_URLS))
				out->unread = "ignored the field \"" ORIGIN_URLS "\"";
		} else {
			flag_names_convert(object);
			out->unread = name_unread(object, mem);
		}
		convert_listing(object);
	}
	if (!convert_ttl(object, now_us, err) || !convert_gateway(object, err))
		return false;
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
