#include "remote/agent/tunnels.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "nodes/local.h"

#define STEP_US (100 * US_PER_MS) /* how soon a call passes on a small reply, or notices its end */

struct tunnel { /* a loan or a call */
	LIST_ENTRY(tunnel) link;
	struct tunnels *all;
	uint64_t handle;
	int64_t ordered_at; /* mono */
	int64_t idle_us;
	struct node_link *node;
	uint32_t peer_no;
	atomic_bool closed;
	bool serves;
	unsigned n_calls; /* of a loan: the running calls that are part of it, and keep it open */

	struct tunnel *loan; /* of a call that is running; may be NULL */
	bool is_call, ended; /* ended: its thread has finished */
	pthread_t thread;
	struct node_call *call;
	struct buf body, reply;
	bool has_body, sending, last;
	struct delivery_news news; /* of an order DELIVER, which runs as a call without Kubo */
	struct err failure;
	PbAnswer answer;   /* to the open order */
	int64_t answer_at; /* mono; 0: no order is open */
};

struct tunnels {
	struct arena *mem;
	struct nodes *nodes;
	struct clock *clock;
	tunnel_answer_fn *answer;
	void *ctx;
	pthread_mutex_t lock; /* of all tunnels */
	pthread_cond_t changed;
	LIST_HEAD(, tunnel) list;
	unsigned n[2]; /* by tunnel.serves */
};

struct tunnels *tunnels_new(struct worker *worker, struct clock *clock, tunnel_answer_fn *answer,
			    void *ctx)
{
	struct tunnels *all = xmalloc(sizeof(*all));

	*all = (struct tunnels){ .mem = arena_new(), .clock = clock, .answer = answer, .ctx = ctx };
	all->nodes = nodes_local(worker, all->mem);
	pthread_mutex_init(&all->lock, NULL);
	pthread_cond_init(&all->changed, NULL);
	return all;
}

/* ---- a call ---- */

/* The lock is held. */
static void answer_if_due(struct tunnel *t)
{
	if (t->answer_at == 0 ||
	    !(t->ended || t->reply.len >= KUBO_PIECE_BYTES || (!t->last && !t->sending) ||
	      clock_mono_us(t->all->clock) >= t->answer_at))
		return;
	t->answer.lines = grpc_bytes(buf_slice(&t->reply));
	t->answer.sending = t->sending;
	t->answer.done = t->ended;
	t->answer.refused = t->failure.code == ERR_INVALID;
	t->answer.error = t->failure.text;
	t->answer.cause = t->failure.cause;
	t->all->answer(t->all->ctx, &t->answer);
	t->answer_at = 0;
	t->reply.len = 0;
	if (t->ended)
		t->closed = true;
	pthread_cond_broadcast(&t->all->changed);
}

/* Waits until there is something to send or room to receive.  False if the tunnel is closed. */
static bool await_step(struct tunnel *t, struct kubo_step *step)
{
	pthread_mutex_lock(&t->all->lock);
	while (!t->closed && (t->reply.len >= KUBO_PIECE_BYTES || (!t->sending && !t->last)))
		pthread_cond_wait(&t->all->changed, &t->all->lock);
	if (t->sending && step->body.len == 0)
		step->body = buf_slice(&t->body);
	step->last = t->last;
	pthread_mutex_unlock(&t->all->lock);
	return !t->closed;
}

/* `sent`: the step has taken the rest of the order's body. */
static void pass_on(struct tunnel *t, struct buf *reply, bool sent)
{
	pthread_mutex_lock(&t->all->lock);
	buf_add_slice(&t->reply, buf_slice(reply));
	if (sent)
		t->sending = false;
	answer_if_due(t);
	pthread_mutex_unlock(&t->all->lock);
	reply->len = 0;
}

/* The lock is held.  A loan ends once it is closed and its last call has ended. */
static void return_if_unused(struct tunnel *loan)
{
	if (loan->closed && loan->n_calls == 0)
		node_link_free(TAKE(loan->node));
}

static void join_loan(struct tunnel *t, struct tunnel *loan)
{
	if (!loan)
		return;
	nodes_local_join_loan(t->node, loan->node);
	t->loan = loan;
	loan->n_calls++;
}

static void leave_loan(struct tunnel *t)
{
	if (!t->loan)
		return;
	t->loan->n_calls--;
	return_if_unused(TAKE(t->loan));
}

