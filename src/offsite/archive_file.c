#include "offsite/archive_file.h"

#include <endian.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PART_HASH_DIGITS 16
#define ENTRY_NAME_BYTES (ULID_TEXT_MAX + sizeof(".4294967295.json"))

/* NUMBER-HASH.car, or a manifest. */
static bool is_content_name(const char *name)
{
	const char *hash = name + strspn(name, "0123456789");

	if (hash == name || *hash != '-')
		return strcmp(name, MANIFEST_NAME) == 0 || strcmp(name, SECOND_MANIFEST_NAME) == 0;
	hash++;
	return strspn(hash, "0123456789abcdef") == PART_HASH_DIGITS &&
	       strcmp(hash + PART_HASH_DIGITS, ".car") == 0;
}

static void format_entry_name(struct entry_name name, char out[ENTRY_NAME_BYTES])
{
	char id[ULID_TEXT_MAX];

	ulid_text(&name.id, id);
	if (name.revision == 0)
		(void)snprintf(out, ENTRY_NAME_BYTES, "%s.json", id);
	else
		(void)snprintf(out, ENTRY_NAME_BYTES, "%s.%" PRIu32 ".json", id, name.revision);
}

bool entry_name_parse(const char *name, struct entry_name *out)
{
	const char *dot = strchr(name, '.');
	char canonical[ENTRY_NAME_BYTES];

	if (!dot || !ulid_parse(SLICE_OF(name, (size_t)(dot - name)), &out->id, &(struct err){ 0 }))
		return false;
	out->revision = (uint32_t)strtoul(dot + 1, NULL, 10);
	format_entry_name(*out, canonical);
	return strcmp(name, canonical) == 0;
}

const char *entry_name_text(struct entry_name name, struct arena *mem)
{
	char text[ENTRY_NAME_BYTES];

	format_entry_name(name, text);
	return arena_printf(mem, "%s", text);
}

bool archive_file_in(bool is_index, struct object_entry entry, struct archive_file *out)
{
	const char *slash = strchr(entry.name, '/');
	char text[CID_TEXT_MAX];
	struct slice folder;

	if (!slash || strchr(slash + 1, '/'))
		return false;
	folder = SLICE_OF(entry.name, (size_t)(slash - entry.name));
	*out = (struct archive_file){ .name = slash + 1,
				      .size = entry.size,
				      .is_in_index = is_index };
	if (!cid_parse(folder, &out->cid, NULL, &(struct err){ 0 }))
		return false;
	out->is_stray = is_index ? !entry_name_parse(out->name, &(struct entry_name){ 0 })
				 : !is_content_name(out->name);
	return slice_eq(folder, SLICE_OF(text, cid_text(&out->cid, 0, text)));
}

bool archive_file_parse(struct object_entry entry, struct archive_file *out)
{
	const bool is_index = slice_starts_with(slice_str(entry.name), ARCHIVE_INDEX "/");

	if (!is_index && !slice_starts_with(slice_str(entry.name), ARCHIVE_CONTENT "/"))
		return false;
	entry.name = strchr(entry.name, '/') + 1;
	return archive_file_in(is_index, entry, out);
}

uint32_t listing_checksum(const struct cid *cid, const char *name, uint64_t size)
{
	const uint64_t stored_size = htobe64(size);
	const struct slice parts[] = { cid_slice(cid), slice_str(name),
				       SLICE_OF(&stored_size, sizeof(stored_size)) };
	const struct digest digest = digest_of_parts(parts, ARRAY_LEN(parts));
	uint32_t first;

	memcpy(&first, digest.bytes, sizeof(first));
	return be32toh(first);
}

uint32_t content_checksum(const struct cid *cid, struct object_page files)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < files.n; i++)
		if (!files.at[i].is_folder && is_content_name(files.at[i].name))
			sum += listing_checksum(cid, files.at[i].name, files.at[i].size);
	return sum;
}
