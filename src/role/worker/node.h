/*
 * node.h -- one Kubo node of a worker: its state, its tasks, and the calls that run.
 *
 * Internal to role/worker/: worker.c drives nodes, identity.c knows who they are and whether they
 * are there, queue.c takes assignments and gives turns, machine.c decides each step of a task and carry.c carries it
 * out, origins.c dials, denied.c refuses some, watch.c looks after running fetches, gc.c collects, inventory.c compares,
 * verify.c runs and reports an ordered comparison, measure.c measures sizes, scrub.c checks blocks, repair.c deletes
 * corrupt ones, space.c notices a full disk, sources.c looks for blocks on other nodes, and confirm.c confirms other
 * copies before a removal.
 * All of it runs in the worker's thread.
 */
#pragma once

#include <stdatomic.h>

#include "base/locked.h"
#include "base/map.h"
#include "role/worker/auto_gc.h"
#include "role/worker/claim.h"
#include "role/worker/direct_pins.h"
#include "role/worker/faults.h"
#include "role/worker/hash_trust.h"
#include "role/worker/holders.h"
#include "role/worker/limits.h"
#include "role/worker/owner_bounds.h"
#include "role/worker/partial.h"
#include "role/worker/past_removals.h"
#include "role/worker/pin_sample.h"
#include "role/worker/protect.h"
#include "role/worker/resolve.h"
#include "role/worker/scrub.h"
#include "role/worker/sharing.h"
#include "role/worker/task.h"
#include "role/worker/worker.h"

struct confirm_query;
struct inventory;
struct source_search;

struct uploaded;
LIST_HEAD(uploaded_list, uploaded);

struct contest { /* of a URL that answers with the peer ID of another */
	struct node *incumbent;
	struct pin_sample sample;
	unsigned pending; /* calls */
	bool broken;      /* one of them has failed */
	bool won;
	int64_t repeat_at; /* mono */
};

struct node_collection { /* garbage collection: see gc.c */
	enum node_gc phase;
	int64_t until; /* mono; when the comparison is given up, or the fetches are cancelled */
	int64_t compared_at; /* mono; when its inventory check ended; 0: it has not */
	atomic_uint loans;   /* worker_lend(); no collection starts while there are any */
	uint64_t op;
	struct job_work *work; /* of a running repo/gc */
	uint64_t heard_bytes;
	int64_t last_run_us; /* that the last successful one took */
	bool force;          /* unfinished content is not protected */
	bool is_unasked;     /* no operator has ordered it */
	bool is_postponed; /* for a fetch that cannot be protected; its phase is GC_NONE meanwhile */
	unsigned runs;     /* of repo/gc in this collection that have succeeded */
	uint64_t removed;  /* blocks, by those runs */
	int64_t ended_at;  /* wall; this and the next three describe the last one */
	uint64_t collected;
	bool failed;
	char error[JOB_REASON_MAX + 1];
};

struct task_counts {              /* the tasks in the journal that have the flag of the same name */
	unsigned rescue, untried; /* a collection waits for these */
	unsigned missing, damaged;
};

struct node {
	struct worker *worker;
	unsigned index;                     /* of the Kubo client */
	struct worker_node_options options; /* its texts live in the worker's `kept` */
	enum worker_node_state state;
	bool dropped;             /* an order, under the worker's lock */
	struct worker_node shown; /* what other threads see; likewise */
	uint32_t peer_no;         /* 0 until the node told who it is */
	char peer_id[128];
	struct kubo_route route, shown_route; /* the latter is under the worker's lock */
	struct slice_list addresses;          /* heap */
	char agent[96];
	char down_reason[KUBO_TEXT_MAX + 1];
	uint32_t replaces; /* as in struct worker_node */
	struct contest contest;
	bool logged_as_same; /* as the Kubo of another URL */

