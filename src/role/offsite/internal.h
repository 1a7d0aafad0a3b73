/* internal.h -- the state of a keeper, and what its files share; private to this folder. */
#pragma once

#include "base/work_queue.h"
#include "offsite/archive.h"
#include "role/offsite/census.h"
#include "role/offsite/keeper.h"
#include "role/offsite/mark.h"
#include "role/offsite/plan.h"
#include "role/offsite/tally.h"
#include "service/offsite_state.h"

#define FAILURES_OF_OUTAGE 8 /* visits in a row */
#define SCAN_PAGE          200
#define PROBE_AGAIN_US     (5 * US_PER_S) /* after a failure */
#define REST_FACTOR        4 /* background work rests so many times as long as it has taken */

enum job_flag {
	JOB_HAS_ORDER = 1 << 0,
	JOB_IS_AWAITED = 1 << 1, /* by a sync */
	JOB_DIFFERS = 1 << 2,    /* from the listing */
	JOB_IS_SURPLUS = 1 << 3,
};

enum sync_phase { SYNC_NONE, SYNC_ASKED, SYNC_SCANNING, SYNC_WRITING, SYNC_BACKING_UP, SYNC_DONE };

struct record_cursor {  /* zeroed at first */
	uint32_t scope; /* at least OFFSITE_SCOPES at the end */
	char after[CID_TEXT_MAX];
};

enum scan_phase { SCAN_RESTING, SCAN_FILES, SCAN_SUMS, SCAN_PINS, SCAN_RECORDS };

enum mark_need {
	MARK_TO_READ,
	MARK_IF_DUE, /* it is also renewed if files were written, so that a rollback shows */
	MARK_TO_RENEW,
	MARK_TO_TAKE, /* even from another installation */
};

struct surplus {
	int64_t written_until; /* wall; for all owners */
	struct map owners;
	struct buf candidates;
	bool has_overflowed;
};

struct scan { /* of the scanning thread; times are monotonic */
	enum scan_phase phase;
	uint32_t stamp;
	struct object_cursor files;
	struct census census; /* zeroed unless this scan compares */
	struct surplus surplus;
	enum mark_need mark_need; /* of the next probe */
	struct buf pins;
	struct record_cursor records, check;
	int64_t started_us, due_us, probe_due_us, check_due_us;
	int64_t backup_due_us,
		backup_rest_us;  /* the ends of the waits after a failure and after a success */
	int64_t backup_day;      /* since 1970 */
	unsigned n_doubts;       /* of the keeper, when this scan began */
	unsigned n_orders;       /* likewise, of its scan orders */
	unsigned check_failures; /* in a row */
};

struct lead { /* of the leading thread; times are monotonic */
	char holder[33];
	struct lease_watch watch;
	int64_t renew_us, lapses_us;
	int64_t sync_order_at, scan_order_at; /* wall; of the orders that were taken */
	struct buf published;
};

struct writer {
	pthread_mutex_t
		lock; /* of the next two; it is held during calls, and taken before the keeper's */
	struct mark_watch watch;
	bool had_lease;
	_Atomic int64_t due_us; /* mono */
};

struct keeper {
	struct keeper_options options;
	struct objects *objects;
	const char *_Atomic folder; /* the store's id or, from a move on, `inherited_folder` */
	char inherited_folder[STORE_ID_TEXT_LEN + 1];
	atomic_bool is_idle;     /* it does not have the lease */
	atomic_bool has_written; /* since the last renewal of the mark */
	struct objects *probes; /* the same place, for calls that are to report an outage at once */
	struct lead lead;
	struct scan scan;
	struct writer writer;
	_Atomic int64_t writes_until_us; /* mono */

	pthread_mutex_t lock; /* of what follows; it is never held during a call */
	bool is_counted;      /* the tally agrees with the records */
	bool is_probed;       /* since it got the lease */
	unsigned n_scan_orders,
		n_probed_orders; /* an order may come with another folder, so a probe precedes all work */
	uint32_t place;          /* a hash of the URL and the marker, as last seen */
	const char *move_hold; /* what deletions wait for after a move; NULL: nothing */
	struct offsite_status
		status; /* only the members that are not derived when it is published */
	struct offsite_tally tally;
	struct err place_error, work_error, backup_error, check_error, mark_error, prune_error;
	char other_writer[OWNER_MAX + 1]; /* its host; empty: there is none */
	/* How often the mark has put the files in doubt, and that count at the start of the comparison that is ending and of
	 * the last that has ended. */
	unsigned n_doubts, n_ending_doubts, n_resolved_doubts;
	char failed_cid[CID_TEXT_MAX]; /* of work_error */
	struct map hints;
	struct work_queue queue; /* the time of a job is since when it waits */
	unsigned n_working, failures_in_row;
	bool wants_scan, wants_comparison;
	bool has_delayed_deletions;
	bool is_ending_comparison; /* the CIDs that differ are queued */
	enum sync_phase sync;
	bool sync_takes_over;
	int64_t budget_spent_until; /* mono */
};

static inline int64_t keeper_mono_us(const struct keeper *k)
{
	return clock_mono_us(k->options.docs.clock);
}

static inline int64_t keeper_wall_us(const struct keeper *k)
{
	return clock_wall_us(k->options.docs.clock);
}

/* The place of its files. */
static inline struct archive keeper_archive(const struct keeper *k)
{
	return (struct archive){ .objects = k->objects, .store_id = k->folder };
}

/* Whether deletions wait for a comparison.  The caller has the lock. */
static inline bool keeper_has_doubts(const struct keeper *k)
{
	return k->n_resolved_doubts != k->n_doubts;
}

