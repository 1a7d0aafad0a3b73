/*
 * capacity.h -- how large the tables of a cluster get: a model.  Pure.
 *
 * What the layout decides is asked of the layout, so that the model follows it: what a row takes
 * (layout_put() of a typical one), which of its key columns lead to another partition, and how far
 * away that lies (layout_tokens() of two rows that differ in one column).  The model adds how many
 * rows there are, and how many values each key column has.
 *
 * Every pin has a name of its own, a tag that all pins of its owner have, and an idempotency key;
 * nobody else asks for its CID.  Peers hold equal shares, and so do days and hours.  Owners have
 * the stripes that their size gives them by default, and the audit log those of the nodes that the
 * tables need.  Sizes are before compression.  Tables that
 * stay small whatever is pinned are left out; any other table of the schema must have a shape.
 *
 * benchmarks.md compares the sizes with those on ScyllaDB.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Beyond either a partition is slow to read, to compact and to repair.  ScyllaDB warns of more rows
 * (compaction_rows_count_warning_threshold). */
#define PARTITION_ROWS_MAX  100000
#define PARTITION_BYTES_MAX 100000000

struct capacity_load {
	double pins, peers, owners; /* at least 1 each */
	double largest_owner;       /* its share of the pins, from 1 / owners to 1 */
	double replicas;            /* copies of a pin */
	double kept_days;           /* how long a pin is kept */
	double expiring;            /* share of the pins that have an expiry */
	double rate;                /* new pins a second while most are made; as many end */
	double peak_rate;   /* the same of the largest owner alone, as in an import; 0: even */
	double nodes_a_row; /* the replication factor of the keyspace */
	double node_bytes;  /* of disk that the tables may fill on each node */
	double servers;     /* of Pinfold, which share the sweeps */
};

#define CAPACITY_TABLES_MAX 16
#define CAPACITY_RANGES     65536 /* of tokens, into which a large cluster is divided */

struct capacity_table {
	const char *name;                 /* static */
	double rows, partitions;          /* that have rows */
	double mean_rows, largest_rows;   /* of a partition; more by chance alone is rare */
	double mean_bytes, largest_bytes; /* likewise */
	double bytes;                     /* on all nodes together */
	double beside_bytes; /* lie so near each other that each node has all or none */
	bool too_large;      /* the largest partition */
	bool too_near;       /* no node has room for what lies beside each other */
	/* The most replica sets that share the writes for the largest owner's pins at one moment, however large
	 * the cluster is.  CAPACITY_RANGES: all.  0: pins do not write to the table. */
	double replica_sets;
	/* Of all numbers of the load: so much of them this table can take.  1: all. */
	double bearable;
	const char *remedy; /* what helps if that is less; static */
};

struct capacity {
	struct capacity_table tables[CAPACITY_TABLES_MAX];
	size_t n;
	double bytes, nodes; /* of all tables, if rows could lie anywhere */
};

/* What becomes of a load. */
void capacity_of(const struct capacity_load *load, struct capacity *out);
