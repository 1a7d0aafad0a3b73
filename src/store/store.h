/*
 * store.h -- the durable state: who wants which CID kept, and where it is.
 *
 * Back ends: mem/ (tests), rocksdb/ (one machine), scylla/ (a cluster).  They differ in what they
 * survive and in speed, not in meaning: test/contract/store/ holds for all.
 *
 * Requests are facts that are only ever inserted, copies are halves with
 * versions (model/request.h, model/copy.h).  Everything else (listings by owner,
 * tag, peer and expiry, totals, the work queues) is derived from them by this
 * module, written together with them, rebuilt by store_repair(), and rid by an orphan_walk
 * of what follows from nothing.
 *
 * How a change is made: store_change() reads all that is known of a CID, asks a
 * pure decision what becomes true, and writes that with every derived row.  On a
 * back end that can hold others off meanwhile this is atomic.  On one that cannot
 * it writes first and looks again, and decides again if anything has changed
 * (design rule R9); so a decision must be a function of what it is shown, and be
 * content (write nothing) when it is shown its own work.
 *
 * Calls block, are short, and may be made from any thread.  A write is visible
 * when its call returns; it is durable when store_when_durable() says so, and
 * nothing may be acknowledged before that.
 *
 * One `struct store` is one instance's handle on a back end: instance number,
 * clock and random source are its own.
 */
#pragma once

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/jobs.h"
#include "base/rand.h"
#include "model/cid.h"
#include "store/lease_watch.h"
#include "store/read_pause.h"
#include "store/rows.h"
#include "store/shard.h"

struct store;
struct store_backend;

#define PIN_SCAN_BUDGET 200000
#define PIN_READ_COST   50 /* what is read by its own key costs as much as so many rows in a row */

struct store_options {
	unsigned instance;   /* 0..INSTANCE_MAX; unique among running instances */
	struct clock *clock; /* outlives the store */
	struct rand *rand;   /* likewise */
	int64_t expiring_us; /* a request shows `expiring` this long before its expiry */
	bool looks;          /* it is only read, and makes nothing: ERR_UNAVAILABLE if it lacks what
				all stores have */
	size_t scan_budget;  /* rows that one page or count may read; 0: PIN_SCAN_BUDGET */
	int64_t write_us;    /* in a cluster: how long a write may be under way */
	size_t memos_max;    /* CIDs that it remembers; 0: the default of the back end */
};

/* Takes over `backend`.  Makes the cluster key and the store id if the store is
 * new. */
bool store_open(struct store_backend *backend, const struct store_options *options,
		struct store **out, struct err *err) MUST_CHECK;
/* For who learns the number from the store itself: before anything is written that has a version.
 */
void store_set_instance(struct store *store, unsigned instance);
/* With several servers: gives this one's creation times microseconds that no other member uses. */
void store_set_member(struct store *store, unsigned member);
/* Has `fn` called after each change through this handle that creates a request, changes its status
 * or ends it.  A change may be reported twice.  Before the first change. */
typedef void store_status_fn(void *ctx, const struct owner_pin *pin, bool removed);
void store_watch_status(struct store *store, store_status_fn *fn, void *ctx);
struct ended_pin {
	const struct owner_pin *row; /* as it was listed */
	const struct fact *end;
	const struct cid_view *view;
};
/* Has the event that `fn` makes appended to the event log with each change through this handle that takes
 * a pin off its owner's list.  It may be appended twice.  Before the first change. */
typedef struct event_row store_end_fn(const struct ended_pin *ended, struct arena *mem);
void store_record_ends(struct store *store, store_end_fn *fn);
/* Names the last trusted time.  While the clock is before `earliest_us`, usage events are dated from
 * that time on instead, so that they do not count for months in which they did not happen. */
void store_trust_time(struct store *store, int64_t trusted_us, int64_t earliest_us);
void store_close(struct store *store); /* NULL is fine */
DEFINE_CLEANUP(struct store, store_close)

/* 26 lower-case hex digits made once for this store; names pins in Kubo. */
const char *store_id(const struct store *store);

/* Where the jobs that work on this handle report their outcomes.  It lives as long as the handle. */
struct jobs *store_jobs(const struct store *store);
const char *store_backend_name(const struct store *store);

/* Top 26 bits of SipHash-2-4(cluster key, multihash of the CID). */
uint32_t store_bucket(const struct store *store, struct slice cid);
/* That key, of SIPHASH_KEY_LEN bytes. */
const uint8_t *store_cluster_key(const struct store *store);
/* The top 6 bits of that: 0 to SHARDS - 1. */
unsigned store_shard(const struct store *store, struct slice cid);

