/*
 * copy.h -- one copy of a CID on one peer, in two halves.
 *
 * The desired half is written by planners, the observed half by what the
 * peer's worker reports.  Each half has one version, is written whole, and a
 * lower version loses, so halves may arrive in any order, twice, or not at all
 * and two readers of the same halves agree (design rule R4):
 *
 *	desired half   version gen    made by version_next()
 *	observed half  version stamp  max(gen, stamp in the assignment, last stamp known) + 1
 *
 * A reported state counts only for the generation it was reported for: until
 * state_gen == gen the copy is COPY_QUEUED.  copy_status.h says what a copy
 * holds and is good for.  Pure.
 */
#pragma once

#include "base/arena.h"
#include "model/pin.h"

/* What a garbage collection does with the blocks of an unfinished fetch (rule R20). */
enum partial_state {
	PARTIAL_UNKNOWN = 0, /* no attempt has failed, or its blocks were not counted */
	PARTIAL_NONE = 1,    /* no block has arrived */
	PARTIAL_KEPT = 2, /* they survive it, unless it is forced or the node stays nearly full */
	PARTIAL_UNPROTECTED = 3, /* it deletes them, because the node's MFS cannot hold this root */
	PARTIAL_UNDECODABLE = 4, /* it deletes them, because Kubo cannot decode one of them */
	PARTIAL_OVERSIZED =
		5, /* it deletes them, because they exceed the quota or the whole node */
	PARTIAL_COLLECTED = 6, /* it has deleted those that no pin holds */
};

/* The limit that has stopped a fetch. */
enum fetch_limit {
	FETCH_LIMIT_NONE = 0,
	FETCH_LIMIT_ROOM = 1,
	FETCH_LIMIT_QUOTA = 2,
};

struct copy_partial {      /* what the unfinished fetches of a copy have found */
	uint8_t state;     /* enum partial_state */
	uint8_t limit;     /* enum fetch_limit */
	uint64_t bytes;    /* of the DAG's blocks that are on the node; 0: none, or not known */
	uint64_t min_size; /* the DAG has at least so many bytes */
};

/* What the last check of a copy's blocks has found.  A background check of a sound copy records nothing. */
enum copy_check {
	CHECK_NONE = 0,
	CHECK_INTACT = 1,
	CHECK_REPAIRED = 2,
	CHECK_SKIPPED = 3,
	CHECK_DAMAGED = 4,
};

/* What kind of pin a worker has found on its node without an order. */
enum copy_found {
	FOUND_NONE = 0, /* the report answers an order, or is of no pin */
	FOUND_RECURSIVE = 1,
	FOUND_DIRECT = 2,
	FOUND_UPLOADED = 3, /* a recursive one that an upload has made */
};

#define COPY_TEXT_MAX 200 /* bytes of `error` and of `finding` */

struct copy {
	uint32_t peer_no;

	/* desired half */
	uint64_t gen; /* its version; 0: never written */
	bool desired; /* keep it, or take it away */
	uint8_t mode; /* enum pin_mode */
	int32_t priority;
	uint8_t reason;      /* enum copy_reason */
	int64_t assigned_at; /* us */

	/* observed half */
	uint64_t stamp;       /* its version; 0: never written */
	uint64_t state_gen;   /* the generation `state` answers */
	uint8_t state;        /* enum copy_state */
	uint8_t failure;      /* enum copy_failure */
	uint16_t attempts;    /* failed ones since it was last pinned */
	bool adopted;         /* Kubo held it under another name: never removed */
	struct slice error;   /* why the last attempt has failed; only for people */
	uint8_t check;        /* enum copy_check */
	struct slice finding; /* the damage, or why the check was skipped; only for people */
	uint8_t found;        /* enum copy_found */
	uint64_t size;        /* bytes of the DAG; 0 = not known */
	bool is_estimate; /* `size` is what the root's links claim, and a measurement is pending */
	int64_t next_at;  /* us; when the worker tries again; 0 = no retry planned */
	int64_t failing_since; /* us; first failure since it was last pinned; 0 = none */
	int64_t observed_at;   /* us, the worker's clock */
	uint8_t held; /* enum copy_holding; of a finished pin, HOLDS_NOTHING means as ordered */
	struct copy_partial partial;
};

/* What a node's pin protects.  Each value includes those before it. */
enum copy_holding {
	HOLDS_NOTHING = 0,
	HOLDS_ROOT = 1,
	HOLDS_DAG = 2,
};

/* What a pin of this mode protects. */
static inline enum copy_holding holding_of_mode(uint8_t mode)
{
	return mode == PIN_DIRECT ? HOLDS_ROOT : HOLDS_DAG;
}

/* The same copy with its texts in `mem`. */
struct copy copy_clone(const struct copy *c, struct arena *mem);

enum copy_reason { /* why the desired half is what it is */
		   REASON_NONE = 0,
		   REASON_REQUESTED = 1, /* first placement */
		   REASON_REPLACED = 2,  /* another peer was lost or drained */
		   REASON_REBALANCED = 3,
		   REASON_EVERYWHERE = 4, /* replication -1 */
		   REASON_ENDED = 5,      /* no request wants it any more */
		   REASON_SURPLUS = 6,    /* more copies than wanted */
		   REASON_DRAINED = 7,
		   REASON_CHANGED = 8, /* mode or priority differs */
		   REASON_LOST = 9,    /* Kubo no longer has it; pin again */
};
const char *copy_reason_name(enum copy_reason reason);

/* The state that counts now. */
static inline enum copy_state copy_state(const struct copy *c)
{
	return c->state_gen == c->gen ? (enum copy_state)c->state : COPY_QUEUED;
}

/* Whether one report answers an earlier order than another. */
static inline bool copy_answers_earlier_order(const struct copy *report, const struct copy *other)
{
	return report->state_gen < other->state_gen;
}

/* Nothing is left to do: pinned and desired, or unpinned and not desired. */
static inline bool copy_settled(const struct copy *c)
{
	return copy_state(c) == (c->desired ? COPY_PINNED : COPY_UNPINNED);
}

/* Whether what its worker told came at `since_us` or later.  That it answers a generation which was
 * assigned since tells it too, whatever the worker's clock says. */
static inline bool copy_told_since(const struct copy *c, int64_t since_us)
{
	return c->observed_at >= since_us || (c->assigned_at >= since_us && c->state_gen == c->gen);
}

/* Takes over each half of `from` that has the higher version; returns whether
 * anything changed.  Halves of one version are the same half, so this is
 * idempotent, commutative and associative.  Both are of one peer. */
bool copy_merge(struct copy *into, const struct copy *from);

/* The highest version in either half. */
static inline uint64_t copy_version(const struct copy *c)
{
	return c->gen > c->stamp ? c->gen : c->stamp;
}
