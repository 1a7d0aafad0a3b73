/*
 * job_reports.h -- how a process tells the servers of its failing jobs (base/jobs.h).
 *
 * A process on a cluster store has a document while any of its jobs fails.  It writes each change, and renews the
 * document so that it expires only after a crash.  A remote worker sends the same text with its state.
 */
#pragma once

#include "base/jobs.h"
#include "service/documents.h"

#define JOB_REPORT_LIFE_US (5 * US_PER_MIN)

/* JSON in `mem`; empty for an empty list. */
struct slice job_report_text(const struct job_failures *list, struct arena *mem);

/* Reads a text that is not empty. */
bool job_report_parse(struct slice text, struct arena *mem, struct job_failures *out,
		      struct err *err) MUST_CHECK;

struct job_reporter { /* the caller sets the first three members */
	struct documents docs;
	const char *id;      /* of its document; unique among all processes */
	const char *process; /* for people */

	bool has_document;          /* or may have */
	uint64_t written;           /* a hash of the stored subjects */
	int64_t renew_at, retry_at; /* mono */
};

/* Stores the list if its subjects have changed, or if the renewal is due.  An empty list deletes the document. */
bool job_reporter_update(struct job_reporter *reporter, struct job_failures list,
			 struct err *err) MUST_CHECK;

typedef void job_report_fn(void *ctx, const struct job_failures *list);

/* Calls `each` with the stored list of every process but the one with `own_id`. */
bool job_reports_each(const struct documents *docs, const char *own_id, job_report_fn *each,
		      void *ctx, struct err *err) MUST_CHECK;
