/* What a bucket sends: listings, errors, manifests and entries of the index; and the URLs of buckets and gateways. */
#include "fuzz_target.h"

#include "model/origin_url.h"
#include "model/s3_address.h"
#include "offsite/archive_file.h"
#include "offsite/manifest.h"
#include "offsite/marks.h"
#include "offsite/s3_reply.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice input = SLICE_OF(data, size);
	const char *text = (const char *)arena_copy(mem, input).ptr;
	const char *gateway = origin_gateway(input, mem);
	struct s3_listing listing;
	struct s3_address address;
	struct archive_file file;
	struct manifest manifest;
	struct index_entry entry;
	struct entry_name name;
	struct writer_mark mark;
	struct err err;

	assert(!gateway || origin_url_check(slice_str(gateway), &err));
	assert(!strchr(s3_error_parse(input, mem).message, '\n'));
	if (s3_address_parse(text, mem, &address, &err))
		assert(!strstr(address.prefix, "/../"));
	if (s3_listing_parse(input, "p/", mem, &listing, &err))
		for (size_t i = 0; i < listing.page.n; i++) {
			assert(*listing.page.at[i].name != '.' &&
			       !strstr(listing.page.at[i].name, "/."));
			if (archive_file_parse(listing.page.at[i], &file))
				assert(file.is_stray || object_name_is_valid(file.name));
		}
	if (manifest_decode(input, mem, &manifest, &err))
		assert(manifest_decode(manifest_encode(&manifest, mem), mem, &manifest, &err));
	if (index_entry_decode(input, mem, &entry, &err))
		assert(index_entry_encode(&entry, mem).len > 0);
	if (writer_mark_decode(input, mem, &mark, &err))
		assert(writer_mark_decode(writer_mark_encode(&mark, mem), mem, &mark, &err));
	if (entry_name_parse(text, &name))
		assert(strcmp(entry_name_text(name, mem), text) == 0);
	if (mark_name_parse(text, &mark))
		assert(strcmp(strchr(mark_path(&mark, mem), '/') + 1, text) == 0);
	return 0;
}
