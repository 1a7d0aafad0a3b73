/*
 * lost_found.h -- lists and counts the entries of lost+found (model/lost_found.h).
 *
 * In restore mode, a listing gives each entry that it shows a tag that names the restore.  A release
 * removes the entries with that tag, and so never one that nobody has seen.
 */
#pragma once

#include "model/lost_found.h"
#include "store/store.h"

#define ENTRY_TAG_OVERDUE  "overdue"  /* its pin was past its expiry when restore mode ended */
#define ENTRY_TAG_REMOVED  "removed"  /* lost_found_was_removed() was true when it was found */
#define ENTRY_TAG_REPLACED "replaced" /* it was kept content in a store that was migrated */

/* Whether this is a tenant's pin that somebody has removed. */
bool lost_found_was_removed(const struct request *r);

struct entry_notes { /* what an admin needs to decide about an entry */
	bool denied;
	bool removed;   /* a pin of its CID was removed */
	bool claimed;   /* a tenant has a pin of its CID, with at least its mode */
	bool redundant; /* such a pin is pinned, and does not expire */
};

/* The notes of an entry, given the view of its CID. */
bool lost_found_notes(struct store *store, const struct owner_pin *entry,
		      const struct cid_view *view, struct entry_notes *out,
		      struct err *err) MUST_CHECK;

/* The tag of the entries that were listed after the restore `epoch`, in `mem`. */
struct slice lost_found_tag(uint64_t epoch, struct arena *mem);

/* `tags` without those of lost_found_tag(), in `mem`, with room for one more. */
struct slice_list lost_found_unlisted(struct slice_list tags, struct arena *mem);

struct found_entry {
	const struct owner_pin *pin;
	uint32_t *peers; /* that hold it */
	size_t n_peers;
};

struct found_page {
	struct found_entry *at;
	size_t n;
	struct slice next; /* the cursor of store_list(); empty after the last page */
};

/* Reads a page of entries into `mem`, and tags them durably. */
bool lost_found_list(struct store *store, uint64_t epoch, struct slice cursor, size_t limit,
		     struct arena *mem, struct found_page *out, struct err *err) MUST_CHECK;

/* The number of entries, from the owner's totals. */
bool lost_found_count(struct store *store, uint64_t *out, struct err *err) MUST_CHECK;

/* The number of entries that were listed.  It is a lower bound if there are very many. */
bool lost_found_count_listed(struct store *store, uint64_t epoch, uint64_t *out,
			     struct err *err) MUST_CHECK;
