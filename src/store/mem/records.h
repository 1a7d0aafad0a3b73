/*
 * records.h -- the tables of a store in memory: a red-black tree of records for each.
 *
 * One kind of record serves both modes of store_mem.h.  Without versions a change is carried out as
 * it comes.  With them (loose mode) it is judged as CQL has it, whatever the order in which changes
 * land: the later version counts, of equal ones the deletion, then the larger value.  A record
 * that was deleted stays as a mark then, and so does a range that was dropped, for what lands
 * later.  Marks lie in trees of their own: there are many more of them than of records in a world
 * that runs for long, and nobody who reads is to walk over them.
 *
 * The tree is <bsd/sys/tree.h>, whose users are every BSD kernel; POSIX tsearch() cannot start a
 * walk at a key.  No locks: the caller has one, and what is found lives until the next change.
 */
#pragma once

#include <bsd/sys/tree.h>

#include "store/kv/kv.h"

struct record {
	RB_ENTRY(record) entry;
	struct slice key, value; /* each allocated */
	uint64_t version;        /* where there are versions */
	bool gone;               /* likewise: deleted at `version` */
};
RB_HEAD(record_tree, record);

/* ---- changes that own their bytes, in the order in which they were added --------------------- */

struct change_queue {
	struct kv_change *at;
	size_t n;
};

/* A copy of `change` at the end. */
void change_queue_add(struct change_queue *queue, const struct kv_change *change);
/* The i-th, which is the caller's now: change_free().  Those behind it move up. */
struct kv_change change_queue_take(struct change_queue *queue, size_t i);
void change_free(const struct kv_change *change);
/* All that it has; it is empty then. */
void change_queue_free(struct change_queue *queue);

/* ---- the tables ----------------------------------------------------------------------------- */

struct records {
	bool versioned;
	struct record_tree tables[TABLE_COUNT], marks_of_gone[TABLE_COUNT];
	struct change_queue drops; /* with versions: they hit what lands later, too */
};

/* Empty ones, and the end of all that is in them. */
void records_init(struct records *records, bool versioned);
void records_free(struct records *records);
/* Fills the empty `to` with all that `from` has. */
void records_copy(struct records *to, struct records *from);

/* Carries out one change, of which nothing is kept.  A KV_PUT or KV_DELETE of version 0 is in its
 * turn already, and counts.  ERR_CORRUPT: the sum of a KV_ADD cannot be made. */
bool records_land(struct records *records, const struct kv_change *change,
		  struct err *err) MUST_CHECK;

/* The record that is there, or NULL. */
const struct record *records_find(struct records *records, enum table table, struct slice key);
/* The first with a key from `from` on and before `end` (empty: no end), and the next one behind
 * it; NULL: there is none. */
const struct record *records_from(struct records *records, enum table table, struct slice from,
				  struct slice end);
const struct record *records_next(const struct record *record, struct slice end);
