/*
 * sweep_count.h -- how many copies there are, as gauges show it.
 *
 * A whole sweep counts them: what it meets, before it mends that.  Between two sweeps changes are
 * added as they are made.  What changes while a sweep counts is counted once (recount.h), also if a
 * page fails and is read again.
 *
 * A sweep of very many pins takes hours: until the first one of a process is over, its gauges
 * show what the process before it knew, and not that all pins are gone.  That is kept in the store,
 * about once a minute while anything changes, so the changes of the last minute may be missing.
 * Until the first whole sweep of a store has ended only what changed is counted.
 *
 * It is a row of job_cursor, job "swept"; its position is five numbers of 8 bytes, big-endian:
 * desired, actual, missing, surplus, and the wall time in us when the last sweep ended, 0 if none
 * has.  Its epoch is the same time of the last whole sweep.
 *
 * How many CIDs lie under each prefix is counted on the way, and not kept.
 */
#pragma once

#include "base/clock.h"
#include "planning/outcome.h"
#include "role/reconciler/prefix_counts.h"
#include "role/reconciler/spread.h"
#include "store/store.h"

struct sweep_totals {
	uint64_t desired;          /* copies that should exist */
	uint64_t actual;           /* copies that their node confirmed */
	uint64_t missing, surplus; /* copies that are not confirmed and should be; that are, or may
				    * be, and should not */
	uint64_t recently_missing, recently_surplus; /* of those, by recent_drift.h */
	int64_t counted_at; /* wall; the end of the whole sweep that they start from; 0: none */
	bool is_current;    /* this process has made that sweep, over the shards that it owns now */
};

struct sweep_count;

/* Store and clock outlive it. */
struct sweep_count *sweep_count_new(struct store *store, struct clock *clock)
	__attribute__((returns_nonnull));
void sweep_count_free(struct sweep_count *count); /* NULL is fine */

/* From any thread: what is known, and when the last sweep ended (wall; 0: none has). */
void sweep_count_read(struct sweep_count *count, struct sweep_totals *totals, int64_t *swept_at);

/* From any thread: the CIDs by prefix that the last whole sweep of this process met. */
void sweep_count_cids(struct sweep_count *count, struct spread_counts *out);

/* From any thread: the current totals by prefix.  They are not stored. */
void sweep_count_prefixes(struct sweep_count *count, struct prefix_counts *out);

/* From any thread: the copies of a CID changed so. */
void sweep_count_note(struct sweep_count *count, struct slice cid, const struct copy_counts *change,
		      const struct copy_tally *result);

/* ---- for the thread that sweeps ------------------------------------------------ */

/* What the process before this one kept; nothing, if a program did that counts other things.
 * From now on `shards` are counted, starting from their share of that.  The owner of shard 0 keeps the
 * row. */
bool sweep_count_resume(struct sweep_count *count, uint64_t shards, struct arena *mem,
			struct err *err) MUST_CHECK;

/* Copies were written that nobody has noted.  The totals are stale until a sweep that begins later has ended. */
void sweep_count_doubt(struct sweep_count *count);

/* Keeps what is known if that is due; if it cannot be, that is logged, and tried again. */
void sweep_count_keep(struct sweep_count *count, struct arena *mem);

/* A sweep begins, instead of the one that ran.  `whole`: from the first CID to the last.  One that
 * goes on where another process was does not begin: it is not whole. */
void sweep_count_begin(struct sweep_count *count, bool whole);

/* Surround the read of a page.  `last`: it succeeded, and no CID lies behind it. */
void sweep_count_read_begin(struct sweep_count *count);
void sweep_count_read_end(struct sweep_count *count, bool last);

/* A CID of the page is met, at this position of the scan. */
void sweep_count_meet(struct sweep_count *count, struct slice at, const struct cid_view *view,
		      struct removed_peers removed);

/* The page is over; `done`: else it is read again.  Once it is done, more calls say nothing. */
void sweep_count_page(struct sweep_count *count, bool done);

/* The last page is done: what is known is from now on what this sweep counted, if it was whole. */
void sweep_count_end(struct sweep_count *count);
