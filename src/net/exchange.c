#include "net/exchange.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/log.h"
#include "net/loop.h"

struct exchange *exchange_new(struct pool *pool, struct mailbox *box)
{
	struct arena *mem = arena_new();
	struct exchange *x = arena_new_of(mem, struct exchange);

	x->req.mem = mem;
	x->pool = pool;
	x->lane = &pool->lanes[LANE_USUAL];
	x->box = box;
	x->waker = (struct http_token){ x, TOKEN_WAIT };
	atomic_init(&x->refs, 1);
	pthread_mutex_init(&x->lock, NULL);
	atomic_fetch_add_explicit(&pool->live, 1, memory_order_relaxed);
	return x;
}

static void unref(struct exchange *x)
{
	struct pool *pool = x->pool;

	if (atomic_fetch_sub_explicit(&x->refs, 1, memory_order_acq_rel) > 1)
		return;
	pthread_mutex_destroy(&x->lock);
	receipt_unref(x->receipt);
	http_response_clear(&x->res);
	if (x->instead)
		http_response_clear(x->instead);
	xfree(x->instead);
	buf_free(&x->out);
	buf_free(&x->piece);
	buf_free(&x->chunk);
	buf_free(&x->in);
	if (x->buffered > 0)
		atomic_fetch_sub_explicit(&pool->buffered, x->buffered, memory_order_relaxed);
	arena_free(x->req.mem);
	atomic_fetch_sub_explicit(&pool->live, 1, memory_order_release);
}

/* ---- moves; all under x->lock --------------------------------------------------------- */

static void claim(struct exchange *x, enum job job)
{
	assert(!x->busy && !x->done);
	x->busy = true;
	x->job = job;
	x->next = NULL;
}

static void start(struct exchange *x, enum job job)
{
	claim(x, job);
	pool_push(x->pool, x);
}

static void post(struct exchange *x)
{
	if (x->posted)
		return;
	x->posted = true;
	mailbox_post(x->box, &x->mail);
}

/* Decides what comes next; called whenever something has changed. */
static void settle(struct exchange *x)
{
	if (x->busy || x->done)
		return;
	if (x->ready) {
		if (x->idle && x->woken && !x->gone) {
			x->idle = x->woken = false;
			start(x, x->stream ? JOB_NEXT : JOB_CHUNK);
		}
		return;
	}
	if (x->instead) {
		x->waiting = false;
		x->ready = true;
	} else if (x->waiting) {
		if (x->woken || x->time_up || x->left)
			start(x, JOB_RESUME);
		else
			post(x); /* the loop sets the timer */
		return;
	} else if (x->holds == 0) {
		x->ready = true;
	}
	if (x->ready)
		post(x);
}

void exchange_claim(struct exchange *x, enum job job)
{
	pthread_mutex_lock(&x->lock);
	claim(x, job);
	pthread_mutex_unlock(&x->lock);
}

void exchange_time_up(struct exchange *x)
{
	pthread_mutex_lock(&x->lock);
	if (x->waiting || x->idle) {
		x->time_up = x->waiting;
		x->woken = x->woken || x->idle;
		settle(x);
	}
	pthread_mutex_unlock(&x->lock);
}

void exchange_left(struct exchange *x)
{
	pthread_mutex_lock(&x->lock);
	x->left = true;
	settle(x);
	pthread_mutex_unlock(&x->lock);
}

bool exchange_drop(struct exchange *x)
{
	bool close;

	pthread_mutex_lock(&x->lock);
	x->gone = x->left = true;
	if (!x->busy && x->waiting)
		settle(x);
	if (x->busy || x->posted) {
		pthread_mutex_unlock(&x->lock);
		return false;
	}
	close = (x->stream || x->consume) && !x->closed;
	if (close)
		start(x, JOB_CLOSE);
	x->done = true;
	pthread_mutex_unlock(&x->lock);
	if (!close)
		unref(x);
	return true;
}

static void unlink_locked(struct exchange *x)
{
	*(x->prev ? &x->prev->next : &x->lane->first) = x->next;
	*(x->next ? &x->next->prev : &x->lane->last) = x->prev;
	x->prev = x->next = NULL;
	x->in_queue = false;
	atomic_fetch_sub_explicit(&x->lane->queued, 1, memory_order_relaxed);
}

