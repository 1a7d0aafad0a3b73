/*
 * worker.h -- the role beside one or several Kubo nodes: it carries out what its
 * peers were assigned, and says what it sees.
 *
 * Each node is one peer.  Of every assignment that is not settled the worker keeps
 * a task in memory (its journal: losing it costs a re-sync, no more).  moves.c has the steps of a task.
 *
 * A pin counts when Kubo named it (design rule R5).  Pins that the worker makes are
 * called "pinfold/<store id>"; a pin found under another name is the user's own: it is
 * adopted, counts as a copy, gets a holder (holders.h), and is never removed unless options say so.  A direct pin of
 * the user's that ours replaces (Kubo holds one pin of a CID) is put back when ours goes:
 * see pin_name.h.  Between the two calls, pin/rm and pin/add, only this worker knows of it.
 *
 * Fetches hold one of the node's places (max_fetches) each, which nobody's content may keep from
 * others for ever:
 *
 *	it gets nothing     after the patience it gives its place away, until it gets something.  Of
 *	                    such ones max_patient run on; beyond that one is broken off and tried
 *	                    again later: of the owner who has most running, fresh ones and retries
 *	                    counted apart, the one that got nothing for longest.  That time counts
 *	                    half at every second try of a CID, a quarter at every fourth and so on,
 *	                    so that one which needs more than there is for each gets it now and then
 *	it goes on for long only limits.h stops it.  While others wait and none of them has had a
 *	                    turn for ten times the patience, the one that runs for longest lends its
 *	                    place and goes on beside.  When max_patient have done so, no more do:
 *	                    what waits then waits until one ends or gets nothing, and fetches that
 *	                    get nothing are broken off once their patience is over
 *
 * Now and then a node's whole list of pins is compared with what it should hold:
 * lost pins are fetched again, pins of ours that nobody knows are reported, foreign
 * ones counted.
 *
 * The blocks of each copy are checked in the background, and repaired: see scrub.c and repair.c.
 *
 * Belongs to one thread, but for worker_knock(), worker_node_...() and worker_progress().
 */
#pragma once

#include <sys/queue.h>

#include "base/clock.h"
#include "base/rand.h"
#include "base/wakeup.h"
#include "bus/bus.h"
#include "kubo/kubo.h"
#include "kubo/self_tests.h"
#include "model/cid.h"
#include "model/origin_filter.h"
#include "reconcile/reconcile.h"
#include "role/coordinator/cluster.h"
#include "role/worker/room_ledger.h"
#include "role/worker/store_ids.h"

#define WORKER_MAX_DIALS 64 /* a policy.max_dials that serves: honest ones take milliseconds */

#define WORKER_FETCHES_MAX 1000 /* of one node, that its operator may ask for */

struct worker_policy {
	unsigned max_fetches;       /* running with progress at once on one node, whose operator may
				     * say otherwise at any time; half as many more for owners who
				     * have none running */
	unsigned max_patient;       /* running without progress for patience_us; also how many with
				     * progress may lend their place to what waits */
	unsigned max_owner_fetches; /* of one owner at once on one node, whose row may say less;
				     * 0 = no bound */
	unsigned max_dials;  /* addresses being dialled at once on one node; more are dropped */
	int64_t patience_us; /* a fetch without a new block for so long lends its slot */
	int64_t stall_us;    /* a fetch without progress for so long has failed */
	struct retry_policy retry;
	int64_t unpin_grace_us; /* from the order to remove to the removal */
	int64_t heartbeat_us;   /* between two signs of life asked of a node */
	int64_t heartbeat_timeout_us;
	int64_t report_us;    /* between two reports to the cluster role without news */
	int64_t compare_us;   /* between two comparisons with the node's whole list */
	int64_t claim_us;     /* between two tokens of the claim on a node */
	int64_t resync_us;    /* between two reads of a node's open copies; 0: only after a loss */
	size_t journal_max;   /* tasks of one node in memory; the rest waits in the store */
	unsigned gc_permille; /* collect when so much of a repository is used; 0 = never */
	bool gc_is_default;   /* see service/gc_rules.h */
	int64_t gc_pause_us;  /* between two collections of one node by that rule */
	bool take_adopted;    /* remove pins of others when they are no longer wanted */
	const struct ip_net *origin_nets; /* private nets that tenants' origins may lie in */
	size_t n_origin_nets;
	int64_t scrub_us;    /* from the start of one scrub of a node to the next; 0: never */
	uint64_t scrub_rate; /* bytes per second and node; 0: no limit */
};

