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
	pthread_mutex_lock(&w->lock);
	if (w->answering == q)
		w->answering = NULL;
	else if (!q->is_answered)
		TAILQ_REMOVE(&w->questions, q, link);
	pthread_mutex_unlock(&w->lock);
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
	if (news->asks && !t->attempt.is_delivered)
		event.limit = limits_grant(node, t, news, &granted);
	task_tell(node, t, event);
	return granted;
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
		struct node *node = NULL;
		uint64_t granted;

		for (unsigned i = 0; i < w->n_nodes; i++)
			if (w->nodes[i]->peer_no == w->answering->peer_no &&
			    w->nodes[i]->state == NODE_UP)
				node = w->nodes[i];
		TAILQ_REMOVE(&w->questions, w->answering, link);
		pthread_mutex_unlock(&w->lock);
		granted = node ? answer(node, &news) : 0;
		pthread_mutex_lock(&w->lock);
		if (!w->answering)
			continue;
		w->answering->granted = granted;
		w->answering->is_answered = true;
		if (w->answering->answered)
			wakeup_knock(w->answering->answered);
		w->answering = NULL;
	}
	pthread_mutex_unlock(&w->lock);
}
