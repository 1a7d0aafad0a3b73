/*
 * verify.h -- reads a store's content in the off-site copy as a restore would, and changes nothing.
 *
 * Two flat listings give all names and sizes.  A server may write meanwhile, so a CID that looks wrong in them is
 * listed again before it is reported.  Memory grows by about 150 bytes for each CID.
 */
#pragma once

#include "offsite/archive.h"

struct documents;

#define VERIFY_THREADS 16

enum verdict {
	VERDICT_INTACT,
	VERDICT_UNFINISHED, /* entries are written last, so files without one belong to a write that has not ended */
	VERDICT_DAMAGED,
	VERDICT_REMOVED, /* damaged, but all its pins have ended, and the backup knows of the damage */
	VERDICT_ABSENT, /* deleted since the listing; it is not reported */
};

struct verified {
	struct cid cid;
	enum verdict verdict;
	const char *problem; /* of damage */
	uint64_t bytes;
};

struct verify_options {
	struct archive archive;
	/* The records of a backup of the store, or NULL.  Each CID that they have as live and written must be there. */
	const struct documents *backup;
	bool is_quick; /* reads no part, and no file at all of a CID whose sizes match its record */

	/* They are called one at a time, on any thread. */
	void (*report)(void *ctx, const struct verified *result);
	void (*stray)(void *ctx,
		      const char *key); /* a file that Pinfold has not written; may be NULL */
	void *ctx;
};

/* False if a request has failed, and not for damage. */
bool archive_verify(const struct verify_options *options, struct err *err) MUST_CHECK;

/* What the backup says about a CID. */
enum expectation {
	EXPECT_UNKNOWN, /* there is no backup, or it has the files as whole but no live pin */
	EXPECT_LIVE,    /* it is live and written */
	EXPECT_NOTHING, /* it has no live pin, and its files were not whole */
};

/* The verdict on a CID's files.  Pure. */
struct verified verify_judge(const struct archive_survey *content,
			     const struct index_entries *index, enum expectation expected);
