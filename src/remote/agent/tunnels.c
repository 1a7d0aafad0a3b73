#include "remote/agent/tunnels.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "base/alloc.h"
#include "kubo/exchange.h"

#define REPLY_BYTES (128 * 1024) /* Kubo is not read while this much waits for an order */

struct tunnel { /* a loan or a call */
	LIST_ENTRY(tunnel) link;
	struct tunnels *all;
	uint64_t handle;
	uint32_t peer_no;
	int64_t ordered_at; /* mono */
	atomic_bool closed;
	struct worker_loan loan;

	bool is_call, ended; /* ended: its thread has finished */
	pthread_t thread;
	struct arena *mem;
	struct kubo_node node;
	struct kubo_request request;
	struct buf body, lines;
	bool sending, last;
	struct err failure;
	PbAnswer answer;   /* to the open order */
	int64_t answer_at; /* mono; 0: no order is open */
};

struct tunnels {
	struct worker *worker;
	struct clock *clock;
	tunnel_answer_fn *answer;
	void *ctx;
	pthread_mutex_t lock; /* of all tunnels */
	pthread_cond_t changed;
	LIST_HEAD(, tunnel) list;
	unsigned n;
};

struct tunnels *tunnels_new(struct worker *worker, struct clock *clock, tunnel_answer_fn *answer,
			    void *ctx)
{
	struct tunnels *all = xmalloc(sizeof(*all));

	*all = (struct tunnels){ .worker = worker, .clock = clock, .answer = answer, .ctx = ctx };
	pthread_mutex_init(&all->lock, NULL);
	pthread_cond_init(&all->changed, NULL);
	return all;
}

/* ---- a call; all but run_call() and take_line() hold the lock ---- */

static void answer_if_due(struct tunnel *t)
{
	if (t->answer_at == 0 ||
	    !(t->ended || t->lines.len >= REPLY_BYTES || (!t->last && !t->sending) ||
	      clock_mono_us(t->all->clock) >= t->answer_at))
		return;
	t->answer.lines = grpc_bytes(buf_slice(&t->lines));
	t->answer.sending = t->sending;
	t->answer.done = t->ended;
	t->answer.refused = t->failure.code == ERR_INVALID;
	t->answer.error = t->failure.text;
	t->all->answer(t->all->ctx, &t->answer);
	t->answer_at = 0;
	t->lines.len = 0;
	if (t->ended)
		t->closed = true;
	pthread_cond_broadcast(&t->all->changed);
}

static int add_bytes(const char *bytes, size_t n, void *buf)
{
	buf_add(buf, bytes, n);
	return 0;
}

static void take_line(void *ctx, const json_t *object)
{
	struct tunnel *t = ctx;

	pthread_mutex_lock(&t->all->lock);
	if (!t->closed) {
		json_dump_callback(object, add_bytes, &t->lines, JSON_COMPACT);
		buf_add_byte(&t->lines, '\n');
	}
	answer_if_due(t);
	while (t->lines.len >= REPLY_BYTES && !t->closed)
		pthread_cond_wait(&t->all->changed, &t->all->lock);
	pthread_mutex_unlock(&t->all->lock);
}

/* Waits for the next part of the body.  False if the tunnel is closed. */
static bool await_body(struct tunnel *t, bool *has_body)
{
	pthread_mutex_lock(&t->all->lock);
	answer_if_due(t);
	while (!t->sending && !t->last && !t->closed)
		pthread_cond_wait(&t->all->changed, &t->all->lock);
	*has_body = t->sending;
	pthread_mutex_unlock(&t->all->lock);
	return !t->closed;
}

static void *run_call(void *arg)
{
	CLEANUP(kubo_exchange_free) struct kubo_exchange *x = NULL;
	struct tunnel *t = arg;
	struct err err = { 0 };
	bool ok = kubo_exchange_open(&t->request, &x, &err), has_body = true;

	while (ok && has_body && await_body(t, &has_body)) {
		ok = has_body ? kubo_exchange_write(x, buf_slice(&t->body), &err)
			      : kubo_exchange_finish(x, &err);
		pthread_mutex_lock(&t->all->lock);
		t->sending = false;
		pthread_mutex_unlock(&t->all->lock);
	}
	pthread_mutex_lock(&t->all->lock);
	if (!ok)
		t->failure = err;
	t->ended = true;
	answer_if_due(t);
	pthread_mutex_unlock(&t->all->lock);
	return NULL;
}

