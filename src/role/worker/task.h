/*
 * task.h -- one assignment on its way, and the journal of a node's tasks.
 */
#pragma once

#include <sys/queue.h>

#include "base/clock.h"
#include "base/map.h"
#include "bus/bus.h"
#include "kubo/kubo.h"
#include "model/cid.h"
#include "model/copy_status.h"
#include "role/worker/room_ledger.h"
#include "role/worker/turn.h"

#define TASK_ERROR_MAX COPY_TEXT_MAX

/* moves.c has the moves between them. */
enum task_step {
	TASK_WAITING,    /* for its turn, a retry time or a grace */
	TASK_CONFIRMING, /* waiting for other workers to confirm their copies */
	TASK_ENDED,
	/* questions to the server */
	TASK_SCREENING,   /* is the CID on the deny list? */
	TASK_REFRESHING,  /* which requests want it now? */
	TASK_ADMITTING,   /* do the quota and the node's room allow a fetch? */
	TASK_READMITTING, /* the same, after a count */
	TASK_IDENTIFYING, /* has a migration taken the pin over? */
	TASK_CHECKING,    /* the pre-unpin check */
	/* calls to Kubo */
	TASK_PROBING,      /* pin/ls */
	TASK_FETCHING,     /* pin/add */
	TASK_SIZING,       /* block/stat or files/stat, if pin/add reported no size */
	TASK_COUNTING,     /* dag/stat of an unfinished DAG: see partial.h */
	TASK_JUDGING_WALK, /* the node's HashOnRead: see hash_trust.h */
	TASK_REPAIRING,    /* dag/export of a copy that is damaged or must be read */
	TASK_READING_ROOT, /* dag/export of the root block, before a direct pin becomes recursive */
	TASK_SIZING_ROOT,
	TASK_ANCHORING, /* pin/add and pin/rm, while a recursive pin becomes direct */
	TASK_NARROWING,
	TASK_UNANCHORING,
	TASK_SEEKING_HOLDER, /* pin/ls, pin/add and pin/rm of a holder: see holders.h */
	TASK_HOLDING,
	TASK_RELEASING,
	TASK_REMOVING,  /* pin/rm */
	TASK_RESTORING, /* pin/add of what our pin hid */
	TASK_STEPS
};

struct task_call {       /* cleared when its call to Kubo ends */
	bool holds_slot; /* one of the node's max_fetches */
	bool is_patient; /* a fetch that gave its slot away */
	bool grows;      /* a fetch that had got something at the last look */
	bool has_news; /* blocks or origins may have arrived that it has missed, so a stall is no failure */
	bool is_obsolete; /* its outcome is discarded, and the task begins again */
	bool is_cancelled;
	int64_t started_at, grown_at, weigh_at; /* mono; the last is the next look */
	struct kubo_progress progress;          /* at the last look */
	uint64_t used_before, walked_before; /* by the node and by all its fetches, when it began */
	uint64_t allowance;                  /* bytes; 0: it has not asked */
	int64_t allowance_at;                /* mono */
};

struct task_attempt {  /* cleared by a failure or a new order */
	bool to_judge; /* the deny list says something else of it than before: it is probed, without a slot, and judged then */
	bool told_pinning;
	bool root_checked; /* the root block was read */
	bool is_whole;     /* a count has found every block */
	bool had_request;  /* a new request has prolonged its repair; further ones do not */
	bool fetched;      /* its own pin/add has made the pin */
	bool uploaded;     /* the pin is new, and was made by an upload */
	bool walked;       /* the pin/add that has just made the pin has read every block */
	bool checked;      /* its blocks were read after the fetch */
	bool is_intact;    /* and all of them matched their hashes */
	bool is_held;      /* our holder is there */
	bool has_holder;   /* the last seek has found a holder that may have to go */
	uint8_t n_sought;  /* of the node's stores with holders: so many have none that is to go */
	bool is_delivered; /* a server has brought all its blocks, so it is pinned before other work */
	int64_t excused_until; /* mono; a source of its blocks has asked for a pause, so a stall is no failure */
	uint64_t fetched_bytes; /* the size of the DAG, if its own pin/add has reported that */
};

struct task_order {                               /* cleared by a new order */
	struct slice owner;                       /* heap */
	struct slice_list origins;                /* heap */
	int64_t asked_at;                         /* when the newest request for it was made */
	bool read_first, root_first, is_migrated; /* as in its assignment */
	bool doubts_holder; /* it only adds a holder, and ends without a report */
	bool doubts_mode;   /* it ends without a report unless our pin is recursive */
	bool keeps_dag;     /* the copy cannot be made direct */
};

/* The remaining groups describe the node, not the work, and last as long as the task. */

