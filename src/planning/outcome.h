/*
 * outcome.h -- what a look at a CID has brought about, for those who measure.  Pure.
 */
#pragma once

#include "base/arena.h"
#include "model/request.h"
#include "reconcile/reconcile.h"

struct copy_counts {     /* or how they changed */
	int64_t desired; /* copies that should exist */
	int64_t actual;  /* of those: confirmed by their node */
	int64_t missing,
		surplus; /* not confirmed and should be; there, or may be, and should not */
};

struct removed_peers { /* nobody unpins on them, so they have no surplus; zeroed: there are none */
	bool (*has)(const void *ctx, uint32_t peer_no);
	const void *ctx;
};

/* Adds `times` (1 or -1) the counts of `more`. */
void copy_counts_combine(struct copy_counts *counts, const struct copy_counts *more, int times);

/* True if all four are 0. */
bool copy_counts_are_zero(const struct copy_counts *counts);

struct copy_tally { /* what the copies of one CID count at one moment */
	struct copy_counts counts;
	uint64_t version; /* the highest of the copies, which orders the tallies of a CID */
	unsigned __int128
		sum; /* of all versions; it also grows with a report that arrives out of order */
};

/* The tally of all copies of one CID. */
struct copy_tally copy_tally_of(const struct copy *copies, size_t n, struct removed_peers removed);

enum outcome_source {                    /* who began what came to its end */
		      SOURCE_API,        /* an owner asked, or took it back */
		      SOURCE_RECONCILER, /* a copy was lost, replaced or moved; an expiry passed */
};

struct outcome {
	struct finished { /* from a request, or a decision, to the last report that it took */
		enum outcome_source source;
		bool desired; /* a pin, else an unpin */
		int64_t after_us;
		int64_t since_us; /* wall; when it began */
	} *finished;
	size_t n_finished;
	struct settled { /* one copy, from its assignment on */
		bool desired;
		int64_t after_us;
	} *settled;
	size_t n_settled;
	struct copy_counts change;
	struct copy_tally result; /* after the change */
};

struct outcome_view {
	const struct copy *before, *after; /* both by peer_no: before and with the reports */
	size_t n_before, n_after;
	const struct copy *then; /* with what is decided now, too; in any order */
	size_t n_then;
	const struct copy *const *reported; /* what the reports told that was new */
	size_t n_reported;
	const struct wanted_request *requests;
	size_t n_requests;
	struct peer_zones zones;
	struct removed_peers removed;
	int64_t now_us;
};

/* What is so once the reports and the plan are written; lists live in `mem`. */
struct outcome outcome_of(const struct outcome_view *view, struct arena *mem);

/* Both, one after the other: `to` is all zero at first, its lists are made anew in `mem`. */
void outcome_add(struct outcome *to, struct outcome more, struct arena *mem);
