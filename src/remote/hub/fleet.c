#include "remote/hub/fleet.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "remote/outbox.h"

/* Other servers may route by the old attachment for a moment. */
#define RESYNC_AGAIN_US (3 * US_PER_S)
#define ANNOUNCE_US     (2 * US_PER_S)

struct remote {
	uint64_t id;
	int64_t heard_at; /* mono; of its latest state or poll */
	int64_t here_at;  /* mono; of its latest poll of this server; 0: none */
	int64_t skew_us;  /* how far its clock is ahead of this server's */
	struct arena *mem;
	PbWorkerState *state; /* in `mem`; NULL: none has come */
	unsigned member;
	uint64_t poll;
	int64_t announce_at, resync_at; /* mono; 0: none */
	struct outbox outbox;
	struct http_token *token; /* of its waiting poll */
};

struct listed { /* a node of a worker */
	uint32_t peer_no;
	struct remote *worker;
	size_t index; /* in its state */
};

struct fleet {
	struct fleet_options options;
	pthread_mutex_t lock;
	struct remote **workers; /* by id */
	size_t n_workers;
	struct listed *nodes; /* by peer: those without a peer, then the holders' */
	size_t n_nodes;
};

struct fleet *fleet_new(const struct fleet_options *options)
{
	struct fleet *f = xcalloc(1, sizeof(*f));

	f->options = *options;
	pthread_mutex_init(&f->lock, NULL);
	return f;
}

static void wake(struct remote *w)
{
	if (w->token)
		http_token_wake(w->token);
	w->token = NULL;
}

static void remote_free(struct remote *w)
{
	wake(w);
	outbox_free(&w->outbox);
	arena_free(w->mem);
	xfree(w);
}

void fleet_free(struct fleet *f)
{
	if (!f)
		return;
	for (size_t i = 0; i < f->n_workers; i++)
		remote_free(f->workers[i]);
	xfree(f->workers);
	xfree(f->nodes);
	pthread_mutex_destroy(&f->lock);
	xfree(f);
}

static struct remote *find(struct fleet *f, uint64_t id, bool create)
{
	size_t low = 0, high = f->n_workers;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (f->workers[mid]->id < id)
			low = mid + 1;
		else
			high = mid;
	}
	if (low < f->n_workers && f->workers[low]->id == id)
		return f->workers[low];
	if (!create)
		return NULL;
	f->workers = xrealloc(f->workers, (f->n_workers + 1) * sizeof(struct remote *));
	memmove(f->workers + low + 1, f->workers + low,
		(f->n_workers++ - low) * sizeof(struct remote *));
	f->workers[low] = xmalloc(sizeof(struct remote));
	*f->workers[low] = (struct remote){ .id = id,
					    .heard_at = clock_mono_us(f->options.clock),
					    .member = FLEET_NOWHERE,
					    .outbox.max = f->options.outbox_max };
	return f->workers[low];
}

static void hand_over(struct fleet *f, struct remote *w)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const PbBatch *batch = outbox_take(&w->outbox, mem);
	PbItem lost = *ITEM(RESYNC, resync, w->id);

	lost.poll = w->poll;
	if (batch->lost)
		f->options.forward(f->options.ctx, w->member, &lost);
	for (size_t i = 0; i < batch->n_items; i++) {
		batch->items[i]->poll = w->poll;
		f->options.forward(f->options.ctx, w->member, batch->items[i]);
	}
}

/* Gets what is queued on its way to the worker. */
static void dispatch(struct fleet *f, struct remote *w)
{
	assert(w->member != FLEET_NOWHERE);
	while (w->member != FLEET_HERE && outbox_has_news(&w->outbox))
		hand_over(f, w);
	wake(w);
}

static bool was_here_lately(const struct fleet *f, const struct remote *w)
{
	return w->member == FLEET_HERE ||
	       (w->here_at && clock_mono_us(f->options.clock) - w->here_at < FLEET_EXPIRY_US);
}