struct worker_node_options {
	struct kubo_node kubo;
	struct slice zone;
	struct slice_list tags;
	bool is_found; /* no operator has named it */
};

struct worker_options {
	struct kubo *kubo; /* taken over */
	struct cluster *cluster;
	struct bus *bus;
	struct clock *clock;
	struct rand *rand;
	const char *store_id; /* names pins in Kubo */
	const struct worker_policy *policy;
	const struct worker_node_options *nodes;
	unsigned n_nodes;
};

struct worker;

bool worker_new(const struct worker_options *options, struct worker **out,
		struct err *err) MUST_CHECK;
void worker_free(struct worker *w); /* NULL is fine; running fetches are broken off */
DEFINE_CLEANUP(struct worker, worker_free)

/* Waits for Kubo until `until_us` (mono), then does what is due.  *due_us: to be called
 * again at the latest.  An error is the first one of all nodes; the others had their step. */
bool worker_step(struct worker *w, int64_t until_us, int64_t *due_us, struct err *err) MUST_CHECK;

/* After the last step: breaks off all calls, and leaves a token on each node which tells the next worker that it need not
 * watch the claim (claim.h).  It waits two seconds at most for the nodes. */
void worker_stop(struct worker *w);

/* Makes a waiting worker_step() return; `w` is void so that it fits callbacks. */
void worker_knock(void *w);

/* Where its jobs report their outcomes.  It lives as long as the worker. */
struct jobs *worker_jobs(struct worker *w);

enum worker_node_state {
	NODE_UNKNOWN, /* not reached yet */
	NODE_UP,
	NODE_DOWN,
	NODE_DUPLICATE, /* the same Kubo as an earlier node: not used */
	NODE_GONE,      /* dropped: nothing is asked of it; but for `failed` nothing is shown */
};

enum node_gc { /* a collection of what no pin holds */
	       GC_NONE,
	       GC_COMPARING, /* what was lost is found and pinned again, while its blocks are there
			      */
	       GC_DRAINING,  /* nothing is fetched; what gets something may end, for a while */
	       GC_RUNNING,
};

enum verify_state {
	VERIFY_NONE,
	VERIFY_QUEUED,
	VERIFY_CHECKING,  /* the node's pins are being compared with the store */
	VERIFY_REPAIRING, /* lost pins are being fetched again */
	VERIFY_DONE,      /* each lost pin is repaired or has failed once */
	VERIFY_FAILED,    /* the node went down or its pins could not be listed */
	VERIFY_STATES
};
const char *verify_state_name(enum verify_state state);

struct scrub_counts {
	uint64_t bytes;
	uint64_t intact, damaged, skipped; /* copies */
	uint64_t repaired;                 /* of the damaged */
};

/* The last inventory check that an operator ordered. */
struct verification {
	enum verify_state state;
	int64_t started_at, finished_at; /* wall; 0 = not yet */
	uint64_t found;                  /* pins on the node */
	uint64_t foreign;                /* of those: not named by this store */
	uint64_t stray;                  /* of those: named by this store but unknown to it */
	uint64_t lost, repaired;
	bool deep;         /* it also reads every block */
	unsigned permille; /* how far that has come */
	struct scrub_counts scrubbed;
};

