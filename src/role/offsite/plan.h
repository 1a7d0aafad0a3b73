/* plan.h -- what the off-site copy needs for one CID.  Pure. */
#pragma once

#include "model/lost_found.h"
#include "offsite/manifest.h"
#include "records/offsite_record.h"

struct offsite_request {
	const struct request *request;
	bool is_open;      /* false: a record has ended it */
	bool is_overdue;   /* that record is of a restored store, which may have lost a renewal */
	int64_t copied_at; /* when a node that has its content last reported; 0: none has it */
	enum offsite_state bar; /* why it is not to be written; OFFSITE_WAITING: no reason */
	bool is_over_limit;     /* its owner's ended content there exceeds the owner's quota */
};

struct offsite_view {
	struct cid cid;
	struct offsite_record record;
	struct offsite_request *requests;
	size_t n_requests;
	int64_t now_us, keep_us;
	bool trusts_clock, may_delete; /* rule R13 */
	bool is_surplus;               /* surplus.c has chosen it to go early */
	bool only_reads;               /* another installation writes the files */
	bool delays_deletions;         /* until all files are compared */
};

struct offsite_plan {
	struct offsite_record
		record; /* with the present states; `indexed` changes only with the index */
	bool changes_record;
	bool is_wanted;     /* by a request */
	struct slice owner; /* whose turn the work takes */

	bool writes;
	enum pin_mode mode;
	int64_t waits_since;

	struct index_entry *entries; /* to write */
	size_t n_entries;
	struct offsite_pin *
		orphans; /* that neither a request nor an end explains; a zero id stands for files without a pin */
	size_t n_orphans;
	struct ulid *expired; /* pins whose entries go, and that `record` no longer has */
	size_t n_expired;
	bool supplies_entries; /* an entry of lost+found has no copy left, and does not know of the files */
	bool deletes;          /* all files */
	bool has_delayed_deletion;
};

/* Whether the request is an entry of lost+found that needs ENTRY_TAG_OFFSITE to get its content back. */
bool offsite_must_supply(const struct offsite_request *request,
			 const struct offsite_record *record);

/* The result points into `view` and `mem`. */
struct offsite_plan offsite_plan(const struct offsite_view *view, struct arena *mem);

/* Whether there is anything to do. */
bool offsite_plan_has_work(const struct offsite_plan *plan);

/* When the last pin of extra content ended, if all are of one owner, and at most a direct pin of a DAG is left; else 0. */
int64_t offsite_extra_ended_at(const struct offsite_record *record);

/* When the pin was made, if it is live and has or had content but is not written; else INT64_MAX.  With
 * `is_in_doubt`, it never counts as written. */
int64_t offsite_unwritten_since(const struct offsite_request *request,
				const struct offsite_record *record, bool is_in_doubt);

/* The value of `indexed` for an entry; never 0. */
uint32_t index_fingerprint(const struct index_entry *entry);

/* `record` with the index as it really is. */
struct offsite_record offsite_with_index(struct offsite_record record,
					 const struct index_entry *entries, size_t n,
					 struct arena *mem);

/* `record` with the pins whose entries are malformed, so that those are written again. */
struct offsite_record offsite_with_malformed(struct offsite_record record, const struct ulid *ids,
					     size_t n, struct arena *mem);