/* ---- durability ---------------------------------------------------------- */

/* The point in the log that holds all writes that have returned so far. */
uint64_t store_mark(struct store *store);

/* Calls `fn` once, from any thread, when all up to `mark` is durable, or with
 * the reason why that cannot be had (then nobody may be told it was stored).  It may wait for the
 * disk, and call `fn`s, others' too, before it returns. */
typedef void store_durable_fn(void *ctx, const struct err *err /* NULL: durable */);
void store_when_durable(struct store *store, uint64_t mark, store_durable_fn *fn, void *ctx);

/* The same, waiting. */
bool store_sync(struct store *store, uint64_t mark, struct err *err) MUST_CHECK;

/* ---- one CID ------------------------------------------------------------- */

/* Shown to a decision once store_remember_changes() was called. */
struct deferral {
	struct wake standing; /* the view is remembered with this wake row; due_at 0: it was read */
	bool owed;            /* an earlier change has deferred derived rows */
	bool allowed;         /* it may set `keep`, and `defer_us`, which only clusters heed */
};

struct cid_view { /* all that is known of one CID, in key order; lives in an arena */
	struct slice cid;
	const struct fact *facts;
	size_t n_facts;
	const struct copy *copies;
	size_t n_copies;
	/* In a decision: the version to give to all that it writes, revisions and generations.
	 * Above every version in the view and never given twice (model/version.h).  0 else. */
	uint64_t next;
	/* No row that follows from the view is dated lower; clusters alone have one. */
	uint64_t floor;
	const struct deferral *deferral; /* in a decision; may be NULL */
};

/* Reads the facts and copies of a CID; none is an empty view. */
bool store_view(struct store *store, struct slice cid, struct arena *mem, struct cid_view *out,
		struct err *err) MUST_CHECK;

/* The same of `n` CIDs, many of them at once where each read takes its time: into out[0..n-1].  One
 * that cannot be read fails all. */
bool store_views(struct store *store, const struct slice *cids, size_t n, struct arena *mem,
		 struct cid_view *out, struct err *err) MUST_CHECK;

/* As store_views(), but with the facts of one owner alone, and without copies. */
bool store_owner_facts(struct store *store, struct slice owner, const struct slice *cids, size_t n,
		       struct arena *mem, struct cid_view *out, struct err *err) MUST_CHECK;

/* As store_view() without the facts, for half the price: who lists pins has them already. */
bool store_copies(struct store *store, struct slice cid, struct arena *mem, struct cid_view *out,
		  struct err *err) MUST_CHECK;

/* A copy that lives as long as `mem`. */
struct cid_view store_keep_view(const struct cid_view *view, struct arena *mem);

/* What two places know of a CID: the facts of both, and of each half of a copy the newer one. */
struct cid_view store_join_views(const struct cid_view *a, const struct cid_view *b,
				 struct arena *mem);

struct cid_change {               /* what becomes true of one CID; all zero: nothing */
	const struct fact *facts; /* to insert; cid is filled in */
	size_t n_facts;
	const struct copy *desired; /* copies whose desired half is written */
	size_t n_desired;
	const struct copy *observed; /* copies whose observed half is written */
	size_t n_observed;
	const struct wake *wake; /* written before all else (R10); cid and minute are filled in */
	size_t n_wake;
	const struct wake *woken; /* taken off after all else */
	size_t n_woken;
	bool hinted;  /* the changes that `woken` stand for are known to be complete */
	bool unowned; /* another process may plan this CID too, and overwrite a copy unseen */
	const uint32_t *forget; /* copies whose row is removed: tombstone time is over */
	size_t n_forget;
	const struct fact *bury; /* facts that are removed, by owner, id and rev: likewise; all of
				    a request that ended, or some that are fact_outdone() */
	size_t n_bury;
	bool repaired; /* the derived rows were repaired or written just now: an empty change does
			  not check them again */
	/* A wake row that stays, so that the handle remembers the CID; it must be store_can_keep().
	 * With `defer_us`, a change of copies alone is neither read again nor derived from until the
	 * next change, which store_deferred() asks for after that time. */
	const struct wake *keep;
	int64_t defer_us;
	bool keep_until_forgotten; /* store_deferred() then gives `keep` back for deletion */
	/* The requests come from another store, which has reported their status already.  The
	 * function of store_watch_status() is not called. */
	bool carried_over;
	/* Appended to the event log in the same write; NULL: none.  Only if store_is_atomic(). */
	const struct event_row *event;
};

/* Whether a change is decided exactly once, and written entirely or not at all. */
bool store_is_atomic(const struct store *store);

