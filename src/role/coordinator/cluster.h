/*
 * cluster.h -- what a worker may ask and tell, instead of the store itself.
 *
 * A worker holds no store credentials.  It joins as a peer, reports its health, asks
 * for its open assignments after a start or a lost message (pin.sync), for what it
 * should hold to compare with its node, and takes the last look before it removes
 * anything.  No answer means: do not remove.
 *
 * cluster_new() answers from the store.  A worker in another process reaches it through
 * remote/agent/remote_cluster.h.
 */
#pragma once

#include "bus/bus.h"
#include "service/allowance.h"
#include "service/claim_rules.h"
#include "service/gc_facts.h"
#include "service/leftovers.h"
#include "service/node_checks.h"
#include "service/peers.h"
#include "service/scrub_state.h"
#include "store/store.h"

struct cluster;

/* `watch`, borrowed: of the process. */
struct cluster *cluster_new(struct store *store, struct clock *clock, struct peer_watch *watch,
			    unsigned instance);
void cluster_free(struct cluster *cluster); /* NULL is fine */
DEFINE_CLEANUP(struct cluster, cluster_free)

/* From now on the last look before an unpin asks this as well: it adds to each of `n` views what is
 * known of its CID elsewhere, and false is no answer. */
typedef bool cluster_look(void *ctx, struct cid_view *views, size_t n, struct arena *mem,
			  struct err *err);
void cluster_look_elsewhere(struct cluster *cluster, cluster_look *look, void *ctx);

/* Sets the quota of owners who have none of their own; 0: none. */
void cluster_set_default_quota(struct cluster *cluster, uint64_t bytes);

/* Until this is called, no removal ever becomes old enough for a collection. */
void cluster_set_gc(struct cluster *cluster, struct gc_settings settings);

/* The number of the peer, which only a restore can change. */
bool cluster_join(struct cluster *cluster, struct slice peer_id, uint32_t *peer_no,
		  struct err *err) MUST_CHECK;

struct peer_report { /* the worker's half of a peer's row */
	uint32_t peer_no;
	struct slice_list addresses;
	struct slice url, agent, down_reason;
	uint64_t free_bytes, used_bytes, capacity_bytes;
	int64_t measured_at, last_seen, compared_at;

	/* Not stored in the row: */
	uint64_t
		checked_epoch; /* in which all the node's pins became known to the store; 0: none */
	struct slice newest_cid; /* of the newest request that was assigned since the last report */
	int64_t newest_asked_at;
	int64_t other_clock; /* the time on the worker's machine if that is another one, or 0 */
	const struct scrub_state *scrub; /* NULL: it has not changed */
	bool wants_scrub;                /* the reply is to have the stored one */
	bool collected; /* a garbage collection has succeeded since the last report */
	bool unpinned;  /* it has removed a pin since then, or since the last report */
	const struct leftover *leftovers; /* since then, or since the last report */
	size_t n_leftovers;
	struct arena *peers_mem; /* not NULL: the reply is to list the other peers, in this arena */
};

struct peer_reply {
	unsigned max_fetches;     /* the operator's limit; 0: as the worker is configured */
	uint64_t epoch;           /* of the store (holds.h) */
	uint64_t version;         /* of the report */
	bool outdated;            /* the number is no longer this node's, and nothing was stored */
	struct scrub_state scrub; /* if it was asked for; zero: none */
	uint32_t *peers;          /* the other ones that are alive */
	size_t n_peers;
	uint32_t
		sharer; /* with those: a node that shares its block store, by `node check`; 0: none */
};

/* Stores the state of a node. */
bool cluster_report(struct cluster *cluster, const struct peer_report *report,
		    struct peer_reply *reply, struct err *err) MUST_CHECK;

/* Says where the node stands, when the operator has not said so yet. */
bool cluster_introduce(struct cluster *cluster, uint32_t peer_no, struct slice zone,
		       struct slice_list tags, struct err *err) MUST_CHECK;

/* The peer's assignments that are not settled, as BUS_PIN_ASSIGN messages in `mem`, by CID
 * after `after`; fewer than `limit` means the end.  One that cannot be read has gen 0.  With `brief`
 * they may have nothing but the CID, the desired state and the attempts, which takes no read for each.
 * With `pause`, which may be NULL, it stops at the first page that tombstones cut short. */
