#include "kubo/import_build.h"

#include <ctype.h>
#include <stdio.h>

static const char *const estimates[] = {
	[ESTIMATE_LINKS] = "links", [ESTIMATE_BLOCK] = "block", [ESTIMATE_DISABLED] = "disabled"
};

/* Kubo reads a leading zero as octal. */
static bool read_number(struct slice text, uint32_t *out)
{
	if (text.len == 0 || text.len > 9)
		return false;
	*out = 0;
	for (size_t i = 0; i < text.len; i++) {
		if (!isdigit(text.ptr[i]))
			return false;
		*out = *out * 10 + (uint32_t)(text.ptr[i] - '0');
	}
	return text.ptr[0] != '0' || text.len == 1;
}

static bool read_size(struct slice text, uint32_t *out)
{
	static const struct {
		const char *name;
		uint32_t bytes;
	} units[] = { { .name = "", .bytes = 1 },
		      { .name = "B", .bytes = 1 },
		      { .name = "KiB", .bytes = 1 << 10 },
		      { .name = "MiB", .bytes = 1 << 20 } };

	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (slice_ends_with(text, units[i].name) &&
		    read_number(SLICE_OF(text.ptr, text.len - strlen(units[i].name)), out))
			return !__builtin_mul_overflow(*out, units[i].bytes, out);
	return false;
}

static bool read_estimate(struct slice text, enum size_estimate *out)
{
	for (*out = ESTIMATE_LINKS; *out < ESTIMATE_DISABLED; ++*out)
		if (slice_eq_str(text, estimates[*out]))
			return true;
	return slice_eq_str(text, estimates[*out]);
}

enum setting {
	VERSION,
	RAW_LEAVES,
	CHUNKER,
	FILE_LINKS,
	DIRECTORY_LINKS,
	FANOUT,
	THRESHOLD,
	ESTIMATE,
	LAYOUT,
	FIRST_FIXED
};

static const struct {
	const char *key, *option; /* in Import, and of add; NULL: there is none */
	const char *value; /* Kubo's default.  From FIRST_FIXED on, the builder has no other. */
} settings[] = {
	[VERSION] = { .key = "CidVersion", .option = "cid-version", .value = "0" },
	[RAW_LEAVES] = { .key = "UnixFSRawLeaves", .option = "raw-leaves", .value = "" },
	[CHUNKER] = { .key = "UnixFSChunker", .option = "chunker", .value = "size-262144" },
	[FILE_LINKS] = { .key = "UnixFSFileMaxLinks", .option = "max-file-links", .value = "174" },
	[DIRECTORY_LINKS] = { .key = "UnixFSDirectoryMaxLinks",
			      .option = "max-directory-links",
			      .value = "0" },
	[FANOUT] = { .key = "UnixFSHAMTDirectoryMaxFanout",
		     .option = "max-hamt-fanout",
		     .value = "256" },
	[THRESHOLD] = { .key = "UnixFSHAMTDirectorySizeThreshold", .value = "256KiB" },
	[ESTIMATE] = { .key = "UnixFSHAMTDirectorySizeEstimation", .value = "links" },
	[LAYOUT] = { .key = "UnixFSDAGLayout", .option = "trickle", .value = "balanced" },
	{ .key = "HashFunction", .option = "hash", .value = "sha2-256" },
	{ .key = "UnixFSPBNodeFieldOrder", .value = "links-first" },
	{ .option = "empty-dirs", .value = "true" },
	{ .option = "inline", .value = "false" },
	{ .option = "inline-limit", .value = "32" },
	{ .option = "preserve-mode", .value = "false" },
	{ .option = "preserve-mtime", .value = "false" },
};

#define N_SETTINGS (sizeof(settings) / sizeof(settings[0]))

struct values {
	struct slice at[N_SETTINGS];
	bool is_given[N_SETTINGS];
	char numbers[N_SETTINGS][24];
};