/* Decides from `view`; what it returns may lie in `mem`.  `now_us` is the wall
 * clock of the handle.  Returning false ends store_change() with *err, or with ERR_TIMEOUT
 * if something was written before. */
typedef bool store_decide(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
			  struct cid_change *out, struct err *err);

/* One change for each of `n` distinct CIDs, together in one batch where the back
 * end has batches (the whole batch fails together).  `ctxs[i]` goes to `decide`
 * with the view of `cids[i]`.  Facts that are there already and halves that are not newer
 * are left out.  An empty change still brings the listings up to date with the time.  After
 * ERR_TIMEOUT nobody knows what of it was written, nor in a cluster after ERR_CORRUPT and
 * ERR_INTERNAL; after any other code nothing was. */
bool store_change(struct store *store, const struct slice *cids, void *const *ctxs, size_t n,
		  store_decide *decide, struct arena *mem, struct err *err) MUST_CHECK;

/* The same of changes that somebody else has to look at: a wake row with the due time and cause of
 * `first` stands for each CID before anything becomes true of it, beside those that are decided. */
bool store_change_waking(struct store *store, const struct slice *cids, void *const *ctxs, size_t n,
			 const struct wake *first, store_decide *decide, struct arena *mem,
			 struct err *err) MUST_CHECK;

struct change_call { /* the arguments of the functions above, and more */
	const struct slice *cids;
	void *const *ctxs;
	size_t n;
	const struct wake *first; /* may be NULL */
	/* One for each CID, logged before its change, even if that is empty.  May be NULL. */
	const struct event_row *events;
	store_decide *decide;
	/* A planner of this process is told next, so the result is remembered with `first`. */
	bool remember;
	/* No planner runs on the store, so the first requests of a CID need no wake row. */
	bool unplanned;
	/* Only requests are created.  A cluster then assumes that a CID without any has no copies. */
	bool creates;
	/* Whether the decision accepts the view that is remembered with this wake row, instead of a
	 * read.  It may be out of date, as after a stall.  NULL: never. */
	bool (*recall)(void *ctx, const struct wake *standing);
};
/* The general form of store_change(). */
bool store_change_with(struct store *store, const struct change_call *call, struct arena *mem,
		       struct err *err) MUST_CHECK;

/* Lets a handle remember CIDs from one change to the next.  Call it before the first
 * change, in a process that goes on to call store_deferred(). */
void store_remember_changes(struct store *store);

/* Names the shards whose hints this process takes; at first all.  New requests in others are not remembered. */
void store_set_planned_shards(struct store *store, uint64_t shards);

#define WAKE_MARGIN_US (30 * US_PER_S)

/* Whether a wake row is due so late that it still covers what is written now. */
static inline bool store_can_keep(const struct wake *wake, int64_t now_us)
{
	return now_us < wake->due_at - WAKE_MARGIN_US;
}

struct deferred_work {
	struct slice_list
		cids; /* that need a change now, even an empty one, to get their deferred rows */
	const struct wake *spent; /* rows that were kept until their CIDs were forgotten */
	size_t n_spent;
	int64_t next_us; /* the monotonic time to ask again, or INT64_MAX */
};

/* What is due of the CIDs that the handle remembers in `shards`, with up to `limit` CIDs. */
struct deferred_work store_deferred(struct store *store, uint64_t shards, size_t limit,
				    struct arena *mem);

/* The peer of each new copy that store_open_copies() lacks because this handle defers its row; sorted. */
const uint32_t *store_deferred_copies(struct store *store, struct arena *mem, size_t *n);

/* Makes the deferred rows of those copies due now, if they are on this peer. */
void store_hurry_deferred(struct store *store, uint32_t peer_no);

/* Rewrites every derived row of distinct CIDs from their facts and copies; counts the rows that were
 * wrong, of each CID.  After a failure some may be repaired, and nothing is counted.  The sweep and
 * `store check --repair` are made of it. */
bool store_repair(struct store *store, const struct slice *cids, size_t n, bool dry_run,
		  size_t *wrong, struct err *err) MUST_CHECK;

/* Are all rows that follow from each of these views, which a scan gave just now, as they should be?
 * Then there is nothing to repair, nor anything to bring up to date.  It says no where others write
 * meanwhile, and of what cannot be judged: store_repair() tells why.  Costs less than that, for it
 * holds nobody off and does not read the facts and copies again. */
void store_in_order(struct store *store, const struct cid_view *views, size_t n, bool *in_order);

/* Goes round the derived tables and takes away the rows of which the CID that they name has
 * none: store_repair() and whoever goes by CID never meet those.  It begins at any table, so that
 * of short lives each looks at another.  For one thread at a time; its store outlives it. */
