#include "role/relay/relay.h"

#include "base/alloc.h"
#include "base/locked.h"
#include "base/log.h"
#include "base/work_queue.h"

#define QUEUE_MAX          50000
#define HEAD_START_US      (2 * US_PER_S) /* of the network, unless the owner has named a gateway */
#define TURN_US            (5 * US_PER_S) /* it doubles while a fetch gets nothing in its turns */
#define TURN_DOUBLINGS_MAX 3

struct job_key {
	uint32_t target;
	uint8_t cid[CID_MAX]; /* the key ends with the CID */
};

struct copy_relay {
	const struct relay_options *options;
	pthread_mutex_t lock; /* of what follows; it is not held during a delivery */
	/* The time of a job is the last revision of its requests. */
	struct work_queue copies;  /* from nodes and from the off-site copy */
	struct work_queue fetches; /* from gateways */
	unsigned n_fetching;
	bool has_overflowed;
};

struct copy_relay *copy_relay_new(const struct relay_options *options)
{
	struct copy_relay *r = xcalloc(1, sizeof(*r));

	r->options = options;
	work_queue_init(&r->copies, QUEUE_MAX, RELAY_COPIES_PER_OWNER);
	work_queue_init(&r->fetches, QUEUE_MAX, RELAY_FETCHES_PER_OWNER);
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void copy_relay_free(struct copy_relay *r)
{
	if (!r)
		return;
	work_queue_free(&r->copies);
	work_queue_free(&r->fetches);
	pthread_mutex_destroy(&r->lock);
	xfree(r);
}

static bool has_configured_gateway(const struct relay_options *o)
{
	size_t n;

	(void)gateways_configured(o->gateways, &n);
	return n > 0;
}

static void enqueue(struct copy_relay *r, struct work_queue *queue, uint32_t target,
		    struct slice cid, const struct relay_demand *demand)
{
	const struct relay_options *o = r->options;
	const bool is_urgent = target > 0 || demand->n_gateways > 0;
	struct job_key key = { .target = target };
	struct work *job;
	bool wakes;

	memcpy(key.cid, cid.ptr, cid.len);
	pthread_mutex_lock(&r->lock);
	job = work_add(queue, SLICE_OF(&key, sizeof(key.target) + cid.len),
		       demand->n_gateways > 0 ? demand->gateways[0].owner : demand->owners.at[0],
		       is_urgent ? 0 : clock_mono_us(o->docs.clock) + HEAD_START_US);
	r->has_overflowed |= !job;
	if (job && job->time_us != 0 &&
	    job->time_us < (int64_t)demand->last_rev) /* a retry, or a new origin */
		work_hurry(queue, job);
	if (job)
		job->time_us = (int64_t)demand->last_rev;
	wakes = queue->jobs.n == 1 || (job && job->state == WORK_READY);
	pthread_mutex_unlock(&r->lock);
	if (wakes)
		o->wake(o->wake_ctx);
}

void copy_relay_add(struct copy_relay *r, uint32_t target, struct slice cid,
		    const struct relay_demand *demand)
{
	if (demand->owners.n == 0)
		return;
	if (target > 0 || r->options->offsite)
		enqueue(r, &r->copies, target, cid, demand);
	if (target == 0 && (demand->n_gateways > 0 || has_configured_gateway(r->options)))
		enqueue(r, &r->fetches, target, cid, demand);
}

void copy_relay_hint(struct copy_relay *r, struct slice cid, const struct wanted_request *requests,
		     size_t n)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	bool may_have_source = has_configured_gateway(r->options) || r->options->offsite;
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
	LOCKED(&r->lock);

	return work_queue_is_full(&r->copies) || work_queue_is_full(&r->fetches);
}

bool copy_relay_take_overflow(struct copy_relay *r)
{
	LOCKED(&r->lock);
	const bool had = r->has_overflowed;

	r->has_overflowed = false;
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

static struct delivery_result run_job(struct delivery d, struct slice key)
{
	const struct slice cid = SLICE_OF(key.ptr + sizeof(uint32_t), key.len - sizeof(uint32_t));
	const struct relay_options *o = d.options;
	struct err why;
	bool ok;

	memcpy(&d.target, key.ptr, sizeof(d.target));
	if (!(shards_owned(&o->shards) >> store_shard(o->docs.store, cid) & 1) ||
	    !cid_decode(cid, &d.cid, &why))
		return (struct delivery_result){ .outcome = DELIVERY_UNNEEDED };
	ok = d.target > 0 ? delivery_from_nodes(&d, &why) : delivery_from_outside(&d, &why);
	/* A miss at the gateways must not clear a failure of the off-site copy. */
	if (!ok || !d.uses_gateways || d.result.outcome == DELIVERY_DONE)
		report(&d, ok, &why);
	return d.result;
}

/* With the lock held.  A fetch waits while its CID is read from the off-site copy. */
static struct work *take_fetch(struct copy_relay *r, int64_t now_us, int64_t *due_us)
{
	struct work *job;

	while (r->n_fetching < RELAY_GATEWAY_THREADS &&
	       (job = work_take(&r->fetches, now_us, due_us))) {
		const struct work *restore = map_get(&r->copies.jobs, map_key(job));

		if (job->attempts == 0 || !restore || restore->state != WORK_RUNNING) {
			r->n_fetching++;
			return job;
		}
		work_retry(&r->fetches, job, now_us + RELAY_DELAY_MIN_US);
	}
	return NULL;
}

static bool has_rival(void *relay)
{
	struct copy_relay *r = relay;
	LOCKED(&r->lock);

	return r->n_fetching == RELAY_GATEWAY_THREADS &&
	       work_has_idle_owner(&r->fetches, clock_mono_us(r->options->docs.clock));
}

/* The flags of a job count its yields. */
static void retry(struct work_queue *queue, struct work *job, struct delivery_result result,
		  int64_t now_us)
{
	const struct relay_retry next = relay_retry_after(
		(struct relay_retry){ .attempts = job->attempts, .yields = job->flags }, result);

	work_retry(queue, job, next.delay_us > 0 ? now_us + next.delay_us : 0);
	job->attempts = next.attempts;
	job->flags = next.yields < TURN_DOUBLINGS_MAX ? next.yields : TURN_DOUBLINGS_MAX;
}

void copy_relay_step(struct copy_relay *r, int64_t *due_us)
{
	struct clock *clock = r->options->docs.clock;
	struct delivery d = { .options = r->options, .has_rival = has_rival, .rival_ctx = r };
	const int64_t now_us = clock_mono_us(clock);
	struct delivery_result result;
	struct work_queue *queue;
	struct work *job;

	pthread_mutex_lock(&r->lock);
	*due_us = now_us + (r->copies.jobs.n + r->fetches.jobs.n > 0 ? HEAD_START_US : US_PER_H);
	job = take_fetch(r, now_us, due_us);
	d.uses_gateways = job != NULL;
	queue = d.uses_gateways ? &r->fetches : &r->copies;
	job = job ? job : work_take(queue, now_us, due_us);
	d.attempt = job ? job->attempts : 0;
	d.turn_us = job ? TURN_US << job->flags : 0;
	pthread_mutex_unlock(&r->lock);
	if (!job)
		return;
	result = run_job(d, map_key(job));
	*due_us = clock_mono_us(clock);
	pthread_mutex_lock(&r->lock);
	r->n_fetching -= d.uses_gateways;
	if (result.outcome == DELIVERY_UNNEEDED)
		work_finish(queue, job);
	else
		retry(queue, job, result, *due_us);
	pthread_mutex_unlock(&r->lock);
}
