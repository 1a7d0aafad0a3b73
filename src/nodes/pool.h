/* pool.h -- chooses and holds a node for a tenant's call, and bounds how many such calls run. */
#pragma once

#include "nodes/nodes.h"
#include "nodes/slots.h"
#include "store/store.h"

#define NODE_LOOKUPS_MAX 8 /* at once; each blocks a handler thread */

struct node_pool;

/* Thread-safe.  `nodes` may be NULL. */
struct node_pool *node_pool_new(struct nodes *nodes, struct store *store, struct clock *clock,
				struct slot_limits uploads);
void node_pool_free(struct node_pool *pool); /* after its loans; NULL is fine */

/* An upload holds one of these before it borrows a node.  Each can block a thread for streams. */
struct slots *node_pool_uploads(struct node_pool *pool);

struct node_needs { /* zero: any node */
	struct slice_list zones, tags;
	struct slice_list preferred; /* peer ids */
	uint64_t bytes;              /* of free space */
	bool is_exact;               /* no more than those are written */
	uint32_t avoided;            /* the peer that is the last choice */
};

struct node_loan {
	struct node_link *link; /* NULL: nothing is borrowed */
	const char *refusal;    /* why not, for the caller */
	bool never_had_node;    /* so waiting is of no use */
	bool all_are_down;
	uint32_t peer_no;
	struct slice peer_id;
	const struct peer_row *peer;

	struct slots *slots; /* private, as is the rest */
	struct slot slot;
};

/* Borrows an active node: a preferred one, else the one with the most free space among the least full.  `mem` must stay
 * until the loan is returned.  Waits up to 2 s for a node that has just been reported up. */
bool node_pool_borrow(struct node_pool *pool, const struct node_needs *needs, struct arena *mem,
		      struct node_loan *out, struct err *err) MUST_CHECK;

struct further_needs {
	size_t n;                      /* at most */
	struct slice_list allocations; /* peer ids */
	uint64_t keep_free_bytes;
};

/* Borrows a node as node_pool_borrow() does, and then those that the planner would add to it.  `out` has room for all.  If *n_loans is 0, out[0]
 * has the refusal. */
bool node_pool_borrow_several(struct node_pool *pool, const struct node_needs *needs,
			      struct further_needs further, struct arena *mem,
			      struct node_loan *out, size_t *n_loans, struct err *err) MUST_CHECK;

/* As node_pool_borrow(), for a path lookup, which is refused if too many run.  *out and `owner` must stay in place
 * too. */
bool node_pool_take(struct node_pool *pool, struct slice owner, const struct node_needs *needs,
		    struct arena *mem, struct node_loan *out, struct err *err) MUST_CHECK;

/* Orders a check of the copy of `cid` on the borrowed node, for `owner`.  A worker ignores an order for no copy. */
void node_pool_check_copy(struct node_pool *pool, const struct node_loan *loan,
			  const struct cid *cid, struct slice owner);

/* A zeroed, refused or returned loan is fine. */
void node_loan_return(struct node_loan *loan);
