/*
 * merge.h -- a query over a striped table (stripes.h): reads the stripes and merges their rows.
 *
 * The first page of every stripe is requested at once, and for most queries that is all.  A stripe
 * with more rows is read on when the merge gets to its end.  At most some 32,000 rows are buffered.
 * The stripes of pins_by_peer follow each other in key order, and are read only as far as needed.
 */
#pragma once

#include "store/scylla/reading.h"

/* Gives all rows, as `read` of store_ops.h, of any table. */
bool merge_read(struct reading_source *source, const struct store_reading *what,
		struct err *err) MUST_CHECK;

/* Whether the single reading *out answers the query. */
bool merge_is_needless(struct reading_source *source, const struct store_reading *what,
		       struct reading *out);
