#include "kubo/import_profile.h"

#include <assert.h>
#include <strings.h>

const char *const import_profile_names[] = { "none", "unixfs-v0-2015", "unixfs-v1-2025", NULL };

enum { CID_VERSION, RAW_LEAVES, HASH, HAMT_THRESHOLD };

static const struct setting {
	const char *key;            /* in Import */
	const char *option, *alias; /* of add; NULL: there is none */
	const char *v0, *v1;        /* in each profile; v0 is also Kubo's default */
} settings[] = {
	[CID_VERSION] = { .key = "CidVersion", .option = "cid-version", .v0 = "0", .v1 = "1" },
	[RAW_LEAVES] = { .key = "UnixFSRawLeaves",
			 .option = "raw-leaves",
			 .v0 = "false",
			 .v1 = "true" },
	[HASH] = { .key = "HashFunction", .option = "hash", .v0 = "sha2-256", .v1 = "sha2-256" },
	[HAMT_THRESHOLD] = { .key = "UnixFSHAMTDirectorySizeThreshold",
			     .v0 = "256KiB",
			     .v1 = "256KiB" },
	{ .key = "UnixFSChunker",
	  .option = "chunker",
	  .alias = "s",
	  .v0 = "size-262144",
	  .v1 = "size-1048576" },
	{ .key = "UnixFSDAGLayout",
	  .option = "trickle",
	  .alias = "t",
	  .v0 = "balanced",
	  .v1 = "balanced" },
	{ .key = "UnixFSFileMaxLinks", .option = "max-file-links", .v0 = "174", .v1 = "1024" },
	{ .key = "UnixFSDirectoryMaxLinks", .option = "max-directory-links", .v0 = "0", .v1 = "0" },
	{ .key = "UnixFSHAMTDirectoryMaxFanout",
	  .option = "max-hamt-fanout",
	  .v0 = "256",
	  .v1 = "256" },
	{ .key = "UnixFSHAMTDirectorySizeEstimation", .v0 = "links", .v1 = "block" },
	{ .key = "UnixFSPBNodeFieldOrder", .v0 = "links-first", .v1 = "links-first" },
};

bool import_profile_parse(struct slice name, enum import_profile *out, struct err *err)
{
	for (unsigned i = IMPORT_PROFILE_V0_2015; import_profile_names[i]; i++) {
		if (!slice_eq_str(name, import_profile_names[i]))
			continue;
		*out = i;
		return true;
	}
	return err_set(err, ERR_INVALID, "profile must be unixfs-v0-2015 or unixfs-v1-2025");
}

static const char *value_in(enum import_profile profile, const struct setting *s)
{
	assert(profile != IMPORT_PROFILE_NONE);
	return profile == IMPORT_PROFILE_V0_2015 ? s->v0 : s->v1;
}

/* ---- the options of a call ---- */

/* Its `ptr` is NULL if the option is not given. */
static struct slice given_value(const char *given, const char *option)
{
	struct slice rest = slice_str(given);

	while (option && rest.len > 0) {
		struct slice value = slice_cut(&rest, '&');

		if (slice_eq_str(slice_cut(&value, '='), option))
			return value.len > 0 ? value : SLICE_LIT("");
	}
	return (struct slice){ 0 };
}

static bool is_version_1(enum import_profile profile, const char *given)
{
	const struct slice version = given_value(given, "cid-version");

	return version.ptr ? !slice_eq_str(version, "0") : profile == IMPORT_PROFILE_V1_2025;
}

/* CIDv0 has no other hash function, so Kubo then takes CIDv1. */
static bool has_other_hash(const char *given)
{
	const struct slice hash = given_value(given, "hash");

	return hash.len > 0 && !slice_eq_str(hash, "sha2-256");
}

/* Kubo refuses these together with raw leaves. */
static bool has_metadata(const char *given)
{
	static const char *const options[] = { "mode", "mtime", "preserve-mode", "preserve-mtime" };

	for (size_t i = 0; i < ARRAY_LEN(options); i++) {
		const struct slice value = given_value(given, options[i]);

		if (value.ptr && !slice_eq_str(value, "false") && !slice_eq_str(value, "0"))
			return true;
	}
	return false;
}

static const char *option_value(enum import_profile profile, const struct setting *s,
				const char *given)
{
	const bool version_1 = is_version_1(profile, given) || has_other_hash(given);

	if (s == &settings[CID_VERSION])
		return version_1 ? "1" : "0";
	if (s == &settings[RAW_LEAVES])
		return version_1 && !has_metadata(given) ? "true" : "false";
	return strcmp(s->option, "trickle") == 0 ? "false" : value_in(profile, s);
}

const char *import_profile_query(enum import_profile profile, const char *given, struct arena *mem)
{
	const char *query = given;

	if (profile == IMPORT_PROFILE_NONE)
		return given;
	for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
		if (!s->option || given_value(given, s->option).ptr ||
		    given_value(given, s->alias).ptr)
			continue;
		query = arena_printf(mem, "%s&%s=%s", query, s->option,
				     option_value(profile, s, given));
	}
	return query;
}

/* ---- a node's configuration ---- */

/* NULL if it is not set. */
static const char *configured(const json_t *import, const struct setting *s, struct arena *mem)
{
	const json_t *value = json_object_get(import, s->key);
	const char *text = NULL;

	if (json_is_boolean(value))
		text = json_is_true(value) ? "true" : "false";
	if (json_is_integer(value))
		text = arena_printf(mem, "%lld", (long long)json_integer_value(value));
	if (json_is_string(value))
		text = arena_printf(mem, "%.40s", json_string_value(value));
	if (text && s == &settings[HAMT_THRESHOLD] && strcmp(text, "262144") == 0)
		return s->v0;
	return text;
}

static const char *effective(const json_t *import, const struct setting *s, struct arena *mem)
{
	const char *value = configured(import, s, mem);
	const char *version = configured(import, &settings[CID_VERSION], mem);

	if (value)
		return value;
	return s == &settings[RAW_LEAVES] && version && strcmp(version, "1") == 0 ? "true" : s->v0;
}

static const char *differences(enum import_profile profile, const json_t *import, bool all,
			       struct arena *mem)
{
	const char *text = NULL;

	for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
		const char *value = effective(import, s, mem);

		if (s->option && !all)
			continue;
		if (strcasecmp(value, value_in(profile, s)) != 0)
			text = arena_printf(mem, "%s%s%s=%s", text ? text : "", text ? " " : "",
					    s->key, value);
	}
	return text;
}

const char *import_settings_text(const json_t *import, struct arena *mem)
{
	const char *text = differences(IMPORT_PROFILE_V0_2015, import, true, mem);

	return text ? text : "Kubo's defaults";
}

const char *import_settings_beyond(enum import_profile profile, const json_t *import,
				   struct arena *mem)
{
	return differences(profile, import, false, mem);
}