	/* signs of life */
	uint64_t id_op, repo_op;
	int64_t heartbeat_at, report_at; /* mono */
	int64_t last_seen;               /* wall; 0 = never */
	uint64_t free_bytes, used_bytes, capacity_bytes;
	int64_t repo_asked_at, measured_at; /* wall; when it was asked for those last, and when for
					       the last that it told */
	unsigned max_fetches; /* as the operator said, learnt with each report; 0: the policy's */
	uint32_t met;         /* the last neighbour it was told to connect to; 0: from the first */
	bool news;            /* report at once */
	bool troubled;        /* a call broke off: nothing is begun until the next sign of life */

	/* restores */
	bool knows_epoch;
	uint64_t epoch;        /* of the store; another one makes the node join again */
	bool checked;          /* as in struct peer_report */
	struct cid newest_cid; /* likewise */
	int64_t newest_asked_at;

	/* assignments */
	bool subscribed;
	bool syncing; /* reading open copies from the store */
	struct cid sync_after;
	struct buf sync_paused_at; /* how far the tombstones behind it are crossed */
	int64_t sync_page_at; /* mono; while tasks wait for a slot, the next page is not read before then */
	bool polling;         /* the same without a known loss; it gives way to `syncing` */
	int64_t poll_at; /* mono */
	struct journal journal;
	bool judge_again; /* the deny list has changed since the journal's cursor left the first task */
	int64_t judge_at;     /* mono; not before, for the list could not be read */
	struct turn turn;     /* of what is to be pinned */
	struct turn removals; /* of what is to go, or only to be looked at: they need no slot */
	int64_t turned_at;    /* mono; the last turn that was not for newcomers alone */
	struct task_list running;
	unsigned n_calls;    /* tasks with a running call */
	unsigned n_fetching; /* of those: fetches that hold a slot, and probes before them */
	unsigned n_patient;
	unsigned n_dials; /* running swarm/connect, whoever asked for them */
	size_t owed;  /* reports that its tasks, but for the patient ones, and its comparison will
			give yet; as counted in its last step */
	bool crowded; /* nothing is begun until what was told is taken */
	struct cid *leaving; /* heap; the tasks that wait for their pre-unpin check */
	size_t n_leaving, leaving_cap;
	bool has_deferred; /* tasks that wait for the claim */
	struct direct_pins direct_pins;

	/* confirmations */
	LIST_HEAD(, confirmation) confirming; /* of removals on this node that wait for replies */
	unsigned n_confirming;
	unsigned n_queries; /* running pin/ls calls on behalf of other peers */

	/* comparison */
	struct inventory *inventory; /* NULL: none is running */
	int64_t compare_at;          /* mono */
	int64_t compared_at;         /* wall */
	uint64_t foreign, surplus;
	struct store_ids other_stores;
	bool repeats_check;      /* when the running one has ended */
	bool has_shrunk;         /* its repository, without a collection; a check is to follow */
	int64_t shrink_check_at; /* mono; not before */
	struct uploaded_list uploaded; /* under the worker's lock */
	struct map pin_locks;          /* likewise: the CIDs whose pin a task adds or removes now */
	bool verify_ordered;           /* under the worker's lock */
	struct verification verification;
	uint64_t verify_lost, verify_repaired; /* the counters when the verification began */
	uint64_t logged_lost, logged_repaired; /* the counters at the last log summary */

	/* measurement of sizes */
	struct map unmeasured; /* each entry is in one of the two lists */
	LIST_HEAD(, measurement) measure_waiting, measure_running;
	unsigned n_measuring;    /* running calls, including those of dropped entries */
	bool measure_overflowed; /* a copy did not fit into the queue */
	bool measure_progressed; /* a size was reported since the last early refill */

	/* blocks */
	struct scrub scrub;
	struct hash_trust hash_trust;
	bool deep_ordered;                   /* under the worker's lock */
	struct scrub_counts verify_scrubbed; /* the counters when the verification began */
	unsigned n_repairing;                /* tasks */
	atomic_bool corruption_noted;        /* by an upload */
	bool drop_wanted;                    /* a repair has met a corrupt block */
	bool drop_found;                     /* the last run of repo/verify has deleted some */
	bool dropping;                       /* the run of drop_op deletes */
	uint64_t drop_op;
	int64_t drop_at;               /* mono; not before */
	int64_t drop_pause_us;         /* added to that; it grows while drops are refused */
	const char *drop_refusal;      /* why the last one was; static text, or NULL */
	struct source_search *sources; /* NULL: none is running */
	struct map vouched;            /* mono, by multihash: until when a server has the block */

