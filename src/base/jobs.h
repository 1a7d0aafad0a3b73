/*
 * jobs.h -- the background jobs of one process that keep failing, or take long (rule R19).
 *
 * A job reports each outcome for each of its subjects.  A subject is failing from its third failure in a row until it
 * succeeds or is gone.  role/attention/check_jobs.c makes an item of every failing subject, whatever its job is.
 * Work that has begun counts as failing while it makes no progress, and is named with its age once it is long.
 * Thread-safe.  Every function accepts NULL for the table.
 */
#pragma once

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"

#define JOB_FAILURES_MIN 3
#define JOB_EXAMPLES     5    /* that are listed of one job on one node */
#define JOB_SUBJECTS_MAX 1000 /* that are counted of one job on one node */
#define JOB_REASON_MAX   400  /* bytes */
#define JOB_LONG_US      (15 * US_PER_MIN)

/* The jobs that have an item or a remedy of their own.  Processes exchange these names. */
#define JOB_WRITE                "write test"
#define JOB_COMMAND              "Kubo command"
#define JOB_COLLECTION           "garbage collection"
#define JOB_INVENTORY            "inventory check"
#define JOB_CLAIM                "claim"
#define JOB_DROP                 "deletion of corrupt blocks"
#define JOB_DENIED_BLOCK         "removal of a denied block"
#define JOB_UNPIN                "unpin"
#define JOB_RELAY                "relay of a copy"
#define JOB_OFFSITE              "off-site copy"
#define JOB_INVOICE              "invoice"
#define JOB_CLOSING              "monthly invoice"
#define JOB_USAGE                "daily usage"
#define JOB_NATS                 "connection to NATS"
#define JOB_STORE_READ           "read of the store"
#define JOB_CERTIFICATE_EXPIRING "certificate expiring"
#define JOB_CERTIFICATE_EXPIRED  "certificate expired"

struct job_run {
	const char *job;
	uint32_t peer;        /* the node that it works on; 0: none */
	struct slice subject; /* may be empty */
	bool at_once; /* one failure is enough, because no retry follows soon; the caller logs it */
	int64_t keep_us; /* the subject counts as gone after so long without a report; 0: never */
};

struct jobs;

/* An empty table.  The clock outlives it. */
struct jobs *jobs_new(struct clock *clock);
void jobs_free(struct jobs *jobs);
DEFINE_CLEANUP(struct jobs, jobs_free)

/* Returns another reference, for a user that outlives the table's owner.  Each ends with jobs_free(). */
struct jobs *jobs_ref(struct jobs *jobs);

/* Records a failure.  The texts are copied. */
void jobs_fail(struct jobs *jobs, struct job_run run, const char *reason);

/* Records that the subject has succeeded or is gone. */
void jobs_clear(struct jobs *jobs, struct job_run run);

/* Records either outcome, and returns `ok`.  ERR_CANCELED is no outcome. */
bool jobs_report(struct jobs *jobs, struct job_run run, bool ok, const struct err *err);

/* Records that all subjects on a node are gone. */
void jobs_clear_peer(struct jobs *jobs, uint32_t peer);

struct job_work;

/* Records that work has begun.  It may show no progress for JOB_LONG_US, or for `quiet_us` if that is longer.  The texts
 * of `run` must last until job_work_end().  The functions below accept NULL, which is returned without a table. */
struct job_work *jobs_begin(struct jobs *jobs, struct job_run run, int64_t quiet_us);
void job_work_end(struct job_work *work);

/* Records that the work has moved on. */
void job_work_progress(struct job_work *work);

/* The work is done, and begins again at `at_us` (mono), or with its next progress. */
void job_work_repeat(struct job_work *work, int64_t at_us);

/* Makes it the work of the calling thread, which must also end it. */
void job_work_bind(struct job_work *work);

/* Records progress of the calling thread's work, if it has any.  Each reported outcome does so too. */
void jobs_progress(struct jobs *jobs);

struct job_failure {
	const char *job, *subject, *reason;
	uint32_t peer;
	uint32_t more; /* further failing subjects of this job and node, which are not listed */
	bool is_long;  /* it does not fail, and `reason` has its age */
};

struct job_failures {
	const char *process; /* for people, such as "worker on HOST"; empty: this process */
	struct job_failure *at;
	size_t n;
};

/* The failing subjects, the oldest first, and then the work that is silent or long, in `mem`. */
struct job_failures jobs_failing(struct jobs *jobs, struct arena *mem);
