/*
 * leftovers.h -- bytes that failed fetches and uploads have left on the nodes, by owner.
 *
 * No pin holds them, so nobody is charged for them, and they stay until a garbage collection.  The
 * numbers are upper bounds, because the blocks may also belong to pins.
 */
#pragma once

#include "service/documents.h"

struct leftover {
	struct slice owner;
	int64_t bytes; /* negative: a later fetch has pinned them after all */
};

/* Adds to the numbers of a node.  With `collected` they first start again from zero. */
bool leftovers_add(const struct documents *docs, uint32_t peer_no, bool collected,
		   const struct leftover *changes, size_t n, struct err *err) MUST_CHECK;

/* The numbers of all nodes that are members, as they were a few seconds ago.  Any thread. */
struct leftovers;

struct leftovers *leftovers_new(const struct documents *docs);
void leftovers_free(struct leftovers *l); /* NULL is fine */

/* The sum for an owner, or for all if it is empty, on a node, or on all if `peer_no` is 0.  `l` may be
 * NULL. */
bool leftovers_sum(struct leftovers *l, struct slice owner, uint32_t peer_no, uint64_t *out,
		   struct err *err) MUST_CHECK;

/* Makes the next sum read the store. */
void leftovers_forget(struct leftovers *l);
