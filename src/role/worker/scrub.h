/*
 * scrub.h -- reads the blocks of a node's copies, to find those that are missing or corrupt.
 *
 * kubo/dag_reader.h verifies the blocks, and the worker discards them.  A round reads one
 * copy at a time in the background.  Checks that somebody has ordered run beside it, one for each
 * owner.  All share the node's rate, of which they use a tenth while the node fetches.  One more reader
 * serves read_queue.h, and has no limit.
 *
 * Internal to role/worker/.
 */
#pragma once

#include "role/worker/read_queue.h"
#include "role/worker/worker.h"

#define SCRUB_PAGE    64
#define SCRUB_READERS 6                   /* the first is the round's */
#define SCRUB_URGENT  (SCRUB_READERS - 1) /* the reader of the queue */

struct scrub_order {
	struct cid cid;
	uint64_t owner; /* a hash of its name */
};

struct scrub_reader {
	uint64_t op; /* its running call, or 0 */
	struct scrub_order of;
	uint64_t gen;
	enum pin_mode mode;
	enum kubo_type probed; /* by the pin/ls with which an ordered check ends */
	bool ordered;          /* its result is reported even if it is good */
	int64_t started_at;    /* mono */
	bool may_be_dag;       /* it is direct, and its root may have links */
	bool was_skipped;      /* by its last check */
	unsigned troubles;     /* exports that broke off */
	unsigned outages;      /* of the node, each after one of them */
	uint64_t broke_at;     /* bytes that the last repeated one had read */
	int64_t again_at;      /* mono; when the export is repeated; 0: it is not */
};

struct scrub {
	struct scrub_state state;
	bool loaded,
		changed; /* the state was read from the store; it differs from the stored one */
	bool ordered;    /* an operator waits for this round */
	struct {
		struct cid cid;
		uint16_t bucket;
	} page[SCRUB_PAGE]; /* the next copies of the round */
	unsigned n_page, page_at;
	int64_t next_at;      /* mono; the round pauses until then */
	int64_t yields_until; /* mono; the earliest next_at, so that fetches get their time */
	uint64_t rate;        /* of each running call */
	struct scrub_reader readers[SCRUB_READERS];
	struct scrub_counts counts;
	struct read_queue queue;

	struct scrub_order *orders; /* waiting; heap, under the worker's lock */
	unsigned n_orders;
};

struct node;

/* The CID whose export checks a copy of this mode. */
struct cid_string scrub_target(const struct cid *cid, enum pin_mode mode);

/* Queues the check of one copy, which may be named by its holder.  The caller holds the worker's lock.  False if too many
 * wait. */
bool scrub_order(struct scrub *scrub, struct slice store_id, const struct verify_order *order);

/* Starts a round now, from the first copy. */
void scrub_restart(struct node *node);

/* Has every copy checked from now on, unless rounds are turned off.  A block can belong to many. */
void scrub_soon(struct node *node);

/* Records whether the node has corrupt blocks.  While it has, a copy is read before it counts as
 * pinned, because Kubo does not check the blocks that it already has. */
void scrub_note_corrupt(struct node *node, bool has_corrupt);

/* Records how many corrupt blocks the node has now.  Those that were not known add to its lasting count. */
void scrub_count_corrupt(struct node *node, uint64_t present);

/* The node has stopped answering. */
void scrub_note_outage(struct scrub *scrub);

/* Starts the calls that are due; lowers *due_us to when it must be called again. */
bool scrub_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;

/* A call of scrub_step() has ended. */
bool scrub_done(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;

/* Forgets the position and the running calls, which the caller has orphaned. */
void scrub_drop(struct scrub *scrub);
