#include "base/jobs.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/map.h"

struct group_key { /* without padding */
	uint32_t peer;
	char job[60];
};

struct group { /* it is never empty */
	struct group_key key;
	struct map subjects; /* of struct streak */
};

struct streak {
	unsigned failures; /* up to JOB_FAILURES_MIN */
	int64_t gone_at;   /* mono */
	char reason[JOB_REASON_MAX + 1];
};

struct job_work {
	LIST_ENTRY(job_work) link;
	struct jobs *jobs;
	struct job_run run;
	int64_t quiet_us;
	_Atomic int64_t began_at, moved_at; /* mono; in the future while it waits for its turn */
};

struct jobs {
	atomic_uint refs;
	struct clock *clock;
	atomic_bool any; /* a success needs no lock while there is no group */
	pthread_mutex_t lock;
	struct map groups;
	LIST_HEAD(, job_work) work;
	size_t n_work;
	pthread_key_t thread_work;
};

struct jobs *jobs_new(struct clock *clock)
{
	struct jobs *jobs = xcalloc(1, sizeof(*jobs));

	jobs->clock = clock;
	jobs->refs = 1;
	pthread_mutex_init(&jobs->lock, NULL);
	if (pthread_key_create(&jobs->thread_work, NULL) != 0)
		alloc_failed(sizeof(jobs->thread_work));
	return jobs;
}

static void remove_group(struct jobs *jobs, struct group *group)
{
	map_free(&group->subjects);
	map_remove(&jobs->groups, group);
	jobs->any = jobs->groups.n > 0;
}

struct jobs *jobs_ref(struct jobs *jobs)
{
	if (jobs)
		jobs->refs++;
	return jobs;
}

void jobs_free(struct jobs *jobs)
{
	if (!jobs || atomic_fetch_sub(&jobs->refs, 1) > 1)
		return;
	while (jobs->groups.n > 0)
		remove_group(jobs, map_first(&jobs->groups));
	assert(jobs->n_work == 0);
	map_free(&jobs->groups);
	pthread_key_delete(jobs->thread_work);
	pthread_mutex_destroy(&jobs->lock);
	xfree(jobs);
}

static struct group_key key_of(const struct job_run *run)
{
	struct group_key key = { .peer = run->peer };

	assert(strlen(run->job) < sizeof(key.job));
	memcpy(key.job, run->job, strlen(run->job) + 1);
	return key;
}

static struct slice subject_of(const struct job_run *run)
{
	return run->subject.len > 0 ? run->subject : SLICE_LIT("");
}

/* Returns whether the subject has just begun to count as failing. */
static bool extend_streak(struct streak *streak, const struct job_run *run, const char *reason,
			  int64_t now_us)
{
	if (streak->gone_at <= now_us)
		streak->failures = 0;
	streak->gone_at = run->keep_us > 0 ? now_us + run->keep_us : INT64_MAX;
	(void)snprintf(streak->reason, sizeof(streak->reason), "%s", reason);
	if (streak->failures == JOB_FAILURES_MIN)
		return false;
	streak->failures = run->at_once ? JOB_FAILURES_MIN : streak->failures + 1;
	return streak->failures == JOB_FAILURES_MIN;
}

static void log_failing(const struct job_run *run, const char *reason)
{
	char node[24] = "";

	if (run->peer > 0)
		(void)snprintf(node, sizeof(node), " on node %u", run->peer);
	log_warn("%s%s%.*s keeps failing%s: %s", run->job, run->subject.len > 0 ? " " : "",
		 SLICE_FMT(subject_of(run)), node, reason);
}

void jobs_fail(struct jobs *jobs, struct job_run run, const char *reason)
{
	const struct group_key key = key_of(&run);
	struct group *group;
	bool has_begun = false;

	if (!jobs)
		return;
	jobs_progress(jobs);
	pthread_mutex_lock(&jobs->lock);
	group = map_ensure(&jobs->groups, MAP_KEY(key), sizeof(*group));
	group->key = key;
	jobs->any = true;
	if (group->subjects.n < JOB_SUBJECTS_MAX || map_get(&group->subjects, subject_of(&run)))
		has_begun = extend_streak(map_ensure(&group->subjects, subject_of(&run),
						     sizeof(struct streak)),
					  &run, reason, clock_mono_us(jobs->clock));
	pthread_mutex_unlock(&jobs->lock);
	if (has_begun && !run.at_once)
		log_failing(&run, reason);
}

void jobs_clear(struct jobs *jobs, struct job_run run)
{
	struct streak *streak;
	struct group_key key;
	struct group *group;

	jobs_progress(jobs);
	if (!jobs || !jobs->any)
		return;
	key = key_of(&run);
	pthread_mutex_lock(&jobs->lock);
	group = map_get(&jobs->groups, MAP_KEY(key));
	streak = group ? map_get(&group->subjects, subject_of(&run)) : NULL;
	if (streak)
		map_remove(&group->subjects, streak);
	if (group && group->subjects.n == 0)
		remove_group(jobs, group);
	pthread_mutex_unlock(&jobs->lock);
}

bool jobs_report(struct jobs *jobs, struct job_run run, bool ok, const struct err *err)
{
	if (ok)
		jobs_clear(jobs, run);
	else if (err->code != ERR_CANCELED)
		jobs_fail(jobs, run, err->text);
	return ok;
}

