#include "base/work_queue.h"

#include <assert.h>

#include "base/clock.h"

#define SCAN_PAUSE_US (200 * US_PER_MS) /* between two passes over the delayed jobs */

struct work_owner {
	TAILQ_ENTRY(work_owner) link;
	TAILQ_HEAD(, work) ready;
	size_t n_jobs, n_running;
};

void work_queue_init(struct work_queue *q, size_t max_jobs, size_t max_running)
{
	*q = (struct work_queue){ .max_jobs = max_jobs,
				  .max_running = max_running,
				  .next_due_us = INT64_MAX };
	TAILQ_INIT(&q->turns);
	TAILQ_INIT(&q->delayed);
}

void work_queue_free(struct work_queue *q)
{
	map_free(&q->jobs);
	map_free(&q->owners);
}

static void make_ready(struct work_queue *q, struct work *job)
{
	if (TAILQ_EMPTY(&job->owner->ready))
		TAILQ_INSERT_TAIL(&q->turns, job->owner, link);
	TAILQ_INSERT_TAIL(&job->owner->ready, job, link);
	job->state = WORK_READY;
}

static void schedule(struct work_queue *q, struct work *job, int64_t due_us)
{
	if (due_us == 0) {
		make_ready(q, job);
		return;
	}
	job->state = WORK_DELAYED;
	job->due_us = due_us;
	TAILQ_INSERT_TAIL(&q->delayed, job, link);
	if (due_us < q->next_due_us)
		q->next_due_us = due_us;
}

static bool has_room(const struct work_queue *q, struct slice name)
{
	const struct work_owner *owner = map_get(&q->owners, name);

	if (!work_queue_is_full(q))
		return true;
	return q->jobs.n < 2 * q->max_jobs && (!owner || owner->n_jobs < WORK_OWNER_RESERVE);
}

struct work *work_add(struct work_queue *q, struct slice key, struct slice owner, int64_t due_us)
{
	struct work *job = map_get(&q->jobs, key);

	if (job) {
		job->was_added = true;
		return job;
	}
	if (!has_room(q, owner))
		return NULL;
	job = map_ensure(&q->jobs, key, sizeof(*job));
	job->owner = map_ensure(&q->owners, owner, sizeof(*job->owner));
	if (job->owner->n_jobs++ == 0)
		TAILQ_INIT(&job->owner->ready);
	schedule(q, job, due_us);
	return job;
}

static void end_delay(struct work_queue *q, struct work *job)
{
	TAILQ_REMOVE(&q->delayed, job, link);
	make_ready(q, job);
}

void work_hurry(struct work_queue *q, struct work *job)
{
	job->attempts = 0;
	job->was_hurried = true;
	if (job->state == WORK_DELAYED)
		end_delay(q, job);
}

static void end_due_delays(struct work_queue *q, int64_t now_us)
{
	int64_t first = INT64_MAX;

	for (struct work *job = TAILQ_FIRST(&q->delayed), *next; job; job = next) {
		next = TAILQ_NEXT(job, link);
		if (job->due_us <= now_us)
			end_delay(q, job);
		else if (job->due_us < first)
			first = job->due_us;
	}
	q->next_due_us = first > now_us + SCAN_PAUSE_US ? first : now_us + SCAN_PAUSE_US;
}

struct work *work_take(struct work_queue *q, int64_t now_us, int64_t *due_us)
{
	struct work_owner *owner;
	struct work *job;

	if (now_us >= q->next_due_us)
		end_due_delays(q, now_us);
	owner = TAILQ_FIRST(&q->turns);
	while (owner && owner->n_running >= q->max_running)
		owner = TAILQ_NEXT(owner, link);
	if (!owner) {
		*due_us = q->next_due_us < *due_us ? q->next_due_us : *due_us;
		return NULL;
	}
	job = TAILQ_FIRST(&owner->ready);
	TAILQ_REMOVE(&owner->ready, job, link);
	TAILQ_REMOVE(&q->turns, owner, link);
	if (!TAILQ_EMPTY(&owner->ready))
		TAILQ_INSERT_TAIL(&q->turns, owner, link);
	owner->n_running++;
	job->state = WORK_RUNNING;
	job->was_added = job->was_hurried = false;
	return job;
}

bool work_has_idle_owner(struct work_queue *q, int64_t now_us)
{
	const struct work_owner *owner;

	if (now_us >= q->next_due_us)
		end_due_delays(q, now_us);
	owner = TAILQ_FIRST(&q->turns);
	while (owner && owner->n_running > 0)
		owner = TAILQ_NEXT(owner, link);
	return owner != NULL;
}

static void stop_running(struct work *job)
{
	assert(job->state == WORK_RUNNING && job->owner->n_running > 0);
	job->owner->n_running--;
}

void work_finish(struct work_queue *q, struct work *job)
{
	stop_running(job);
	if (job->was_added) {
		job->attempts = 0;
		make_ready(q, job);
		return;
	}
	if (--job->owner->n_jobs == 0)
		map_remove(&q->owners, job->owner);
	map_remove(&q->jobs, job);
}

void work_retry(struct work_queue *q, struct work *job, int64_t due_us)
{
	stop_running(job);
	job->attempts += !job->was_hurried;
	schedule(q, job, job->was_hurried ? 0 : due_us);
}