struct orphan_walk;
struct orphan_walk *orphan_walk_new(struct store *store) __attribute__((returns_nonnull));
void orphan_walk_free(struct orphan_walk *walk); /* NULL is fine */

/* Looks at the next `limit` rows, or once round if there are fewer; *removed is set on failure too,
 * and the next step goes on behind what was looked at.  What cannot be read is logged and passed
 * over: a CID keeps its rows, of a table all that follow a row that cannot be read are left out,
 * in each round, until that row can be (store_check() names it). */
bool orphan_walk_step(struct orphan_walk *walk, size_t limit, size_t *removed,
		      struct err *err) MUST_CHECK;

/* In a cluster a pin and its owner's totals are separate writes.  totals_keeper.h corrects what a race or a
 * crash has left wrong.  This goes round the owners of store_owners() and recounts each, whatever the
 * cause.  Where totals are exact it has nothing to do.  For one thread at a time; its store outlives it. */
struct totals_walk;
/* Without `repair` it only finds wrong totals. */
struct totals_walk *totals_walk_new(struct store *store, bool repair)
	__attribute__((returns_nonnull));
void totals_walk_free(struct totals_walk *walk); /* NULL is fine */
DEFINE_CLEANUP(struct totals_walk, totals_walk_free)

/* Starts over with the owners whose names hash to one of `shards`; at first it has all. */
void totals_walk_select(struct totals_walk *walk, uint64_t shards);

struct totals_step {
	size_t wrong;              /* totals that it has found to be so */
	char owner[OWNER_MAX + 1]; /* of those */
	bool unchecked;            /* it has given up on an owner, who is busy or being recounted */
	bool more;                 /* else the round is over, and the next step begins another */
	int64_t wait_us;           /* before which the next step has nothing to do */
};
/* Counts up to `limit` pins of one owner.  *out is set on failure too: an owner who cannot be counted
 * is left for the next round, and so are all behind one whose own row cannot be read. */
bool totals_walk_step(struct totals_walk *walk, size_t limit, struct totals_step *out,
		      struct err *err) MUST_CHECK;

/* ---- requests ------------------------------------------------------------ */

/* A new request id with its `created` time (that of the id) for `owner`, by docs/development/consistency.md: the
 * first whole millisecond that is free for the owner while that is less than a
 * second ahead of the clock (or, after that was set back, of where it would be), else the next
 * free microsecond. */
bool store_new_request_id(struct store *store, struct slice owner, struct ulid *id,
			  int64_t *created_at, struct err *err) MUST_CHECK;

/* The row of an owner's newest live request for a CID, NULL in *out if there is none: what
 * store_list() would give first, for less. */
bool store_find_cid(struct store *store, struct slice owner, struct slice cid, struct arena *mem,
		    const struct owner_pin **out, struct err *err) MUST_CHECK;

/* The row of a live request, NULL in *out if there is none (also if it is
 * another owner's). */
bool store_find(struct store *store, struct slice owner, struct ulid id, struct arena *mem,
		const struct owner_pin **out, struct err *err) MUST_CHECK;

/* The same for several of them at once. */
bool store_find_all(struct store *store, struct slice owner, const struct ulid *ids, size_t n,
		    struct arena *mem, const struct owner_pin **out, struct err *err) MUST_CHECK;

/* The fact that made the request of this row, which has what the row leaves out; NULL in *out:
 * its request has gone meanwhile. */
bool store_creation(struct store *store, const struct owner_pin *row, struct arena *mem,
		    const struct fact **out, struct err *err) MUST_CHECK;

enum name_match {
	MATCH_EXACT,
	MATCH_IEXACT,
	MATCH_PARTIAL,
	MATCH_IPARTIAL,
};

struct pin_filter {               /* all parts must hold; zero = any */
	const struct slice *cids; /* binary; any of these */
	size_t n_cids;
	struct slice name; /* ptr NULL = any */
	enum name_match match;
	unsigned statuses;      /* bits 1 << enum pin_status; any of these */
	int64_t before, after;  /* us; created < before, created > after */
	struct pair_list meta;  /* has all of these */
	struct slice_list tags; /* has all of these */
	int64_t expires_before; /* us; it ends, and does before then */
	uint32_t peer_no;       /* a copy that counts for it lies there, or is to: shown.h */
	bool lost;              /* row_is_lost() of damage_index.h */
	bool with_kept; /* also the rows that are row_is_kept(); alone, or with `cids` or `lost` */
};

/* Whether store_list_all() can serve the filter. */
static inline bool pin_filter_has_index(const struct pin_filter *filter)
{
	if (filter->lost || filter->n_cids > 0)
		return true;
	return filter->peer_no != 0 || filter->expires_before != 0;
}

