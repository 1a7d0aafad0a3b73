#include "offsite/archive_file.h"

#include <endian.h>

#define PART_HASH_DIGITS 16

/* NUMBER-HASH.car, or the manifest. */
static bool is_content_name(const char *name)
{
	const char *hash = name + strspn(name, "0123456789");

	if (hash == name || *hash != '-')
		return strcmp(name, MANIFEST_NAME) == 0;
	hash++;
	return strspn(hash, "0123456789abcdef") == PART_HASH_DIGITS &&
	       strcmp(hash + PART_HASH_DIGITS, ".car") == 0;
}

bool archive_entry_id(const char *name, struct ulid *out)
{
	struct slice rest = slice_str(name);
	const struct slice id = slice_cut(&rest, '.');
	char text[ULID_TEXT_MAX];

	if (!slice_eq_str(rest, "json") || !ulid_parse(id, out, &(struct err){ 0 }))
		return false;
	ulid_text(out, text);
	return slice_eq_str(id, text);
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
	out->is_stray = is_index ? !archive_entry_id(out->name, &(struct ulid){ 0 })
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
