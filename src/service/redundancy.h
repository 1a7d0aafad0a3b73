/* redundancy.h -- finds the pins that depend on one node. */
#pragma once

#include "service/peers.h"
#include "store/store.h"

/* The nodes, and what decides whether one is up. */
struct node_list {
	const struct peer_row *rows; /* sorted by number */
	size_t n;
	struct liveness liveness;
};

/* NULL if there is no node of that number. */
const struct peer_row *node_list_find(struct node_list nodes, uint32_t peer_no);

/* True if the node is a member and answers. */
bool node_list_is_up(const struct peer_row *node, struct node_list nodes);

/* True if the node is a member and does not answer. */
bool node_list_is_down(const struct peer_row *node, struct node_list nodes);

/* A worker reports no free space below the node's limit only if its writes fail. */
static inline bool peer_cannot_write(const struct peer_row *row)
{
	return row->free_bytes == 0 && row->used_bytes < row->capacity_bytes;
}

enum dependence {
	DEPENDS_NOT,
	DEPENDS_TOO_FEW_NODES, /* fewer other nodes are eligible than the pin's minimum */
	DEPENDS_FAILING,       /* a copy on another node has failed, or cannot be checked */
	DEPENDS_WAITING,       /* other copies are on their way, or have no node yet */
};

/* As /v1 spells it; empty for DEPENDS_NOT. */
const char *dependence_name(enum dependence why);

/* Why a request cannot do without the copy on a node. */
struct dependent {
	const struct request *request;
	enum dependence why;
	bool is_last;               /* no other node that is up has a whole copy */
	unsigned pinned, eligible;  /* other nodes */
	const struct copy *failing; /* for DEPENDS_FAILING */
};

/* Pure. */
struct dependent dependent_of(const struct request *request, const struct cid_view *view,
			      uint32_t peer_no, struct node_list nodes);

/* The reason as a clause, in `mem`.  It names neither the pin nor its owner. */
const char *dependent_reason(const struct dependent *d, struct arena *mem);

/* True if waiting will not let a drain end.  `allow_fewer` is the flag of that drain. */
bool dependent_blocks_drain(const struct dependent *d, bool allow_fewer);

/* True if the request asks for one copy, has one, and another node could take a second.  Pure. */
bool has_single_copy(const struct request *request, const struct cid_view *view,
		     struct node_list nodes);

struct single_copies {
	uint64_t pins;
	bool estimated; /* from the first few thousand CIDs */
};

/* Counts those requests, at a bounded cost. */
bool single_copies_count(struct store *store, struct node_list nodes, struct single_copies *out,
			 struct err *err) MUST_CHECK;
