#include "content/push.h"

#include <assert.h>

#include "base/alloc.h"
#include "content/lag.h"

#define RING_BYTES_MAX  ((size_t)4 << 20)
#define RING_BYTES_MIN  ((size_t)64 << 10)
#define PIECE_BYTES_MAX ((size_t)512 << 10)
#define LAG_CHECK_US    (100 * US_PER_MS)

struct reader {
	uint64_t sent; /* under the lock, as are the next two */
	struct lag lag;
	bool is_stopped;
	struct push_totals totals;
};

struct push {
	struct targets *targets;
	struct kubo_request request;
	int64_t started_at;
	size_t size;

	pthread_mutex_t lock;
	pthread_cond_t changed;
	uint8_t *ring;
	uint64_t written;
	bool has_ended;
	struct reader readers[TARGETS_MAX];
};

static size_t smaller(uint64_t a, size_t b)
{
	return a < b ? (size_t)a : b;
}

/* ---- in the thread of a target ---- */

static void take_totals(void *ctx, const json_t *object)
{
	const json_t *stats = json_object_get(object, "Stats");
	struct push_totals *totals = ctx;

	if (!stats)
		return;
	totals->blocks = (uint64_t)json_integer_value(json_object_get(stats, "BlockCount"));
	totals->bytes = (uint64_t)json_integer_value(json_object_get(stats, "BlockBytesCount"));
}

/* The piece is a copy, because the ring does not wait for a target that has dropped out. */
static bool take_piece(struct push *p, struct reader *r, struct buf *piece, bool *last,
		       struct err *err)
{
	bool is_stopped;

	piece->len = 0;
	pthread_mutex_lock(&p->lock);
	while (r->sent == p->written && !p->has_ended && !r->is_stopped)
		pthread_cond_wait(&p->changed, &p->lock);
	is_stopped = r->is_stopped;
	if (!is_stopped) {
		const size_t at = r->sent % p->size;

		buf_add(piece, p->ring + at,
			smaller(p->written - r->sent, smaller(p->size - at, PIECE_BYTES_MAX)));
		r->sent += piece->len;
		r->lag.silent_us = 0;
	}
	*last = p->has_ended && r->sent == p->written;
	pthread_mutex_unlock(&p->lock);
	wakeup_knock(&p->targets->news);
	return !is_stopped || err_set(err, ERR_CANCELED, "the upload has ended");
}

static enum step_result import(struct target *t, void *push)
{
	struct push *p = push;
	struct reader *r = &p->readers[t->index];
	CLEANUP(node_call_free) struct node_call *call = NULL;
	CLEANUP(buf_free) struct buf piece = { 0 };
	struct kubo_objects replies = { .each = take_totals, .ctx = &r->totals };
	bool ok = node_call_open(t->loan.link, &p->request, &call, &t->why), last = false;

	while (ok && !last)
		ok = take_piece(p, r, &piece, &last, &t->why) &&
		     node_call_send(call, buf_slice(&piece), last, &replies, &t->why);
	kubo_objects_free(&replies);
	return ok ? STEP_DONE : STEP_FAILED;
}

/* ---- in the thread of the upload, under the lock ---- */

static size_t backlog_of(const struct push *p, const struct target *t)
{
	return (size_t)(p->written - p->readers[t->index].sent);
}

static void drop(struct push *p, struct target *t, enum target_state state)
{
	target_drop(t, state);
	p->readers[t->index].is_stopped = true;
	pthread_cond_broadcast(&p->changed);
}

/* An upload need not announce its size.  The first target stays, and the worker's limits apply to it. */
static void drop_full(struct push *p)
{
	const struct target *first = targets_next(p->targets, NULL);

	FOR_EACH_TARGET (t, p->targets)
		if (t != first && t->loan.peer->measured_at > 0 &&
		    p->written > t->loan.peer->free_bytes)
			drop(p, t, TARGET_UNNEEDED);
}

