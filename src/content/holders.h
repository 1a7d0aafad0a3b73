/* holders.h -- which nodes can serve a pin, and in which order they are tried. */
#pragma once

#include "base/metrics.h"
#include "nodes/nodes.h"
#include "store/store.h"

#define HOLDER_PENALTY_US (10 * US_PER_S) /* a node that has failed is tried last for this long */
#define HOLDER_SUSPECT_US US_PER_H

enum holder_kind { HOLDER_WHOLE, HOLDER_DAMAGED, HOLDER_UNFINISHED }; /* the best first */

struct holder {
	uint32_t peer_no;
	enum holder_kind kind;
	bool is_behind; /* more has arrived of another unfinished copy */

	/* What one failover has found. */
	bool is_suspected; /* a check of its copy was ordered */
	bool lacks_block;  /* it has failed for one block, and may have the others */
};

struct holders { /* zeroed at first */
	struct holder *at;
	size_t n, cap;
};

/* Adds the peers with a whole or damaged copy for `request`, each once.  Nodes that it does not allow are
 * only the last resort.  Pure. */
void holders_add(struct holders *holders, const struct request *request,
		 const struct cid_view *view, struct peer_zones zones, struct arena *mem);

/* Adds the peers on which a fetch has begun, unless a holder is whole.  Not for the gateway.  Pure. */
void holders_add_unfinished(struct holders *holders, const struct request *request,
			    const struct cid_view *view, struct arena *mem);

/* Whether one of them is of that kind. */
bool holders_have(struct holders holders, enum holder_kind kind);

/* A copy in `mem`. */
struct holders holders_copy(struct holders from, struct arena *mem);

/* How many transfers of this process each node serves, and when it last failed.  Thread-safe.  The
 * arguments outlive it, and `nodes` may be NULL. */
struct node_loads *node_loads_new(struct nodes *nodes, struct clock *clock,
				  struct metrics *metrics);
void node_loads_free(struct node_loads *loads); /* NULL is fine */

struct failover { /* tries each holder once */
	struct node_loads *loads;
	enum metric_via via;
	struct holders left;    /* it changes the array */
	struct slice cid;       /* of the holders' copies; empty: damage orders no check */
	struct slice owner;     /* who asks for that check; may be empty */
	struct node_link *link; /* to the current holder, or NULL */
	uint32_t peer_no;
	size_t n_tried;         /* they follow those that are left in the array, the latest first */
	bool met_passing_fault; /* a holder has failed in a way that may not last */
	bool met_silence; /* any holder, also an unfinished one that is down, could not be asked */
	bool met_damage;
	bool met_gap;       /* an unfinished copy lacks a block, which is no damage */
	struct err refusal; /* the last one that will; its code is ERR_NONE without one */
};

/* Releases the current holder and links to the best one left: one that is up, is whole, has not failed
 * lately, and serves the fewest transfers.  False if none is left. */
bool failover_next(struct failover *f);

/* Before another block is read: holders that have only lacked a block may be tried again. */
void failover_rewind(struct failover *f);

/* The kind of the current holder. */
enum holder_kind failover_kind(const struct failover *f);

/* Notes that the current holder has failed.  A corrupt or missing block orders a check of its copy. */
void failover_blame(struct failover *f, const struct err *why);

/* Orders a check of the current holder's copy if it counts as whole (rule R18).  Anybody can repeat a
 * request to the gateway, so that orders one only every HOLDER_SUSPECT_US. */
void failover_suspect(struct failover *f);

/* Fails with why no holder is left, in words for a tenant: ERR_DENIED if all of them have refused the
 * command, ERR_CORRUPT if all others lack a good block, and otherwise ERR_UNAVAILABLE. */
bool failover_give_up(const struct failover *f, struct err *err);

/* The monotonic time of its server. */
int64_t failover_now_us(const struct failover *f);

/* Releases the current holder, if there is one, after its calls were freed. */
void failover_release(struct failover *f);