static void resync(struct fleet *f, struct remote *w)
{
	if (!was_here_lately(f, w))
		return;
	w->outbox.lost = true;
	w->resync_at = clock_mono_us(f->options.clock) + RESYNC_AGAIN_US;
	dispatch(f, w);
}

/* ---- holders ---- */

static const PbNodeState *node_of(const struct listed *listed)
{
	return listed->worker->state->nodes[listed->index];
}

static int by_peer(const void *key, const void *element)
{
	uint32_t a = ((const struct listed *)key)->peer_no,
		 b = ((const struct listed *)element)->peer_no;

	return (a > b) - (a < b);
}

static int by_peer_then_holder_first(const void *first, const void *second)
{
	const struct listed *a = first, *b = second;
	bool a_up = node_of(a)->state == NODE_UP, b_up = node_of(b)->state == NODE_UP;

	if (a->peer_no != b->peer_no)
		return by_peer(a, b);
	if (a_up != b_up)
		return b_up - a_up;
	if (a->worker->state->started != b->worker->state->started)
		return a->worker->state->started > b->worker->state->started ? -1 : 1;
	return (a->worker->id > b->worker->id) - (a->worker->id < b->worker->id);
}

static const struct listed *holder_of(const struct fleet *f, uint32_t peer_no)
{
	const struct listed key = { .peer_no = peer_no };

	if (peer_no == 0 || f->n_nodes == 0)
		return NULL;
	return bsearch(&key, f->nodes, f->n_nodes, sizeof(key), by_peer);
}

/* Compares the old holders only by address, since they may have been freed. */
static void choose_holders(struct fleet *f)
{
	struct buf all = { 0 };
	struct listed *nodes;
	size_t n = 0;

	for (size_t i = 0; i < f->n_workers; i++) {
		const PbWorkerState *state = f->workers[i]->state;

		for (size_t k = 0; state && k < state->n_nodes; k++)
			buf_add(&all, &(struct listed){ state->nodes[k]->peer, f->workers[i], k },
				sizeof(*nodes));
	}
	nodes = (struct listed *)(void *)all.ptr;
	if (nodes)
		qsort(nodes, all.len / sizeof(*nodes), sizeof(*nodes), by_peer_then_holder_first);
	for (size_t i = 0; i < all.len / sizeof(*nodes); i++) {
		const struct listed *before = holder_of(f, nodes[i].peer_no);

		if (nodes[i].peer_no > 0 && n > 0 && nodes[n - 1].peer_no == nodes[i].peer_no) {
			if (before && before->worker == nodes[i].worker)
				resync(f, nodes[i].worker); /* the reply says that it stands by */
			continue;
		}
		if (nodes[i].peer_no > 0 && (!before || before->worker != nodes[i].worker))
			resync(f, nodes[i].worker);
		nodes[n++] = nodes[i];
	}
	xfree(f->nodes);
	f->nodes = nodes;
	f->n_nodes = n;
}

static bool same_nodes(const PbWorkerState *a, const PbWorkerState *b)
{
	if (!a || a->n_nodes != b->n_nodes)
		return false;
	for (size_t i = 0; i < a->n_nodes; i++)
		if (a->nodes[i]->peer != b->nodes[i]->peer ||
		    a->nodes[i]->state != b->nodes[i]->state)
			return false;
	return true;
}

/* 0 if the worker does not say its time. */
static int64_t skew_of(const PbWorkerState *state, int64_t now_us)
{
	return state->time > 0 && state->time < INT64_MAX / 2 ? state->time - now_us : 0;
}

void fleet_set_state(struct fleet *f, const PbWorkerState *state)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbWorkerState *copy = grpc_unpack(PB_TYPE(worker_state), grpc_pack(&state->base, mem), mem);
	struct remote *w;

	pthread_mutex_lock(&f->lock);
	w = find(f, state->worker, true);
	if (!w->state || state->version > w->state->version) {
		bool same = same_nodes(w->state, copy);

		arena_free(w->mem);
		w->mem = TAKE(mem);
		w->state = copy;
		w->skew_us = skew_of(copy, clock_wall_us(f->options.clock));
		w->heard_at = clock_mono_us(f->options.clock);
		if (!same)
			choose_holders(f);
	}
	pthread_mutex_unlock(&f->lock);
}

