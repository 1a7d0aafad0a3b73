#include "tracing/exporter.h"

#include <curl/curl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "base/wakeup.h"
#include "http_client/transport.h"
#include "tracing/otlp_encode.h"

#define REPLY_MAX        (64 << 10) /* bytes that are kept of a reply */
#define FLUSH_US         (2 * US_PER_S)
#define WARN_INTERVAL_US US_PER_MIN

struct exporter {
	const struct trace_config *config;
	struct metrics *metrics;
	struct clock clock;
	struct rand rand;
	CURL *curl;
	struct buf reply;
	char curl_error[CURL_ERROR_SIZE];
	struct curl_slist *headers;
	pthread_t thread;
	struct wakeup wakeup;
	_Atomic int64_t stop_by_us; /* monotonic deadline for the final flush; 0 while running */
	int64_t next_warning_us;
	size_t capacity, batch_size;
	/* Producers append behind the queued spans, so the thread reads those without the lock. */
	struct span_data *ring;
	pthread_mutex_t lock; /* protects head and queued */
	size_t head, queued;
};

static bool flush_expired(struct exporter *e)
{
	int64_t deadline_us = atomic_load(&e->stop_by_us);

	return deadline_us != 0 && clock_mono_us(&e->clock) >= deadline_us;
}

static int abort_if_expired(void *ctx, curl_off_t down_total UNUSED, curl_off_t down UNUSED,
			    curl_off_t up_total UNUSED, curl_off_t up UNUSED)
{
	return flush_expired(ctx);
}

static size_t keep_reply(char *bytes, size_t size, size_t n, void *ctx)
{
	struct buf *reply = ctx;
	const size_t room = REPLY_MAX - reply->len;

	buf_add(reply, bytes, size * n < room ? size * n : room);
	return size * n;
}

static bool is_stopping(struct exporter *e)
{
	return atomic_load(&e->stop_by_us) != 0;
}

/* OTLP retries what retry.h calls transient, and also a collector that cannot be reached. */
static int64_t retry_wait_us(struct exporter *e, struct http_attempt last, unsigned made,
			     int64_t left_us)
{
	static const struct http_retry_policy policy = { .backoff_us = { 500 * US_PER_MS,
									 5 * US_PER_S, 2 },
							 .attempts = UINT_MAX,
							 .retry_after_max_us = INT64_MAX };

	if (last.code == CURLE_COULDNT_CONNECT || last.code == CURLE_COULDNT_RESOLVE_HOST)
		last.code = CURLE_SEND_ERROR;
	return http_retry_next_us(&policy, last, made, left_us, rand_u64(&e->rand));
}

/* The last attempt may have had only a few milliseconds, so an answer before it says more than its timeout. */
static struct http_attempt clearer_result(struct http_attempt previous, struct http_attempt last)
{
	const bool was_answered = previous.code == CURLE_OK && previous.status != 0;

	return was_answered && last.code == CURLE_OPERATION_TIMEDOUT ? previous : last;
}

/* A stop cuts a wait short, and the attempt that follows is the last. */
static struct http_attempt perform_with_retries(struct exporter *e)
{
	const int64_t deadline_us = clock_mono_us(&e->clock) + e->config->timeout_ms * US_PER_MS;
	struct http_attempt previous = { 0 };

	for (unsigned made = 1;; made++) {
		const long left_ms = (long)((deadline_us - clock_mono_us(&e->clock)) / US_PER_MS);
		struct http_attempt attempt;
		int64_t now_us, wait_us;

		e->reply.len = 0;
		curl_easy_setopt(e->curl, CURLOPT_TIMEOUT_MS, left_ms > 0 ? left_ms : 1L);
		attempt = transport_perform(e->curl);
		now_us = clock_mono_us(&e->clock);
		wait_us = retry_wait_us(e, attempt, made, deadline_us - now_us);
		if (wait_us == HTTP_RETRY_NEVER || is_stopping(e))
			return clearer_result(previous, attempt);
		previous = attempt;
		while (!is_stopping(e) && clock_mono_us(&e->clock) < now_us + wait_us)
			wakeup_wait(&e->wakeup, now_us + wait_us);
	}
}

static bool post(struct exporter *e, struct slice body, struct err *err)
{
	struct http_attempt last;

	curl_easy_setopt(e->curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.len);
	curl_easy_setopt(e->curl, CURLOPT_POSTFIELDS, body.ptr);
	last = perform_with_retries(e);
	if (last.code != CURLE_OK)
		return err_set(err, ERR_UNAVAILABLE, "%s",
			       *e->curl_error ? e->curl_error : curl_easy_strerror(last.code));
	return last.status / 100 == 2 ||
	       err_set(err, ERR_UNAVAILABLE, "the collector returned HTTP %ld", last.status);
}

static bool may_warn(struct exporter *e)
{
	if (clock_mono_us(&e->clock) < e->next_warning_us)
		return false;
	e->next_warning_us = clock_mono_us(&e->clock) + WARN_INTERVAL_US;
	return true;
}

static void export_spans(struct exporter *e, struct slice body, size_t n, struct arena *mem)
{
	struct otlp_outcome outcome = { .rejected = n };
	struct err err;

	if (post(e, body, &err)) {
		outcome = otlp_read_reply(buf_slice(&e->reply), n, mem);
		if ((outcome.rejected > 0 || *outcome.message) && may_warn(e))
			log_warn("the OTLP collector rejected %zu of %zu spans: %s",
				 outcome.rejected, n,
				 *outcome.message ? outcome.message : "it gave no reason");
	} else if (may_warn(e)) {
		log_err(LOG_WARN, &err, "dropping spans because the OTLP export failed");
	}
	metrics_add(e->metrics, METRIC_TRACE_SPANS, SPANS_EXPORTED, 0, n - outcome.rejected);
	metrics_add(e->metrics, METRIC_TRACE_SPANS, SPANS_EXPORT_FAILED, 0, outcome.rejected);
}

