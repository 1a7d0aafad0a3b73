/* What a bucket sends: listings, errors, manifests and entries of the index; and the URLs of buckets and gateways. */
#include "fuzz_target.h"

#include "model/origin_url.h"
#include "model/s3_address.h"
#include "offsite/archive_file.h"
#include "offsite/manifest.h"
#include "offsite/s3_reply.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice input = SLICE_OF(data, size);
	const char *gateway = origin_gateway(input, mem);
	struct s3_listing listing;
	struct s3_address address;
	struct archive_file file;
	struct manifest manifest;
	struct index_entry entry;
	struct writer_mark mark;
	struct err err;

	assert(!gateway || origin_url_check(slice_str(gateway), &err));
	assert(!strchr(s3_error_parse(input, mem).message, '\n'));
	if (s3_address_parse((const char *)arena_copy(mem, input).ptr, mem, &address, &err))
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
	return 0;
}
