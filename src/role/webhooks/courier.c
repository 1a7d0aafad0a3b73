#include "role/webhooks/courier.h"

#include "base/log.h"
#include "role/webhooks/delivery.h"

#define HINTS_MAX 10000 /* owners; with more, every queue is read */

/* ---- senders ---- */

struct endpoint_state {
	int64_t served_at;    /* mono */
	int64_t paused_until; /* mono; 0 unless its last turn failed or it asked for a pause */
	uint64_t scan;        /* the last that listed it */
	bool indexed;
};

static struct endpoint_state *state_of(struct courier *c, const struct webhook *endpoint)
{
	return map_ensure(&c->states, slice_str(endpoint->id), sizeof(struct endpoint_state));
}

/* Makes a step read this endpoint's queue again after `wait_us`. */
static void revisit(struct courier *c, const struct webhook *endpoint, int64_t wait_us)
{
	*(int64_t *)map_ensure(&c->revisits, slice_str(endpoint->id), sizeof(int64_t)) =
		clock_mono_us(c->docs.clock) + wait_us;
}

static bool is_suspect(struct courier *c, const struct webhook *endpoint)
{
	return state_of(c, endpoint)->paused_until != 0;
}

/* For failures on this side.  Those of a receiver or the mail server are stored with their endpoint. */
static bool report(struct courier *c, const char *job, const char *id, bool ok,
		   const struct err *err)
{
	const struct job_run run = { .job = job, .subject = slice_str(id), .keep_us = US_PER_H };

	return jobs_report(store_jobs(c->docs.store), run, ok, err);
}

static void *run_sender(void *arg)
{
	struct courier_sender *sender = arg;
	struct courier *c = sender->courier;
	struct turn t = { .courier = c, .endpoint = &sender->endpoint };
	struct err err;
	LOG_FIELD("webhook", "%s", sender->endpoint.id);

	pthread_setname_np(pthread_self(), "webhook-sender");
	sender->failed = !report(c, "delivery to webhook", sender->endpoint.id,
				 delivery_take_turn(&t, &err), &err);
	if (sender->failed)
		log_err(LOG_WARN, &err, "cannot deliver to a webhook");
	sender->failed |= t.no_reply;
	sender->pause_us = t.pause_us;
	atomic_store(&sender->done, true);
	c->wake(c->ctx);
	return NULL;
}

static void join_senders(struct courier *c, bool wait)
{
	for (struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++) {
		const int64_t now = clock_mono_us(c->docs.clock);
		struct endpoint_state *state;

		if (!s->mem || (!wait && !atomic_load(&s->done)))
			continue;
		pthread_join(s->thread, NULL);
		state = state_of(c, &s->endpoint);
		state->served_at = now;
		state->paused_until = 0;
		if (s->pause_us > 0)
			state->paused_until = now + s->pause_us;
		else if (s->failed)
			state->paused_until = now + c->retry_us;
		revisit(c, &s->endpoint, 0);
		arena_free(TAKE(s->mem));
	}
}

static size_t senders_of_owner(const struct courier *c, const char *owner)
{
	size_t n = 0;

	for (const struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++)
		n += s->mem && strcmp(s->endpoint.owner, owner) == 0;
	return n;
}

static bool has_sender(const struct courier *c, const struct webhook *endpoint)
{
	for (const struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++)
		if (s->mem && strcmp(s->endpoint.id, endpoint->id) == 0)
			return true;
	return false;
}

/* The index in `waiting` of the endpoint whose turn it is, or waiting->n if none may have one. */
static size_t choose(struct courier *c, const struct endpoints *waiting)
{
	size_t best = waiting->n, least = COURIER_SENDERS_PER_OWNER, suspects = 0;
	int64_t oldest = INT64_MIN;

	for (const struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++)
		suspects += s->mem && s->suspect;
	for (size_t i = 0; i < waiting->n; i++) {
		const struct webhook *endpoint = &waiting->at[i];
		const int64_t served_at = state_of(c, endpoint)->served_at;
		const size_t n = senders_of_owner(c, endpoint->owner);

		if (n > least || (n == least && served_at >= oldest))
			continue;
		if (suspects >= COURIER_SENDERS / 2 && is_suspect(c, endpoint))
			continue;
		best = i;
		least = n;
		oldest = served_at;
	}
	return best;
}

