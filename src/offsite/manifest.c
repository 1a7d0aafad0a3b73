#include "offsite/manifest.h"

#include "offsite/objects.h"
#include "records/offsite_record.h"
#include "records/value_fields.h"
#include "service/documents.h"

#define RECORD struct part
static const struct field part_fields[] = {
	FIELD("name", field_text, name, .flags = FIELD_REQUIRED),
	FIELD("size", field_int, size, .flags = FIELD_REQUIRED, .max = OBJECT_MAX),
	FIELD("sha256", field_text, sha256, .flags = FIELD_REQUIRED),
	{ NULL },
};
#undef RECORD

static bool has_cid(const void *mode)
{
	return CONTAINER_OF(mode, const struct manifest, mode)->cid.len > 0;
}

#define RECORD struct manifest
static const struct field manifest_fields[] = {
	FIELD("cid", field_cid, cid),
	FIELD("mode", field_enum, mode, .flags = FIELD_ALWAYS, .name_of = offsite_mode_name,
	      .is_set = has_cid),
	FIELD("salt", field_bytes, salt),
	FIELD("key_check", field_bytes, key_check),
	FIELD("parts", field_list, parts, .flags = FIELD_REQUIRED,
	      FIELD_ITEMS(n_parts, struct part, field_object, .fields = part_fields)),
	{ NULL },
};
#undef RECORD

#define RECORD struct index_entry
static const struct field entry_fields[] = {
	FIELD("id", field_ulid, id, .flags = FIELD_REQUIRED),
	FIELD("owner", field_slice, owner, .flags = FIELD_REQUIRED),
	FIELD("name", field_slice, name, .flags = FIELD_ALWAYS),
	FIELD("cid", field_cid, cid, .flags = FIELD_REQUIRED),
	FIELD("zones", field_list, zones.at, FIELD_ITEMS(zones.n, struct slice, field_slice)),
	FIELD("ended_at", field_int, ended_at),
	{ NULL },
};
#undef RECORD

#define RECORD struct writer_mark
static const struct field mark_fields[] = {
	FIELD("epoch", field_int, epoch, .flags = FIELD_ALWAYS),
	FIELD("serial", field_int, serial, .flags = FIELD_REQUIRED, .max = INT64_MAX / 2),
	FIELD("host", field_text, host),
	FIELD("needs_comparison", field_flag, needs_comparison),
	{ NULL },
};
#undef RECORD

static struct slice encode(const struct field *fields, const void *record, struct arena *mem)
{
	CLEANUP(json_decref) json_t *body = json_object();
	struct slice text;

	fields_write(&(struct field_context){ .mem = mem }, fields, record, body);
	text = documents_encode(body, mem);
	return slice_str(arena_printf(mem, "%.*s\n", SLICE_FMT(text)));
}

static bool decode(const struct field *fields, struct slice text, struct arena *mem, void *out,
		   struct err *err)
{
	CLEANUP(json_decref)
	json_t *body = json_loadb((const char *)text.ptr, text.len, JSON_ALLOW_NUL, NULL);

	if (!json_is_object(body))
		return err_set(err, ERR_CORRUPT, "it is not a JSON object");
	return fields_read(&(struct field_context){ .mem = mem }, fields, body, out, err);
}

struct slice manifest_encode(const struct manifest *manifest, struct arena *mem)
{
	return encode(manifest_fields, manifest, mem);
}

bool manifest_decode(struct slice text, struct arena *mem, struct manifest *out, struct err *err)
{
	struct manifest m = { 0 };

	if (!decode(manifest_fields, text, mem, &m, err))
		return err_wrap(err, "the manifest is malformed");
	for (size_t i = 0; i < m.n_parts; i++)
		if (!object_name_is_valid(m.parts[i].name))
			return err_set(err, ERR_CORRUPT, "the manifest has a malformed name");
	if (m.n_parts == 0)
		return err_set(err, ERR_CORRUPT, "the manifest lists no part");
	*out = m;
	return true;
}

uint64_t manifest_bytes(const struct manifest *manifest)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < manifest->n_parts; i++)
		bytes += manifest->parts[i].size;
	return bytes;
}

struct slice index_entry_encode(const struct index_entry *entry, struct arena *mem)
{
	return encode(entry_fields, entry, mem);
}

bool index_entry_decode(struct slice text, struct arena *mem, struct index_entry *out,
			struct err *err)
{
	struct index_entry entry = { 0 };

	if (!decode(entry_fields, text, mem, &entry, err))
		return err_wrap(err, "an entry of the index is malformed");
	if (!owner_valid(entry.owner) || entry.name.len > (size_t)4 * PIN_NAME_MAX)
		return err_set(err, ERR_CORRUPT,
			       "an entry of the index has a malformed owner or name");
	*out = entry;
	return true;
}

struct slice writer_mark_encode(const struct writer_mark *mark, struct arena *mem)
{
	return encode(mark_fields, mark, mem);
}

bool writer_mark_decode(struct slice text, struct arena *mem, struct writer_mark *out,
			struct err *err)
{
	struct writer_mark mark = { .host = "" };

	if (!decode(mark_fields, text, mem, &mark, err))
		return err_wrap(err, "the writer's mark is malformed");
	if (!owner_valid(slice_str(mark.host)))
		mark.host = UNKNOWN_HOST;
	*out = mark;
	return true;
}
