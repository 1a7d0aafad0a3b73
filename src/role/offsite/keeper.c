/* keeper.c -- the queue of CIDs, and the threads that work on it. */
#include <stdio.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/log.h"
#include "base/wakeup.h"
#include "role/offsite/internal.h"

#define QUEUE_MAX 100000
#define HINTS_MAX 100000
#define BURST_US  (200 * US_PER_MS) /* of the budget */

bool keeper_new(const struct keeper_options *options, struct keeper **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct keeper *k = xcalloc(1, sizeof(*k));
	struct objects_options probes;
	struct rand rand;

	k->options = *options;
	k->options.place.stopping = &k->is_idle;
	k->is_idle = true;
	k->folder = store_id(options->docs.store);
	rand_init_system(&rand);
	(void)snprintf(k->lead.holder, sizeof(k->lead.holder), "%s", hex_random(&rand, 16, mem));
	work_queue_init(&k->queue, QUEUE_MAX, OFFSITE_THREADS - 1);
	pthread_mutex_init(&k->lock, NULL);
	pthread_mutex_init(&k->writer.lock, NULL);
	probes = k->options.place;
	probes.is_impatient = true;
	probes.stopping = options->place.stopping;
	k->options.place.may_write = keeper_may_write;
	k->options.place.may_write_ctx = k;
	if (!objects_open(&k->options.place, &k->objects, err) ||
	    !objects_open(&probes, &k->probes, err)) {
		keeper_free(k);
		return false;
	}
	*out = k;
	return true;
}

void keeper_free(struct keeper *k)
{
	if (!k)
		return;
	keeper_drop_comparison(k);
	surplus_begin(&k->scan.surplus, 0);
	buf_free(&k->scan.pins);
	buf_free(&k->lead.published);
	objects_close(k->objects);
	objects_close(k->probes);
	tally_free(&k->tally);
	map_free(&k->hints);
	work_queue_free(&k->queue);
	pthread_mutex_destroy(&k->lock);
	pthread_mutex_destroy(&k->writer.lock);
	xfree(k);
}

void keeper_hint(struct keeper *k, struct slice cid)
{
	if (k->is_idle)
		return;
	pthread_mutex_lock(&k->lock);
	if (k->hints.n < HINTS_MAX)
		(void)map_ensure(&k->hints, cid, 1);
	else
		k->wants_scan = true;
	pthread_mutex_unlock(&k->lock);
}

static bool needs_visit(const struct inspection *seen)
{
	return seen->needs_survey || offsite_plan_has_work(&seen->plan);
}

static void consider(struct keeper *k, struct slice bytes, unsigned flags, bool is_for_scan)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct inspection seen = { 0 };
	struct err ignored;
	struct work *job;
	struct cid cid;
	bool is_read;

	if (!cid_decode(bytes, &cid, &ignored))
		return;
	is_read = keeper_inspect(k, &cid, mem, &seen, &ignored);
	if (is_for_scan)
		surplus_see_pins(k, is_read ? &seen : NULL);
	if (is_read && flags == 0 && !needs_visit(&seen))
		return;
	pthread_mutex_lock(&k->lock);
	job = work_add(&k->queue, bytes, seen.plan.owner.len > 0 ? seen.plan.owner : SLICE_LIT(""),
		       0);
	k->wants_scan |= !job;
	k->wants_comparison |= !job && flags & JOB_DIFFERS;
	if (job)
		job->flags |= flags;
	if (job && job->time_us == 0)
		job->time_us = seen.plan.writes && seen.view.record.files < FILES_WHOLE
				       ? seen.plan.waits_since
				       : keeper_wall_us(k);
	if (job && job->attempts == 0 && k->sync == SYNC_SCANNING)
		job->flags |= JOB_IS_AWAITED;
	pthread_mutex_unlock(&k->lock);
	k->options.wake(k->options.ctx);
}

void keeper_consider(struct keeper *k, struct slice cid, unsigned flags)
{
	consider(k, cid, flags, false);
}

void keeper_consider_pins(struct keeper *k, struct slice cid)
{
	consider(k, cid, 0, true);
}

