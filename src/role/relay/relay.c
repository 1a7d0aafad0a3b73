#include "role/relay/relay.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/log.h"
#include "base/work_queue.h"

#define QUEUE_MAX     50000
#define HEAD_START_US (2 * US_PER_S) /* of the network, unless the owner has named a gateway */
#define PAUSE_MIN_US  (10 * US_PER_S)

struct job_key {
	uint32_t target;
	uint8_t cid[CID_MAX]; /* the key ends with the CID */
};

struct copy_relay {
	const struct relay_options *options;
	pthread_mutex_t lock;    /* of what follows; it is not held during a delivery */
	struct work_queue queue; /* the time of a job is the last revision of its requests */
	bool has_overflowed;
};

struct copy_relay *copy_relay_new(const struct relay_options *options)
{
	struct copy_relay *r = xcalloc(1, sizeof(*r));

	r->options = options;
	work_queue_init(&r->queue, QUEUE_MAX, RELAY_THREADS_PER_OWNER);
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void copy_relay_free(struct copy_relay *r)
{
	if (!r)
		return;
	work_queue_free(&r->queue);
	pthread_mutex_destroy(&r->lock);
	xfree(r);
}

static bool has_common_source(const struct relay_options *o)
{
	size_t n;

	(void)gateways_configured(o->gateways, &n);
	return n > 0 || o->archive.objects;
}

void copy_relay_add(struct copy_relay *r, uint32_t target, struct slice cid,
		    const struct relay_demand *demand)
{
	const struct relay_options *o = r->options;
	const bool is_urgent = target > 0 || demand->n_gateways > 0;
	struct job_key key = { .target = target };
	struct work *job;
	bool wakes;

	if (demand->owners.n == 0 || (!is_urgent && !has_common_source(o)))
		return;
	memcpy(key.cid, cid.ptr, cid.len);
	pthread_mutex_lock(&r->lock);
	job = work_add(&r->queue, SLICE_OF(&key, sizeof(key.target) + cid.len),
		       demand->n_gateways > 0 ? demand->gateways[0].owner : demand->owners.at[0],
		       is_urgent ? 0 : clock_mono_us(o->docs.clock) + HEAD_START_US);
	r->has_overflowed |= !job;
	if (job && job->time_us != 0 &&
	    job->time_us < (int64_t)demand->last_rev) /* a retry, or a new origin */
		work_hurry(&r->queue, job);
	if (job)
		job->time_us = (int64_t)demand->last_rev;
	wakes = r->queue.jobs.n == 1 || (job && job->state == WORK_READY);
	pthread_mutex_unlock(&r->lock);
	if (wakes)
		o->wake(o->wake_ctx);
}

void copy_relay_hint(struct copy_relay *r, struct slice cid, const struct wanted_request *requests,
		     size_t n)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	bool may_have_source = has_common_source(r->options);
	struct relay_demand demand;

	for (size_t i = 0; i < n; i++)
		may_have_source |= request_origins(requests[i].request).n > 0;
	if (!may_have_source)
		return;
	mem = arena_new();
	demand = (struct relay_demand){ 0 };
	for (size_t i = 0; i < n; i++)
		relay_demand_add(&demand, requests[i].request, n, mem);
	copy_relay_add(r, 0, cid, &demand);
}

bool copy_relay_is_full(struct copy_relay *r)
{
	bool is_full;

	pthread_mutex_lock(&r->lock);
	is_full = work_queue_is_full(&r->queue);
	pthread_mutex_unlock(&r->lock);
	return is_full;
}

bool copy_relay_take_overflow(struct copy_relay *r)
{
	bool had;

	pthread_mutex_lock(&r->lock);
	had = r->has_overflowed;
	r->has_overflowed = false;
	pthread_mutex_unlock(&r->lock);
	return had;
}

/* Another server may take over the copy's shard, so a failure expires. */
static void report(const struct delivery *d, bool ok, const struct err *why)
{
	char text[CID_TEXT_MAX];
	const struct job_run run = { .job = JOB_RELAY,
				     .peer = d->target,
				     .subject = SLICE_OF(text, cid_text(&d->cid, 0, text)),
				     .keep_us = US_PER_H + 10 * US_PER_MIN };

	if (!jobs_report(store_jobs(d->options->docs.store), run, ok, why) &&
	    why->code != ERR_CANCELED)
		log_warn("cannot deliver %s to a node: %s", text, why->text);
}

static enum delivery_outcome run_job(const struct relay_options *o, struct slice key,
				     unsigned attempt)
{
	const struct slice cid = SLICE_OF(key.ptr + sizeof(uint32_t), key.len - sizeof(uint32_t));
	struct delivery d = { .options = o, .attempt = attempt, .outcome = DELIVERY_LATER };
	struct err why;

	memcpy(&d.target, key.ptr, sizeof(d.target));
	if (!(shards_owned(&o->shards) >> store_shard(o->docs.store, cid) & 1) ||
	    !cid_decode(cid, &d.cid, &why))
		return DELIVERY_UNNEEDED;
	report(&d, d.target > 0 ? delivery_from_nodes(&d, &why) : delivery_from_outside(&d, &why),
	       &why);
	return d.outcome;
}

/* Also after a success the copy stays open for a moment, until its worker has reported it. */
void copy_relay_step(struct copy_relay *r, int64_t *due_us)
{
	struct backoff pauses = { .first = PAUSE_MIN_US, .max = US_PER_H, .factor = 2 };
	struct clock *clock = r->options->docs.clock;
	enum delivery_outcome outcome;
	struct work *job;
	unsigned attempt;

	pthread_mutex_lock(&r->lock);
	*due_us = clock_mono_us(clock) + (r->queue.jobs.n > 0 ? HEAD_START_US : US_PER_H);
	job = work_take(&r->queue, clock_mono_us(clock), due_us);
	attempt = job ? job->attempts : 0;
	pthread_mutex_unlock(&r->lock);
	if (!job)
		return;
	outcome = run_job(r->options, map_key(job), attempt);
	if (outcome == DELIVERY_DONE) /* repeating it is costly, and does not help */
		pauses.max = US_PER_DAY;
	*due_us = clock_mono_us(clock);
	pthread_mutex_lock(&r->lock);
	if (outcome == DELIVERY_UNNEEDED)
		work_finish(&r->queue, job);
	else
		work_retry(&r->queue, job, *due_us + backoff_delay(pauses, attempt));
	pthread_mutex_unlock(&r->lock);
}
