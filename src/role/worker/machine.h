/*
 * machine.h -- the state machine of a task: it takes one event, and returns one action.
 *
 * Nothing else writes the state of a task.  It is pure but for the task's own memory.  carry.c carries the action out,
 * and sends the outcome as the next event.
 */
#pragma once

#include "role/worker/hash_trust.h"
#include "role/worker/moves.h"
#include "role/worker/worker.h"

struct task_view { /* of the task's node */
	const struct worker_policy *policy;
	const char *pin_name, *agent;
	const char *store_id;
	const struct store_ids *holder_stores; /* whose holders the node may have */
	struct rand *rand;
	struct arena *mem;       /* for the texts of the action */
	int64_t now_us, wall_us; /* the first is mono */
	uint64_t used_bytes, capacity_bytes;
	int64_t used_at;   /* mono; when `used_bytes` was asked for */
	uint64_t walked;   /* by all fetches so far */
	uint64_t listings; /* of direct pins that have begun */
	bool is_collecting, is_listing, has_mfs, has_repair_slot;
	bool is_personal;          /* see holders.h */
	bool has_corrupt;          /* blocks, which Kubo would pin without a check */
	const char *write_refusal; /* why it takes no copy, or NULL */
	const char *drop_refusal;  /* why it keeps corrupt blocks, or NULL */
	enum hash_verdict hashes;
};

enum task_event_kind {
	/* the store */
	EVENT_ASSIGNED, /* `msg`; `at_us`, unless 0: since when it has waited in the store */
	/* the queue */
	EVENT_TURN,
	EVENT_REQUEUE,  /* it waits anew for what it must wait for */
	EVENT_RESUME,   /* the cause of its back-off is gone */
	EVENT_RETRY_AT, /* `at_us`, whatever else it would wait for */
	/* the outcomes of actions */
	EVENT_DONE,       /* `done`; `at_us`: until when its owner's deliveries wait for a source */
	EVENT_SCREENED,   /* `text`: the reason of a denial, or NULL */
	EVENT_REFRESHED,  /* `msg`, or NULL */
	EVENT_ADMITTED,   /* `limit` */
	EVENT_IDENTIFIED, /* `yes`: the pin is ours */
	EVENT_CHECKED,    /* `yes`: the pin may go */
	EVENT_CONFIRMING, /* the check needs the word of other workers first */
	EVENT_FAILED,     /* `text`: a row of the CID is unreadable */
	/* running calls */
	EVENT_PROGRESS,  /* `progress` */
	EVENT_WEIGHED,   /* after another patience; `yes`: it still runs, and has `progress` */
	EVENT_LASTS,     /* for long enough to be reported */
	EVENT_LEND,      /* its slot is needed */
	EVENT_ALLOWANCE, /* `bytes` */
	EVENT_MEASURED,  /* the node's used bytes */
	EVENT_CANCEL,    /* `restarts`, `is_stopped` */
	/* others */
	EVENT_IMPORTED, /* blocks; `yes`: all of them; `news` and its `limit` if the server asks for grants */
	EVENT_JUDGE,        /* the deny list says something else of it than before */
	EVENT_DOUBT_MODE,   /* a direct copy may be pinned recursively */
	EVENT_DOUBT_HOLDER, /* an adopted copy may lack its holder */
	EVENT_NOT_LISTED,   /* by the node; `yes`: so it is surely missing */
	EVENT_DAMAGED,      /* `text` */
	EVENT_HURRY,        /* its repair may succeed now */
	EVENT_PROTECTED,    /* `yes`, or MFS has refused its root */
	EVENT_UNPROTECTED,  /* a collection is postponed, perhaps for this fetch */
	EVENT_DELETED,      /* its blocks, by a collection; `yes`: because one is undecodable */
	EVENT_COLLECTED,    /* a collection has succeeded */
};

struct task_event {
	enum task_event_kind kind;
	const struct bus_msg *msg;
	const struct kubo_done *done; /* also with the answers that follow it */
	const struct delivery_news *news;
	const char *text;
	struct kubo_progress progress;
	enum fetch_limit limit;
	uint64_t bytes;
	int64_t at_us; /* mono */
	bool yes;
	bool restarts;   /* the cancellation is no failure of the task */
	bool is_stopped; /* by a limit */

	/* With the end of a probe. */
	bool lacks_direct_pin; /* by a recent listing */
	bool was_walked;       /* by the pin/add of an upload, just now */
	uint64_t known_size;   /* from a recent upload; 0: none */
};

/* For example EVENT(CANCEL, .restarts = true). */
#define EVENT(...) ((struct task_event){ .kind = EVENT_##__VA_ARGS__ })

enum task_verb {
	TASK_STAY,   /* in its step */
	TASK_CALL,   /* Kubo, with `op` */
	TASK_ASK,    /* the server the question of its step */
	TASK_CANCEL, /* its call */
	TASK_WAIT,   /* for a turn after `due_us` */
	TASK_END,
};

/* What the rest of the worker learns from a move. */
enum task_note {
	NOTE_DIAL = 1 << 0,    /* its origins are to be dialled */
	NOTE_TROUBLE = 1 << 1, /* the node may be gone */
	NOTE_LOST = 1 << 2,
	NOTE_FAILED = 1 << 3,       /* an attempt */
	NOTE_UNPIN_FAILED = 1 << 4, /* for `reason` */
	NOTE_CALL_FAILED = 1 << 5,  /* perhaps for lack of space */
	NOTE_OVERRUN = 1 << 6,      /* a limit has newly stopped it */
	NOTE_DAMAGED = 1 << 7,      /* as `damage` says */
	NOTE_CORRUPT = 1 << 8,      /* the node has a corrupt block */
	NOTE_DROP = 1 << 9,         /* and is to delete it */
	NOTE_SCRUB = 1 << 10,       /* other copies may be damaged too */
	NOTE_READ_WHOLE = 1 << 11,
	NOTE_REPAIRED = 1 << 12,
	NOTE_FREED = 1 << 13,     /* its pin was removed */
	NOTE_SETTLED = 1 << 14,   /* it has carried out its order */
	NOTE_MEASURE = 1 << 15,   /* its size is not exact */
	NOTE_READ_BACK = 1 << 16, /* its blocks are still to be read */
	NOTE_NOT_HELD = 1 << 17,  /* the holder of a settled copy could not be pinned */
};

struct task_action {
	enum task_verb verb;
	bool reports; /* `report` is sent first */
	struct copy report;
	struct kubo_op op; /* its `cid` is NULL for the task's own */
	int64_t due_us;    /* mono; 0: as fresh work */
	unsigned notes;
	const char *reason, *damage;
};

/* Moves the task, and returns what is to be done. */
struct task_action task_decide(struct task *task, const struct task_event *event,
			       const struct task_view *view);

/* Describes the block at which an export has failed. */
const char *task_block_damage(const struct kubo_done *check, struct arena *mem);

#define REPAIR_STILL_US US_PER_S /* a repair is looked at so often */

/* The node is gone or going: nothing was learned of the CID. */
static inline bool node_trouble(enum kubo_outcome outcome)
{
	return outcome == KUBO_UNREACHABLE || outcome == KUBO_RESTARTING;
}