bool cluster_sync(struct cluster *cluster, uint32_t peer_no, struct slice after, size_t limit,
		  bool brief, struct read_pause *pause, struct arena *mem, struct bus_msg **out,
		  size_t *n, struct err *err) MUST_CHECK;

/* The peer's copy of one CID as an assignment, settled or not; *found false if it has none. */
bool cluster_assignment(struct cluster *cluster, struct slice cid, uint32_t peer_no,
			struct arena *mem, struct bus_msg *out, bool *found,
			struct err *err) MUST_CHECK;

/* How many fetches the owner may have running on one node; 0: he has no bound of his own. */
bool cluster_owner_bound(struct cluster *cluster, struct slice owner, unsigned *out,
			 struct err *err) MUST_CHECK;

/* allowance_read(), for a fetch on that peer. */
bool cluster_allowance(struct cluster *cluster, uint32_t peer_no, struct slice cid, uint64_t needed,
		       struct allowance *out, struct err *err) MUST_CHECK;

/* Addresses of some other peers that are alive, to keep the nodes connected: of each one a few, on
 * different hosts and, if there is room, by different transports; on loopback only if it has no
 * others.  Each call tells of the next peers after *after (0: from the first one) and moves it on,
 * round and round. */
bool cluster_neighbours(struct cluster *cluster, uint32_t peer_no, uint32_t *after,
			struct arena *mem, struct slice_list *out, struct err *err) MUST_CHECK;

/* What the peer should hold, a page: store_peer_pins(). */
bool cluster_holdings(struct cluster *cluster, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
		      struct slice after, size_t limit, struct arena *mem, struct peer_pin **out,
		      size_t *n, struct err *err) MUST_CHECK;

/* The entry of the deny list that forbids to fetch this CID, in `mem`, or NULL. */
bool cluster_denied(struct cluster *cluster, const struct cid *cid, struct arena *mem,
		    const struct deny **out, struct err *err) MUST_CHECK;
/* How often that list was changed, or more; 0: never, and it is empty. */
bool cluster_deny_changes(struct cluster *cluster, uint64_t *n, struct err *err) MUST_CHECK;

/* Whether a migration took ownership of the Kubo pins of `cid` that are called `name`. */
bool cluster_owns_pin(struct cluster *cluster, struct slice cid, struct slice peer_id,
		      struct slice name, bool *owned, struct err *err) MUST_CHECK;

/* gc_facts_read(). */
bool cluster_gc_facts(struct cluster *cluster, uint32_t peer_no, struct slice other_stores,
		      struct gc_store_facts *out, struct err *err) MUST_CHECK;

/* node_claims_judge(). */
bool cluster_judge_claim(struct cluster *cluster, uint32_t peer_no, const struct claim_sight *sight,
			 struct claim_answer *out, struct err *err) MUST_CHECK;

/* Another peer's copy that a removal relies on. */
struct witness {
	uint32_t peer_no;
	uint64_t gen;
	uint8_t mode; /* enum pin_mode */
};

enum unpin_verdict {
	UNPIN_KEEP,    /* the copy is needed */
	UNPIN_CONFIRM, /* it may be removed once the witnesses have confirmed their copies */
	UNPIN_REMOVE,
};

struct unpin_check {
	struct slice cid;
	const struct witness *confirmed; /* by pin/ls, for this removal */
	size_t n_confirmed;
	uint64_t
		narrows; /* not 0: only the blocks below the root go, for this generation of a direct copy */

	/* results */
	enum unpin_verdict verdict;
	struct witness
		*witnesses; /* the copies to confirm; for UNPIN_REMOVE, those that it relies on */
	size_t n_witnesses;
};

/* The pre-unpin check of `n` copies on one peer, answered from durable state (rules R9 and R11).
 * A copy is kept if it is desired again, or in restore mode, or if no record explains it
 * (reconcile/unexplained.h), or if its migration is not finished.  Otherwise
 * every live request needs its minimum number of other
 * copies that are desired, pinned, on a peer that is up, and confirmed.  Witnesses are allocated
 * in `mem`.  Those of a desired copy are the others that are pinned, which are its sources. */
bool cluster_check_unpins(struct cluster *cluster, uint32_t peer_no, struct unpin_check *checks,
			  size_t n, struct arena *mem, struct err *err) MUST_CHECK;
