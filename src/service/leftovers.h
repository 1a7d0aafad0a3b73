/*
 * leftovers.h -- bytes that failed fetches, uploads and removed pins have left on the nodes, by owner.
 *
 * No pin holds them, so nobody is charged for them, and they stay until a garbage collection.  The
 * numbers are upper bounds, because the blocks may also belong to pins.
 */
#pragma once

#include "service/documents.h"

struct leftover {
	struct slice owner;
	int64_t bytes;    /* negative: a later fetch has pinned them after all */
	uint64_t removed; /* of copies that were unpinned because its pins ended */
};

struct leftovers_news {
	bool collected; /* the numbers first start again from zero */
	bool unpinned;  /* after that, the node has lost a pin */
	const struct leftover *changes;
	size_t n;
};

/* Adds to the numbers of a node. */
bool leftovers_add(const struct documents *docs, uint32_t peer_no, struct leftovers_news news,
		   struct err *err) MUST_CHECK;

/* The bytes of all owners on a node, and the time of its last unpin since a collection; 0: none. */
bool leftovers_read(const struct documents *docs, uint32_t peer_no, uint64_t *bytes,
		    int64_t *unpinned_at, struct err *err) MUST_CHECK;

/* The numbers of all nodes that are members, as they were a few seconds ago.  Any thread. */
struct leftovers;

struct leftovers *leftovers_new(const struct documents *docs);
void leftovers_free(struct leftovers *l); /* NULL is fine */

/* The sum for an owner, or for all if it is empty, on a node, or on all if `peer_no` is 0.  `l` may be
 * NULL. */
bool leftovers_sum(struct leftovers *l, struct slice owner, uint32_t peer_no, uint64_t *out,
		   struct err *err) MUST_CHECK;

/* The same sum for the bytes of removed pins, which owner.max_leftover does not limit. */
bool leftovers_removed(struct leftovers *l, struct slice owner, uint32_t peer_no, uint64_t *out,
		       struct err *err) MUST_CHECK;

struct garbage {
	uint64_t bytes;     /* of both kinds */
	struct slice owner; /* that has left more than half of them; may be empty */
};

/* What all owners have left on one node, in `mem`. */
bool leftovers_of_node(struct leftovers *l, uint32_t peer_no, struct arena *mem,
		       struct garbage *out, struct err *err) MUST_CHECK;

/* Makes the next sum read the store. */
void leftovers_forget(struct leftovers *l);