/* Whether items that were sent to the worker's previous server will still come here. */
static bool items_follow(const struct fleet *f, const struct remote *w)
{
	return w->member == FLEET_HERE ||
	       (w->member != FLEET_NOWHERE && f->options.reaches(f->options.ctx, w->member));
}

bool fleet_attach(struct fleet *f, const PbAttachment *attachment, unsigned member)
{
	int64_t now = clock_mono_us(f->options.clock);
	bool announce = false, repeated;
	struct remote *w;

	pthread_mutex_lock(&f->lock);
	w = find(f, attachment->worker, true);
	/* A load balancer repeats a poll whose reply it did not get. */
	repeated = member == FLEET_HERE && attachment->poll == w->poll;
	if (attachment->poll > w->poll || repeated) {
		const bool lost = member == FLEET_HERE && (repeated || !items_follow(f, w));

		announce = w->member != member || now >= w->announce_at;
		w->poll = attachment->poll;
		w->member = member;
		w->heard_at = now;
		if (member == FLEET_HERE)
			w->here_at = now;
		if (lost)
			resync(f, w);
		else
			dispatch(f, w);
	}
	if (announce)
		w->announce_at = now + ANNOUNCE_US;
	pthread_mutex_unlock(&f->lock);
	return announce;
}

bool fleet_is_polled(struct fleet *f)
{
	bool polled = false;

	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->n_workers; i++)
		polled |= f->workers[i]->member == FLEET_HERE;
	pthread_mutex_unlock(&f->lock);
	return polled;
}

void fleet_tick(struct fleet *f)
{
	int64_t now = clock_mono_us(f->options.clock);
	size_t kept = 0;

	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->n_workers; i++) {
		struct remote *w = f->workers[i];

		if (now - w->heard_at > FLEET_EXPIRY_US) {
			remote_free(w);
			continue;
		}
		if (w->resync_at && now >= w->resync_at) {
			resync(f, w);
			w->resync_at = 0;
		}
		f->workers[kept++] = w;
	}
	if (kept < f->n_workers) {
		f->n_workers = kept;
		choose_holders(f);
	}
	pthread_mutex_unlock(&f->lock);
}

void fleet_resync(struct fleet *f)
{
	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->n_workers; i++)
		resync(f, f->workers[i]);
	pthread_mutex_unlock(&f->lock);
}

void fleet_announce(struct fleet *f, void (*each)(void *ctx, const PbItem *item), void *ctx)
{
	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->n_workers; i++) {
		const struct remote *w = f->workers[i];
		PbAttachment attachment = PINFOLD__V1__ATTACHMENT__INIT;

		attachment.worker = w->id;
		attachment.poll = w->poll;
		if (w->member == FLEET_HERE)
			each(ctx, ITEM(ATTACHMENT, attachment, &attachment));
		if (w->state && was_here_lately(f, w)) {
			PbWorkerState state = *w->state;

			state.time = 0; /* its age would look like skew */
			each(ctx, ITEM(STATE, state, &state));
		}
	}
	pthread_mutex_unlock(&f->lock);
}

/* ---- items for workers ---- */

static struct fleet_route route_to(const struct remote *w)
{
	if (!w)
		return (struct fleet_route){ .member = FLEET_NOWHERE };
	return (struct fleet_route){ w->id, w->member, w->state && w->state->uses_nats };
}

struct fleet_route fleet_route_of_peer(struct fleet *f, uint32_t peer_no)
{
	const struct listed *holder;
	struct fleet_route route;

	pthread_mutex_lock(&f->lock);
	holder = holder_of(f, peer_no);
	route = route_to(holder ? holder->worker : NULL);
	pthread_mutex_unlock(&f->lock);
	return route;
}

struct fleet_route fleet_route_of_worker(struct fleet *f, uint64_t worker)
{
	struct fleet_route route;

	pthread_mutex_lock(&f->lock);
	route = route_to(find(f, worker, false));
	pthread_mutex_unlock(&f->lock);
	return route;
}