static bool take_configured(struct values *v, const char *key, const json_t *value)
{
	if (json_is_null(value) || slice_starts_with(slice_str(key), "Batch") ||
	    slice_starts_with(slice_str(key), "FastProvide"))
		return true;
	for (size_t i = 0; i < N_SETTINGS; i++) {
		if (!settings[i].key || strcmp(settings[i].key, key) != 0)
			continue;
		(void)snprintf(v->numbers[i], sizeof(v->numbers[i]), "%lld",
			       (long long)json_integer_value(value));
		v->at[i] =
			slice_str(json_is_string(value) ? json_string_value(value) : v->numbers[i]);
		if (json_is_boolean(value))
			v->at[i] = slice_str(json_is_true(value) ? "true" : "false");
		return json_is_string(value) || json_is_integer(value) || json_is_boolean(value);
	}
	return false;
}

static bool take_given(struct values *v, struct slice value)
{
	const struct slice name = slice_cut(&value, '=');

	for (size_t i = 0; i < N_SETTINGS; i++) {
		if (!settings[i].option || !slice_eq_str(name, settings[i].option) ||
		    v->is_given[i])
			continue;
		v->at[i] = value;
		v->is_given[i] = true;
		return value.len > 0;
	}
	return name.len == 0;
}

static bool read_file_options(const struct values *v, struct build_options *o)
{
	const struct slice raw = v->at[RAW_LEAVES];
	struct slice chunker = v->at[CHUNKER];

	if (!read_number(v->at[VERSION], &o->cid_version) ||
	    !read_number(v->at[FILE_LINKS], &o->file_links))
		return false;
	if (!slice_eq_str(slice_cut(&chunker, '-'), "size") ||
	    !read_number(chunker, &o->chunk_bytes))
		return false;
	if (!slice_eq_str(v->at[LAYOUT], v->is_given[LAYOUT] ? "false" : "balanced"))
		return false;
	o->raw_leaves = raw.len == 0 ? o->cid_version == 1 : slice_eq_str(raw, "true");
	return raw.len == 0 || o->raw_leaves || slice_eq_str(raw, "false");
}

static bool read_directory_options(const struct values *v, struct build_options *o)
{
	if (!read_number(v->at[DIRECTORY_LINKS], &o->directory_links) ||
	    !read_number(v->at[FANOUT], &o->fanout))
		return false;
	return read_size(v->at[THRESHOLD], &o->shard_bytes) &&
	       read_estimate(v->at[ESTIMATE], &o->estimate);
}

bool import_build_options(const json_t *import, const char *given, struct build_options *out)
{
	struct values v = { 0 };
	const char *key;
	json_t *value;

	if (!json_is_object(import))
		return false;
	for (size_t i = 0; i < N_SETTINGS; i++)
		v.at[i] = slice_str(settings[i].value);
	json_object_foreach((json_t *)import, key, value)
	{
		if (!take_configured(&v, key, value))
			return false;
	}
	for (struct slice rest = slice_str(given); rest.len > 0;)
		if (!take_given(&v, slice_cut(&rest, '&')))
			return false;
	for (size_t i = FIRST_FIXED; i < N_SETTINGS; i++)
		if (!slice_eq_str(v.at[i], settings[i].value))
			return false;
	return read_file_options(&v, out) && read_directory_options(&v, out) &&
	       build_options_are_valid(out);
}

json_t *import_build_settings(const struct build_options *o)
{
	json_t *const values[] = {
		[VERSION] = json_integer(o->cid_version),
		[RAW_LEAVES] = json_boolean(o->raw_leaves),
		[CHUNKER] = json_sprintf("size-%u", (unsigned)o->chunk_bytes),
		[FILE_LINKS] = json_integer(o->file_links),
		[DIRECTORY_LINKS] = json_integer(o->directory_links),
		[FANOUT] = json_integer(o->fanout),
		[THRESHOLD] = json_integer(o->shard_bytes),
		[ESTIMATE] = json_string(estimates[o->estimate]),
	};
	json_t *import = json_object();

	for (size_t i = 0; i < ARRAY_LEN(values); i++)
		json_object_set_new(import, settings[i].key, values[i]);
	return import;
}
