/*
 * archive_file.h -- what a flat listing says about the files of a CID.  Pure.
 *
 * Each file that Pinfold writes has a checksum of its CID, name and size.  A record stores the sums of those, so it can
 * be compared with a listing without reading any file.
 */
#pragma once

#include "model/cid.h"
#include "model/ulid.h"
#include "offsite/objects.h"

#define ARCHIVE_CONTENT "content"
#define ARCHIVE_INDEX   "index"
#define ARCHIVE_STORE   "store"

/* They sort after the parts, so objects_delete_all() deletes them first.  The second one supersedes a locked
 * manifest that is malformed or has only the root block. */
#define MANIFEST_NAME        "manifest.json"
#define SECOND_MANIFEST_NAME "manifest.2.json"

struct archive_file {
	struct cid cid;
	const char *name; /* within the CID's folder */
	uint64_t size;
	bool is_in_index;
	bool is_stray; /* Pinfold writes no file of that name */
};

/* Reads a path of the form CID/NAME in the content or the index. */
bool archive_file_in(bool is_index, struct object_entry entry, struct archive_file *out);

/* The same for a path below the store's folder.  False for all other files there. */
bool archive_file_parse(struct object_entry entry, struct archive_file *out);

struct entry_name { /* of a file in the index: PIN.json, or PIN.REVISION.json */
	struct ulid id;
	uint32_t revision; /* the highest one of a pin counts */
};

/* False unless it is the name of an entry. */
bool entry_name_parse(const char *name, struct entry_name *out);

/* The name of the entry's file, in `mem`. */
const char *entry_name_text(struct entry_name name, struct arena *mem);

/* The checksum of one file. */
uint32_t listing_checksum(const struct cid *cid, const char *name, uint64_t size);

/* The sum over the files in a CID's folder of content, without the stray ones. */
uint32_t content_checksum(const struct cid *cid, struct object_page files);