static void queue(struct fleet *f, uint64_t worker, const PbItem *item, const struct bus_msg *msg)
{
	struct remote *w;

	pthread_mutex_lock(&f->lock);
	w = find(f, worker, false);
	/* An item only moves towards later polls, so it cannot circle. */
	if (w && w->member != FLEET_NOWHERE &&
	    (w->member == FLEET_HERE || !item || w->poll > item->poll)) {
		if (!item)
			outbox_add_message(&w->outbox, msg);
		else if (item->kind_case == ITEM_KIND(RESYNC))
			w->outbox.lost = true;
		else
			outbox_add(&w->outbox, item);
		dispatch(f, w);
	}
	pthread_mutex_unlock(&f->lock);
}

void fleet_send(struct fleet *f, uint64_t worker, const PbItem *item)
{
	queue(f, worker, item, NULL);
}

void fleet_send_message(struct fleet *f, uint64_t worker, const struct bus_msg *msg)
{
	queue(f, worker, NULL, msg);
}

PbBatch *fleet_take(struct fleet *f, uint64_t worker, struct arena *mem)
{
	PbBatch *batch = NULL;
	struct remote *w;

	pthread_mutex_lock(&f->lock);
	w = find(f, worker, false);
	if (w && outbox_has_news(&w->outbox))
		batch = outbox_take(&w->outbox, mem);
	pthread_mutex_unlock(&f->lock);
	return batch;
}

void fleet_wait(struct fleet *f, uint64_t worker, struct http_token *token)
{
	struct remote *w;

	pthread_mutex_lock(&f->lock);
	w = find(f, worker, true);
	wake(w);
	w->token = token;
	if (outbox_has_news(&w->outbox))
		wake(w);
	pthread_mutex_unlock(&f->lock);
}

void fleet_end_wait(struct fleet *f, uint64_t worker, struct http_token *token)
{
	struct remote *w;

	pthread_mutex_lock(&f->lock);
	w = find(f, worker, false);
	if (w && w->token == token) {
		http_token_release(token);
		w->token = NULL;
	}
	pthread_mutex_unlock(&f->lock);
}

/* ---- nodes ---- */

static bool lists_peer(const struct remote *w, uint32_t peer_no)
{
	for (size_t i = 0; w && w->state && i < w->state->n_nodes; i++)
		if (w->state->nodes[i]->peer == peer_no)
			return true;
	return false;
}

bool fleet_lists_peer(struct fleet *f, uint64_t worker, uint32_t peer_no)
{
	bool listed;

	pthread_mutex_lock(&f->lock);
	listed = lists_peer(find(f, worker, false), peer_no);
	pthread_mutex_unlock(&f->lock);
	return listed;
}

void fleet_list_standby(struct fleet *f, uint64_t worker, PbBatch *batch, struct arena *mem)
{
	const struct remote *w;
	size_t cap = 0;

	pthread_mutex_lock(&f->lock);
	w = find(f, worker, false);
	for (size_t i = 0; w && w->state && i < w->state->n_nodes; i++) {
		const struct listed *holder = holder_of(f, w->state->nodes[i]->peer);

		if (!holder || holder->worker == w)
			continue;
		batch->standby =
			arena_grow(mem, batch->standby, batch->n_standby, &cap, sizeof(uint32_t));
		batch->standby[batch->n_standby++] = holder->peer_no;
	}
	pthread_mutex_unlock(&f->lock);
}

/* A worker that has just joined the peer calls before its state says so. */
bool fleet_may_serve(struct fleet *f, uint64_t worker, int64_t started, uint32_t peer_no)
{
	const struct listed *holder;
	bool may;

	pthread_mutex_lock(&f->lock);
	holder = holder_of(f, peer_no);
	may = !holder || holder->worker->id == worker || node_of(holder)->state != NODE_UP ||
	      (started > holder->worker->state->started &&
	       !lists_peer(find(f, worker, false), peer_no));
	pthread_mutex_unlock(&f->lock);
	return may;
}

static struct worker_node view_of(const struct listed *listed)
{
	struct worker_node node = pb_to_node(node_of(listed));

