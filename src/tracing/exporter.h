/*
 * exporter.h -- sends finished spans to an OTLP/HTTP collector from a background thread.
 *
 * An export is retried until its timeout.  The queue is bounded, so a slow or dead collector costs
 * spans and never delays the threads that produce them.  trace_spans_total counts every span.
 */
#pragma once

#include "base/metrics.h"
#include "tracing/span_data.h"
#include "tracing/trace_config.h"

struct exporter;

/* `config` and `metrics` must outlive the exporter. */
bool exporter_start(const struct trace_config *config, struct metrics *metrics,
		    struct exporter **out, struct err *err) MUST_CHECK;

/* Tries for about two seconds to export the queued spans, then frees the exporter.  Accepts NULL. */
void exporter_stop(struct exporter *exporter);

/* Queues a copy of the span, or drops it if the queue is full.  Thread-safe. */
void exporter_submit(struct exporter *exporter, const struct span_data *span);
