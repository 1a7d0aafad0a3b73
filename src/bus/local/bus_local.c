#include "bus/local/bus_local.h"

#include <pthread.h>

#include "base/alloc.h"
#include "bus/bus_ops.h"
#include "bus/local/cid_queue.h"

struct queue {
	struct queue *next;
	enum bus_topic topic;
	uint32_t key;                /* the peer, or the lane */
	struct message_list of_peer; /* if bus_topic_per_peer() */
	size_t n_of_peer;
	struct cid_queue of_lane; /* otherwise */
	bool overflowed;
	void (*notify)(void *ctx);
	void *ctx;
};

struct bus_local {
	struct bus base;
	struct bus_local_options options;
	struct bus_router router;
	pthread_mutex_t lock;
	struct queue *queues; /* few: lanes plus peers */
	struct bus_counters counters;
	struct backlog_watch backlog_watch;
};

static struct bus_local *downcast(struct bus *bus)
{
	return CONTAINER_OF(bus, struct bus_local, base);
}

static struct queue *find_queue(struct bus_local *b, enum bus_topic topic, uint32_t peer_no)
{
	uint32_t key = bus_topic_per_peer(topic) ? peer_no : peer_no % b->options.lanes;
	struct queue *q;

	for (q = b->queues; q; q = q->next)
		if (q->topic == topic && q->key == key)
			return q;
	q = xcalloc(1, sizeof(*q));
	*q = (struct queue){ .next = b->queues, .topic = topic, .key = key, .overflowed = true };
	STAILQ_INIT(&q->of_peer);
	cid_queue_init(&q->of_lane);
	b->queues = q;
	return q;
}

static struct queue *queue_for(struct bus_local *b, const struct bus_msg *msg)
{
	if (bus_topic_per_peer(msg->topic))
		return find_queue(b, msg->topic, msg->peer_no);
	if (b->options.lanes == 1)
		return find_queue(b, msg->topic, 0);
	return find_queue(b, msg->topic, b->options.lane_of(b->options.lane_ctx, msg->cid));
}

/* The lanes of a topic share its limit. */
static size_t room_of(const struct bus_local *b, const struct queue *q)
{
	const size_t n =
		bus_topic_per_peer(q->topic) ? q->n_of_peer : b->counters.waiting[q->topic];

	return n < b->options.queue_max ? b->options.queue_max - n : 0;
}

static size_t backlog_of(const struct bus_local *b)
{
	return b->counters.waiting[BUS_PIN_REQUEST] + b->counters.waiting[BUS_PIN_STATUS];
}

/* False if the queue is full. */
static bool enqueue(struct bus_local *b, struct queue *q, const struct bus_msg *msg)
{
	const struct backlog_watch *watch = &b->backlog_watch;
	struct message *m;

	if (q->topic == BUS_PIN_STATUS && cid_queue_merge_report(&q->of_lane, msg))
		return true;
	if (room_of(b, q) == 0)
		return false;
	b->counters.waiting[q->topic]++;
	if (bus_topic_per_peer(q->topic)) {
		m = message_new(msg);
		STAILQ_INSERT_TAIL(&q->of_peer, m, link);
		q->n_of_peer++;
		return true;
	}
	cid_queue_add(&q->of_lane, msg);
	if (watch->reached && backlog_of(b) == watch->messages)
		watch->reached(watch->ctx);
	return true;
}

void bus_local_deliver(struct bus *bus, const struct bus_msg *msgs, size_t n)
{
	struct bus_local *b = downcast(bus);
	struct queue *last = NULL;

	pthread_mutex_lock(&b->lock);
	for (size_t i = 0; i < n; i++) {
		struct queue *q = queue_for(b, &msgs[i]);

		if (!enqueue(b, q, &msgs[i])) {
			q->overflowed = true;
			b->counters.dropped[q->topic]++;
			continue;
		}
		b->counters.published[q->topic]++;
		if (b->options.published)
			b->options.published(b->options.ctx, &msgs[i]);
		if (q->notify && q != last)
			q->notify(q->ctx);
		last = q;
	}
	pthread_mutex_unlock(&b->lock);
}

void bus_local_lose(struct bus *bus, enum bus_topic topic, uint32_t peer_no)
{
	struct bus_local *b = downcast(bus);
	const unsigned n = bus_topic_per_peer(topic) ? 1 : b->options.lanes;

	pthread_mutex_lock(&b->lock);
	for (unsigned i = 0; i < n; i++) {
		struct queue *q = find_queue(b, topic, bus_topic_per_peer(topic) ? peer_no : i);

		q->overflowed = true;
		if (q->notify)
			q->notify(q->ctx);
	}
	pthread_mutex_unlock(&b->lock);
}

void bus_local_watch_backlog(struct bus *bus, struct backlog_watch watch)
{
	struct bus_local *b = downcast(bus);

	pthread_mutex_lock(&b->lock);
	b->backlog_watch = watch;
	pthread_mutex_unlock(&b->lock);
}

size_t bus_local_backlog(struct bus *bus, struct map *by_owner)
{
	struct bus_local *b = downcast(bus);
	size_t n;

	pthread_mutex_lock(&b->lock);
	n = backlog_of(b);
	for (const struct queue *q = b->queues; q; q = q->next)
		cid_queue_count_owners(&q->of_lane, by_owner);
	pthread_mutex_unlock(&b->lock);
	return n;
}

