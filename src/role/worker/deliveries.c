/* deliveries.c -- admits what a server brings to a node under the limits of a fetch, a few megabytes at a time. */
#include "base/log.h"
#include "role/worker/node.h"

void worker_ask_grant(struct worker *w, struct grant_question *q)
{
	pthread_mutex_lock(&w->lock);
	TAILQ_INSERT_TAIL(&w->questions, q, link);
	pthread_mutex_unlock(&w->lock);
	worker_knock(w);
}

void worker_withdraw(struct worker *w, struct grant_question *q)
{
	LOCKED(&w->lock);

	if (w->answering == q)
		w->answering = NULL;
	else if (!q->is_answered)
		TAILQ_REMOVE(&w->questions, q, link);
}

static void excuse_owner(struct node *node, struct slice owner)
{
	struct map *paused = &node->worker->paused_owners;
	const int64_t now_us = node_mono_us(node);

	while (paused->n > 0 && *(int64_t *)map_first(paused) < now_us)
		map_remove(paused, map_first(paused));
	*(int64_t *)map_ensure(paused, owner, sizeof(int64_t)) =
		now_us + 2 * DELIVERY_SLEEP_MAX_US + node->worker->policy.stall_us;
}

static uint64_t answer(struct node *node, const struct delivery_news *news)
{
	struct task_event event = { .kind = EVENT_IMPORTED, .yes = news->is_whole, .news = news };
	uint64_t granted = 0;
	struct task *t;
	struct err err;

	node->limits.walked += news->new_bytes;
	if (!node_load_task(node, &news->cid, &t, &err)) {
		log_err(LOG_DEBUG, &err, "cannot admit a delivery");
		return 0;
	}
	if (!t || !t->copy.desired)
		return 0;
	if (news->pause_us > 0 && news->pause_us <= DELIVERY_SLEEP_MAX_US)
		excuse_owner(node, t->order.owner);
	if (news->asks && !t->attempt.is_delivered)
		event.limit = limits_grant(node, t, news, &granted);
	task_tell(node, t, event);
	return granted;
}

/* The lock is held, so the question is not withdrawn and its loan is not returned. */
static void charge(const struct grant_question *q, uint64_t bytes)
{
	if (q->loan && q->loan->node)
		room_charge_set(&q->loan->node->room, &q->loan->charge,
				(struct room_charge){ ROOM_DELIVERY, bytes });
}

/* The lock is released during an answer, which may ask the server.  Later questions wait for the next step. */
void deliveries_step(struct worker *w)
{
	size_t n = 0;

	pthread_mutex_lock(&w->lock);
	for (const struct grant_question *q = TAILQ_FIRST(&w->questions); q;
	     q = TAILQ_NEXT(q, link))
		n++;
	while (n-- > 0 && (w->answering = TAILQ_FIRST(&w->questions))) {
		const struct delivery_news news = w->answering->news;
		struct node *node = worker_find(w, w->answering->peer_no);
		uint64_t granted;

		TAILQ_REMOVE(&w->questions, w->answering, link);
		if (news.asks || news.is_whole)
			charge(w->answering, 0);
		pthread_mutex_unlock(&w->lock);
		granted = node && node->state == NODE_UP ? answer(node, &news) : 0;
		pthread_mutex_lock(&w->lock);
		if (!w->answering)
			continue;
		w->answering->granted = granted;
		if (granted > 0)
			charge(w->answering, granted);
		w->answering->is_answered = true;
		if (w->answering->answered)
			wakeup_knock(w->answering->answered);
		w->answering = NULL;
	}
	pthread_mutex_unlock(&w->lock);
}
