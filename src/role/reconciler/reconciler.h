/*
 * reconciler.h -- the role that takes in what workers report, notices peers that come
 * and go, and walks everything now and then.
 *
 *	reports   pin.status messages: the observed halves of copies; in lanes (report_lane.h),
 *	          which have step functions of their own
 *	peers     when a peer is dead, back, drained or new, its CIDs are looked at
 *	sweep     every sweep_us all CIDs are looked at, and derived rows compared (index_share);
 *	          the walk's position is kept in the store, so a restart goes on;
 *	          some rows of the derived tables are looked at beside it, and removed
 *	          where no CID has them: all of them in a number of sweeps;
 *	          idempotency keys that are over go after it, and in a cluster the totals
 *	          of the shards' owners are counted anew; when a peer comes while it runs, what it has
 *	          looked at before is looked at again afterwards
 *	orders    an operator's rebalance: a sweep from the first CID on, which a restart
 *	          goes on with as well
 *
 * With replan.shards set, walks and sweeps cover only the owned shards, which must be contiguous,
 * and orders reach every server (shared_orders.h).
 */
#pragma once

#include "base/rand.h"
#include "planning/replan.h"
#include "planning/unplaced.h"
#include "reconcile/sweep_cost.h"
#include "role/reconciler/sweep_count.h"

struct reconciler_options {
	struct replan_options replan;
	struct unplaced *unplaced; /* of this process; may be NULL */
	int64_t peers_us;          /* how often the peers are looked at */
	int64_t sweep_us;          /* from the end of one sweep to the start of the next */
	int64_t pace_us;           /* pause between two batches of a sweep: leaves room for users */
	/* Whether all processors work for users: a sweep waits then, as it does while reports queue up,
	 * SWEEP_PUT_OFF_US a batch at most; may be NULL. */
	bool (*must_wait)(void *ctx);
	void *must_wait_ctx;
	unsigned lanes;                /* as the bus has them; 0: one */
	void (*wake_lanes)(void *ctx); /* deferred rows have become due early; may be NULL */
	void *wake_lanes_ctx;
	size_t batch_max;
	size_t sweep_max; /* CIDs of a step of a sweep; 0: batch_max */
	/* On a cluster, a periodic sweep checks the derived rows of one in so many CIDs; 0: all. */
	unsigned index_share;
	uint64_t budget; /* requests per second for a cluster's sweeps; 0: no limit */
};

#define SWEEP_PUT_OFF_US (200 * US_PER_MS)

struct reconciler;

struct reconciler *reconciler_new(const struct reconciler_options *options);
void reconciler_free(struct reconciler *r); /* NULL is fine */
DEFINE_CLEANUP(struct reconciler, reconciler_free)

/* As planner_step(), for the reports of one lane.  Each lane may run on a thread of its own. */
bool reconciler_lane_step(struct reconciler *r, unsigned lane, int64_t *due_us,
			  struct err *err) MUST_CHECK;

/* As planner_step(), for all else. */
bool reconciler_step(struct reconciler *r, int64_t *due_us, struct err *err) MUST_CHECK;

struct sweep_progress { /* over the shards of this process */
	bool runs;
	double share;        /* of the running sweep that is done, from 0 to 1 */
	int64_t expected_us; /* for a whole sweep, by the pace of this or the last one; 0: unknown */
};

struct reconciler_state {  /* for status pages and metrics */
	uint64_t reports;  /* taken in since the start */
	uint64_t swept;    /* CIDs looked at by the running or last sweep */
	uint64_t repaired; /* derived rows that were wrong, since the start */
	int64_t swept_at;  /* wall; end of the last sweep of this process or one before, 0 = none */
	unsigned walks;    /* peers whose CIDs are being looked at */
	struct sweep_progress progress;
	struct sweep_totals totals; /* copies, as sweep_count.h has it */
};
/* From any thread. */
void reconciler_state(struct reconciler *r, struct reconciler_state *out);

/* From any thread: sweep_count_prefixes(). */
void reconciler_count_prefixes(struct reconciler *r, struct prefix_counts *out);

/* From any thread: sweep_count_cids(). */
void reconciler_count_cids(struct reconciler *r, struct spread_counts *out);

/* From any thread: the copies of a CID changed so (replan_events.copies). */
void reconciler_note_copies(struct reconciler *r, struct slice cid,
			    const struct copy_counts *change, const struct copy_tally *result);

/* From any thread: sweep now; with `rebalance` move copies to where a fresh placement would put
 * them; with `force` without the guard, and a restored store is one like others again
 * (restored.h).  What was ordered before and has not begun, and a rebalance or a force that is
 * running, are part of it.  Once this has returned true a rebalance and a force outlive a crash
 * (sweep_orders.h). */
bool reconciler_order_sweep(struct reconciler *r, bool rebalance, bool force,
			    struct err *err) MUST_CHECK;

/* The same as a force, but the entries of lost+found that were listed in restore mode stay. */
bool reconciler_resume(struct reconciler *r, struct err *err) MUST_CHECK;

/* From any thread, before and after each batch of an import.  Every server takes its counts of copies for stale, and
 * sweeps when the import has been still for some seconds. */
bool reconciler_note_import(struct reconciler *r, struct err *err) MUST_CHECK;

struct rebalance_preview {
	uint64_t cids;  /* looked at */
	uint64_t moves; /* copies that would be placed elsewhere */
	bool whole;     /* all CIDs were looked at before the time was over */
};
/* From any thread: what a rebalance would do, without doing it; gives up after `for_us`. */
bool reconciler_preview(const struct replan_options *options, int64_t for_us,
			struct rebalance_preview *out, struct err *err) MUST_CHECK;