	node.clock_skew_us = listed->worker->skew_us;
	return node;
}

bool fleet_node(struct fleet *f, uint32_t peer_no, struct worker_node *out)
{
	const struct listed *holder;

	pthread_mutex_lock(&f->lock);
	holder = holder_of(f, peer_no);
	if (holder)
		*out = view_of(holder);
	pthread_mutex_unlock(&f->lock);
	return holder != NULL;
}

bool fleet_node_at(struct fleet *f, size_t i, struct worker_node *out, bool *here)
{
	bool found;

	pthread_mutex_lock(&f->lock);
	found = i < f->n_nodes;
	if (found) {
		*out = view_of(&f->nodes[i]);
		*here = f->nodes[i].worker->member == FLEET_HERE;
	}
	pthread_mutex_unlock(&f->lock);
	return found;
}

bool fleet_progress(struct fleet *f, uint32_t peer_no, struct slice cid, struct kubo_progress *out)
{
	const struct listed *holder;
	bool found = false;

	pthread_mutex_lock(&f->lock);
	holder = holder_of(f, peer_no);
	for (size_t i = 0; holder && !found && i < holder->worker->state->n_fetches; i++) {
		const PbFetch *fetch = holder->worker->state->fetches[i];

		found = fetch->peer == peer_no && slice_eq(grpc_slice(fetch->cid), cid);
		if (found)
			*out = (struct kubo_progress){ fetch->blocks, fetch->bytes };
	}
	pthread_mutex_unlock(&f->lock);
	return found;
}

static struct job_failures failing_jobs_of(struct fleet *f, const struct remote *w,
					   struct arena *mem)
{
	struct job_failures list;
	size_t kept = 0;
	struct err err;

	if (!job_report_parse(slice_str(w->state->failing_jobs), mem, &list, &err)) {
		list = (struct job_failures){ .process = "worker",
					      .at = arena_new_of(mem, struct job_failure),
					      .n = 1 };
		*list.at = (struct job_failure){ .job = "report of failing jobs",
						 .subject = "",
						 .reason = arena_printf(mem, "%s", err.text) };
	}
	for (size_t i = 0; i < list.n; i++) {
		const struct listed *holder = holder_of(f, list.at[i].peer);

		if (list.at[i].peer == 0 || (holder && holder->worker == w))
			list.at[kept++] = list.at[i];
	}
	list.n = kept;
	return list;
}

void fleet_failing_jobs(struct fleet *f, job_report_fn *each, void *ctx)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->n_workers; i++) {
		const struct remote *w = f->workers[i];
		struct job_failures list;

		if (!w->state || !*w->state->failing_jobs)
			continue;
		arena_reset(mem);
		list = failing_jobs_of(f, w, mem);
		each(ctx, &list);
	}
	pthread_mutex_unlock(&f->lock);
}

static struct fleet_worker describe(struct fleet *f, const struct remote *w, struct arena *mem)
{
	struct fleet_worker out = { .name = arena_printf(mem, "%s", w->state->name),
				    .release = arena_printf(mem, "%s", w->state->release),
				    .uses_nats = w->state->uses_nats };

	for (size_t i = 0; i < w->state->n_nodes; i++) {
		const PbNodeState *node = w->state->nodes[i];
		const struct listed *holder = holder_of(f, node->peer);

		if (node->peer != 0 && holder && holder->worker != w)
			continue;
		out.nodes++;
		out.nodes_up += node->state == NODE_UP;
	}
	out.is_standby = out.nodes == 0 && w->state->n_nodes > 0;
	return out;
}

struct fleet_worker *fleet_workers(struct fleet *f, struct arena *mem, size_t *n)
{
	struct fleet_worker *all;

	*n = 0;
	pthread_mutex_lock(&f->lock);
	all = arena_new_array(mem, struct fleet_worker, f->n_workers);
	for (size_t i = 0; i < f->n_workers; i++)
		if (f->workers[i]->state)
			all[(*n)++] = describe(f, f->workers[i], mem);
	pthread_mutex_unlock(&f->lock);
	return all;
}
