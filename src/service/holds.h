/*
 * holds.h -- which irreversible work must wait because the past is in doubt (rule R13).  Pure.
 *
 * After a restore the store lacks what happened since the backup.  After a jump of the clock, or a
 * long downtime, the time of day may be wrong.  Every job that unpins, deletes or sends asks
 * holds_reason() first.  recovery.h reads and changes the stored state.
 *
 * A wrong clock is not stored.  Each process compares its own clock with the last trusted time, so
 * only the process with the wrong clock waits, and it goes on when its clock is corrected.
 */
#pragma once

#include "base/arena.h"
#include "json/json_reader.h"

#define HOLDS_PEER_MAX (1 << 20) /* the highest peer number in a set */

struct holds {
	int64_t restored_at; /* the start of restore mode; 0: it is off */
	uint64_t epoch;      /* changes with each restore; 0: there was none */
	uint64_t cleaned;    /* the last epoch whose restored sessions were deleted */
	bool billing_paused;
	/* Sets of peer numbers, as bitmaps, for this epoch.  A node is checked once all its pins are
	 * known to the store, listed once an operator was shown those that no request explains, and
	 * released once these may be unpinned. */
	struct slice checked, listed, released;
	/* The last trusted time; 0: none yet.  An independent clock advances only the second. */
	int64_t seen_at, expiry_seen_at;
	int64_t max_gap_us; /* how far a clock may be from that time; 0: any distance */
};

enum held_work {
	WORK_UNPIN,
	WORK_EXPIRY,    /* also webhooks, whose queue and signatures go by the clock */
	WORK_RETENTION, /* deleting old records of any kind */
	WORK_BILLING,   /* invoices, debt stages and removal for debt */
	WORK_KINDS
};

enum hold { NOT_HELD, HELD_BY_RESTORE, HELD_BY_CLOCK };

/* Why the work must wait at this time of day, if it must. */
enum hold holds_reason(const struct holds *h, enum held_work work, int64_t now_us);

/* How far from a trusted time a clock comes into doubt, if max_gap_us is set. */
int64_t holds_tolerance_us(const struct holds *h);

/* The time by which pins may expire: `now_us`, but not later than the last trusted time if the
 * clock is in doubt. */
int64_t holds_expiry_time(const struct holds *h, int64_t now_us);

/* "unpin", "expiry", "retention" or "billing". */
const char *held_work_name(enum held_work work);

/* Whether the pins of a node are known to the store.  True if the store was never restored. */
bool holds_node_is_checked(const struct holds *h, uint32_t peer_no);

/* Whether a release would cover a node.  True if the store was never restored. */
bool holds_node_is_listed(const struct holds *h, uint32_t peer_no);

/* Whether a node's strays must stay although restore mode is over. */
bool holds_node_is_spared(const struct holds *h, uint32_t peer_no);

/* ---- changes; those that return bool say whether anything changed ---- */

/* Takes in the mark of restored.h.  A new mark starts an epoch and pauses billing. */
void holds_see_mark(struct holds *h, int64_t restored_at);

/* Advances each trusted time that `now_us` is close to.  It moves in steps, to save writes. */
bool holds_see_time(struct holds *h, int64_t now_us, int64_t max_gap_us);

/* Trusts `now_us` for expiry if a clock that is independent of ours shows about the same. */
bool holds_see_other_clock(struct holds *h, int64_t now_us, int64_t other_us);

/* Notes a node's complete inventory check.  A node without strays needs no listing, and after
 * restore mode no release. */
bool holds_see_check(struct holds *h, uint32_t peer_no, bool has_strays, struct arena *mem);

/* Notes that the strays of the nodes that were checked in `then` have been listed. */
bool holds_see_listing(struct holds *h, const struct holds *then, struct arena *mem);

/* ---- the stored document; `restored_at` is not part of it ---- */

/* `body` NULL is the state of a new store.  The sets are in `mem`. */
bool holds_decode(const json_t *body, struct arena *mem, struct holds *out,
		  struct err *err) MUST_CHECK;
void holds_encode(const struct holds *h, json_t *body);

/* Two clocks agree if they differ by less than this. */
#define CLOCKS_AGREE_US (INT64_C(15) * 60 * 1000000)
