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
	uint64_t released;  /* the last epoch whose listed entries of lost+found are to go */
	int64_t resumed_at; /* when restore mode last ended; 0: not known */
	/* The peers whose pins have all become known to the store in this epoch, as a bitmap. */
	struct slice checked;
	/* The last trusted time; 0: none yet.  An independent clock advances only the second. */
	int64_t seen_at, expiry_seen_at;
	int64_t max_gap_us; /* how far a clock may be from that time; 0: any distance */
};

enum held_work {
	WORK_UNPIN,
	WORK_EXPIRY,
	WORK_RETENTION, /* deleting old records of any kind */
	WORK_BILLING,   /* invoices, debt stages and removal for debt */
	WORK_KINDS
};

enum hold { NOT_HELD, HELD_BY_RESTORE, HELD_BY_CLOCK };

/* Why the work must wait at this time of day, if it must. */
enum hold holds_reason(const struct holds *h, enum held_work work, int64_t now_us);

/* How far from a trusted time a clock comes into doubt, if max_gap_us is set. */
int64_t holds_tolerance_us(const struct holds *h);

/* Whether nothing confirms this time of day.  Webhooks and follows, which go by the clock, then wait. */
bool holds_doubt_clock(const struct holds *h, int64_t now_us);

/* Whether an operator has yet to confirm it, as retention and billing require. */
bool holds_need_clock_confirmed(const struct holds *h, int64_t now_us);

/* The time by which pins may expire: `now_us`, but not later than the last trusted time if the
 * clock is in doubt.  In restore mode it is 0, because any pin may have been renewed. */
int64_t holds_expiry_time(const struct holds *h, int64_t now_us);

/* "unpin", "expiry", "retention" or "billing". */
const char *held_work_name(enum held_work work);

/* Whether the pins of a node are known to the store.  True if the store was never restored. */
bool holds_node_is_checked(const struct holds *h, uint32_t peer_no);

/* The time before which an order to remove a copy may have been outdated by a pin that a restore has
 * lost; 0: there is none. */
uint64_t holds_doubted_before(const struct holds *h, int64_t now_us);

/* A pin that expires by this time was overdue when restore mode ended; 0: there was no restore. */
int64_t holds_overdue_by(const struct holds *h, int64_t now_us);

/* Whether the entries of lost+found that were listed after the last restore are to be removed. */
bool holds_release_entries(const struct holds *h);

/* ---- changes; those that return bool say whether anything changed ---- */

/* Takes in the mark of restored.h.  A new mark starts an epoch and pauses billing. */
void holds_see_mark(struct holds *h, int64_t restored_at);

/* Advances each trusted time that `now_us` is close to.  It moves in steps, to save writes. */
bool holds_see_time(struct holds *h, int64_t now_us, int64_t max_gap_us);

/* Trusts `now_us` for expiry if a clock that is independent of ours shows about the same. */
bool holds_see_other_clock(struct holds *h, int64_t now_us, int64_t other_us);

/* Notes a node's complete inventory check. */
bool holds_see_check(struct holds *h, uint32_t peer_no, struct arena *mem);

/* ---- the stored document; `restored_at` is not part of it ---- */

/* `body` NULL is the state of a new store.  The bitmap is in `mem`. */
bool holds_decode(const json_t *body, struct arena *mem, struct holds *out,
		  struct err *err) MUST_CHECK;
void holds_encode(const struct holds *h, json_t *body);

/* Two clocks agree if they differ by less than this. */
#define CLOCKS_AGREE_US (INT64_C(15) * 60 * 1000000)