bool exchange_cancel(struct exchange *x)
{
	struct pool *pool = x->pool;
	bool found = false;

	pthread_mutex_lock(&x->lock);
	if (x->busy && x->job == JOB_HANDLER) {
		pthread_mutex_lock(&pool->lock);
		found = x->in_queue;
		if (found)
			unlink_locked(x);
		pthread_mutex_unlock(&pool->lock);
	}
	if (found)
		x->busy = false;
	pthread_mutex_unlock(&x->lock);
	return found;
}

void exchange_poke(struct exchange *x)
{
	pthread_mutex_lock(&x->lock);
	if (!x->busy)
		post(x);
	pthread_mutex_unlock(&x->lock);
}

/* ---- on a worker ---------------------------------------------------------------------- */

static void run_resume(struct exchange *x)
{
	enum http_wake why;

	pthread_mutex_lock(&x->lock);
	why = x->left ? HTTP_GONE : x->woken ? HTTP_WOKEN : HTTP_TIME_UP;
	x->waiting = x->woken = x->time_up = false;
	x->last_wait = why == HTTP_GONE;
	pthread_mutex_unlock(&x->lock);
	x->resume(x->resume_arg, &x->req, &x->res, why);
}

static void close_stream(struct exchange *x)
{
	if (x->stream ? x->stream->close != NULL : x->consume->close != NULL)
		(x->stream ? x->stream->close : x->consume->close)(x->stream_arg);
}

/* Drops a piece that breaks the announced length, so that the reply cannot look whole. */
static bool keeps_length(struct exchange *x, bool end, struct err *err)
{
	x->made += x->piece.len;
	if (!x->sized || (end ? x->made == x->length : x->made <= x->length))
		return true;
	x->piece.len = 0;
	return err_set(err, ERR_CORRUPT, "the body has %llu bytes, but %llu were announced",
		       (unsigned long long)x->made, (unsigned long long)x->length);
}

static void run_piece(struct exchange *x, enum job job)
{
	enum http_next then = HTTP_NEXT_NOW;
	struct err err = { 0 };
	bool end, ok;

	if (job == JOB_NEXT) {
		ok = x->stream->next(x->stream_arg, &x->piece, &then, &err);
		end = then == HTTP_NEXT_END;
		ok = ok && keeps_length(x, end, &err);
	} else if (x->consume->pauses && x->consume->pauses(x->stream_arg)) {
		then = HTTP_NEXT_LATER;
		ok = true;
		end = false;
	} else {
		ok = x->consume->chunk(x->stream_arg, buf_slice(&x->chunk), x->chunk_last,
				       &x->piece, &err);
		x->res.ends_early &= !x->chunk_last; /* then nothing is left unread */
		end = x->chunk_last || x->res.ends_early;
		buf_free(&x->chunk);
	}
	if (!ok)
		log_err(LOG_WARN, &err, "response stream");
	if (!ok || end)
		close_stream(x);
	pthread_mutex_lock(&x->lock);
	x->end = end;
	x->failed = !ok;
	x->closed = !ok || end;
	x->idle = then == HTTP_NEXT_LATER;
	if (x->out.len == 0) {
		struct buf spare = x->out;

		x->out = x->piece;
		x->piece = spare;
	} else {
		buf_add_slice(&x->out, buf_slice(&x->piece));
		buf_free(&x->piece);
	}
	pthread_mutex_unlock(&x->lock);
}

static void run(struct exchange *x, const struct http_app *app)
{
	enum job job = x->job;

	switch (job) {
	case JOB_HANDLER:
		app->handler(app->ctx, &x->req, &x->res);
		break;
	case JOB_RESUME:
		run_resume(x);
		break;
	case JOB_NEXT:
	case JOB_CHUNK:
		run_piece(x, job);
		break;
	case JOB_CLOSE:
		close_stream(x);
		/* Whoever queued this may still be inside the lock. */
		pthread_mutex_lock(&x->lock);
		pthread_mutex_unlock(&x->lock);
		unref(x);
		return;
	}
	pthread_mutex_lock(&x->lock);
	x->busy = false;
	settle(x);
	if (!x->busy && (job == JOB_NEXT || job == JOB_CHUNK || x->gone))
		post(x);
	pthread_mutex_unlock(&x->lock);
}