	/* space */
	bool disk_full;
	atomic_bool full_noted; /* by another thread */
	bool space_suspected;   /* a call has failed for lack of space */
	bool space_doubted;     /* or for no known reason */
	unsigned false_alarms;  /* tests that have succeeded since it was last full */
	uint64_t probe_op;
	uint64_t empty_block_op;
	int64_t probed_at; /* mono */
	int64_t used_at;   /* mono; when used_bytes was asked for */
	uint64_t unpinned_bytes;
	bool collected;             /* as in struct peer_report */
	struct leftover *leftovers; /* likewise; heap, as the owners */
	size_t n_leftovers;

	struct node_faults faults;
	struct claim claim;
	struct holders holders;
	struct fault_questions questions;
	struct node_limits limits;
	struct room_ledger room;
	struct protection protection;
	struct sharing sharing;
	struct node_collection gc;
	struct auto_gc auto_gc;
	struct task_counts counts;

	uint64_t pinned, unpinned, failed, lost, repaired;
};

/* The tasks that have a call. */
#define FOR_EACH_RUNNING(t, node) \
	for (struct task *t = LIST_FIRST(&(node)->running); t; t = LIST_NEXT(t, running))

LIST_HEAD(call_list, call);

#define KNOWN_SIZES 256

struct known_size {
	struct cid cid;
	uint32_t peer_no;
	uint64_t bytes;
	int64_t walk_counts_until; /* mono; 0: its pin/add has not read the blocks */
};

/* Sets *bytes if worker_note_size() was recently called for this CID.  Sets *was_walked, once, if the pin/add of an upload
 * has just read all its blocks on the node. */
void known_size_take(struct node *node, const struct cid *cid, uint64_t *bytes, bool *was_walked);

/* uploaded.c: whether an upload is pinning this CID, or has just done so. */
bool uploaded_has(struct node *node, const struct cid *cid);
/* Keeps uploads from pinning this CID.  NULL if one does so, or has done so since the task last heard of it. */
void *pin_lock_take(struct node *node, const struct cid *cid, bool removes);
void pin_lock_release(struct node *node, void *lock); /* NULL is fine */
/* The upload that has this loan is over. */
void uploaded_end(const struct worker_loan *loan);
/* Reports the uploaded roots that have got no order, and lowers *due_us to the next such check. */
bool uploaded_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
/* Empties the list. */
void uploaded_free(struct uploaded_list *list);

/* The report of a pin under our name that no order accounts for, above the `stored` version of its
 * copy. */
struct copy node_found_report(const struct node *node, enum copy_found found, uint64_t stored);

struct worker {
	struct worker_options options;
	struct worker_policy policy;
	char pin_name[64];    /* "pinfold/<store id>" */
	const char *store_id; /* the end of that */
	struct node **nodes;  /* they stay where they are: calls and tasks point to them; added to
				under the lock, and their options never change */
	unsigned n_nodes;
	unsigned n_driven; /* those that were not dropped: they share the room on the bus */
	struct resolver *resolver;
	struct jobs *jobs;
	int64_t refresh_paused_until; /* mono; see sync_read_requests() */
	struct fetch_bounds bounds;
	struct map paused_owners; /* mono: until when their stalls count as no attempt */
	struct past_removals removed;
	uint64_t deny_changes;  /* of the deny list, as last seen; 0: it is empty;
				      UINT64_MAX: not seen yet */
	int64_t deny_at;        /* mono; the next look at that */
	struct call_list calls; /* running ones */
	size_t owed;            /* the same of all nodes */
	struct arena *mem;      /* of one step */
	struct arena *kept;     /* texts of nodes' options; under the lock */
	pthread_mutex_t lock;   /* of what follows */
	struct known_size known_sizes[KNOWN_SIZES]; /* a ring */
	size_t n_known_sizes;
	struct worker_node_options *added; /* orders: nodes to begin with */
	unsigned n_added;
	struct worker_fetch *fetches; /* running ones that take long */
	unsigned n_fetches, fetches_cap;
	uint32_t gc_peer;                       /* an order; 0 = none */
	bool gc_force;                          /* of that order */
	TAILQ_HEAD(, grant_question) questions; /* that have no answer yet */
	struct grant_question *answering;       /* is not among them; NULL once it is withdrawn */
};