static bool is_allowed(const char *command)
{
	static const char *const allowed[] = { "add?",    "dag/import?", "dag/stat?", "block/stat?",
					       "pin/ls?", "pin/add?",    "resolve?" };

	for (size_t i = 0; i < ARRAY_LEN(allowed); i++)
		if (slice_starts_with(slice_str(command), allowed[i]))
			return true;
	return false;
}

/* ---- orders; the lock is held ---- */

static struct tunnel *add_tunnel(struct tunnels *all, const PbOrder *order)
{
	struct tunnel *t = xcalloc(1, sizeof(*t));

	t->all = all;
	t->handle = order->handle;
	t->peer_no = order->peer;
	t->ordered_at = clock_mono_us(all->clock);
	LIST_INSERT_HEAD(&all->list, t, link);
	all->n++;
	return t;
}

static struct tunnel *start_call(struct tunnels *all, const PbOrder *order)
{
	struct kubo_node node;
	struct tunnel *t;

	if (all->n >= TUNNELS_MAX || !is_allowed(order->command) ||
	    !worker_kubo_of(all->worker, order->peer, &node))
		return NULL;
	t = add_tunnel(all, order);
	t->mem = arena_new();
	t->node = node;
	t->request = (struct kubo_request){
		.node = &t->node,
		.command = arena_printf(t->mem, "%s", order->command),
		.content_type = *order->content_type
					? arena_printf(t->mem, "%s", order->content_type)
					: NULL,
		.idle_us = order->idle_us,
		.each = take_line,
		.ctx = t,
		.cancel = &t->closed,
	};
	t->is_call = pthread_create(&t->thread, NULL, run_call, t) == 0;
	t->closed = !t->is_call;
	return t->is_call ? t : NULL;
}

static void continue_call(struct tunnel *t, const PbOrder *order, const PbAnswer *answer)
{
	t->ordered_at = clock_mono_us(t->all->clock);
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
	struct worker_loan loan;

	answer->result = all->n < TUNNELS_MAX && worker_lend(all->worker, order->peer, &loan);
	if (!answer->result)
		return;
	add_tunnel(all, order)->loan = loan;
	answer->pin_name = grpc_cstr(loan.pin_name);
}

static struct tunnel *find(struct tunnels *all, const PbOrder *order)
{
	struct tunnel *t, *found = NULL;

	LIST_FOREACH(t, &all->list, link)
	{
		if (!t->is_call &&
		    t->peer_no == order->peer) /* a loan lasts while its node is used */
			t->ordered_at = clock_mono_us(all->clock);
		if (t->handle == order->handle && !t->closed)
			found = t;
	}
	return found;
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
		if (t) {
			t->closed = true;
			worker_return(&t->loan);
		}
	} else if (order->kind == ORDER_KIND(LEND)) {
		lend(all, order, &answer);
		all->answer(all->ctx, &answer);
	} else if (t && t->is_call && !(t->sending && order->body.len > 0)) {
		continue_call(t, order, &answer);
	} else {
		answer.error = grpc_cstr("the worker cannot make this call to its node");
		all->answer(all->ctx, &answer);
	}
	pthread_cond_broadcast(&all->changed);
	pthread_mutex_unlock(&all->lock);
}

/* ---- the end ---- */

static void free_tunnel(struct tunnel *t)
{
	LIST_REMOVE(t, link);
	t->all->n--;
	if (t->is_call)
		pthread_join(t->thread, NULL);
	worker_return(&t->loan);
	buf_free(&t->body);
	buf_free(&t->lines);
	arena_free(t->mem);
	xfree(t);
}

void tunnels_tick(struct tunnels *all)
{
	pthread_mutex_lock(&all->lock);
	for (struct tunnel *t = LIST_FIRST(&all->list), *next; t; t = next) {
		next = LIST_NEXT(t, link);
		answer_if_due(t);
		if (clock_mono_us(all->clock) - t->ordered_at > TUNNEL_IDLE_US) {
			t->closed = true;
			pthread_cond_broadcast(&all->changed);
		}
		if (t->closed && (!t->is_call || t->ended))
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
	}
	pthread_cond_broadcast(&all->changed);
	pthread_mutex_unlock(&all->lock);
	for (struct tunnel *next, *at = LIST_FIRST(&all->list); at; at = next) {
		next = LIST_NEXT(at, link);
		free_tunnel(at);
	}
	pthread_cond_destroy(&all->changed);
	pthread_mutex_destroy(&all->lock);
	xfree(all);
}