void exchange_run(struct exchange *x)
{
	run(x, x->pool->app);
}

/* ---- the pool ------------------------------------------------------------------------- */

static void count_at_work(struct pool *pool, int more)
{
	if (pool->at_work)
		atomic_fetch_add_explicit(pool->at_work, (unsigned)more, memory_order_relaxed);
}

static void *work(void *arg)
{
	struct worker *self = arg;
	struct lane *lane = self->lane;
	struct pool *pool = lane->pool;

	pthread_setname_np(pthread_self(), "handler");
	pthread_mutex_lock(&pool->lock);
	for (;;) {
		struct exchange *x = lane->first;

		if (x) {
			unlink_locked(x);
			if (lane == &pool->lanes[LANE_AT_ONCE])
				x->lane = &pool->lanes[LANE_USUAL]; /* from now on */
			pthread_mutex_unlock(&pool->lock);
			count_at_work(pool, 1);
			run(x, pool->app);
			count_at_work(pool, -1);
			pthread_mutex_lock(&pool->lock);
			continue;
		}
		if (pool->stop)
			break;
		self->next = lane->idle;
		lane->idle = self;
		pthread_mutex_unlock(&pool->lock);
		while (sem_wait(&self->wake) != 0) /* a signal */
			;
		pthread_mutex_lock(&pool->lock);
	}
	pthread_mutex_unlock(&pool->lock);
	return NULL;
}

static void wake_all(struct worker *workers)
{
	for (struct worker *next; workers; workers = next) {
		next = workers->next; /* it may be idle again */
		sem_post(&workers->wake);
	}
}

/* The lock is held. */
static bool add_worker(struct lane *lane)
{
	struct pool *pool = lane->pool;
	struct worker *w = &pool->workers[pool->n_workers];

	w->lane = lane;
	sem_init(&w->wake, 0, 0);
	if (pthread_create(&w->thread, NULL, work, w) != 0) {
		sem_destroy(&w->wake);
		return false;
	}
	pool->n_workers++;
	lane->unstarted--;
	return true;
}

void pool_start(struct pool *pool, const struct http_server_options *options)
{
	const unsigned sizes[LANES] = { [LANE_USUAL] = options->workers,
					[LANE_AT_ONCE] = 1,
					[LANE_STREAM] = options->stream_workers,
					[LANE_RELAY] = options->workers };
	unsigned total = 0;

	*pool = (struct pool){ .app = &options->app, .at_work = options->at_work };
	pthread_mutex_init(&pool->lock, NULL);
	for (unsigned i = 0; i < LANES; i++)
		total += sizes[i];
	pool->workers = xcalloc(total, sizeof(*pool->workers));
	pthread_mutex_lock(&pool->lock);
	for (unsigned i = 0; i < LANES; i++) {
		struct lane *lane = &pool->lanes[i];

		lane->pool = pool;
		lane->unstarted = sizes[i];
		do {
			bool started = add_worker(lane);

			assert(started);
		} while (i == LANE_USUAL && lane->unstarted > 0);
	}
	pthread_mutex_unlock(&pool->lock);
}

void pool_stop(struct pool *pool)
{
	pthread_mutex_lock(&pool->lock);
	pool->stop = true;
	for (unsigned i = 0; i < LANES; i++)
		wake_all(pool->lanes[i].idle);
	pthread_mutex_unlock(&pool->lock);
	for (unsigned i = 0; i < pool->n_workers; i++) {
		pthread_join(pool->workers[i].thread, NULL);
		sem_destroy(&pool->workers[i].wake);
	}
	xfree(pool->workers);
	pthread_mutex_destroy(&pool->lock);
}

static void append_locked(struct lane *lane, struct exchange *x)
{
	x->prev = lane->last;
	x->next = NULL;
	x->in_queue = true;
	*(lane->last ? &lane->last->next : &lane->first) = x;
	lane->last = x;
	atomic_fetch_add_explicit(&lane->queued, 1, memory_order_relaxed);
}