bool keeper_pace(struct keeper *k, uint64_t bytes, struct err *err)
{
	const int64_t now_us = keeper_mono_us(k);
	int64_t wait_us;

	jobs_progress(store_jobs(k->options.docs.store));
	pthread_mutex_lock(&k->lock);
	k->status.sent_bytes += (int64_t)bytes;
	if (k->budget_spent_until < now_us - BURST_US)
		k->budget_spent_until = now_us - BURST_US;
	if (k->options.rate > 0)
		k->budget_spent_until += (int64_t)(bytes * US_PER_S / k->options.rate);
	wait_us = k->budget_spent_until - now_us;
	pthread_mutex_unlock(&k->lock);
	return sleep_unless_stopping(wait_us, &k->is_idle) ||
	       err_set(err, ERR_CANCELED, "the server is stopping");
}

void keeper_report(struct keeper *k, const char *subject, bool ok, const struct err *why,
		   struct err *last)
{
	const struct job_run run = { .job = JOB_OFFSITE,
				     .subject = slice_str(subject),
				     .at_once = true,
				     .keep_us = US_PER_H };

	if (!jobs_report(store_jobs(k->options.docs.store), run, ok, why) &&
	    why->code == ERR_CANCELED)
		return;
	pthread_mutex_lock(&k->lock);
	if (!ok && strcmp(last->text, why->text) != 0)
		log_warn("off-site copy: %s: %s", subject, why->text);
	*last = ok ? (struct err){ 0 } : *why;
	pthread_mutex_unlock(&k->lock);
}

static void retry_job(struct keeper *k, struct work *job, const char *cid, const struct err *why)
{
	static const struct backoff pauses = { .first = 2 * US_PER_S,
					       .max = 10 * US_PER_MIN,
					       .factor = 2 };

	if (why->code == ERR_CANCELED) {
		work_hurry(&k->queue, job);
	} else {
		if (strcmp(k->work_error.text, why->text) != 0)
			log_warn("off-site copy: %s: %s", cid, why->text);
		k->work_error = *why;
		(void)snprintf(k->failed_cid, sizeof(k->failed_cid), "%s", cid);
	}
	k->failures_in_row += why->code != ERR_CANCELED;
	work_retry(&k->queue, job, keeper_mono_us(k) + backoff_delay(pauses, job->attempts));
	if (job->state == WORK_DELAYED)
		job->flags &= ~(unsigned)JOB_IS_AWAITED;
}

static void run_job(struct keeper *k, struct work *job, unsigned flags)
{
	char text[CID_TEXT_MAX] = "";
	struct err why;
	struct cid cid;
	bool ok = cid_decode(map_key(job), &cid, &why), rests;

	if (ok) {
		cid_text(&cid, 0, text);
		ok = keeper_check_folder(k, &why) && keeper_visit(k, &cid, flags, &why);
	}
	(void)jobs_report(store_jobs(k->options.docs.store),
			  (struct job_run){ .job = JOB_OFFSITE,
					    .subject = slice_str(text),
					    .keep_us = US_PER_H },
			  ok, &why);
	pthread_mutex_lock(&k->lock);
	k->n_working--;
	if (ok) {
		k->failures_in_row = 0;
		work_finish(&k->queue, job);
	} else {
		retry_job(k, job, text, &why);
	}
	rests = k->failures_in_row >= FAILURES_OF_OUTAGE || (!ok && why.code == ERR_CANCELED);
	pthread_mutex_unlock(&k->lock);
	if (rests)
		(void)sleep_unless_stopping(US_PER_S, &k->is_idle);
}

static bool is_usable(const struct keeper *k)
{
	return k->is_probed && k->n_probed_orders == k->n_scan_orders &&
	       k->place_error.code == ERR_NONE;
}

void keeper_work(struct keeper *k, int64_t *due_us)
{
	struct work *job = NULL;
	unsigned flags;

	*due_us = keeper_mono_us(k) + US_PER_MIN;
	pthread_mutex_lock(&k->lock);
	if (!k->is_idle && k->is_counted && is_usable(k))
		job = work_take(&k->queue, keeper_mono_us(k), due_us);
	flags = job ? job->flags : 0;
	k->n_working += job != NULL;
	pthread_mutex_unlock(&k->lock);
	if (!job)
		return;
	run_job(k, job, flags);
	*due_us = keeper_mono_us(k);
}