void bus_local_route(struct bus *bus, struct bus_router router)
{
	downcast(bus)->router = router;
}

static bool local_publish(struct bus *bus, const struct bus_msg *msgs, size_t n,
			  struct err *err UNUSED)
{
	const struct bus_router *router = &downcast(bus)->router;
	size_t first = 0; /* of a run of messages that stay here */

	for (size_t i = 0; i < n && router->divert; i++) {
		if (!router->divert(router->ctx, &msgs[i]))
			continue;
		if (i > first)
			bus_local_deliver(bus, msgs + first, i - first);
		first = i + 1;
	}
	if (n > first)
		bus_local_deliver(bus, msgs + first, n - first);
	return true;
}

static bool local_subscribe(struct bus *bus, enum bus_topic topic, uint32_t peer_no,
			    void (*notify)(void *ctx), void *ctx, struct err *err UNUSED)
{
	struct bus_local *b = downcast(bus);
	struct queue *q;

	pthread_mutex_lock(&b->lock);
	q = find_queue(b, topic, peer_no);
	q->notify = notify;
	q->ctx = ctx;
	pthread_mutex_unlock(&b->lock);
	return true;
}

static struct message *take_first(struct bus_local *b, struct queue *q)
{
	const bool is_of_peer = bus_topic_per_peer(q->topic);
	struct message *m =
		is_of_peer ? message_list_pop(&q->of_peer) : cid_queue_take(&q->of_lane);

	if (!m)
		return NULL;
	q->n_of_peer -= is_of_peer;
	b->counters.waiting[q->topic]--;
	return m;
}

static bool local_take(struct bus *bus, enum bus_topic topic, uint32_t peer_no, size_t max,
		       bus_handler *handler, void *ctx, size_t *n, struct err *err UNUSED)
{
	struct bus_local *b = downcast(bus);
	struct queue *q;
	struct message *m;

	*n = 0;
	pthread_mutex_lock(&b->lock);
	q = find_queue(b, topic, peer_no);
	while (*n < max && (m = take_first(b, q))) {
		pthread_mutex_unlock(&b->lock);
		handler(ctx, &m->msg);
		xfree(m);
		(*n)++;
		pthread_mutex_lock(&b->lock);
	}
	pthread_mutex_unlock(&b->lock);
	return true;
}

static size_t local_take_cid(struct bus *bus, enum bus_topic topic, struct slice cid,
			     bus_handler *handler, void *ctx)
{
	struct message_list taken = STAILQ_HEAD_INITIALIZER(taken);
	const struct bus_msg about = { .topic = topic, .cid = cid };
	struct bus_local *b = downcast(bus);
	size_t n;

	pthread_mutex_lock(&b->lock);
	n = cid_queue_take_cid(&queue_for(b, &about)->of_lane, cid, &taken);
	b->counters.waiting[topic] -= n;
	pthread_mutex_unlock(&b->lock);
	for (struct message *m; (m = message_list_pop(&taken)); xfree(m))
		handler(ctx, &m->msg);
	return n;
}

static bool local_overflowed(struct bus *bus, enum bus_topic topic, uint32_t peer_no)
{
	struct bus_local *b = downcast(bus);
	struct queue *q;
	bool was;

	pthread_mutex_lock(&b->lock);
	q = find_queue(b, topic, peer_no);
	was = q->overflowed;
	q->overflowed = false;
	pthread_mutex_unlock(&b->lock);
	return was;
}

static size_t local_room(struct bus *bus, enum bus_topic topic, uint32_t peer_no)
{
	struct bus_local *b = downcast(bus);
	size_t n;

	if (topic == BUS_PIN_STATUS && b->router.status_room)
		return b->router.status_room(b->router.ctx);
	pthread_mutex_lock(&b->lock);
	n = room_of(b, find_queue(b, topic, peer_no));
	pthread_mutex_unlock(&b->lock);
	return n;
}

static void local_counters(struct bus *bus, struct bus_counters *out)
{
	struct bus_local *b = downcast(bus);

	pthread_mutex_lock(&b->lock);
	*out = b->counters;
	pthread_mutex_unlock(&b->lock);
}

static void local_close(struct bus *bus)
{
	struct bus_local *b = downcast(bus);

	for (struct queue *q = b->queues, *next; q; q = next) {
		next = q->next;
		while (!STAILQ_EMPTY(&q->of_peer))
			xfree(message_list_pop(&q->of_peer));
		cid_queue_free(&q->of_lane);
		xfree(q);
	}
	pthread_mutex_destroy(&b->lock);
	xfree(b);
}

static const struct bus_ops local_ops = {
	.name = "local",
	.close = local_close,
	.publish = local_publish,
	.subscribe = local_subscribe,
	.take = local_take,
	.take_cid = local_take_cid,
	.overflowed = local_overflowed,
	.room = local_room,
	.counters = local_counters,
};

struct bus *bus_local_new(const struct bus_local_options *options)
{
	struct bus_local *b = xcalloc(1, sizeof(*b));

	b->base.ops = &local_ops;
	b->options = *options;
	b->options.lanes = options->lanes > 0 ? options->lanes : 1;
	pthread_mutex_init(&b->lock, NULL);
	return &b->base;
}