static void *run_call(void *arg)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };
	struct kubo_step step = { .wait_us = STEP_US, .reply = &bytes };
	struct err err = { 0 };
	struct tunnel *t = arg;
	bool ok = true;

	while (ok && !step.done && await_step(t, &step)) {
		bool has_body = step.body.len > 0;

		ok = node_call_step(t->call, &step, &err);
		pass_on(t, &bytes, has_body && step.body.len == 0);
	}
	node_call_free(TAKE(t->call));
	pthread_mutex_lock(&t->all->lock);
	if (ok && !step.done)
		err_set(&t->failure, ERR_UNAVAILABLE,
			"the worker has stopped the call to its node");
	else if (!ok)
		t->failure = err;
	leave_loan(t);
	t->ended = true;
	answer_if_due(t);
	pthread_mutex_unlock(&t->all->lock);
	return NULL;
}

static void *run_delivery(void *arg)
{
	struct tunnel *t = arg;
	struct err err = { 0 };
	uint64_t granted;
	const bool ok = node_link_deliver(t->node, &t->news, &granted, &err);

	pthread_mutex_lock(&t->all->lock);
	t->answer.granted = granted;
	if (!ok)
		t->failure = err;
	leave_loan(t);
	t->ended = true;
	answer_if_due(t);
	pthread_mutex_unlock(&t->all->lock);
	return NULL;
}

/* ---- orders; the lock is held ---- */

/* NULL if there are too many, or the node cannot be used. */
static struct tunnel *add_tunnel(struct tunnels *all, const PbOrder *order, enum node_use use)
{
	const bool serves = use == NODE_SERVE;
	const bool has_room = all->n[serves] < (serves ? TUNNELS_SERVING_MAX : TUNNELS_MAX);
	struct node_link *node =
		has_room ? nodes_open_link(all->nodes, order->peer, use, order->upload_bytes)
			 : NULL;
	struct tunnel *t;

	if (!node)
		return NULL;
	t = xcalloc(1, sizeof(*t));
	t->all = all;
	t->handle = order->handle;
	t->peer_no = order->peer;
	t->ordered_at = clock_mono_us(all->clock);
	t->idle_us = use == NODE_HOLD && order->idle_us > 0 ? order->idle_us : TUNNEL_IDLE_US;
	t->node = node;
	LIST_INSERT_HEAD(&all->list, t, link);
	t->serves = serves;
	all->n[serves]++;
	return t;
}

/* NULL if the call names no loan, or one that has ended. */
static struct tunnel *loan_of(struct tunnels *all, const PbOrder *order)
{
	struct tunnel *t;

	LIST_FOREACH(t, &all->list, link)
	{
		if (t->is_call || t->closed)
			continue;
		if (t->handle == order->loan && t->peer_no == order->peer)
			return t;
	}
	return NULL;
}

static struct tunnel *start_call(struct tunnels *all, const PbOrder *order)
{
	const struct kubo_request request = { order->command,
					      *order->content_type ? order->content_type : NULL,
					      order->idle_us };
	const enum node_use use = node_command_serves(order->command) ? NODE_SERVE : NODE_READ;
	struct tunnel *loan = loan_of(all, order);
	struct err refused;
	struct tunnel *t;

	if (order->loan != 0 && !loan) /* its hold has ended, so a collection may have run */
		return NULL;
	t = order->idle_us > 0 ? add_tunnel(all, order, use) : NULL;
	if (!t)
		return NULL;
	t->has_body = request.content_type != NULL;
	join_loan(t, loan);
	t->is_call = node_call_open(t->node, &request, &t->call, &refused) &&
		     pthread_create(&t->thread, NULL, run_call, t) == 0;
	t->closed = !t->is_call;
	if (!t->is_call)
		leave_loan(t);
	return t->is_call ? t : NULL;
}

static bool start_delivery(struct tunnels *all, const PbOrder *order, const PbAnswer *answer)
{
	const Pinfold__V1__DeliveryNews *news = order->news;
	struct tunnel *loan = loan_of(all, order);
	struct tunnel *t;
	struct cid cid;

	if (!news || !cid_decode(grpc_slice(order->cid), &cid, &(struct err){ 0 }))
		return false;
	t = add_tunnel(all, order, NODE_READ);
	if (!t)
		return false;
	t->news = (struct delivery_news){ .cid = cid,
					  .dag_bytes = news->dag_bytes,
					  .new_bytes = news->new_bytes,
					  .asks = news->asks,
					  .next_bytes = news->next_bytes,
					  .is_whole = news->whole,
					  .pause_us = news->pause_us < US_PER_DAY ? news->pause_us
										  : US_PER_DAY };
	t->last = true;
	t->answer = *answer;
	t->answer_at = INT64_MAX;
	join_loan(t, loan);
	t->is_call = pthread_create(&t->thread, NULL, run_delivery, t) == 0;
	t->closed = !t->is_call;
	if (!t->is_call) {
		t->answer_at = 0;
		leave_loan(t);
	}
	return t->is_call;
}

