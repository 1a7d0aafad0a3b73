/*
 * task.h -- one assignment on its way, and the journal of a node's tasks.
 */
#pragma once

#include <sys/queue.h>

#include "base/clock.h"
#include "bus/bus.h"
#include "kubo/kubo.h"
#include "model/cid.h"
#include "model/copy_status.h"
#include "role/worker/turn.h"

#define TASK_ERROR_MAX 200

enum task_step {
	TASK_WAITING,    /* for its turn, a retry time or a grace */
	TASK_PROBING,    /* pin/ls */
	TASK_FETCHING,   /* pin/add */
	TASK_SIZING,     /* block/stat or files/stat, if pin/add reported no size */
	TASK_REMOVING,   /* pin/rm */
	TASK_RESTORING,  /* pin/add of what our pin hid */
	TASK_CONFIRMING, /* waiting for other workers to confirm their copies; no call runs */
	TASK_REPAIRING,  /* dag/export of a damaged copy */
	TASK_ANCHORING,  /* the steps of narrow.c */
	TASK_NARROWING,
	TASK_UNANCHORING,
	TASK_READING_ROOT, /* the steps of widen.c */
	TASK_SIZING_ROOT,
	TASK_COUNTING,     /* dag/stat of an unfinished DAG: see partial.h */
	TASK_JUDGING_WALK, /* the node's HashOnRead: see hash_trust.h */
};

struct task_partial { /* what all its fetches have found: see partial.h */
	struct copy_partial facts;
	uint64_t
		shared_bytes; /* of those on the node, at least so many were there before the fetches */
	uint64_t
		block_bytes; /* the mean size of a block, where Kubo reports no bytes; 0: not known */
	bool needs_count;    /* the last fetch may have stored much more than it has reported */
	bool is_whole;       /* the count in this attempt has found every block */
	bool mfs_refused;    /* the node's MFS does not take its root */
	unsigned resume_round; /* the last one in which its limit was checked */
};

struct task_fetch {             /* its running or last pin/add: see limits.h */
	enum fetch_limit limit; /* that allows it only the blocks that the node has */
	struct kubo_progress seen;
	int64_t seen_at;        /* mono */
	uint64_t walked_before; /* by all fetches of its node, when it began */
	uint64_t allowance;     /* bytes; 0: it has not asked */
	int64_t allowance_at;   /* mono */
	bool has_filled_disk;   /* perhaps before its first report */
	bool is_stopped;        /* by a limit */
	bool was_interrupted;   /* it was cancelled for another reason, while it received blocks */
	bool has_delivery; /* a server has imported blocks meanwhile, so a stall is no failure */
};

struct task_root {    /* the root block of a copy whose order is not carried out yet: see widen.c */
	bool wanted;  /* `root_first` of the assignment */
	bool held;    /* a pin protects it */
	bool checked; /* it was read in this attempt */
	bool fetching; /* the running fetch is only for the root */
	uint64_t size; /* 0: not known */
};

struct task_repair {
	bool has_news;    /* since its export began, blocks or origins may have arrived */
	bool had_request; /* in this attempt; further requests do not prolong it */
	uint64_t bytes;   /* read so far */
	int64_t read_at;  /* mono; when `bytes` was last seen to grow */
};

struct task {
	struct task *next; /* in its hash slot */
	struct turn_entry turn;
	struct turn *among;       /* where it has its turns */
	LIST_ENTRY(task) running; /* while a call runs */
	struct cid cid;

	/* the assignment, and the observed half as last reported */
	struct copy copy;          /* its error: heap */
	struct slice owner;        /* heap */
	int64_t asked_at;          /* when the newest request for it was made */
	struct slice_list origins; /* heap */

