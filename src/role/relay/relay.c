#include "role/relay/relay.h"

#include <inttypes.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/log.h"
#include "base/map.h"
#include "role/relay/delivery.h"
#include "service/node_checks.h"

#define PAGE       32
#define PAGE_US    (100 * US_PER_MS) /* after a page without a copy to deliver */
#define ROUND_US   US_PER_S          /* after a node's last page */
#define TARGETS_US (5 * US_PER_S)
#define TRIED_MAX  10000

struct target {
	uint32_t peer;
	struct cid after;
	int64_t due_us;
	uint32_t *cut_off; /* in copy_relay.mem; NULL: it has no gap any more */
	size_t n_cut_off;
};

struct tried {
	unsigned attempts;
	int64_t again_us;
};

struct job {
	bool running;
	struct delivery delivery;
	uint32_t owner; /* a hash of the name */
};

struct copy_relay {
	struct relay_options options;
	pthread_mutex_t lock; /* of what follows; it is not held during a delivery */
	struct map targets;   /* of struct target, by peer */
	struct arena *mem;
	int64_t targets_due_us;
	struct map tried; /* of struct tried, by peer and CID */
	struct job jobs[RELAY_THREADS];
};

struct copy_relay *copy_relay_new(const struct relay_options *options)
{
	struct copy_relay *r = xmalloc(sizeof(*r));

	*r = (struct copy_relay){ .options = *options, .mem = arena_new() };
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void copy_relay_free(struct copy_relay *r)
{
	if (!r)
		return;
	map_free(&r->targets);
	map_free(&r->tried);
	arena_free(r->mem);
	pthread_mutex_destroy(&r->lock);
	xfree(r);
}

static int64_t now_us(const struct copy_relay *r)
{
	return clock_mono_us(r->options.docs.clock);
}

static bool load_targets(struct copy_relay *r, struct arena *mem, struct err *err)
{
	struct node_findings *all;
	size_t n;

	if (!node_findings_list(&r->options.docs, mem, &all, &n, err))
		return false;
	r->targets_due_us = now_us(r) + TARGETS_US;
	arena_reset(r->mem);
	for (struct target *t = map_first(&r->targets); t; t = map_next(t))
		t->cut_off = NULL;
	for (const struct node_findings *f = all; f < all + n; f++) {
		struct target *t;

		if (f->n_gaps == 0)
			continue;
		t = map_ensure(&r->targets, MAP_KEY(f->peer), sizeof(*t));
		t->peer = f->peer;
		t->cut_off = arena_new_array(r->mem, uint32_t, f->n_gaps);
		for (t->n_cut_off = 0; t->n_cut_off < f->n_gaps; t->n_cut_off++)
			t->cut_off[t->n_cut_off] = f->gaps[t->n_cut_off].peer;
	}
	for (struct target *t = map_first(&r->targets), *next; t; t = next) {
		next = map_next(t);
		if (!t->cut_off)
			map_remove(&r->targets, t);
	}
	return true;
}

/* A copy that has arrived otherwise, or is no longer wanted, is not tried again. */
static bool clear_ended_failures(struct copy_relay *r, struct arena *mem, struct err *err)
{
	struct store *store = r->options.docs.store;
	const struct job_failures list = jobs_failing(store_jobs(store), mem);

	for (size_t i = 0; i < list.n; i++) {
		const struct job_failure *f = &list.at[i];
		const struct job_run run = { .job = JOB_RELAY,
					     .peer = f->peer,
					     .subject = slice_str(f->subject) };
		struct cid_view view;
		struct cid cid;

		if (strcmp(f->job, JOB_RELAY) != 0)
			continue;
		if (!cid_parse(run.subject, &cid, NULL, err) ||
		    !store_view(store, cid_slice(&cid), mem, &view, err))
			return false;
		if (relay_plan(&view, f->peer, mem).n_sources == 0)
			jobs_clear(store_jobs(store), run);
	}
	return true;
}

static struct slice key_of(uint32_t peer, const struct cid *cid, struct arena *mem)
{
	uint8_t *key = arena_alloc(mem, sizeof(peer) + cid->len);

	memcpy(mempcpy(key, &peer, sizeof(peer)), cid_slice(cid).ptr, cid->len);
	return SLICE_OF(key, sizeof(peer) + cid->len);
}

static bool must_wait(const struct copy_relay *r, uint32_t peer, const struct cid *cid,
		      struct arena *mem)
{
	const struct tried *tried = map_get(&r->tried, key_of(peer, cid, mem));

	for (const struct job *j = r->jobs; j < r->jobs + RELAY_THREADS; j++)
		if (j->running && j->delivery.target == peer && cid_eq(&j->delivery.cid, cid))
			return true;
	return tried && now_us(r) < tried->again_us;
}

/* NULL if the owner has its share of the threads. */
static struct job *free_job(struct copy_relay *r, uint32_t owner)
{
	struct job *vacant = NULL;
	unsigned own = 0;