static void continue_call(struct tunnel *t, const PbOrder *order, const PbAnswer *answer)
{
	t->ordered_at = clock_mono_us(t->all->clock);
	if (t->loan)
		t->loan->ordered_at = t->ordered_at;
	t->answer = *answer;
	t->answer_at = t->ordered_at + order->wait_ms * US_PER_MS;
	if (order->body.len > 0) {
		t->body.len = 0;
		buf_add_slice(&t->body, grpc_slice(order->body));
		t->sending = true;
	}
	t->last |= order->last;
	answer_if_due(t);
}

static void lend(struct tunnels *all, const PbOrder *order, PbAnswer *answer)
{
	const struct tunnel *t = add_tunnel(all, order, NODE_HOLD);

	answer->result = t != NULL;
	if (t)
		answer->pin_name = grpc_cstr(node_link_pin_name(t->node));
}

/* A call takes one part of its body at a time, and none after the last. */
static bool can_continue(const struct tunnel *t, const PbOrder *order)
{
	return t->is_call && (order->body.len == 0 || (t->has_body && !t->sending && !t->last));
}

static struct tunnel *find(struct tunnels *all, const PbOrder *order)
{
	struct tunnel *t = LIST_FIRST(&all->list);

	while (t && (t->handle != order->handle || t->closed))
		t = LIST_NEXT(t, link);
	return t;
}

static void refuse(struct tunnels *all, PbAnswer *answer)
{
	answer->error = grpc_cstr("the worker cannot make this call to its node");
	all->answer(all->ctx, answer);
}

void tunnels_order(struct tunnels *all, const PbOrder *order)
{
	PbAnswer answer = PINFOLD__V1__ANSWER__INIT;
	struct tunnel *t;

	answer.id = order->id;
	answer.origin = order->origin;
	pthread_mutex_lock(&all->lock);
	t = find(all, order);
	if (!t && order->kind == ORDER_KIND(CALL))
		t = start_call(all, order);
	if (order->kind == ORDER_KIND(CLOSE)) {
		if (t)
			t->closed = true;
		if (t && !t->is_call)
			return_if_unused(t);
	} else if (order->kind == ORDER_KIND(LEND)) {
		lend(all, order, &answer);
		all->answer(all->ctx, &answer);
	} else if (order->kind == ORDER_KIND(RENEW)) {
		t = loan_of(all, order);
		if (t)
			t->ordered_at = clock_mono_us(all->clock);
	} else if (order->kind == ORDER_KIND(DELIVER)) {
		if (!start_delivery(all, order, &answer))
			refuse(all, &answer);
	} else if (t && can_continue(t, order)) {
		continue_call(t, order, &answer);
	} else {
		refuse(all, &answer);
	}
	pthread_cond_broadcast(&all->changed);
	pthread_mutex_unlock(&all->lock);
}

/* ---- the end ---- */

static void free_tunnel(struct tunnel *t)
{
	LIST_REMOVE(t, link);
	t->all->n[t->serves]--;
	if (t->is_call)
		pthread_join(t->thread, NULL);
	node_call_free(t->call);
	node_link_free(t->node);
	buf_free(&t->body);
	buf_free(&t->reply);
	xfree(t);
}

static bool is_abandoned(const struct tunnel *t)
{
	return clock_mono_us(t->all->clock) - t->ordered_at > t->idle_us;
}

void tunnels_tick(struct tunnels *all)
{
	pthread_mutex_lock(&all->lock);
	for (struct tunnel *t = LIST_FIRST(&all->list), *next; t; t = next) {
		next = LIST_NEXT(t, link);
		answer_if_due(t);
		if (is_abandoned(t) || (t->loan && is_abandoned(t->loan))) {
			t->closed = true;
			pthread_cond_broadcast(&all->changed);
		}
		if (t->closed && (t->is_call ? t->ended : t->n_calls == 0))
			free_tunnel(t);
	}
	pthread_mutex_unlock(&all->lock);
}

void tunnels_free(struct tunnels *all)
{
	struct tunnel *t;

	if (!all)
		return;
	pthread_mutex_lock(&all->lock);
	LIST_FOREACH(t, &all->list, link)
	{
		t->closed = true;
		if (t->news.cid.len > 0)
			node_link_cancel(t->node);
	}
	pthread_cond_broadcast(&all->changed);
	pthread_mutex_unlock(&all->lock);
	/* A call is newer than its loan, so it comes first in the list and ends first. */
	for (struct tunnel *next, *at = LIST_FIRST(&all->list); at; at = next) {
		next = LIST_NEXT(at, link);
		free_tunnel(at);
	}
	nodes_local_close(all->nodes);
	pthread_cond_destroy(&all->changed);
	pthread_mutex_destroy(&all->lock);
	arena_free(all->mem);
	xfree(all);
}
