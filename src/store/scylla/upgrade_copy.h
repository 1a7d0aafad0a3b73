/*
 * upgrade_copy.h -- scans a table of version 4 or its copy in the order of tokens.
 *
 * Cells are copied as bytes with their write times, because the store keeps versions in those.  A
 * range that has too many tombstones or times out is read in smaller parts.
 */
#pragma once

#include "cql/cql.h"
#include "store/scylla/stripes.h"

struct table_scan {
	struct cql *db;
	const char *keyspace;
	enum table table;
	struct stripes *stripes; /* place rows in the new table */
	bool of_new_table;       /* reads that one, but only the columns that the old one has */
	bool copies;             /* writes each row to the new table */
	/* Both may be NULL, and end the scan by failing.  After a split a row may come twice. */
	bool (*row)(void *ctx, const void *row, struct err *err);
	bool (*page)(void *ctx, const struct table_scan *scan, struct err *err);
	void *ctx;

	int64_t after; /* every partition up to this token is done; INT64_MIN at first */
	/* Of those partitions.  The checksum covers cells, write times and the token in the new
	 * table, and does not depend on the order. */
	uint64_t rows, checksum;
};

/* Reads to the end, where `after` is INT64_MAX. */
bool table_scan(struct table_scan *scan, struct err *err) MUST_CHECK;