/* What comes back from Kubo: which node, and which task or none. */
struct call {
	LIST_ENTRY(call) running;
	struct node *node;
	struct task *task;
	uint64_t id;
	enum kubo_kind kind;
	bool orphan;                 /* its end is nobody's concern any more */
	struct confirm_query *query; /* heap; set if the call answers another peer's query */
	struct node *newcomer;       /* set if the call is for this node's contest */
	void *pin_lock;              /* may be NULL */
	unsigned sampled;            /* then: about which CID */
};

/* Starts `op`, and keeps a copy of `purpose` until it ends.  On success that copy owns the query and the lock. */
bool node_call_for(struct call purpose, struct kubo_op op, uint64_t *id,
		   struct err *err) MUST_CHECK;

/* Starts a call whose end comes to node_answered(). */
static inline bool node_call(struct node *node, struct kubo_op op, uint64_t *id, struct err *err)
{
	return node_call_for((struct call){ .node = node }, op, id, err);
}

/* Asks the node to connect to an address; how that goes is nobody's concern.  ERR_EXHAUSTED:
 * too many are being dialled, and this one is not. */
bool node_dial(struct node *node, const char *addr, struct err *err) MUST_CHECK;

/* The node that other threads see as this peer, or NULL.  The caller has the lock. */
struct node *worker_find(const struct worker *w, uint32_t peer_no);
/* The same, if they see it as up. */
struct node *worker_find_up(const struct worker *w, uint32_t peer_no);

/* A collection keeps fetches from beginning. */
static inline bool node_gc_holds(const struct node *node)
{
	return node->gc.phase == GC_DRAINING || node->gc.phase == GC_RUNNING;
}

#define ROOM_WAIT_US (20 * US_PER_MS) /* until it is looked at again whether there is room */
#define CALLS_MAX    64               /* running calls of tasks on one node beside its fetches */

/* Running fetches with progress at once on one node: what an owner asks for who has none running
 * does not wait for what others are fetching. */
static inline unsigned slots_of(unsigned max_fetches, bool newcomer)
{
	return max_fetches + (newcomer ? (max_fetches + 1) / 2 : 0);
}

static inline bool node_has_waiting_tasks(const struct node *node)
{
	return node->turn.n_fresh + node->removals.n_fresh > 0;
}

/* The pause that limits so many `readers` of the store together to a quarter of the worker's time. */
static inline int64_t pause_after_reads_us(int64_t took_us, int64_t readers)
{
	const int64_t pause_us = (4 * readers - 1) * took_us;

	return pause_us < US_PER_MIN ? pause_us : US_PER_MIN;
}

static inline unsigned node_slots(const struct node *node, bool newcomer)
{
	return slots_of(node->max_fetches ? node->max_fetches : node->worker->policy.max_fetches,
			newcomer);
}

static inline int64_t node_mono_us(const struct node *node)
{
	return clock_mono_us(node->worker->options.clock);
}

/* After the shortest pause between two tries (mono). */
static inline int64_t node_soon_us(const struct node *node)
{
	return node_mono_us(node) + node->worker->policy.retry.min_us;
}

static inline void sooner(int64_t *due_us, int64_t at)
{
	if (at < *due_us)
		*due_us = at;
}

/* Whether that time (mono) has come.  If not, *due_us is lowered to it. */
static inline bool node_is_due(const struct node *node, int64_t at, int64_t *due_us)
{
	if (at <= node_mono_us(node))
		return true;
	sooner(due_us, at);
	return false;
}

static inline int64_t node_wall_us(const struct node *node)
{
	return clock_wall_us(node->worker->options.clock);
}

