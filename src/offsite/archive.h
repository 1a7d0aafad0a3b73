/*
 * archive.h -- the files of one store in the off-site copy.
 *
 *	STORE/content/CID/   CAR files that name the root, and their manifest
 *	STORE/index/CID/     PIN.json for each pin, and PIN.REVISION.json after a change
 *	STORE/store/NAME/    a backup of the embedded store (sealed_store.h)
 *	STORE/writer/        which installation writes these files (marks.h)
 */
#pragma once

#include "dag/car_blocks.h"
#include "offsite/archive_file.h"
#include "offsite/parts.h"

#define STORE_ID_TEXT_LEN 26

struct archive {
	struct objects *objects; /* NULL: there is no off-site copy */
	const char *store_id;
};

/* One of those folders, or with `cid` the folder of that CID in it. */
struct folder archive_folder(struct archive a, const char *kind, const struct cid *cid,
			     struct arena *mem);

/* Sends the blocks of a CID.  ERR_CORRUPT if its files are missing or damaged, and ERR_INVALID if they lack the mode.
 * Damage is reported after all good blocks were sent (rule R20). */
bool archive_read(struct archive a, const struct cid *cid, enum pin_mode mode,
		  struct block_sink sink, struct err *err) MUST_CHECK;

struct archive_survey {
	struct manifest manifest; /* it has no parts if it is missing or malformed */
	struct object_page good;  /* the files, sorted; a damaged one has size 0 */
	const char *problem;      /* NULL: the content is whole */
	uint32_t listed;          /* content_checksum() of the files */
};

/* Compares a CID's files with its manifest, and reads each part with the probability `share`. */
bool archive_survey(struct archive a, const struct cid *cid, double share, struct arena *mem,
		    struct archive_survey *out, struct err *err) MUST_CHECK;

/* The same with the sorted files of an earlier listing, which it changes. */
bool archive_survey_listed(struct archive a, const struct cid *cid, struct object_page files,
			   double share, struct arena *mem, struct archive_survey *out,
			   struct err *err) MUST_CHECK;

struct index_file {
	struct entry_name name;
	uint64_t size;
};

struct index_files { /* of one CID, sorted by pin and revision */
	struct index_file *at;
	size_t n;
};

/* Lists the files of a CID's entries. */
bool archive_list_index(struct archive a, const struct cid *cid, struct arena *mem,
			struct index_files *out, struct err *err) MUST_CHECK;

/* Writes the entry of a pin as the revision after those in `files`, and deletes those unless they are locked.  It
 * sets the entry's `listed`. */
bool archive_put_entry(struct archive a, struct index_entry *entry, struct index_files files,
		       struct err *err) MUST_CHECK;

/* Deletes a pin's files among `files`, the newest last. */
bool archive_delete_entry(struct archive a, const struct cid *cid, const struct ulid *id,
			  struct index_files files, struct err *err) MUST_CHECK;

struct index_entries {
	struct index_entry *at;
	size_t n;
	struct ulid *malformed; /* the pins whose files cannot be read */
	size_t n_malformed;
};

/* The entries of a CID.  Files with other names, such as the conflict copies of a sync tool, are ignored. */
bool archive_read_entries(struct archive a, const struct cid *cid, struct arena *mem,
			  struct index_entries *out, struct err *err) MUST_CHECK;

/* The same for the files of an earlier listing. */
bool archive_read_listed_entries(struct archive a, const struct cid *cid, struct object_page page,
				 struct arena *mem, struct index_entries *out,
				 struct err *err) MUST_CHECK;

/* Deletes a CID's manifest, its parts and its entries, in that order. */
bool archive_delete(struct archive a, const struct cid *cid, struct err *err) MUST_CHECK;

/* Whether a name at the top of the place can be that of a store's folder.  Pure. */
bool archive_is_folder_name(const char *name);

/* Adds the other folders in the place that have files of the CID to `out`, unless it has them. */
bool archive_find_elsewhere(struct archive a, const struct cid *cid, struct arena *mem,
			    struct object_page *out, struct err *err) MUST_CHECK;
