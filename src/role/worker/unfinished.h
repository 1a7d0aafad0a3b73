/* unfinished.h -- the unfinished content of a node during a garbage collection, and which of it gives way.  Pure. */
#pragma once

#include "model/cid.h"
#include "model/copy.h"

enum unfinished_fate {
	UNFINISHED_KEPT,
	UNFINISHED_ABSENT,      /* the node lacks even its root block */
	UNFINISHED_REFUSED,     /* MFS does not take it */
	UNFINISHED_UNDECODABLE, /* it has made the collection fail */
	UNFINISHED_GIVEN_UP,    /* it is denied or oversized, or the node needs the room */
};

struct unfinished {
	uint64_t bytes;
	enum unfinished_fate fate;
	enum copy_failure failure; /* of its last attempt */
	bool had_task;             /* otherwise only the store has listed it */
	bool has_entry;            /* in MFS */
	bool is_reported;          /* as collected */
	struct cid cid;
};

/* Whether the node may have blocks of this unsettled copy that no pin holds. */
bool unfinished_may_have_blocks(const struct copy *copy, struct copy_partial facts);

/* Sorts by what gives way first: failed fetches, and among equals the largest. */
void unfinished_sort(struct unfinished *list, size_t n);

/* After a failed collection, marks the entries whose fetches have failed as on a block that Kubo cannot decode.
 * Returns their number. */
size_t unfinished_blame(struct unfinished *list, size_t n);