/* A job on the whole node that is not retried soon. */
static inline struct job_run node_job(const struct node *node, const char *job)
{
	return (struct job_run){ .job = job, .peer = node->peer_no, .at_once = true };
}

/* ---- identity.c: who a node is ------------------------------------------------- */

/* Asks for a sign of life when it is time to. */
bool node_heartbeat(struct node *node, int64_t now_us, struct err *err) MUST_CHECK;
/* Asks for its used bytes, unless such a call is running. */
bool node_measure(struct node *node, struct err *err) MUST_CHECK;
/* Reports its health, when it is time to or there is news. */
bool node_tell_health(struct node *node, int64_t now_us, struct err *err) MUST_CHECK;
/* A call that was no task's ended. */
bool node_answered(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;
/* Leaves it for good: it is NODE_GONE. */
void node_leave(struct node *node);
/* Frees what the node holds, but not the node. */
void node_deinit(struct node *node);

/* ---- contest.c: two URLs with one peer ID ---------------------------------------- */

/* For each heartbeat of a node whose peer is `incumbent` so far.  *won: it is to take over now. */
bool contest_step(struct node *node, struct node *incumbent, bool *won, struct err *err) MUST_CHECK;
/* A call about one CID of the sample has ended. */
bool contest_take(struct node *newcomer, const struct node *asked, unsigned index,
		  const struct kubo_done *done, struct err *err) MUST_CHECK;

/* ---- queue.c: tasks that wait --------------------------------------------------- */

/* Makes or changes the task of an assignment, and returns it; NULL if the CID is malformed.  `since_us` (mono), unless
 * 0, is since when it has waited in the store. */
struct task *node_assign(struct node *node, const struct bus_msg *msg, int64_t since_us);
/* Makes a task wait for a turn after that time (mono), or with 0 as fresh work. */
void node_place(struct node *node, struct task *task, int64_t due_us);
/* Takes a task's turn away; it may have none. */
void node_leave_turn(struct task *task);
/* Frees the task. */
void node_forget(struct node *node, struct task *task);
/* Every waiting task gets a new turn: the node is back. */
void node_revive(struct node *node);
/* Forgets the task that waits longest for its next try; false if none waits.  The store is read
 * anew when there is room. */
bool node_evict(struct node *node);
/* Forgets the retry that is due last, which a planner reminds of (R10); false if there is none. */
bool node_evict_retry(struct node *node);
/* Does something wait to be fetched, and has nothing had a turn for long as no slot became free? */
bool node_is_held_up(const struct node *node);
/* When a task is ready to be begun that may be begun then (mono); INT64_MAX: none is, until
 * something ends. */
int64_t node_begin_due(const struct node *node);
/* Gives turns while there is room. */
bool node_carry(struct node *node, struct err *err) MUST_CHECK;

/* Reads the node's stored copy of a CID. */
static inline bool node_assignment(const struct node *node, struct slice cid, struct arena *mem,
				   struct bus_msg *out, bool *found, struct err *err)
{
	return cluster_assignment(node->worker->options.cluster, cid, node->peer_no, mem, out,
				  found, err);
}

/* The task of a CID, from the store if it has none; NULL if its copy is settled. */
bool node_load_task(struct node *node, const struct cid *cid, struct task **out,
		    struct err *err) MUST_CHECK;

/* ---- deliveries.c ---- */

/* Answers the questions of worker_ask_grant(). */
void deliveries_step(struct worker *w);

/* ---- origins.c ------------------------------------------------------------------- */

/* Asks the node to connect to the addresses that came with the task's requests. */
void node_dial_origins(struct node *node, const struct task *task);
/* A resolver_fn: an address of an origin was found; `ctx` is the worker. */
void worker_dial_found(void *ctx, unsigned index, const struct multiaddr *addr);

/* ---- carry.c and unpin.c: tasks whose turn it is ---------------------------------- */

/* What the state machine sees of the node. */
struct task_view node_view(const struct node *node);
/* Adds the task to the node's counters, or with a `sign` of -1 subtracts it. */
void node_count_task(struct node *node, const struct task *task, int sign);
/* Sends an event, and carries out what follows.  A task that ends is freed, and one whose action fails waits for another try. */
bool task_send(struct node *node, struct task *task, struct task_event event,
	       struct err *err) MUST_CHECK;
/* The same for an event that ends no task, and leads to no call. */
void task_tell(struct node *node, struct task *task, struct task_event event);
void node_tell_all(struct node *node, enum task_event_kind kind);
/* Queues a task whose step has failed with `err`.  Returns true if the error concerns only its CID. */
bool task_defer(struct node *node, struct task *task, struct err *err) MUST_CHECK;
/* A call of a task ended. */
bool node_done(struct node *node, struct task *task, const struct kubo_done *done,
	       struct err *err) MUST_CHECK;
/* After the calls that have ended: a last look at all that they found there and is to go.  It goes,
 * unless it is wanted after all. */
bool node_look_last(struct node *node, struct err *err) MUST_CHECK;
/* Reports an observed half without a task. */
bool node_report_copy(struct node *node, struct slice cid, const struct copy *observed,
		      struct err *err) MUST_CHECK;
/* Has the pre-unpin check decide about the task after this step's calls. */
void unpin_ask(struct node *node, const struct task *task);
/* The claim is granted: ends the wait of the removals that it has deferred. */
void unpin_resume_deferred(struct node *node, int64_t *due_us);

/* Reports a failed attempt of a removal to the worker's jobs. */
void unpin_report_failure(struct node *node, struct task *task, const char *reason);
/* Ends that report, because the task ends or has another order. */
void unpin_clear_failure(struct node *node, struct task *task);
/* Reports the failures that an assignment has brought from an earlier worker. */
void unpin_restore_failure(struct node *node, struct task *task);
/* Ends the pause of each unpin that keeps failing, because an operator may have removed the cause. */
void unpin_retry_stuck(struct node *node);

/* ---- repair.c: damaged copies ---------------------------------------------------------- */

#define REPAIR_CALLS 4 /* concurrent repairs on one node */

/* A fetch has met a corrupt block, which may belong to no copy. */
void repair_leftover(struct node *node);
/* Has Kubo delete corrupt blocks when that is wanted and due. */
bool repair_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
void repair_dropped(struct node *node, const struct kubo_done *done);
/* The search of sources.c has ended without a source for `n` of the corrupt blocks. */
void repair_sources_known(struct node *node, const struct cid *lacking, size_t n);
/* Forgets a refused drop and retries the repairs, because its cause may be gone. */
void repair_reconsider(struct node *node);

/* ---- sources.c: other sources of corrupt blocks ------------------------------------------ */

/* Starts a search for the corrupt blocks of a dry run.  False if the run has not named them all. */
bool sources_begin(struct node *node, const struct kubo_verified *found);
/* True until sources_set_peers() has told the search whom to ask.  NULL: false. */
bool sources_need_peers(const struct source_search *search);
/* Copies the numbers of the other peers. */
void sources_set_peers(struct source_search *search, const uint32_t *peers, size_t n);
/* False if the reply is not for the node's search. */
bool sources_take_reply(struct node *node, const struct bus_msg *msg);
/* Asks the next peer, or ends with repair_sources_known(); lowers *due_us to its next timeout. */
bool sources_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
void sources_free(struct source_search *search); /* NULL is fine */

/* ---- space.c: a full disk, and what failed fetches leave on it ---------------------------- */

/* Learns from the outcome of a call that writes. */
void space_see(struct node *node, enum kubo_outcome outcome);
/* Writes a test block when that is due. */
bool space_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
void space_probed(struct node *node, const struct kubo_done *done);
/* The node can write again: retries the fetches and repairs that have waited for that. */
void space_resume(struct node *node);
/* Why a node that cannot write takes no copy.  Tenants read it, so it has no words of Kubo. */
const char *space_refusal(const struct node *node);

/* For a fetch that has stopped growing: stores the block of an empty file, which it may be waiting for. */
bool empty_block_offer(struct node *node, const struct task *t, struct err *err) MUST_CHECK;
/* The fetches of an owner have left so many more bytes that no pin holds. */
void space_add_leftover(struct node *node, struct slice owner, int64_t bytes);
/* Counts the copy that the task has just unpinned, for the owner that removed it. */
void space_add_removed(struct node *node, const struct task *t);
/* Forgets the leftovers that were reported or collected. */
void space_clear_leftovers(struct node *node);
/* A garbage collection has succeeded. */
void space_collected(struct node *node);

/* ---- confirm.c: confirming other copies before a removal (R11) ------------------------ */

#define REPLY_TIMEOUT_US (10 * US_PER_S)

/* Sends a query or a reply to the worker of peer `to`. */
bool confirm_send(struct node *node, uint32_t to, const struct cid *cid, struct bus_confirm body,
		  struct err *err) MUST_CHECK;
/* Asks the workers of `witnesses` to confirm their copies.  The task keeps its turn, and begins
 * again when all have replied or the wait has timed out. */
bool confirm_begin(struct node *node, struct task *task, const struct witness *witnesses, size_t n,
		   struct err *err) MUST_CHECK;
/* The copies that were confirmed for the task's removal; none if any witness reported its copy
 * absent.  They live as long as the task's turn. */
size_t confirm_results(const struct task *task, const struct witness **out);
/* True if the task has confirmations that are too old to act on. */
bool confirm_expired(const struct node *node, const struct task *task);
/* True if the removal that `check` allows would leave only the copy *sole, which was not read. */
bool confirm_lacks_read(const struct task *task, const struct unpin_check *check,
			struct witness *sole);
/* Discards a query for a read that has no answer or too old a one, so that the task asks again. */
void confirm_drop_unfinished(const struct node *node, struct task *task);
/* Discards the task's confirmations, if any. */
void confirm_drop(struct task *task);
/* Has the other pinned copies of the task's CID read, because they do not deliver it (R18). */
bool confirm_doubt_sources(struct node *node, const struct task *task, struct err *err) MUST_CHECK;
/* Handles queries, replies and timeouts; lowers *due_us to when it must be called again. */
bool confirm_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
/* Answers a query for which the copy has been read. */
bool confirm_after_read(struct node *node, const struct cid *cid, const struct bus_confirm *request,
			bool whole, struct err *err) MUST_CHECK;
/* The call for another peer's query has ended. */
bool confirm_probed(struct node *node, const struct confirm_query *query,
		    const struct kubo_done *done, struct err *err) MUST_CHECK;

/* ---- denied.c: what is not to be fetched ---------------------------------------------- */

/* *why, in the arena of the step: what the deny list says of the task's CID; NULL: nothing. */
bool node_is_denied(struct node *node, const struct task *task, const char **why,
		    struct err *err) MUST_CHECK;
/* Judges one task by the list as it is now: if that says anything else than before, a running fetch
 * is broken off, and the task gets a turn soon in which a probe comes first. */
bool node_judge(struct node *node, struct task *task, struct err *err) MUST_CHECK;
/* Notices that the list was changed.  It is due again at w->deny_at. */
bool worker_watch_deny_list(struct worker *w, struct err *err) MUST_CHECK;
/* After that: a part of the node's tasks is judged by it anew.  Gives when to be called again
 * (mono); INT64_MAX: all are. */
int64_t node_judge_tasks(struct node *node);

/* ---- watch.c: running fetches -------------------------------------------------------- */

/* Reports the fetches that last, takes slots from those that get nothing, and lowers *due_us. */
bool node_watch(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
/* Does a fetch run of which nobody knows yet whether it gets anything? */
bool node_is_trying(const struct node *node);
/* Breaks fetches off, unless `all` those that have got nothing yet; they wait for another turn. */
void node_break_off(struct node *node, bool all);
/* Adds the running fetches that last to the worker's list; holds its lock. */
void node_show_fetches(struct node *node);

/* ---- gc.c: collection --------------------------------------------------------------- */

/* Begins what is ordered or due, goes on with what has begun, and lowers *due_us. */
bool gc_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
/* A call of the collection has ended. */
bool gc_done(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;
/* Takes over the result of an earlier worker's last collection.  `error` is empty after a success. */
void gc_restore_failure(struct node *node, const char *error);

/* ---- measure.c: sizes ------------------------------------------------------------ */

#define MEASURE_CALLS 2 /* concurrent measurements on one node */

/* Queues a copy that was just reported as pinned. */
void measure_add(struct node *node, const struct cid *cid, const struct copy *pinned);
/* A check has reported the copy anew.  A measurement that is under way must still win over that. */
void measure_follow(struct node *node, struct slice cid, const struct copy *reported);
/* Queues a copy whose removal was refused (rule R11), if its size is unknown: it is charged while it stays. */
void measure_survivor(struct node *node, const struct cid *cid, const struct copy *reported);
/* The same for a found copy that planners keep without an order. */
void measure_stray(struct node *node, const struct cid *cid, const struct copy *found);
/* An assignment cancels the measurement, unless it only repeats such a removal. */
void measure_assign(struct node *node, struct slice cid, const struct copy *assigned);
/* Queues the node's stored copy of `cid` if it is pinned and has no task. */
bool measure_add_stored(struct node *node, struct slice cid, struct arena *mem,
			struct err *err) MUST_CHECK;
/* Cancels the measurement of `cid`, if any. */
void measure_drop(struct node *node, struct slice cid);
/* Forgets all measurements; the caller has orphaned their calls. */
void measure_drop_all(struct node *node);
/* Starts calls for waiting copies. */
bool measure_step(struct node *node, struct err *err) MUST_CHECK;
/* A call of measure_step() has ended. */
bool measure_done(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;

/* ---- verify.c: ordered inventory checks ---------------------------------------------- */

/* Starts an ordered check, follows its repairs, and logs a summary of lost pins. */
void verify_step(struct node *node);
/* The running comparison has listed `listed` pins and is complete, or has failed. */
void verify_compared(struct node *node, bool complete, uint64_t listed);

/* ---- inventory.c: comparison ---------------------------------------------------- */

/* If the store counts the node's copy of `cid` as pinned, probes it again and repairs it. */
bool node_repair_copy(struct node *node, struct slice cid, struct err *err) MUST_CHECK;
/* Whether a check is to start now. */
bool inventory_is_due(const struct node *node, int64_t now_us);
/* Takes a new measurement of the node's repository, before it replaces node->used_bytes. */
void inventory_see_size(struct node *node, uint64_t used_bytes);
bool inventory_start(struct node *node, struct err *err) MUST_CHECK;
/* A part of the node's list, or its end. */
bool inventory_take(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;
/* Goes on comparing after the list has ended, and lowers *due_us if there is more to do. */
bool inventory_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
/* Tells a running check that the node has the pin now, although its list may lack it. */
void inventory_note_pinned(struct inventory *inventory, const struct cid *cid); /* NULL is fine */
void inventory_repeat(struct node *node); /* another check starts as soon as none is running */
void inventory_hurry(struct node *node);  /* a running list stops yielding to fetches */
/* True while the node is sending its list of pins. */
bool inventory_is_listing(const struct inventory *inventory); /* NULL: false */
/* How many reports it may give yet. */
size_t inventory_owes(const struct inventory *inventory); /* NULL: none */
void inventory_free(struct inventory *inventory);         /* NULL is fine */

/* ---- sync.c ---- */

void sync_rewind(struct node *node); /* the next page is the first one */

/* Reads the next page of the node's open copies, if that is due, and lowers *due_us. */
bool sync_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;

/* Re-reads the owner and the origins of a fetch that is about to be retried.  Requests come and go
 * without a new generation, and their creation times do not order those changes (rule R1).  `out` may be a newer
 * order.  False if the store cannot be read, or the order is about to change. */
bool sync_read_requests(struct node *node, const struct task *task, struct bus_msg *out);

/* Whether another node holds the content of a task.  False also if the store cannot be read. */
bool sync_has_source(struct node *node, const struct task *task);
