/*
 * tracer.h -- creates spans and carries their context between the parts of a process.
 *
 * Within a thread, the context is the current span (span_enter()).  Store calls become its
 * children, and log lines carry its IDs.  Between threads, the context follows the CID: the API
 * binds a CID to its span before it changes the CID's requests, and the planner, the reconciler and
 * the Kubo client look the binding up.  Bindings are in a fixed-size table in memory, so a
 * collision, a newer request for the CID or a restart ends a trace early.
 *
 * Tracing is off when the tracer is NULL.  A zeroed span is inactive, and every function that takes
 * a span accepts an inactive one.  An unsampled span is active and propagates, but is not exported.
 * The tracer is thread-safe; a span belongs to one thread at a time.
 */
#pragma once

#include "base/log.h"
#include "base/metrics.h"
#include "tracing/span_data.h"
#include "tracing/trace_config.h"

struct tracer;

/* Sets *out to NULL if `config` turns tracing off.  `metrics` and the strings in `config` must
 * outlive the tracer. */
bool tracer_start(const struct trace_config *config, struct metrics *metrics, struct tracer **out,
		  struct err *err) MUST_CHECK;

/* Flushes the finished spans and frees the tracer.  Accepts NULL. */
void tracer_stop(struct tracer *tracer);

struct span_ref {              /* enough of a span to start its children, even after it has ended */
	struct tracer *tracer; /* NULL: no span */
	struct trace_context context;
};

struct span {
	struct tracer *tracer; /* NULL: inactive */
	int64_t started_mono_us;
	struct span_data data;
};

/* Starts the span of an incoming request, and asks the sampler.  `remote` may be NULL. */
void span_start_server(struct span *span, struct tracer *tracer,
		       const struct trace_context *remote);

/* Starts a child, or makes `span` inactive if `parent` is no span. */
void span_start(struct span *span, struct span_ref parent, enum span_kind kind);

/* Moves the start back so that the span has lasted at least `duration_us` by now. */
void span_backdate(struct span *span, int64_t duration_us);

/* Moves the start back to a wall time.  A later time changes nothing. */
void span_backdate_to(struct span *span, int64_t start_us);

/* Keys must be string literals.  Bytes other than printable ASCII are replaced by '?'. */
void span_set_text(struct span *span, const char *key, struct slice text);
void span_set_number(struct span *span, const char *key, int64_t number);
void span_set_error(struct span *span, const char *message);

/* Names the span, queues it for export if it is sampled, and makes it inactive. */
void span_end(struct span *span, const char *name_format, ...) PRINTF(2, 3);

static inline struct span_ref span_ref_of(const struct span *span)
{
	if (!span || !span->tracer)
		return (struct span_ref){ 0 };
	return (struct span_ref){ span->tracer, span->data.context };
}

/* ---- the current span of a thread ---- */

struct span_scope {
	bool entered;
	struct span_ref previous;
	struct log_field trace_id, span_id;
};

/* Makes `span` current until span_leave().  Scopes nest with each other and with LOG_FIELD().
 * `span` may be NULL. */
struct span_scope span_enter(const struct span *span);
void span_leave(struct span_scope *scope);

/* Makes `span` current until the end of the block. */
#define SPAN_SCOPE(span)                                                             \
	__attribute__((cleanup(span_leave), unused)) struct span_scope span_scope_ = \
		span_enter(span)

/* The same for a callback that runs while another thread may end the span. */
struct span_scope span_enter_ref(struct span_ref span);
#define SPAN_REF_SCOPE(span)                                                         \
	__attribute__((cleanup(span_leave), unused)) struct span_scope span_scope_ = \
		span_enter_ref(span)

/* The span of the innermost scope on this thread, or no span. */
struct span_ref span_current(void);

/* ---- the span that a CID belongs to; CIDs are in binary form ---- */

/* Binds the CID to the current span, if there is one, for up to an hour.  An unsampled span never
 * replaces a sampled one. */
void span_bind_cid(struct slice cid);

/* The span that the CID is bound to, or no span.  `tracer` may be NULL. */
struct span_ref span_of_cid(struct tracer *tracer, struct slice cid);

/* Removes the binding, unless a newer request has replaced it. */
void span_unbind_cid(struct span_ref span, struct slice cid);