static bool start_sender(struct courier *c, struct courier_sender *s,
			 const struct webhook *endpoint, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *copy = json_object();
	int error;

	*s = (struct courier_sender){ .courier = c, .suspect = is_suspect(c, endpoint) };
	webhook_encode(endpoint, copy);
	if (!webhook_decode(copy, mem, &s->endpoint, err))
		return false;
	error = pthread_create(&s->thread, NULL, run_sender, s);
	if (error)
		return err_set(err, ERR_UNAVAILABLE, "cannot start a thread for webhooks: %s",
			       strerror(error));
	s->mem = TAKE(mem);
	return true;
}

/* Those that get no sender are read again when one has finished. */
static bool start_senders(struct courier *c, struct endpoints *waiting, struct err *err)
{
	for (size_t i = 0; i < waiting->n; i++)
		revisit(c, &waiting->at[i], 0);
	for (struct courier_sender *s = c->senders; s < c->senders + COURIER_SENDERS; s++) {
		const size_t next = s->mem ? waiting->n : choose(c, waiting);

		if (next == waiting->n)
			continue;
		if (!start_sender(c, s, &waiting->at[next], err))
			return false;
		waiting->at[next] = waiting->at[--waiting->n];
	}
	return true;
}

/* ---- finding due messages ---- */

struct search {
	struct courier *courier;
	struct arena *mem;
	struct map seen; /* endpoint ids */
	struct endpoints waiting;
};

static void search_at_scope_end(struct search *s)
{
	map_free(&s->seen);
	arena_free(s->mem);
}

/* Adds the endpoint to `waiting` if it has a due message, no sender and no pause. */
static bool probe(struct search *s, const struct webhook *endpoint, struct err *err)
{
	struct courier *c = s->courier;
	const int64_t pause = state_of(c, endpoint)->paused_until - clock_mono_us(c->docs.clock);
	struct turn t = {
		.courier = c, .endpoint = endpoint, .probing = true, .wait_us = INT64_MAX
	};
	struct endpoints *w = &s->waiting;
	bool *seen = map_ensure(&s->seen, slice_str(endpoint->id), sizeof(bool));
	LOG_FIELD("webhook", "%s", endpoint->id);

	if (*seen || endpoint->disabled || has_sender(c, endpoint))
		return true;
	*seen = true;
	if (pause > 0) {
		revisit(c, endpoint, pause);
		return true;
	}
	if (!report(c, "read of the queue of webhook", endpoint->id, delivery_take_turn(&t, err),
		    err)) {
		if (!store_unreadable(err))
			return false;
		log_err(LOG_ERROR, err, "cannot read a webhook's queue");
	} else if (t.over) {
		w->at = arena_grow(s->mem, w->at, w->n, &w->room, sizeof(*w->at));
		w->at[w->n++] = *endpoint;
	} else if (t.wait_us < INT64_MAX) {
		revisit(c, endpoint, t.wait_us);
	}
	return true;
}

static bool probe_each(struct search *s, const struct endpoints *list, struct err *err)
{
	for (size_t i = 0; i < list->n && !atomic_load(s->courier->stopping); i++)
		if (!probe(s, &list->at[i], err))
			return false;
	return true;
}

/* Also forgets the endpoints that no longer exist. */
static bool complete_index(struct courier *c, const struct endpoints *all, struct err *err)
{
	c->scans++;
	for (size_t i = 0; i < all->n; i++) {
		struct endpoint_state *state = state_of(c, &all->at[i]);

		if (!state->indexed && !endpoints_index(&c->docs, &all->at[i], err))
			return false;
		state->indexed = true;
		state->scan = c->scans;
	}
	for (struct endpoint_state *state = map_first(&c->states), *next; state; state = next) {
		next = map_next(state);
		if (state->scan != c->scans)
			map_remove(&c->states, state);
	}
	if (!c->indexed && !endpoints_index_complete(&c->docs, err))
		return false;
	c->indexed = true;
	return true;
}