void jobs_clear_peer(struct jobs *jobs, uint32_t peer)
{
	if (!jobs || peer == 0)
		return;
	pthread_mutex_lock(&jobs->lock);
	for (struct group *group = map_first(&jobs->groups), *next; group; group = next) {
		next = map_next(group);
		if (group->key.peer == peer)
			remove_group(jobs, group);
	}
	pthread_mutex_unlock(&jobs->lock);
}

/* ---- work that has begun ---- */

struct job_work *jobs_begin(struct jobs *jobs, struct job_run run, int64_t quiet_us)
{
	struct job_work *work;

	if (!jobs)
		return NULL;
	work = xcalloc(1, sizeof(*work));
	work->jobs = jobs_ref(jobs);
	work->run = run;
	work->quiet_us = quiet_us > JOB_LONG_US ? quiet_us : JOB_LONG_US;
	job_work_repeat(work, 0);
	pthread_mutex_lock(&jobs->lock);
	LIST_INSERT_HEAD(&jobs->work, work, link);
	jobs->n_work++;
	pthread_mutex_unlock(&jobs->lock);
	return work;
}

void job_work_end(struct job_work *work)
{
	struct jobs *jobs = work ? work->jobs : NULL;

	if (!work)
		return;
	if (pthread_getspecific(jobs->thread_work) == work)
		(void)pthread_setspecific(jobs->thread_work, NULL);
	pthread_mutex_lock(&jobs->lock);
	LIST_REMOVE(work, link);
	jobs->n_work--;
	pthread_mutex_unlock(&jobs->lock);
	xfree(work);
	jobs_free(jobs);
}

void job_work_progress(struct job_work *work)
{
	int64_t now_us;

	if (!work)
		return;
	now_us = clock_mono_us(work->jobs->clock);
	work->moved_at = now_us;
	if (work->began_at > now_us)
		work->began_at = now_us;
}

void job_work_repeat(struct job_work *work, int64_t at_us)
{
	int64_t now_us;

	if (!work)
		return;
	now_us = clock_mono_us(work->jobs->clock);
	work->began_at = work->moved_at = at_us > now_us ? at_us : now_us;
}

void job_work_bind(struct job_work *work)
{
	if (work && pthread_setspecific(work->jobs->thread_work, work) != 0)
		alloc_failed(sizeof(*work));
}

void jobs_progress(struct jobs *jobs)
{
	if (jobs)
		job_work_progress(pthread_getspecific(jobs->thread_work));
}

/* ---- the list ---- */

static const char *minutes_text(int64_t us, struct arena *mem)
{
	const int64_t minutes = us / US_PER_MIN;

	return minutes < 60
		       ? arena_printf(mem, "%" PRId64 "m", minutes)
		       : arena_printf(mem, "%" PRId64 "h%" PRId64 "m", minutes / 60, minutes % 60);
}

static void list_work(const struct job_work *work, int64_t now_us, struct job_failures *list,
		      struct arena *mem)
{
	const int64_t silent_us = now_us - work->moved_at, age_us = now_us - work->began_at;
	const bool is_silent = silent_us > work->quiet_us;

	if (age_us <= JOB_LONG_US)
		return;
	list->at[list->n++] = (struct job_failure){
		.job = arena_printf(mem, "%s", work->run.job),
		.subject = arena_printf(mem, "%.*s", SLICE_FMT(subject_of(&work->run))),
		.reason = arena_printf(mem, "%s for %s", is_silent ? "no progress" : "running",
				       minutes_text(is_silent ? silent_us : age_us, mem)),
		.peer = work->run.peer,
		.is_long = !is_silent,
	};
}

static void remove_gone(struct group *group, int64_t now_us)
{
	for (struct streak *streak = map_first(&group->subjects), *next; streak; streak = next) {
		next = map_next(streak);
		if (streak->gone_at <= now_us)
			map_remove(&group->subjects, streak);
	}
}

static void list_group(const struct group *group, struct job_failures *list, struct arena *mem)
{
	const size_t first = list->n;

	for (const struct streak *streak = map_first(&group->subjects); streak;
	     streak = map_next(streak)) {
		if (streak->failures < JOB_FAILURES_MIN)
			continue;
		if (list->n - first == JOB_EXAMPLES) {
			list->at[first].more++;
			continue;
		}
		list->at[list->n++] = (struct job_failure){
			.job = arena_printf(mem, "%s", group->key.job),
			.subject = arena_printf(mem, "%.*s", SLICE_FMT(map_key(streak))),
			.reason = arena_printf(mem, "%s", streak->reason),
			.peer = group->key.peer,
		};
	}
}

struct job_failures jobs_failing(struct jobs *jobs, struct arena *mem)
{
	struct job_failures list = { .process = "" };

	if (!jobs)
		return list;
	pthread_mutex_lock(&jobs->lock);
	list.at = arena_new_array(mem, struct job_failure,
				  jobs->groups.n * JOB_EXAMPLES + jobs->n_work);
	for (struct group *group = map_first(&jobs->groups), *next; group; group = next) {
		next = map_next(group);
		remove_gone(group, clock_mono_us(jobs->clock));
		list_group(group, &list, mem);
		if (group->subjects.n == 0)
			remove_group(jobs, group);
	}
	for (const struct job_work *work = LIST_FIRST(&jobs->work); work;
	     work = LIST_NEXT(work, link))
		list_work(work, clock_mono_us(jobs->clock), &list, mem);
	pthread_mutex_unlock(&jobs->lock);
	return list;
}
