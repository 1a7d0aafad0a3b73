/*
 * audit.h -- the audit log: who did what, when, from where, and whether it was allowed.
 *
 * A change is recorded with audit_append() before its reply, which then waits until the record is
 * durable.  Reads and denials go through audit_queue(), and audit_step() writes them.  Each of the
 * two has a rate limit; what exceeds it is counted in a record of its own.  Owners that have used
 * little of it draw on a reserve, so a flood drops only its own records.  Any thread.
 */
#pragma once

#include "auth/policy.h"
#include "base/metrics.h"
#include "service/audit/personal.h"
#include "service/secrets.h"

#define AUDIT_TARGET_MAX 2048 /* bytes, in queued records */

enum audit_level { AUDIT_OFF, AUDIT_CHANGES, AUDIT_ALL }; /* changes include denials */

struct audit_options { /* what they point to outlives the log */
	struct store *store;
	struct clock *clock;
	struct rand *rand;
	struct metrics *metrics;
	struct secrets *secrets; /* may be NULL */
	enum audit_level level;
	int64_t retention_us;
	unsigned rate; /* queued records a second, of reads and of denials each */
	/* Called when audit_step() has work; may be NULL. */
	void (*wake)(void *ctx);
	void *wake_ctx;
};

struct audit_event {
	const struct principal *who; /* NULL: not authenticated */
	enum action action;
	struct slice operation; /* "POST /v1/pins" */
	struct slice owner;     /* may be empty */
	struct slice target;
	struct ip address;
	bool granted;
	const char *reason;  /* why it was denied, or the role that allowed it */
	const char *outcome; /* "ok", or the code of the error */
};

struct audit;

struct audit *audit_new(const struct audit_options *options);
void audit_free(struct audit *audit); /* NULL is fine; call audit_flush() before */

/* The options that it was made with. */
const struct audit_options *audit_options_of(const struct audit *audit);
/* The keys of personal fields, to read or erase them. */
const struct personal_keys *audit_personal_keys(const struct audit *audit);

/* Writes a record now.  It is durable with the next store_mark(). */
bool audit_append(struct audit *audit, const struct audit_event *event, struct err *err) MUST_CHECK;

struct audit_pending {
	struct chain *chain; /* NULL: nothing is to be written */
	struct event_row row;
};

/* As audit_append(), but the caller writes out->row, which is in `mem`, together with its change.
 * audit_commit() must follow a success. */
bool audit_prepare(struct audit *audit, const struct audit_event *event, struct arena *mem,
		   struct audit_pending *out, struct err *err) MUST_CHECK;
/* `written` is false if the row is not stored, or may not be. */
void audit_commit(struct audit *audit, struct audit_pending *pending, bool written);

/* Brings the key that encrypts an owner's records into the cache. */
bool audit_load_key(struct audit *audit, struct slice owner, struct err *err) MUST_CHECK;

/* Queues a record.  Never blocks on the store. */
void audit_queue(struct audit *audit, const struct audit_event *event);

/* Takes a change of status, as store_watch_status() reports it, and queues a record if the pin has
 * expired or has failed because it is on the deny list.  Never blocks on the store. */
void audit_pin_status(struct audit *audit, const struct owner_pin *pin, bool removed);

struct audit_job { /* work that the service does to an owner's pins without a caller */
	struct audit *audit;
	struct slice owner;
	const char *operation, *reason;
};

/* Records that a struct audit_job has removed pins.  It fits pins_guard.record. */
bool audit_job_removed(void *job, struct slice pins, struct arena *mem, struct err *err) MUST_CHECK;

/* Writes what is queued, and a checkpoint. */
bool audit_flush(struct audit *audit, struct err *err) MUST_CHECK;

/* Writes queued records each second and a checkpoint every ten.  *due_us is monotonic. */
bool audit_step(struct audit *audit, int64_t *due_us, struct err *err) MUST_CHECK;