struct pin_page {
	const struct owner_pin *rows; /* newest first, in the arena */
	size_t n;
	bool more;         /* rows beyond `limit` exist */
	bool cut;          /* the row budget ended the search; `next` goes on from there */
	struct slice next; /* opaque cursor; empty if neither more nor cut */
};

/* One page of an owner's live requests, newest first.  `cursor` is empty or `next`
 * of the page before under the same filter: stable under concurrent writes, checked,
 * altered ones are ERR_INVALID.  Never more than `limit` rows.  Ordered by id, whose time is
 * `created`.  Names without regard to case: model/casefold.h. */
bool store_list(struct store *store, struct slice owner, const struct pin_filter *filter,
		struct slice cursor, size_t limit, struct arena *mem, struct pin_page *out,
		struct err *err) MUST_CHECK;

/* The first page, for clients who go on with `before` = `created` of the last row: some keep
 * only the milliseconds of it, and would never see what is left of a millisecond.  So the
 * page ends between two milliseconds, with less than `limit` rows if need be; only if the
 * pins of one millisecond are more than `limit` it ends among them, and who goes on by the
 * whole time of six digits, which no two pins of an owner share, misses none.  `cursor` as above.
 */
bool store_list_by_time(struct store *store, struct slice owner, const struct pin_filter *filter,
			struct slice cursor, size_t limit, struct arena *mem, struct pin_page *out,
			struct err *err) MUST_CHECK;

/* The same for the pins of all owners, whose order is another one: with `peer_no` by CID, in the
 * order of what lies on that peer, be it more than the owner is shown; else, with `expires_before`,
 * the first to expire comes first; else the CIDs come as the filter has them; else, with `lost`, by
 * CID.  One of the four must be there, so that no page reads everybody's pins. */
bool store_list_all(struct store *store, const struct pin_filter *filter, struct slice cursor,
		    size_t limit, struct arena *mem, struct pin_page *out,
		    struct err *err) MUST_CHECK;

/* Counts up to `at_most` + 1 of what store_list() would give in all pages. */
bool store_count(struct store *store, struct slice owner, const struct pin_filter *filter,
		 size_t at_most, size_t *out, bool *cut, struct err *err) MUST_CHECK;

/* Calls `each` for every live request and its copies in store order (by bucket),
 * for all owners or one, until it returns false.  `part` of `parts` equal shares of
 * the buckets, at most 2^26; `from` resumes after the position that `each` was last
 * given.  What is passed is valid only during the call; memory is bounded.  The first
 * STORE_POSITION_BUCKET bytes of a position are the bucket, big-endian. */
#define STORE_POSITION_BUCKET 4
struct scanned_pin {
	const struct request *request;
	enum pin_status status;
	const struct copy *copies;
	size_t n_copies;
	bool read_ends; /* with this pin: nothing was read in vain by who stops here */
};
typedef bool store_pin_fn(void *ctx, const struct scanned_pin *pin, struct slice position);
bool store_scan(struct store *store, struct slice owner, unsigned part, unsigned parts,
		struct slice from, store_pin_fn *each, void *ctx, struct err *err) MUST_CHECK;

/* The position after every CID of a bucket, in `mem`. */
struct slice store_position_after(uint32_t bucket, struct arena *mem);

/* Every CID that has any row, in store order.  `read_ends`: with this one, as of a scanned_pin. */
typedef bool store_cid_fn(void *ctx, const struct cid_view *view, struct slice position,
			  bool read_ends);
bool store_scan_cids(struct store *store, unsigned part, unsigned parts, struct slice from,
		     store_cid_fn *each, void *ctx, struct err *err) MUST_CHECK;

/* Every CID that has records, in store order.  The views have no copies. */
bool store_scan_records(struct store *store, store_cid_fn *each, void *ctx,
			struct err *err) MUST_CHECK;

/* Has a read failed because of what lies there, so that other rows can be read all the same?  A row
 * makes no sense, or one partition has more deleted ones than Cassandra passes. */
static inline bool store_unreadable(const struct err *err)
{
	return err->code == ERR_CORRUPT || err->code == ERR_TOO_MUCH;
}

/* As store_scan_cids() over all, for walks that must get to the end: what lies in buckets that
 * are store_unreadable() is logged and passed over, for a damaged block all that it spans. */
bool store_scan_readable(struct store *store, struct slice from, store_cid_fn *each, void *ctx,
			 struct err *err) MUST_CHECK;