/* Removes up to `max` spans from the queue and exports them.  Returns how many it removed. */
static size_t export_batch(struct exporter *e, size_t max)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t n = max < e->batch_size ? max : e->batch_size;
	struct slice body;

	if (n > e->capacity - e->head) /* only this thread changes head */
		n = e->capacity - e->head;
	body = otlp_encode(&e->config->resource, &e->ring[e->head], n, mem);
	pthread_mutex_lock(&e->lock);
	e->head = (e->head + n) % e->capacity;
	e->queued -= n;
	pthread_mutex_unlock(&e->lock);

	export_spans(e, body, n, mem);
	return n;
}

static size_t queue_length(struct exporter *e)
{
	size_t queued;

	pthread_mutex_lock(&e->lock);
	queued = e->queued;
	pthread_mutex_unlock(&e->lock);
	return queued;
}

static void *run(void *ctx)
{
	struct exporter *e = ctx;
	bool stopping = false;

	while (!stopping) {
		size_t queued;

		/* The wait before a retry may have taken the knock for either of these. */
		if (!is_stopping(e) && queue_length(e) < e->batch_size)
			wakeup_wait(&e->wakeup,
				    clock_mono_us(&e->clock) + e->config->delay_ms * US_PER_MS);
		stopping = is_stopping(e);
		queued = queue_length(e);
		while (queued > 0 && !flush_expired(e))
			queued -= export_batch(e, queued);
	}
	return NULL;
}

void exporter_submit(struct exporter *e, const struct span_data *span)
{
	bool full, batch_ready;

	pthread_mutex_lock(&e->lock);
	full = e->queued == e->capacity;
	if (!full)
		e->ring[(e->head + e->queued++) % e->capacity] = *span;
	batch_ready = !full && e->queued % e->batch_size == 0;
	pthread_mutex_unlock(&e->lock);
	if (full)
		metrics_add(e->metrics, METRIC_TRACE_SPANS, SPANS_QUEUE_FULL, 0, 1);
	if (batch_ready)
		wakeup_knock(&e->wakeup);
}

static void open_connection(struct exporter *e)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct trace_config *config = e->config;

	curl_global_init(CURL_GLOBAL_DEFAULT);
	e->curl = curl_easy_init();
	if (!e->curl)
		alloc_failed(sizeof(*e));
	e->headers = curl_slist_append(NULL, "Content-Type: application/x-protobuf");
	e->headers = curl_slist_append(e->headers, "Expect:");
	for (size_t i = 0; i < config->headers.n; i++)
		e->headers = curl_slist_append(
			e->headers, arena_printf(mem, "%s: %s", config->headers.at[i].key,
						 config->headers.at[i].value));
	transport_setup(e->curl, &(struct transport_options){
					 .url = config->url,
					 .direct = true,
					 .ca_file = config->ca_file,
				 });
	curl_easy_setopt(e->curl, CURLOPT_HTTPHEADER, e->headers);
	curl_easy_setopt(e->curl, CURLOPT_SSLCERT, config->cert_file);
	curl_easy_setopt(e->curl, CURLOPT_SSLKEY, config->key_file);
	curl_easy_setopt(e->curl, CURLOPT_ERRORBUFFER, e->curl_error);
	curl_easy_setopt(e->curl, CURLOPT_WRITEFUNCTION, keep_reply);
	curl_easy_setopt(e->curl, CURLOPT_WRITEDATA, &e->reply);
	curl_easy_setopt(e->curl, CURLOPT_XFERINFOFUNCTION, abort_if_expired);
	curl_easy_setopt(e->curl, CURLOPT_XFERINFODATA, e);
	curl_easy_setopt(e->curl, CURLOPT_NOPROGRESS, 0L);
}

static void release(struct exporter *e)
{
	curl_easy_cleanup(e->curl);
	curl_slist_free_all(e->headers);
	curl_global_cleanup();
	wakeup_deinit(&e->wakeup);
	pthread_mutex_destroy(&e->lock);
	buf_free(&e->reply);
	xfree(e->ring);
	xfree(e);
}

bool exporter_start(const struct trace_config *config, struct metrics *metrics,
		    struct exporter **out, struct err *err)
{
	struct exporter *e = xcalloc(1, sizeof(*e));
	int rc;

	e->config = config;
	e->metrics = metrics;
	e->capacity = (size_t)config->queue_size;
	e->batch_size = (size_t)(config->queue_size < config->batch_size ? config->queue_size
									 : config->batch_size);
	e->ring = xcalloc(e->capacity, sizeof(*e->ring));
	clock_init_system(&e->clock);
	rand_init_system(&e->rand);
	wakeup_init(&e->wakeup);
	pthread_mutex_init(&e->lock, NULL);
	open_connection(e);
	rc = pthread_create(&e->thread, NULL, run, e);
	if (rc != 0) {
		release(e);
		return err_set(err, ERR_INTERNAL, "cannot start the trace exporter: %s",
			       strerror(rc));
	}
	pthread_setname_np(e->thread, "trace-export");
	*out = e;
	return true;
}

void exporter_stop(struct exporter *e)
{
	if (!e)
		return;
	atomic_store(&e->stop_by_us, clock_mono_us(&e->clock) + FLUSH_US);
	wakeup_knock(&e->wakeup);
	pthread_join(e->thread, NULL);
	release(e);
}