struct task_pin {
	enum kubo_type probed;    /* by the running or last probe */
	uint64_t listings_before; /* of direct pins, when it was last queued or pinned anything */
	bool is_there;            /* the last probe found a pin of the CID */
	bool was_pinned;          /* the store counts it as pinned: report a loss at once */
	bool lost;                /* the node was found to have lost it */
	bool missing;             /* and it is neither restored nor marked as damaged */
	bool rescue;   /* its blocks may be there: no collection before the next attempt */
	bool untried;  /* the same, by copy_awaits_repin() */
	bool repaired; /* its damage is gone */
	char *hidden;  /* heap; the name of the user's direct pin that ours hides; NULL: none */
	bool owed;     /* that pin is gone with ours: it is to be put back */
	bool anchored; /* a temporary pin protects the root block */
	uint64_t anchor_nonce;
	bool holds_root; /* a pin protects the root block, although the order is not carried out yet */
	uint64_t root_size; /* 0: not known */
};

struct task_partial { /* what all its fetches have found: see partial.h */
	struct copy_partial facts;
	uint64_t shared_bytes; /* at least so many were on the node before the fetches */
	uint64_t block_bytes;  /* the mean, where Kubo reports no bytes; 0: not known */
	uint64_t left_bytes;   /* that were counted as its owner's leftovers */
	struct kubo_progress furthest;
	bool needs_count;     /* the last fetch may have stored much more than it has reported */
	bool mfs_refused;     /* the node's MFS does not take its root */
	bool has_stood_still; /* one of its fetches got nothing for 10 s */
};

struct task_fetch { /* its running or last pin/add, until the next is admitted: see limits.h */
	enum fetch_limit limit; /* that allows it only the blocks that the node has */
	bool is_for_root;
	struct kubo_progress seen;
	int64_t seen_at;      /* mono */
	bool has_filled_disk; /* perhaps before its first report */
	bool is_stopped;      /* by a limit */
	bool was_interrupted; /* it was cancelled for another reason, while it received blocks */
};

/* Only machine*.c write such a member.  tools/lint/task_state.py compiles all other files with `const` here. */
#ifndef TASK_STATE
#define TASK_STATE
#endif

struct task {
	struct cid cid;
	TASK_STATE enum task_step step;
	TASK_STATE struct copy copy; /* as assigned and last reported; its error: heap */
	TASK_STATE struct task_call call;
	TASK_STATE struct task_attempt attempt;
	TASK_STATE struct task_order order;
	TASK_STATE struct task_pin pin;
	TASK_STATE struct task_partial partial;
	TASK_STATE struct task_fetch fetch;
	TASK_STATE int64_t waits_since; /* mono; about when the copy was assigned */
	TASK_STATE unsigned troubles;   /* calls in a row that broke off */

	/* Its places in the worker's tables.  No decision of machine.c depends on them. */
	struct turn_entry turn;
	struct turn *among;                /* where it has its turns */
	LIST_ENTRY(task) running;          /* while a call runs */
	uint64_t op;                       /* that call; 0 = none */
	struct room_charge charge;         /* what its running fetch is known to lack */
	struct confirmation *confirmation; /* of a removal, for its current turn; see confirm.c */
	unsigned resume_round;             /* the last one in which its limit was checked */
	bool unpin_fails;                  /* it is a subject of JOB_UNPIN */
	bool is_deferred;                  /* its removal waits for the node's claim */
};

LIST_HEAD(task_list, task);

struct journal {
	struct map tasks;
	uint64_t salt; /* any number that tenants cannot know */
	struct task
		*cursor; /* of a walk that takes many steps; it moves on when its task is removed */
};

struct task *journal_find(const struct journal *j, struct slice cid);
/* A new task for `cid`, which is not there yet. */
struct task *journal_add(struct journal *j, const struct cid *cid);
void journal_remove(struct journal *j, struct task *task); /* frees it */
void journal_clear(struct journal *j);                     /* frees all */

/* The body of this loop must not remove `t`. */
#define FOR_EACH_TASK(t, journal) \
	for (struct task *t = map_first(&(journal)->tasks); t; t = map_next(t))

struct salted_cid {
	uint64_t salt;
	uint8_t cid[CID_MAX];
};

/* A key for a map.  The salt comes first, so that tenants cannot choose CIDs that share a hash chain. */
struct slice salted_cid(uint64_t salt, struct slice cid, struct salted_cid *key);

/* Is it a fetch that gets something and runs without a slot, for what waited? */
static inline bool task_has_lent(const struct task *t)
{
	return t->call.is_patient && t->call.grows;
}

/* Whether the copy is wanted, and waits for its repair. */
static inline bool task_is_damaged(const struct task *t)
{
	return t->copy.desired && copy_is_damaged(&t->copy);
}

/* True if only its assignment asks for a read of its blocks, which then takes the slot of a fetch. */
static inline bool task_reads_first(const struct task *t)
{
	if (task_is_damaged(t) || t->attempt.checked)
		return false;
	return t->order.read_first && t->copy.state != COPY_PINNED;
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

/* Frees what the order points to. */
void task_order_free(const struct task_order *order);