struct owner_usage {
	uint64_t pins[STATUS_COUNT];
	uint64_t bytes;
	bool approximate; /* in a cluster: see totals_walk.  Never less than nothing */
};
/* The maintained totals of an owner; all zero for one never heard of.  Without one (its ptr is
 * NULL) those of all, read owner by owner. */
bool store_usage(struct store *store, struct slice owner, struct owner_usage *out,
		 struct err *err) MUST_CHECK;

struct owner_stripes {
	unsigned count;  /* over how many token ranges a cluster spreads the owner's new pins */
	int64_t from_us; /* since or from when */
};
/* Gives an owner the stripes for its present pins and `pins` more, if it has fewer.  They apply at
 * once if no other process has the store open, and otherwise when all must have heard of them.
 * Without this call an owner's stripes follow its size.  Embedded stores have one stripe. */
bool store_expect_pins(struct store *store, struct slice owner, uint64_t pins,
		       struct owner_stripes *out, struct err *err) MUST_CHECK;

/* Sets *used to false only if a lookup in the deny list would find nothing.  The answer usually
 * comes from memory. */
bool store_deny_list_used(struct store *store, bool *used, struct err *err) MUST_CHECK;

/* Up to `limit` owners behind `after` (empty: from the first): whoever has a row, or has ever had a
 * pin; then his row has nothing but the name.  By name; in a cluster in an order that stays the same
 * and says nothing. */
bool store_owners(struct store *store, struct slice after, size_t limit, struct arena *mem,
		  struct owner_row **out, size_t *n, struct err *err) MUST_CHECK;

/* ---- the durable queue --------------------------------------------------- */

/* Wake rows, open copies and expiries follow from the truth, and the sweep looks at every CID
 * whatever they say.  So one of them that cannot be read holds nobody up: it is logged and passed
 * over (store_check() names it); where the disk cannot give what lies behind, that is left out. */

/* Up to `limit` wake rows due from `from_us` (<= 0: the first there is) to `until`, both included,
 * oldest first; `after` NULL or the last one of the call before.  Rows that were taken leave marks
 * behind for a while, and reading over millions of them takes seconds: who has read up to a time
 * begins there. */
bool store_wakes(struct store *store, int64_t from_us, int64_t until, const struct wake *after,
		 size_t limit, struct arena *mem, struct wake **out, size_t *n,
		 struct err *err) MUST_CHECK;

/* The same for the CIDs of a set of shards (shard.h).  A cluster reads no other shard. */
bool store_shard_wakes(struct store *store, uint64_t shards, int64_t from_us, int64_t until,
		       const struct wake *after, size_t limit, struct arena *mem, struct wake **out,
		       size_t *n, struct err *err) MUST_CHECK;

/* When a wake row for these CIDs is to be due, if it must be by about `at_us`.  A cluster packs the rows of
 * WAKE_WINDOW_US into one partition for each shard, so that few requests delete them.  Their times are then up to
 * so much earlier, and differ from those that any process has given the same CIDs. */
#define WAKE_WINDOW_US (4 * US_PER_S)
int64_t store_wake_time(struct store *store, const struct slice *cids, size_t n, int64_t at_us);

/* Adds wake rows without any other change (peers went or came, operator's wish). */
bool store_wake(struct store *store, const struct wake *wakes, size_t n,
		struct err *err) MUST_CHECK;
/* Takes wake rows off whose CID needs nothing. */
bool store_woken(struct store *store, const struct wake *wakes, size_t n,
		 struct err *err) MUST_CHECK;

/* Up to `limit` copies of a peer that are not settled, by CID, after `after` (empty:
 * from the first): pin.sync. */
bool store_open_copies(struct store *store, uint32_t peer_no, struct slice after, size_t limit,
		       struct arena *mem, struct peer_open **out, size_t *n,
		       struct err *err) MUST_CHECK;

/* The same for a thread that has other work.  `pause` may be NULL. */
bool store_walk_open_copies(struct store *store, uint32_t peer_no, struct slice after, size_t limit,
			    struct read_pause *pause, struct arena *mem, struct peer_open **out,
			    size_t *n, struct err *err) MUST_CHECK;

/* The first of them, for a caller that can do without: it fails if a request to a cluster takes over
 * a second, or if they lie behind several pages of tombstones. */
bool store_glance_at_open_copies(struct store *store, uint32_t peer_no, size_t limit,
				 struct arena *mem, struct peer_open **out, size_t *n,
				 struct err *err) MUST_CHECK;

struct open_copies {
	struct peer_open *at;
	size_t n;
};
/* The first page of that for each of `n` peers, read concurrently, into out[0..n-1]. */
bool store_first_open_copies(struct store *store, const struct peer_row *peers, size_t n,
			     size_t limit, struct arena *mem, struct open_copies *out,
			     struct err *err) MUST_CHECK;