	enum task_step step;
	uint64_t op;              /* the running Kubo call; 0 = none */
	int64_t waits_since;      /* mono; about when the copy was assigned */
	int64_t started_at;       /* mono; of the fetch */
	int64_t grown_at;         /* mono; when it was seen last that it had got something */
	int64_t weigh_at;         /* mono; the next look */
	enum kubo_type probed;    /* while PROBING */
	uint64_t listings_before; /* of direct pins, when it was last queued or pinned anything */
	struct kubo_progress progress;
	bool holds_slot; /* one of the node's max_fetches */
	bool patient;    /* a fetch that gave its slot away */
	bool grows;      /* a fetch that had got something at the last look */
	bool told_pinning;
	unsigned troubles; /* calls in a row that broke off */
	bool to_judge;     /* the deny list says something else of it than before: it is probed,
			    * without a slot, and judged then */
	struct task_repair repair;
	bool renewed; /* the assignment changed while a call was running */
	bool missing; /* the node has lost its pin; it is neither restored nor marked as damaged */
	bool was_pinned;  /* the store counts it as pinned: report a loss at once */
	bool lost;        /* the node was found to have lost the pin */
	bool rescue;      /* its pin was lost, its blocks may be there: no collection before it was
			    * tried */
	bool has_pin;     /* its last probe found a pin of the CID */
	bool untried;     /* see gc_count() */
	char *hidden;     /* heap; the name of the user's direct pin that ours hides; NULL: none */
	bool unpin_fails; /* it is a subject of JOB_UNPIN */
	bool owed;        /* that pin is gone with ours: it is to be put back */
	struct kubo_progress furthest; /* of all its fetches */
	uint64_t used_before;          /* by the node, when its fetch began */
	uint64_t left_bytes;           /* that were counted as its owner's leftovers */
	bool damaged;                  /* see repair_count() */
	bool repaired;                 /* its damage is gone */
	bool checked;                  /* its blocks were read after the fetch */
	bool is_intact;                /* and all of them matched their hashes */
	bool read_first;               /* as in its assignment */
	bool fetched;                  /* its own pin/add has made the pin */
	bool walked;            /* the pin/add that has just made its pin has read every block */
	bool has_stood_still;   /* one of its fetches got nothing for 10 s */
	bool uploaded;          /* its pin is new, and was made by an upload */
	uint64_t fetched_bytes; /* the size of the DAG, if its own pin/add has reported that */
	uint64_t anchor_nonce;
	bool anchored;    /* narrow.c has pinned its anchor */
	bool doubts_mode; /* it ends without a report unless our pin is recursive */
	bool keeps_dag;   /* the copy cannot be made direct */
	struct task_root root;
	struct task_partial partial;
	struct task_fetch fetch;
	struct confirmation *confirmation; /* of a removal, for its current turn; see confirm.c */
};

LIST_HEAD(task_list, task);

struct journal {
	struct task **slots;
	size_t n_slots, n;
	uint64_t salt;
};

/* `salt`: any number that tenants cannot know, so that no CIDs can be made to meet in one slot. */
void journal_init(struct journal *j, uint64_t salt);
void journal_deinit(struct journal *j);
struct task *journal_find(const struct journal *j, struct slice cid);
/* A new task for `cid`, which is not there yet. */
struct task *journal_add(struct journal *j, const struct cid *cid);
void journal_remove(struct journal *j, struct task *task); /* frees it */
/* Calls `each` for all; `each` may remove the task it is given. */
void journal_each(struct journal *j, void (*each)(void *ctx, struct task *task), void *ctx);

/* Is it a fetch that gets something and runs without a slot, for what waited? */
static inline bool task_has_lent(const struct task *t)
{
	return t->patient && t->grows;
}

/* Did this very order fail, so that the next try waits for its time? */
static inline bool copy_backs_off(const struct copy *c)
{
	return c->attempts > 0 && c->state_gen == c->gen && c->next_at > 0;
}

/* The mode in which a pinned copy is read and measured. */
static inline enum pin_mode copy_read_mode(const struct copy *c)
{
	return copy_status(c).holds == HOLDS_ROOT ? PIN_DIRECT : (enum pin_mode)c->mode;
}

/* True if the node has had the content at some time.  Pure. */
bool copy_was_held(const struct copy *c);

/* True if the node once held this wanted copy, and no attempt to pin it again has shown that its
 * blocks are gone.  A failure that is the node's own, such as a full disk, shows nothing.  Pure. */
bool copy_awaits_repin(const struct copy *c);

/* True if the copy has just stalled for the 2nd, 4th, 8th ... time, so that its sources are in doubt. */
static inline bool copy_doubts_sources(const struct copy *c)
{
	const bool is_power_of_two = (c->attempts & (c->attempts - 1)) == 0;

	return c->failure == FAILURE_STALLED && c->attempts >= 2 && is_power_of_two;
}

/* Joins both texts.  If they are too long, `cause` loses its start, because Kubo names the file and the
 * system's error last.  Pure. */
void task_join_error(char out[TASK_ERROR_MAX + 1], const char *head, const char *cause);

/* Keeps at most TASK_ERROR_MAX bytes of what went wrong; empty: nothing did. */
void task_set_error(struct task *task, struct slice text);

/* Takes over an assignment whose generation is not older than the one known.  The back-off belongs
 * to the order that failed: a new one (a retry that was asked for, a removal) does not wait for
 * it, nor does it later, when something else is reported of it. */
void task_assign(struct task *task, const struct bus_msg *msg);
/* Takes over of an assignment what its requests tell: whose it is, since when, and origins. */
void task_set_requests(struct task *task, const struct bus_msg *msg);