	for (struct job *j = r->jobs; j < r->jobs + RELAY_THREADS; j++) {
		own += j->running && j->owner == owner;
		if (!j->running)
			vacant = j;
	}
	return own < RELAY_THREADS - 1 ? vacant : NULL;
}

/* Sets *out if the copy at the target's cursor is one to deliver now. */
static bool claim(struct copy_relay *r, const struct target *t, struct arena *mem, struct job **out,
		  struct err *err)
{
	const struct relay_options *o = &r->options;
	const struct slice cid = cid_slice(&t->after);
	const unsigned shard = bucket_shard(store_bucket(o->docs.store, cid));
	const size_t cut_off_bytes = t->n_cut_off * sizeof(*t->cut_off);
	struct relay_plan plan;
	struct cid_view view;
	uint32_t owner;

	if (!(shards_owned(&o->shards) >> shard & 1) || must_wait(r, t->peer, &t->after, mem))
		return true;
	if (!store_view(o->docs.store, cid, mem, &view, err))
		return false;
	plan = relay_plan(&view, t->peer, mem);
	if (view.n_facts == 0 || !delivery_is_possible(o->nodes, t->peer, &plan))
		return true;
	owner = slice_hash(view.facts[0].owner);
	*out = free_job(r, owner);
	if (!*out)
		return true;
	**out = (struct job){
		.running = true,
		.owner = owner,
		.delivery = { .nodes = o->nodes,
			      .docs = o->docs,
			      .stopping = o->stopping,
			      .target = t->peer,
			      .cid = t->after,
			      .cut_off = memcpy(arena_alloc(mem, cut_off_bytes), t->cut_off,
						cut_off_bytes),
			      .n_cut_off = t->n_cut_off },
	};
	return true;
}

/* The cursor moves first, so a CID that cannot be read holds up no other. */
static bool search(struct copy_relay *r, struct target *t, struct arena *mem, struct job **out,
		   struct err *err)
{
	struct peer_open *rows;
	size_t n;

	if (!store_open_copies(r->options.docs.store, t->peer, cid_slice(&t->after), PAGE, mem,
			       &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!cid_decode(rows[i].cid, &t->after, err) || !claim(r, t, mem, out, err))
			return false;
		if (*out)
			return true;
	}
	if (n < PAGE)
		t->after.len = 0;
	t->due_us = now_us(r) + (n < PAGE ? ROUND_US : PAGE_US);
	return true;
}

/* Searches the target that has been due for longest, so the targets take turns. */
static bool find_job(struct copy_relay *r, struct arena *mem, struct job **out, int64_t *due_us,
		     struct err *err)
{
	struct target *first = NULL;

	if (now_us(r) >= r->targets_due_us &&
	    (!load_targets(r, mem, err) || !clear_ended_failures(r, mem, err)))
		return false;
	for (struct target *t = map_first(&r->targets); t; t = map_next(t))
		if (!first || t->due_us < first->due_us)
			first = t;
	*due_us = first ? first->due_us : r->targets_due_us;
	if (!first || first->due_us > now_us(r))
		return true;
	first->due_us = now_us(r);
	return search(r, first, mem, out, err);
}

/* Also after a success the copy stays open for a moment, until its worker has reported it. */
static void end_job(struct copy_relay *r, struct job *job, struct arena *mem)
{
	static const struct backoff pauses = { .first = 10 * US_PER_S,
					       .max = US_PER_H,
					       .factor = 2 };
	struct target *target = map_get(&r->targets, MAP_KEY(job->delivery.target));
	struct tried *tried;

	if (target) /* a copy may have been skipped for want of a thread */
		target->due_us = now_us(r);
	if (r->tried.n >= TRIED_MAX)
		map_remove(&r->tried, map_first(&r->tried));
	tried = map_ensure(&r->tried, key_of(job->delivery.target, &job->delivery.cid, mem),
			   sizeof(*tried));
	if (now_us(r) - tried->again_us > pauses.max)
		tried->attempts = 0;
	tried->again_us = now_us(r) + backoff_delay(pauses, tried->attempts++);
	job->running = false;
}

bool copy_relay_step(struct copy_relay *r, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char text[CID_TEXT_MAX];
	struct job *job = NULL;
	struct err why;
	struct job_run run;
	bool ok;

	pthread_mutex_lock(&r->lock);
	ok = find_job(r, mem, &job, due_us, err);
	pthread_mutex_unlock(&r->lock);
	if (!job)
		return ok;
	cid_text(&job->delivery.cid, 0, text);
	/* Another server may take over the copy's shard. */
	run = (struct job_run){ .job = JOB_RELAY,
				.peer = job->delivery.target,
				.subject = slice_str(text),
				.keep_us = US_PER_H + 10 * US_PER_MIN };
	if (!jobs_report(store_jobs(r->options.docs.store), run, delivery_run(&job->delivery, &why),
			 &why) &&
	    why.code != ERR_CANCELED) {
		log_warn("cannot relay %s to node %" PRIu32 ": %s", text, job->delivery.target,
			 why.text);
	}
	pthread_mutex_lock(&r->lock);
	end_job(r, job, mem);
	pthread_mutex_unlock(&r->lock);
	return true;
}