void pool_push(struct pool *pool, struct exchange *first)
{
	struct worker *woken = NULL;

	pthread_mutex_lock(&pool->lock);
	for (struct exchange *x = first, *next; x; x = next) {
		struct worker *w = x->lane->idle;

		next = x->next;
		append_locked(x->lane, x);
		if (!w && x->lane->unstarted > 0 && !pool->stop)
			(void)add_worker(x->lane); /* otherwise it waits for one that runs */
		if (!w)
			continue;
		x->lane->idle = w->next;
		w->next = woken;
		woken = w;
	}
	pthread_mutex_unlock(&pool->lock);
	wake_all(woken);
}

/* ---- what handlers and other threads call ---------------------------------------------- */

static struct exchange *of(struct http_response *res)
{
	return CONTAINER_OF(res, struct exchange, res);
}

bool http_response_unwanted(struct http_response *res)
{
	struct exchange *x = of(res);
	bool left;

	pthread_mutex_lock(&x->lock);
	left = x->left;
	pthread_mutex_unlock(&x->lock);
	return left || atomic_load(&x->loop->server->stop) != STOP_NO;
}

void http_response_keep_connection(struct http_response *res)
{
	struct exchange *x = of(res);

	pthread_mutex_lock(&x->lock);
	x->lasting = true;
	pthread_mutex_unlock(&x->lock);
}

/* From the one callback that runs: the arena is its own. */
static struct http_token *token_new(struct exchange *x, enum token_kind kind)
{
	struct http_token *token = arena_new_of(x->req.mem, struct http_token);

	atomic_fetch_add_explicit(&x->refs, 1, memory_order_relaxed);
	token->x = x;
	token->kind = kind;
	return token;
}

struct http_token *http_response_hold(struct http_response *res)
{
	struct exchange *x = of(res);

	pthread_mutex_lock(&x->lock);
	assert(x->busy);
	x->holds++;
	pthread_mutex_unlock(&x->lock);
	return token_new(x, TOKEN_HOLD);
}

struct http_token *http_response_wait(struct http_response *res, unsigned ms,
				      void (*resume)(void *arg, struct http_request *req,
						     struct http_response *res, enum http_wake why),
				      void *arg)
{
	struct exchange *x = of(res);

	pthread_mutex_lock(&x->lock);
	assert(x->busy);
	x->waiting = !x->last_wait;
	x->wait_ms = ms;
	x->n_waits++;
	x->resume = resume;
	x->resume_arg = arg;
	pthread_mutex_unlock(&x->lock);
	return token_new(x, TOKEN_WAIT);
}

struct http_token *http_response_waker(struct http_response *res)
{
	atomic_fetch_add_explicit(&of(res)->refs, 1, memory_order_relaxed);
	return &of(res)->waker;
}

void http_response_stream(struct http_response *res, const struct http_stream_ops *ops, void *arg)
{
	struct exchange *x = of(res);

	assert(!x->stream && !x->consume);
	x->lane = &x->pool->lanes[LANE_STREAM];
	x->stream = ops;
	x->stream_arg = arg;
}

void http_response_stream_length(struct http_response *res, uint64_t length)
{
	struct exchange *x = of(res);

	assert(x->stream);
	x->sized = true;
	x->length = length;
}

void http_response_consume(struct http_response *res, const struct http_consume_ops *ops, void *arg)
{
	struct exchange *x = of(res);

	assert(x->req.body_stream && !x->stream && !x->consume);
	x->consume = ops;
	x->stream_arg = arg;
}

/* Settles under the lock, then gives up the token's share. */
static void give_back(struct http_token *token)
{
	struct exchange *x = token->x;

	if (token->kind == TOKEN_HOLD) {
		assert(x->holds > 0);
		x->holds--;
	}
	settle(x);
	pthread_mutex_unlock(&x->lock);
	unref(x);
}

void http_token_release(struct http_token *token)
{
	pthread_mutex_lock(&token->x->lock);
	give_back(token);
}

void http_token_wake(struct http_token *token)
{
	pthread_mutex_lock(&token->x->lock);
	token->x->woken = true;
	give_back(token);
}

void http_token_reply(struct http_token *token, unsigned status, const char *content_type,
		      struct slice body)
{
	struct exchange *x = token->x;

	pthread_mutex_lock(&x->lock);
	if (!x->instead && !x->ready && !x->done) {
		x->instead = xcalloc(1, sizeof(*x->instead));
		x->instead->status = status;
		x->instead->content_type = content_type;
		buf_add_slice(&x->instead->body, body);
	}
	give_back(token);
}
