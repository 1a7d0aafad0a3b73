/*
 * copy_row.h -- converts between a copy and its row in placements_by_cid.  Pure.
 *
 * Up to RocksDB format 2 and CQL schema 8, several facts of a report had no column, and were encoded in
 * others.  Such a row stays until its worker reports again.  Only this module knows that form.
 */
#pragma once

#include "store/rows.h"

/* The row to store, without its bucket and CID. */
struct copy_row copy_row_of(const struct copy *copy);

/* The copy that a row of either form describes.  Its texts point into those of the row. */
struct copy copy_of_row(const struct copy_row *row);
