/*
 * recount.h -- counts copies with a scan while other threads change them.
 *
 * A change is reported some time after it is written, so the scan may or may not have seen it.  The
 * recount therefore remembers what it has counted for the CIDs that it read last.  For those, a
 * report replaces the count if it is newer.  Further back, a report is added as a difference, and
 * ahead of the scan it is ignored.  The result is exact unless the scan passes RECOUNT_RECENT CIDs
 * between a write and its report.
 *
 * Pure, and not thread-safe.
 */
#pragma once

#include "role/reconciler/prefix_counts.h"

#define RECOUNT_RECENT 8192
#define RECOUNT_END    UINT32_MAX /* above every bucket */

struct recount_key {
	uint32_t bucket; /* the scan goes in this order */
	uint32_t hash;   /* tells the CIDs of a bucket apart */
};

struct recount { /* all zero: nothing is counted */
	struct copy_counts sum;
	struct prefix_counts by_prefix;

	struct recount_entry *recent; /* sorted by key */
	size_t n, cap;
	uint32_t settled; /* buckets below this one are counted and have no entries */
	uint32_t reached; /* the scan has entered the buckets below this one */
	bool reading;
};

/* Frees its memory and leaves it all zero. */
void recount_reset(struct recount *r);

/* Surround each read of the scan.  A read that failed may be repeated.  `last`: there is no CID
 * behind those that it met. */
void recount_read_begin(struct recount *r);
void recount_read_end(struct recount *r, bool last);

/* The scan has read a CID. */
void recount_meet(struct recount *r, struct recount_key key, const struct copy_tally *seen);

/* Reports the result of a pass, whose change may be zero.  Returns what it has added to the sum. */
struct copy_counts recount_note(struct recount *r, struct recount_key key,
				const struct copy_counts *change, const struct copy_tally *result);