/* Up to `limit` rows of a peer, by bucket and CID, from bucket `pb` (there behind `after`; empty:
 * from its first) to the end of bucket `last_pb`: what is compared with pin/ls.  One read over
 * many partitions, as embedded back ends do it. */
bool store_peer_pins(struct store *store, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
		     struct slice after, size_t limit, struct arena *mem, struct peer_pin **out,
		     size_t *n, struct err *err) MUST_CHECK;

/* The row of one CID there; NULL: the peer was not given it. */
bool store_peer_pin(struct store *store, uint32_t peer_no, struct slice cid, struct arena *mem,
		    const struct peer_pin **out, struct err *err) MUST_CHECK;

/* Expiries due from `from_us` to `until`, both included, oldest first;
 * `after` NULL or the last one given. */
bool store_expiries(struct store *store, int64_t from_us, int64_t until,
		    const struct ttl_row *after, size_t limit, struct arena *mem,
		    struct ttl_row **out, size_t *n, struct err *err) MUST_CHECK;
/* The same for the CIDs of a set of shards. */
bool store_shard_expiries(struct store *store, uint64_t shards, int64_t from_us, int64_t until,
			  const struct ttl_row *after, size_t limit, struct arena *mem,
			  struct ttl_row **out, size_t *n, struct err *err) MUST_CHECK;
/* Drops the hours before `before_us` whole, in all shards. */
bool store_drop_expiries(struct store *store, int64_t before_us, struct err *err) MUST_CHECK;

/* Whether each shard of a queue is stored separately and has a cursor.  That is so in a CQL
 * cluster, where reading from the first row crosses many tombstones. */
bool store_has_queue_cursors(const struct store *store);

/* Such a queue takes a request for each shard, so it is read only this often while it stays empty. */
#define QUEUE_IDLE_POLL_US (9 * US_PER_S)

/* The time up to which all of `shards` of a queue (TABLE_WAKE or TABLE_PIN_TTL_QUEUE) have been
 * handled.  0 if one of them has no cursor. */
bool store_queue_cursor(struct store *store, enum table queue, uint64_t shards, int64_t *at_us,
			struct err *err) MUST_CHECK;
/* Sets the cursor of each of `shards`; the last writer wins.  Does nothing without cursors. */
bool store_set_queue_cursor(struct store *store, enum table queue, uint64_t shards, int64_t at_us,
			    struct err *err) MUST_CHECK;

/* ---- peers, owners, keys, leases, settings -------------------------------- */

/* The number of `peer_id`, from 1 on, made and bound to it for ever if it is new. */
bool store_peer_no(struct store *store, struct slice peer_id, uint32_t *out,
		   struct err *err) MUST_CHECK;
/* All peers by number. */
bool store_peers(struct store *store, struct arena *mem, struct peer_row **out, size_t *n,
		 struct err *err) MUST_CHECK;
/* The same from memory, if store_refresh_peers() is being called; the rows may be some seconds old then. */
bool store_recent_peers(struct store *store, struct arena *mem, struct peer_row **out, size_t *n,
			struct err *err) MUST_CHECK;
/* Reads the peers into memory, and sets when to do so again.  While that is done, other calls that use them
 * do not wait for a read. */
bool store_refresh_peers(struct store *store, int64_t *due_us, struct err *err) MUST_CHECK;
/* Those of `n` sorted, distinct numbers that exist, always from the store. */
bool store_some_peers(struct store *store, const uint32_t *peer_nos, size_t n, struct arena *mem,
		      struct peer_row **out, size_t *n_out, struct err *err) MUST_CHECK;
/* Those with a copy in `view`, by number.  What another process changed of them may be some seconds
 * old. */
bool store_peers_of(struct store *store, const struct cid_view *view, struct arena *mem,
		    struct peer_row **out, size_t *n, struct err *err) MUST_CHECK;
/* Writes one half; the version must be higher than the one it replaces or it loses. */
bool store_peer_wish(struct store *store, const struct peer_row *row, struct err *err) MUST_CHECK;
bool store_peer_report(struct store *store, const struct peer_row *row, struct err *err) MUST_CHECK;
/* Writes the wish half if the one that is stored has the version `expected` (0: there is none);
 * *done tells whether it did.  Of two who read the same wish one has to read again. */
bool store_swap_peer_wish(struct store *store, const struct peer_row *row, uint64_t expected,
			  bool *done, struct err *err) MUST_CHECK;
