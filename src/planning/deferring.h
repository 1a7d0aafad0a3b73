/*
 * deferring.h -- whether a pass over a CID keeps the request's wake row and defers its derived rows.
 * Pure.
 *
 * Most copies are pinned within seconds, so rows that describe them as open would be deleted at once.
 * Such a pass writes only the copies.  The request's own wake row covers a crash until they settle.
 */
#pragma once

#include "base/clock.h"
#include "reconcile/reconcile.h"

#define DEFER_ASSIGNED_US (15 * US_PER_S) /* until a first report; above the default unpin grace */
#define DEFER_REPORTED_US US_PER_S        /* until the reports of the other copies */

struct deferring_view {
	bool remembered; /* the pass continues from a memo; otherwise a hint started it */
	bool due;        /* deferred rows must be written now */
	bool unusual;    /* a request expires, or the guard or a restore holds copies back */
	bool wanted;     /* by any request */
	size_t n_before; /* copies before the pass */
	size_t n_reported;
	const struct reconcile_plan *plan;
	const struct copy *copies; /* after the pass */
	size_t n_copies;
};

struct deferring {
	bool keep;        /* the wake row stays, and the CID is remembered */
	bool spent;       /* the remembered wake row is no longer needed */
	int64_t defer_us; /* with `keep`; 0: derived rows are written now */
};

/* All zero for an ordinary pass. */
struct deferring deferring_of(const struct deferring_view *view);
