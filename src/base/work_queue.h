/*
 * work_queue.h -- a bounded set of keyed jobs whose owners take turns (rule R15).  Pure, and not thread-safe.
 *
 *	add -> delayed -> ready -> running -> finished, or delayed again
 */
#pragma once

#include <sys/queue.h>

#include "base/map.h"

#define WORK_OWNER_RESERVE 1000 /* jobs that an owner may have although the queue is full */

enum work_state { WORK_DELAYED, WORK_READY, WORK_RUNNING };

struct work { /* map_key() is its key */
	enum work_state state;
	unsigned attempts; /* that ended with work_retry() */

	/* For the caller; zero at first. */
	unsigned flags;
	int64_t time_us;

	/* Private. */
	TAILQ_ENTRY(work) link;
	struct work_owner *owner;
	int64_t due_us;
	bool was_added, was_hurried; /* while it was running */
};

struct work_queue {
	struct map jobs; /* of struct work; read-only */

	/* Private. */
	size_t max_jobs, max_running;
	struct map owners;
	TAILQ_HEAD(, work_owner) turns; /* the owners with a ready job */
	TAILQ_HEAD(, work) delayed;
	int64_t next_due_us;
};

/* `max_running` applies to each owner.  The queue must not be moved. */
void work_queue_init(struct work_queue *q, size_t max_jobs, size_t max_running);
void work_queue_free(struct work_queue *q);

/* Whether only the owners' reserves are left. */
static inline bool work_queue_is_full(const struct work_queue *q)
{
	return q->jobs.n >= q->max_jobs;
}

/* The job of that key, or NULL if there is no room.  An existing job keeps its owner and its time, and a running
 * one runs again.  With a `due_us` of 0 a new job is ready at once. */
struct work *work_add(struct work_queue *q, struct slice key, struct slice owner, int64_t due_us);

/* Ends the job's delay, or its next one if it is running, and resets its attempts. */
void work_hurry(struct work_queue *q, struct work *job);

/* Starts a job of the next owner.  Without one it returns NULL, and lowers *due_us to the end of the next delay. */
struct work *work_take(struct work_queue *q, int64_t now_us, int64_t *due_us);

/* Whether an owner has a job that is due, and none that runs. */
bool work_has_idle_owner(struct work_queue *q, int64_t now_us);

/* Ends a running job.  It is released unless it was added again meanwhile. */
void work_finish(struct work_queue *q, struct work *job);

/* Delays a running job. */
void work_retry(struct work_queue *q, struct work *job, int64_t due_us);