static bool probe_all(struct search *s, struct err *err)
{
	struct courier *c = s->courier;
	struct endpoints all;

	map_free(&c->revisits);
	if (!endpoints_list(&c->docs, s->mem, &all, err))
		return false;
	if (!report(c, "indexing of webhooks", "", complete_index(c, &all, err), err))
		log_err(LOG_WARN, err, "cannot index the webhooks by owner");
	if (!report(c, "encryption of webhook secrets", "",
		    signing_refresh(&c->signing, all.at, all.n, err), err))
		log_err(LOG_WARN, err, "cannot encrypt the secrets of webhooks");
	return probe_each(s, &all, err);
}

static bool probe_some(struct search *s, struct map *owners, struct err *err)
{
	struct courier *c = s->courier;
	const int64_t now = clock_mono_us(c->docs.clock);
	struct endpoints list = { 0 };

	for (int64_t *at = map_first(&c->revisits), *next; at; at = next) {
		struct webhook *endpoint;

		next = map_next(at);
		if (*at > now)
			continue;
		if (!endpoints_get(&c->docs, map_key(at), s->mem, &endpoint, err))
			return false;
		map_remove(&c->revisits, at);
		if (!endpoint)
			continue;
		list.at = arena_grow(s->mem, list.at, list.n, &list.room, sizeof(*list.at));
		list.at[list.n++] = *endpoint;
	}
	if (!probe_each(s, &list, err))
		return false;
	for (void *hint = map_first(owners); hint; hint = map_next(hint))
		if (!endpoints_for(&c->docs, map_key(hint), s->mem, &list, err) ||
		    !probe_each(s, &list, err))
			return false;
	return true;
}

void courier_hint(struct courier *c, struct slice owner)
{
	pthread_mutex_lock(&c->lock);
	if (owner.len > 0 && c->n_hints++ < HINTS_MAX)
		(void)map_ensure(&c->hints, owner, sizeof(bool));
	else
		c->n_hints = HINTS_MAX + 1;
	pthread_mutex_unlock(&c->lock);
	c->wake(c->ctx);
}

static int64_t next_step_us(struct courier *c)
{
	int64_t next = c->scan_at;

	for (int64_t *at = map_first(&c->revisits); at; at = map_next(at))
		if (*at < next)
			next = *at;
	next -= clock_mono_us(c->docs.clock);
	return next > 0 ? next : 0;
}

bool courier_step(struct courier *c, int64_t *wait_us, struct err *err)
{
	CLEANUP(search) struct search s = { .courier = c, .mem = arena_new() };
	struct map owners;
	bool everything, ok;

	join_senders(c, false);
	pthread_mutex_lock(&c->lock);
	owners = c->hints;
	everything = c->n_hints > HINTS_MAX || clock_mono_us(c->docs.clock) >= c->scan_at;
	c->hints = (struct map){ 0 };
	c->n_hints = 0;
	pthread_mutex_unlock(&c->lock);
	ok = everything ? probe_all(&s, err) : probe_some(&s, &owners, err);
	map_free(&owners);
	if (everything)
		c->scan_at = clock_mono_us(c->docs.clock) + c->poll_us;
	*wait_us =
		next_step_us(c); /* before start_senders() adds revisits that wait for a sender */
	if (ok && start_senders(c, &s.waiting, err))
		return true;
	c->scan_at = 0; /* the hints are lost */
	return false;
}

void courier_finish(struct courier *c)
{
	join_senders(c, true);
	map_free(&c->states);
	map_free(&c->revisits);
}

void courier_free(struct courier *c)
{
	map_free(&c->hints);
	pthread_mutex_destroy(&c->lock);
}
