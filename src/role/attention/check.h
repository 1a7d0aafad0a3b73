/* check.h -- the checks behind the attention list; private to this folder. */
#pragma once

#include "model/room.h"
#include "role/attention/attention.h"
#include "service/documents.h"
#include "service/redundancy.h"

struct check_cursor { /* where a pass goes on; zero at its start */
	uint32_t peer_no;
	struct buf after;
};

struct check_step { /* one page of a pass */
	const struct attention_options *options;
	struct documents docs;
	struct node_list nodes;
	size_t page; /* rows */
	struct arena *mem;
	struct backlog_meter *backlog;
	bool present[ATTENTION_CODES]; /* in the last pass of any check */

	struct check_cursor *cursor;
	struct findings *found; /* of the pass so far */
	uint64_t reads;         /* the check adds its requests to the store */
	bool more;              /* the check sets it if the pass is not over */
	bool partial; /* the check sets it on its last page if its counts are lower bounds */
};

typedef bool check_fn(struct check_step *step, struct err *err);

/* Moves the cursor behind a row, and says that the pass goes on. */
static inline void check_continue_after(struct check_step *step, struct slice key)
{
	step->cursor->after.len = 0;
	buf_add_slice(&step->cursor->after, key);
	step->more = true;
}

/* check_pins.c */
check_fn check_lost, check_damage, check_unavailable, check_short_of_nodes, check_unfinished,
	check_lost_found;

/* Whether a node uses so much of its StorageMax that unfinished content gives way. */
static inline bool check_is_nearly_full(const struct peer_row *node)
{
	return node->capacity_bytes > 0 &&
	       node->used_bytes >= room_nearly_full(node->capacity_bytes);
}

/* check_nodes.c */
check_fn check_refused_workers, check_nodes, check_garbage, check_node_setup, check_other_stores,
	check_drains;

/* A node as a subject.  Its `name` is the operator's name for it, or else its number. */
struct subject check_node_subject(const struct peer_row *node, struct arena *mem);

/* check_jobs.c */
check_fn check_jobs, check_stored_jobs;

/* check_service.c */
check_fn check_holds, check_store, check_servers, check_backlog, check_objectives;

/* check_gateway.c */
check_fn check_gateway_url, check_opt_outs;

/* check_owners.c */
check_fn check_owners, check_invoices, check_webhooks, check_follows;

/* check_offsite.c */
check_fn check_offsite;

/* check_mail.c */
check_fn check_mail;

/* check_billing.c */
check_fn check_unbilled, check_transfers;