static size_t fill(struct push *p, struct slice bytes)
{
	const size_t at = p->written % p->size;
	size_t n = smaller(bytes.len, p->size - at);

	FOR_EACH_TARGET (t, p->targets)
		n = smaller(n, p->size - backlog_of(p, t));
	memcpy(p->ring + at, bytes.ptr, n);
	p->written += n;
	return n;
}

static bool is_any_idle(const struct push *p)
{
	FOR_EACH_TARGET (t, p->targets)
		if (backlog_of(p, t) == 0)
			return true;
	return false;
}

/* Releases the lock while it waits. */
static void await_room(struct push *p)
{
	const int64_t start = targets_now_us();
	bool holds_up[TARGETS_MAX] = { false };
	int64_t waited_us;

	FOR_EACH_TARGET (t, p->targets)
		holds_up[t->index] = backlog_of(p, t) == p->size && is_any_idle(p);
	pthread_mutex_unlock(&p->lock);
	pthread_cond_broadcast(&p->changed);
	wakeup_wait(&p->targets->news, start + LAG_CHECK_US);
	pthread_mutex_lock(&p->lock);
	waited_us = targets_now_us() - start;
	FOR_EACH_TARGET (t, p->targets) {
		struct lag *lag = &p->readers[t->index].lag;

		if (!holds_up[t->index])
			continue;
		lag->total_us += waited_us;
		lag->silent_us += waited_us;
		if (lag_is_too_long(*lag, start + waited_us - p->started_at))
			drop(p, t, TARGET_BEHIND);
	}
}

/* ---- these take the lock ---- */

bool push_write(struct push *p, struct slice bytes, bool last, struct err *err)
{
	bool ok = true;

	pthread_mutex_lock(&p->lock);
	drop_full(p);
	while (ok && bytes.len > 0) {
		const size_t n = fill(p, bytes);

		bytes = SLICE_OF(bytes.ptr + n, bytes.len - n);
		if (n == 0)
			await_room(p);
		ok = targets_check(p->targets, err);
	}
	p->has_ended = ok && last;
	pthread_mutex_unlock(&p->lock);
	pthread_cond_broadcast(&p->changed);
	return ok && (!last || targets_await(p->targets, err) == STEP_DONE);
}

bool push_can_repeat(const struct push *p)
{
	return p->has_ended && p->written <= p->size;
}

bool push_repeat(struct push *p, struct target *t)
{
	assert(push_can_repeat(p) && t->state == TARGET_ACTIVE);
	pthread_mutex_lock(&p->lock);
	p->readers[t->index].sent = 0;
	pthread_mutex_unlock(&p->lock);
	return import(t, p) == STEP_DONE;
}

struct push_totals push_totals(const struct push *p)
{
	return p->readers[targets_next(p->targets, NULL)->index].totals;
}

uint64_t push_sent(struct push *p, const struct target *t)
{
	uint64_t sent;

	pthread_mutex_lock(&p->lock);
	sent = t->state == TARGET_ACTIVE ? p->written : p->readers[t->index].sent;
	pthread_mutex_unlock(&p->lock);
	return sent;
}

struct push *push_start(struct targets *targets, const struct kubo_request *request,
			uint64_t expected_bytes)
{
	struct push *p = xmalloc(sizeof(*p));

	*p = (struct push){ .targets = targets,
			    .request = *request,
			    .started_at = targets_now_us(),
			    .size = expected_bytes ? smaller(expected_bytes + RING_BYTES_MIN,
							     RING_BYTES_MAX)
						   : RING_BYTES_MAX };
	p->ring = xmalloc(p->size);
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->changed, NULL);
	targets_start(targets, import, p);
	return p;
}

void push_free(struct push *p)
{
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < TARGETS_MAX; i++)
		p->readers[i].is_stopped = true;
	pthread_cond_broadcast(&p->changed);
	pthread_mutex_unlock(&p->lock);
	targets_close(p->targets);
	pthread_cond_destroy(&p->changed);
	pthread_mutex_destroy(&p->lock);
	xfree(p->ring);
	xfree(p);
}
