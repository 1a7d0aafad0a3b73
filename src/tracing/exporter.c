#include "tracing/exporter.h"

#include <curl/curl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/wakeup.h"
#include "http_client/transport.h"
#include "tracing/otlp_encode.h"

#define BATCH_MAX        512
#define FLUSH_US         (2 * US_PER_S)
#define WARN_INTERVAL_US US_PER_MIN

struct exporter {
	const struct trace_config *config;
	struct metrics *metrics;
	struct clock clock;
	CURL *curl;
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

static size_t discard_body(char *bytes UNUSED, size_t size, size_t n, void *ctx UNUSED)
{
	return size * n;
}

static bool post(struct exporter *e, struct slice body, struct err *err)
{
	long status = 0;
	CURLcode code;

	curl_easy_setopt(e->curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.len);
	curl_easy_setopt(e->curl, CURLOPT_POSTFIELDS, body.ptr);
	code = curl_easy_perform(e->curl);
	if (code != CURLE_OK)
		return err_set(err, ERR_UNAVAILABLE, "%s", curl_easy_strerror(code));
	curl_easy_getinfo(e->curl, CURLINFO_RESPONSE_CODE, &status);
	return status / 100 == 2 ||
	       err_set(err, ERR_UNAVAILABLE, "the collector returned HTTP %ld", status);
}

/* Removes up to `max` spans from the queue and exports them.  Returns how many it removed. */
static size_t export_batch(struct exporter *e, size_t max)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	size_t n = max < e->batch_size ? max : e->batch_size;
	struct slice body;
	struct err err;
	bool ok;

	if (n > e->capacity - e->head) /* only this thread changes head */
		n = e->capacity - e->head;
	body = otlp_encode(&e->config->resource, &e->ring[e->head], n, mem);
	pthread_mutex_lock(&e->lock);
	e->head = (e->head + n) % e->capacity;
	e->queued -= n;
	pthread_mutex_unlock(&e->lock);

	ok = post(e, body, &err);
	metrics_add(e->metrics, METRIC_TRACE_SPANS, ok ? SPANS_EXPORTED : SPANS_EXPORT_FAILED, 0,
		    n);
	if (!ok && clock_mono_us(&e->clock) >= e->next_warning_us) {
		log_err(LOG_WARN, &err, "dropping spans because the OTLP export failed");
		e->next_warning_us = clock_mono_us(&e->clock) + WARN_INTERVAL_US;
	}
	return n;
}

static void *run(void *ctx)
{
	struct exporter *e = ctx;
	bool stopping = false;

	while (!stopping) {
		size_t queued;

		wakeup_wait(&e->wakeup, clock_mono_us(&e->clock) + e->config->delay_ms * US_PER_MS);
		stopping = atomic_load(&e->stop_by_us) != 0;
		pthread_mutex_lock(&e->lock);
		queued = e->queued;
		pthread_mutex_unlock(&e->lock);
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
					 .timeout_us = config->timeout_ms * US_PER_MS,
				 });
	curl_easy_setopt(e->curl, CURLOPT_HTTPHEADER, e->headers);
	curl_easy_setopt(e->curl, CURLOPT_WRITEFUNCTION, discard_body);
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
	e->batch_size = e->capacity < BATCH_MAX ? e->capacity : BATCH_MAX;
	e->ring = xcalloc(e->capacity, sizeof(*e->ring));
	clock_init_system(&e->clock);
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
