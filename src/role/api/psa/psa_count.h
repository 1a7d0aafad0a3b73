/*
 * psa_count.h -- the `count` of GET /pins.
 *
 * A filter by status alone is answered from the owner's totals.  Any other is counted row by row.
 * Clients page with `before`, and counting all remaining rows for every page would be quadratic.  So
 * a large or slow count is remembered briefly, and the request for the following page subtracts from it.
 * This is only a cache: a server that has no entry counts again.
 */
#pragma once

#include "role/api/query.h"
#include "store/store.h"

#define PSA_COUNT_EXACT 100000 /* a larger row-by-row count is reported as one more than this */

struct psa_counts;
struct psa_counts *psa_counts_new(void) __attribute__((returns_nonnull));
void psa_counts_free(struct psa_counts *counts); /* NULL is fine */

struct call;

/* The number of pins that match `q`, of which `page` is the first page.  While more rows may exist
 * it exceeds page->n, because clients stop paging at the count. */
bool psa_count(struct call *c, const struct query *q, const struct pin_page *page, size_t *out,
	       struct err *err) MUST_CHECK;

/* True if a long search may go on.  After `until` (mono) it needs a slot of api->searches: *alone is
 * set then, and the caller releases the slot when it is done. */
bool psa_may_search(struct call *c, int64_t until, bool *alone);
