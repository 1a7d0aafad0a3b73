/* pool.h -- chooses and holds a node for a tenant's call, and bounds how many such calls run. */
#pragma once

#include "nodes/nodes.h"
#include "store/store.h"

/* At once in a process.  Each can block an HTTP worker, of which there are at least four. */
#define NODE_LOANS_MAX       8
#define NODE_LOANS_PER_OWNER 3

struct node_pool;

/* Thread-safe.  `nodes` may be NULL. */
struct node_pool *node_pool_new(struct nodes *nodes, struct store *store);
void node_pool_free(struct node_pool *pool); /* after its loans; NULL is fine */

struct node_needs { /* zero: any node */
	struct slice_list zones, tags;
	struct slice_list preferred; /* peer ids */
	uint64_t bytes;              /* of free space */
};

struct node_loan {
	struct node_link *link; /* NULL: nothing is borrowed */
	const char *refusal;    /* why not, for the caller */
	struct slice peer_id;

	struct node_pool *pool; /* private, as is the rest */
	struct slice owner;
	struct node_loan *next;
};

/* Borrows an active node: a preferred one, else the one with the most free space.  *out, `owner` and
 * `mem` must stay in place until the loan is returned. */
bool node_pool_take(struct node_pool *pool, struct slice owner, const struct node_needs *needs,
		    struct arena *mem, struct node_loan *out, struct err *err) MUST_CHECK;

/* A zeroed, refused or returned loan is fine. */
void node_loan_return(struct node_loan *loan);