/* Zones and tags of all peers, as request_status() wants them; refreshed when peers change. */
struct peer_zones store_zones(struct store *store, struct arena *mem);
/* The same for the peers of `n` sorted copies alone. */
struct peer_zones store_zones_of(struct store *store, const struct copy *copies, size_t n,
				 struct arena *mem);

/* Small tables that are compared and set as whole rows: owners, api_keys, leases,
 * op_dedup, job_cursor, deny_list, settings. */

/* The setting of that name, or NULL. */
bool store_setting(struct store *store, struct slice name, struct arena *mem,
		   const struct setting **out, struct err *err) MUST_CHECK;

/* The row with the key columns of `key`, or NULL. */
bool store_row(struct store *store, enum table table, const void *key, struct arena *mem,
	       const void **out, struct err *err) MUST_CHECK;
/* Puts `row` (NULL: deletes) if what is stored equals `expected` (NULL: nothing is
 * stored); *done tells whether it did.  Linearizable.  After ERR_TIMEOUT nobody knows; nodes of a
 * cluster that are all up answer so too, when many contend for one row. */
bool store_swap_row(struct store *store, enum table table, const void *expected, const void *row,
		    bool *done, struct err *err) MUST_CHECK;
/* Up to `limit` rows after `after` (NULL: from the first), in key order. */
bool store_rows(struct store *store, enum table table, const void *after, size_t limit,
		struct arena *mem, const void ***out, size_t *n, struct err *err) MUST_CHECK;
/* The rows that have the keys of up to 100 `keys`, and perhaps others, in any order, by one request. */
bool store_rows_among(struct store *store, enum table table, const void *const *keys, size_t n_keys,
		      struct arena *mem, const void ***out, size_t *n, struct err *err) MUST_CHECK;
/* Up to `limit` documents with the kind and scope of `after` and a greater key, in key order. */
bool store_documents(struct store *store, const struct document *after, size_t limit,
		     struct arena *mem, const struct document ***out, size_t *n,
		     struct err *err) MUST_CHECK;
/* Bit i is 0 only if no document has the kind and scope of scopes[i], of up to 64.  On a cluster this takes
 * one request, so that a poll of mostly empty scopes is cheap. */
uint64_t store_used_scopes(struct store *store, const struct document *scopes, size_t n);
/* As store_rows(), passing over what cannot be read as the durable queue does. */
bool store_readable_rows(struct store *store, enum table table, const void *after, size_t limit,
			 struct arena *mem, const void ***out, size_t *n,
			 struct err *err) MUST_CHECK;

/* Takes or prolongs the lease `name` for `holder`; *held false if another has it.  `epoch` grows
 * whenever the holder changes.  `for_us` 0: gives it back, and anybody may have it at once.
 *
 * Without a `watch` another's lease is over when this machine's clock says so: it has to be long
 * beside what clocks differ by.  With one, clocks do not matter: it is over when it was not
 * prolonged for `for_us` while the caller asked again and again with the same watch. */
bool store_lease(struct store *store, struct slice name, struct slice holder, int64_t for_us,
		 struct lease_watch *watch, bool *held, uint64_t *epoch,
		 struct err *err) MUST_CHECK;

/* ---- care ------------------------------------------------------------------ */

struct store_check {
	uint64_t cids, requests, copies, wrong, repaired, orphans;
	uint64_t unchecked; /* owners whose totals could not be counted */
};
/* Proves that truth and derived tables agree, all bytes included.  With `repair` mends what it
 * finds.  *first tells the first finding.  `progress` may be NULL; it is called now and then, and
 * when it returns false the check is broken off: ERR_CANCELED.  So it is while nothing can be
 * written, for the recovery waits for who reads: ERR_UNAVAILABLE. */
bool store_check(struct store *store, bool repair, bool (*progress)(void *ctx, double share),
		 void *ctx, struct store_check *out, char first[240], struct err *err) MUST_CHECK;

/* A consistent copy into the new directory `dir`, from a live process.  ERR_INVALID names
 * the directory and the remedy where it is there or cannot be made. */
bool store_backup(struct store *store, const char *dir, struct err *err) MUST_CHECK;

struct store_counters {         /* since start */
	uint64_t syncs;         /* of the log */
	uint64_t synced_writes; /* records that those covered: several of one write */
	uint64_t writes;        /* batches; each is there whole or not at all */
	uint64_t bytes_written; /* keys and values of those */
	bool read_only;         /* the disk is full or failed; see reason */
	bool damaged;           /* so it stays until the process ends */
	char reason[160];
	bool has_just_failed; /* an operation has, within two seconds; only with metrics */
};
void store_counters(struct store *store, struct store_counters *out);