struct worker_node { /* a copy, for status pages and metrics */
	enum worker_node_state state;
	uint32_t peer_no; /* 0: not known yet */
	char peer_id[128], url[256], down_reason[KUBO_TEXT_MAX + 1];
	unsigned queued, retrying, active, patient; /* tasks */
	uint64_t pinned, unpinned, failed, lost;    /* since the start */
	uint64_t foreign;                           /* pins of others at the last comparison */
	uint64_t surplus;                           /* pins of ours that nobody knew, likewise */
	int64_t compared_at;                        /* wall; 0 = never */
	uint64_t free_bytes, used_bytes;
	enum node_gc gc;
	int64_t gc_at;         /* wall; end of the last collection, 0 = none since the start */
	uint64_t gc_collected; /* blocks it removed */
	bool gc_failed;        /* it failed or was abandoned */
	char gc_error[JOB_REASON_MAX + 1]; /* why */
	bool gc_postponed;                 /* the next one waits for a fetch */
	struct gc_verdict gc_verdict;      /* the last one on an automatic collection */
	struct verification verification;
	struct scrub_counts scrubbed; /* since the start */
	uint64_t corrupt_blocks;      /* ever found */
	unsigned damaged;             /* copies that wait for their repair */
	unsigned missing;             /* lost pins that are not fetched or marked as damaged yet */
	bool disk_full;
	bool cannot_write;   /* for that or another reason; it reports no free space meanwhile */
	bool is_faulty;      /* it fails the test of some command */
	bool has_read_claim; /* or has failed to; known only in the worker's own process */
	struct store_ids other_stores; /* whose pins the last inventory check has found */
	uint32_t replaces; /* the peer that answered at this URL before; 0: none since the start */
	uint64_t unpinned_bytes; /* at least so many, at the last comparison; 0: none or unknown */
	int64_t clock_skew_us;   /* how far a remote worker's clock is ahead of the server's */
};

/* The down_reason of a NODE_DUPLICATE that is not the same Kubo. */
#define WORKER_CLONE_REASON "it has a known node's ID but not its pins, so it is another repository"

/* Whether the node is ignored for that reason.  No other duplicate has a down_reason. */
static inline bool worker_node_is_clone(const struct worker_node *node)
{
	return node->state == NODE_DUPLICATE && *node->down_reason;
}

/* How many nodes worker_node_at() has. */
unsigned worker_node_count(struct worker *w);

/* Copies node `i`, from 0; false: there are no more. */
bool worker_node_at(struct worker *w, unsigned i, struct worker_node *out);

/* Copies the one that is this peer; false: none is, as far as is known by now. */
bool worker_node_of(struct worker *w, uint32_t peer_no, struct worker_node *out);

/* From any thread: how to reach that peer's node, for a client of the caller's own; false: none is
 * that peer.  The texts live as long as the worker. */
bool worker_kubo_of(struct worker *w, uint32_t peer_no, struct kubo_node *out);

struct worker_loan { /* the texts live as long as the worker */
	struct kubo_node kubo;
	const char *pin_name;      /* the name of Pinfold's pins */
	struct node *node;         /* NULL: nothing is borrowed */
	struct room_charge charge; /* of an upload, or the last grant of a delivery */
};

/* From any thread: lends that peer's node to the caller.  No garbage collection starts on it until
 * the loan is returned.  False: it is not up, is not managed here, or a collection is under way. */
bool worker_lend(struct worker *w, uint32_t peer_no, struct worker_loan *out);
void worker_return(struct worker_loan *loan); /* a zeroed loan is allowed */

/* Charges the loan the bytes that an upload will bring.  False: the node has no room for them. */
bool worker_charge_upload(struct worker_loan *loan, uint64_t bytes);
/* The borrower has sent so many bytes.  False: it is an upload, and must stop because the node is overdrawn.  A zeroed loan is fine. */
bool worker_note_sent(struct worker_loan *loan, uint64_t bytes);

/* From the borrower's thread: an upload is about to pin this root, or has `pinned` it.  The loan must
 * not move until it is returned. */
void worker_note_root(const struct worker_loan *loan, const struct cid *cid, bool pinned);

/* From the borrower's thread, before it looks for the root's pin: true once no other pin/add or pin/rm of this CID runs
 * on the node.  Repeat the call until then; the worker cancels its fetch.  None starts before the release, or the return
 * of the loan.  The release tells the CID's task that blocks were imported.  A zeroed loan is fine. */
bool worker_claim_root(const struct worker_loan *loan, const struct cid *cid);
void worker_release_root(const struct worker_loan *loan, const struct cid *cid);

