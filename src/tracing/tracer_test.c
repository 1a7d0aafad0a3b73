#include "tracing/tracer.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define THREADS          4
#define SPANS_PER_THREAD 2000

/* libcurl refuses the scheme, so every export fails without touching the network. */
static struct tracer *start(struct metrics *metrics)
{
	const struct trace_config config = { .url = "unsupported://",
					     .sampler = { .parent_based = true, .ratio = 1 },
					     .timeout_ms = 1000,
					     .delay_ms = 1,
					     .queue_size = 7,
					     .batch_size = 512 };
	struct tracer *tracer = NULL;
	struct err err;

	assert_true(tracer_start(&config, metrics, &tracer, &err));
	return tracer;
}

static struct span_ref bind_cid(struct tracer *tracer, struct slice cid, bool sampled)
{
	const struct trace_context remote = { .trace_id = { 1 },
					      .span_id = { 1 },
					      .sampled = sampled };
	struct span span;

	span_start_server(&span, tracer, &remote);

	SPAN_SCOPE(&span);

	span_bind_cid(cid);
	return span_current();
}

static void newest_request_owns_the_cid(void **state UNUSED)
{
	CLEANUP(metrics_free) struct metrics *metrics = metrics_new();
	struct tracer *tracer = start(metrics);
	const struct slice cid = SLICE_LIT("cid");
	struct span_ref older = bind_cid(tracer, cid, true), newer = bind_cid(tracer, cid, true),
			found;

	assert_null(span_current().tracer);
	assert_null(span_of_cid(tracer, SLICE_LIT("other")).tracer);
	span_unbind_cid(older, cid);
	found = span_of_cid(tracer, cid);
	assert_memory_equal(&found.context, &newer.context, sizeof(found.context));
	span_unbind_cid(newer, cid);
	assert_null(span_of_cid(tracer, cid).tracer);
	tracer_stop(tracer);
}

static void unsampled_requests_do_not_evict_a_sampled_one(void **state UNUSED)
{
	CLEANUP(metrics_free) struct metrics *metrics = metrics_new();
	struct tracer *tracer = start(metrics);

	bind_cid(tracer, SLICE_LIT("sampled"), true);
	bind_cid(tracer, SLICE_LIT("sampled"), false);
	for (uint32_t i = 0; i < 100000; i++)
		bind_cid(tracer, SLICE_OF(&i, sizeof(i)), false);
	assert_true(span_of_cid(tracer, SLICE_LIT("sampled")).context.sampled);
	tracer_stop(tracer);
}

static void *produce(void *tracer)
{
	for (int i = 0; i < SPANS_PER_THREAD; i++) {
		struct span span;

		span_start_server(&span, tracer, NULL);
		span_end(&span, "span");
	}
	return NULL;
}

static void every_dropped_span_is_counted(void **state UNUSED)
{
	CLEANUP(metrics_free) struct metrics *metrics = metrics_new();
	struct tracer *tracer = start(metrics);
	pthread_t threads[THREADS];

	for (int i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, produce, tracer), 0);
	for (int i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	tracer_stop(tracer);
	assert_int_equal(metrics_value(metrics, METRIC_TRACE_SPANS, SPANS_QUEUE_FULL, 0) +
				 metrics_value(metrics, METRIC_TRACE_SPANS, SPANS_EXPORT_FAILED, 0),
			 THREADS * SPANS_PER_THREAD);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(newest_request_owns_the_cid),
		cmocka_unit_test(unsampled_requests_do_not_evict_a_sampled_one),
		cmocka_unit_test(every_dropped_span_is_counted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