/* What deletions wait for, or NULL.  The caller has the lock. */
static inline const char *keeper_deletion_hold(const struct keeper *k)
{
	return keeper_has_doubts(k) ? "a comparison of all files" : k->move_hold;
}

/* ---- probe.c ---- */

/* Finds the folder, and looks at the marker and the mark.  A failure of the place is reported, and is none of this call. */
bool keeper_probe(struct keeper *k, struct err *err) MUST_CHECK;

/* ERR_CANCELED if a move has given the store another folder, which the next probe will find. */
bool keeper_check_folder(struct keeper *k, struct err *err) MUST_CHECK;

/* ---- writer.c ---- */

/* Reads the mark, and writes it if that is due.  Another installation's mark is no failure. */
bool keeper_tend_mark(struct keeper *k, enum mark_need need, struct err *err) MUST_CHECK;

/* The may_write hook of the archive's objects. */
bool keeper_may_write(void *keeper, struct err *err) MUST_CHECK;

/* Reads the mark once more before a deletion. */
bool keeper_may_delete(struct keeper *k, struct err *err) MUST_CHECK;

/* ---- keeper.c ---- */

/* Queues a CID if it needs a visit, or if it gets a job_flag.  A CID that cannot be read is queued too, so that its
 * visit reports that. */
void keeper_consider(struct keeper *k, struct slice cid, unsigned flags);

/* The same without flags, for the scan of the pins, which also shows the CID to surplus.c. */
void keeper_consider_pins(struct keeper *k, struct slice cid);

/* Waits until the budget allows so many bytes. */
bool keeper_pace(struct keeper *k, uint64_t bytes, struct err *err) MUST_CHECK;

/* Reports the outcome of work that has no CID, and keeps its error in *last. */
void keeper_report(struct keeper *k, const char *subject, bool ok, const struct err *why,
		   struct err *last);

/* ---- inspect.c ---- */

struct inspection {
	struct cid_view stored;
	struct offsite_view view;
	struct offsite_plan plan;
	uint32_t stamp;
	bool needs_survey; /* the record may not describe these files */
};

/* The stamp of records that describe this place since this restore; never 0. */
uint32_t keeper_stamp(uint32_t place, uint64_t epoch);

/* An owner's byte quota; 0: it has none. */
bool keeper_read_quota(struct keeper *k, struct slice owner, uint64_t *out,
		       struct err *err) MUST_CHECK;

/* Reads a CID from the store, and plans it. */
bool keeper_inspect(struct keeper *k, const struct cid *cid, struct arena *mem,
		    struct inspection *out, struct err *err) MUST_CHECK;

/* ---- visit.c, export.c and orphans.c ---- */

/* Does all that a CID needs. */
bool keeper_visit(struct keeper *k, const struct cid *cid, unsigned job_flags,
		  struct err *err) MUST_CHECK;

/* Writes the content that the plan asks for, except the parts that are `present`, and sets `listed` and `bytes` of
 * the record.  Also after a failure, `bytes` is about what is there. */
bool keeper_export(struct keeper *k, const struct inspection *seen, struct object_page present,
		   struct offsite_record *record, struct err *err) MUST_CHECK;

/* Gives each orphan of the plan an entry of lost+found, unless the record of its removal is found. */
bool keeper_explain_orphans(struct keeper *k, const struct inspection *seen,
			    struct err *err) MUST_CHECK;

/* Lets the entries of offsite_must_supply() be fetched from the files. */
bool keeper_supply_entries(struct keeper *k, const struct inspection *seen,
			   struct err *err) MUST_CHECK;

/* ---- surplus.c ---- */

/* Starts with a scan, and releases what the last one has left. */
void surplus_begin(struct surplus *s, int64_t now_us);

/* For each CID of the store; NULL if it could not be read. */
void surplus_see_pins(struct keeper *k, const struct inspection *seen);

/* For each record, after that. */
bool surplus_see_record(struct keeper *k, const struct cid *cid,
			const struct offsite_record *record, struct err *err) MUST_CHECK;

/* Queues the oldest content of each owner, until the rest fits its quota. */
void surplus_end(struct keeper *k);

/* ---- compare.c ---- */

/* One page of the phases SCAN_FILES and SCAN_SUMS. */
bool keeper_list_files(struct keeper *k, struct arena *mem, struct err *err) MUST_CHECK;
bool keeper_sum_records(struct keeper *k, struct arena *mem, struct err *err) MUST_CHECK;

/* After them, whether the files of a CID may differ from its record. */
bool keeper_doubts(const struct keeper *k, struct slice cid, const struct offsite_record *record);

/* Releases what those phases have gathered. */
void keeper_drop_comparison(struct keeper *k);

/* ---- sample.c, scan.c and upkeep.c ---- */

/* Starts a scan, in place of any that runs.  The caller has the lock. */
void keeper_begin_scan(struct keeper *k);

/* The next records, by CID, which the caller releases. */
bool keeper_next_records(struct keeper *k, struct record_cursor *cursor, size_t limit, json_t **out,
			 struct err *err) MUST_CHECK;

/* Orders a backup of the store, if backups are sent at all. */
bool keeper_order_backup(struct keeper *k, bool is_awaited, struct err *err) MUST_CHECK;

/* Sends a backup of the store if one is due. */
bool keeper_back_up(struct keeper *k, struct err *err) MUST_CHECK;

/* Reads the next files of the daily sample if that is due. */
bool keeper_check(struct keeper *k, struct err *err) MUST_CHECK;