/* The pin of an upload has met a corrupt block.  A zeroed loan is fine. */
void worker_note_corrupt(const struct worker_loan *loan);

/* From any thread: an upload was pinned on that peer's node with this size, so it needs no measuring.
 * 0: the size is unknown. */
void worker_note_size(struct worker *w, uint32_t peer_no, const struct cid *cid, uint64_t bytes);

/* A delivery keeps its thread during a pause of up to this time, so other CIDs of its owner wait behind it. */
#define DELIVERY_SLEEP_MAX_US (10 * US_PER_S)

struct delivery_news { /* of a server that brings the blocks of a CID */
	struct cid cid;
	uint64_t dag_bytes;  /* that it knows to be on the node */
	uint64_t new_bytes;  /* of those: imported since its last news */
	bool asks;           /* for a grant */
	uint64_t next_bytes; /* of the block that needs it; 0: none has come yet */
	bool is_whole;
	int64_t pause_us; /* for which a source has asked it to wait */
};

struct grant_question { /* zeroed but for the first four members */
	uint32_t peer_no;
	struct worker_loan *loan; /* is charged the grant; may be NULL or zeroed */
	struct delivery_news news;
	struct wakeup *answered; /* may be NULL */
	uint64_t granted;        /* bytes that may be imported; 0: the delivery must stop */
	_Atomic bool is_answered;
	TAILQ_ENTRY(grant_question) link;
};

/* From any thread: tells the CID's task that blocks were imported.  Each question must be withdrawn, answered or not. */
void worker_ask_grant(struct worker *w, struct grant_question *question);
void worker_withdraw(struct worker *w, struct grant_question *question);

/* From any thread: drives one more node from now on.  The options are copied.  A URL that
 * makes no sense is logged and forgotten; so is a Kubo that another URL already names. */
void worker_add_node(struct worker *w, const struct worker_node_options *node);

/* From any thread: drives the node at `url` no more, whoever it was.  What runs there is broken off
 * soon; the same URL may be added again at once. */
void worker_drop_node(struct worker *w, struct slice url);

enum worker_gc {
	WORKER_GC_ORDERED,
	WORKER_GC_NO_PEER, /* no node of this worker is that peer, or it does not answer */
	WORKER_GC_BUSY,    /* a collection is running or ordered: one node at a time */
};
/* From any thread: drain the peer's node, collect, go on.  Kubo holds its pin lock meanwhile,
 * which is why nothing else runs there.  With `force`, unfinished content is deleted too. */
enum worker_gc worker_order_gc(struct worker *w, uint32_t peer_no, bool force);

struct verify_order { /* zero: the inventory check */
	bool deep;    /* and a scrub of all copies */
	struct slice
		cid; /* instead: a check of the blocks of this copy, whose result is reported */
	struct slice owner; /* who asks for that */
};

/* From any thread: runs a check of the peer's node now.  False if this worker has no such node that is
 * up, or too many copies wait for theirs. */
bool worker_order_verify(struct worker *w, uint32_t peer_no, const struct verify_order *order);

/* From any thread: a call on that peer's node has failed for lack of space. */
void worker_note_disk_full(struct worker *w, uint32_t peer_no);

enum node_blame { BLAME_PENDING, BLAME_INPUT, BLAME_NODE };

/* From any thread: who has caused the failure of a command on that peer's node.  The first call, with *question 0,
 * orders the command's test.  Repeat the call while the answer is BLAME_PENDING. */
enum node_blame worker_blame(struct worker *w, uint32_t peer_no, enum self_test test,
			     uint64_t *question);

/* From any thread: a call of that command gets no answer, which prompts its test.  True if the node fails that test. */
bool worker_note_silence(struct worker *w, uint32_t peer_no, enum self_test test);

struct worker_fetch {
	uint32_t peer_no;
	struct cid cid;
	struct kubo_progress progress;
};

/* From any thread: the running fetches, in `mem`. */
struct worker_fetch *worker_fetches(struct worker *w, struct arena *mem, size_t *n);

/* From any thread: how far a running fetch has come; false if none is running. */
bool worker_progress(struct worker *w, uint32_t peer_no, struct slice cid,
		     struct kubo_progress *out);
