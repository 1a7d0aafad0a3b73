#include "tracing/tracer.h"

#include <assert.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/rand.h"
#include "tracing/exporter.h"

#define BINDING_SETS 4096
#define BINDING_WAYS 4
#define BINDING_US   US_PER_H

struct binding {
	uint32_t cid_hash;
	int64_t expires_us; /* monotonic; 0: free */
	struct trace_context context;
};

struct tracer {
	struct trace_config config;
	struct exporter *exporter;
	struct clock clock;
	struct rand rand;
	pthread_mutex_t lock; /* protects the bindings */
	struct binding bindings[BINDING_SETS][BINDING_WAYS];
};

/* Thread-local, like the log fields, so that the store interface needs no span parameter. */
static _Thread_local struct span_ref current_span;

bool tracer_start(const struct trace_config *config, struct metrics *metrics, struct tracer **out,
		  struct err *err)
{
	struct tracer *tracer;

	if (!config->url) {
		*out = NULL;
		return true;
	}
	tracer = xcalloc(1, sizeof(*tracer));
	tracer->config = *config;
	clock_init_system(&tracer->clock);
	rand_init_system(&tracer->rand);
	pthread_mutex_init(&tracer->lock, NULL);
	if (!exporter_start(&tracer->config, metrics, &tracer->exporter, err)) {
		tracer_stop(tracer);
		return false;
	}
	*out = tracer;
	return true;
}

void tracer_stop(struct tracer *tracer)
{
	if (!tracer)
		return;
	exporter_stop(tracer->exporter);
	pthread_mutex_destroy(&tracer->lock);
	xfree(tracer);
}

/* ---- spans ---- */

static void begin(struct span *span, struct tracer *tracer, const struct trace_context *parent,
		  enum span_kind kind)
{
	struct span_data *data = &span->data;

	*span = (struct span){
		.tracer = tracer,
		.started_mono_us = clock_mono_us(&tracer->clock),
		.data = { .kind = kind, .start_us = clock_wall_us(&tracer->clock) },
	};
	if (parent) {
		data->context = *parent;
		data->has_parent = true;
		memcpy(data->parent_id, parent->span_id, SPAN_ID_BYTES);
	} else {
		rand_fill(&tracer->rand, data->context.trace_id, TRACE_ID_BYTES);
	}
	rand_fill(&tracer->rand, data->context.span_id, SPAN_ID_BYTES);
}

void span_start_server(struct span *span, struct tracer *tracer, const struct trace_context *remote)
{
	struct trace_context *context = &span->data.context;

	span->tracer = NULL;
	if (!tracer)
		return;
	begin(span, tracer, remote, SPAN_SERVER);
	context->sampled =
		trace_sampler_accepts(&tracer->config.sampler, context->trace_id, remote);
}

void span_start(struct span *span, struct span_ref parent, enum span_kind kind)
{
	span->tracer = NULL;
	if (parent.tracer)
		begin(span, parent.tracer, &parent.context, kind);
}

static bool is_recording(const struct span *span)
{
	return span->tracer && span->data.context.sampled;
}

void span_backdate(struct span *span, int64_t duration_us)
{
	int64_t shift_us;

	if (!is_recording(span))
		return;
	shift_us = duration_us - (clock_mono_us(&span->tracer->clock) - span->started_mono_us);
	span_backdate_to(span, span->data.start_us - shift_us);
}

void span_backdate_to(struct span *span, int64_t start_us)
{
	if (!is_recording(span) || start_us >= span->data.start_us)
		return;
	span->started_mono_us -= span->data.start_us - start_us;
	span->data.start_us = start_us;
}

/* A collector rejects the whole batch if one string is not valid UTF-8. */
static void copy_ascii(char out[SPAN_TEXT_MAX], struct slice text)
{
	size_t n = text.len < SPAN_TEXT_MAX ? text.len : SPAN_TEXT_MAX - 1;

	for (size_t i = 0; i < n; i++)
		out[i] = (char)(text.ptr[i] >= ' ' && text.ptr[i] <= '~' ? text.ptr[i] : '?');
	out[n] = '\0';
}

static struct span_attribute *add_attribute(struct span *span, const char *key)
{
	struct span_attribute *attribute;

	assert(span->data.n_attributes < SPAN_ATTRIBUTES_MAX);
	attribute = &span->data.attributes[span->data.n_attributes++];
	attribute->key = key;
	return attribute;
}

void span_set_text(struct span *span, const char *key, struct slice text)
{
	if (is_recording(span))
		copy_ascii(add_attribute(span, key)->text, text);
}

void span_set_number(struct span *span, const char *key, int64_t number)
{
	struct span_attribute *attribute;

	if (!is_recording(span))
		return;
	attribute = add_attribute(span, key);
	attribute->is_number = true;
	attribute->number = number;
}

void span_set_error(struct span *span, const char *message)
{
	if (!is_recording(span))
		return;
	span->data.failed = true;
	copy_ascii(span->data.error, slice_str(message));
}

void span_end(struct span *span, const char *name_format, ...)
{
	struct span_data *data = &span->data;
	va_list args;

	if (is_recording(span)) {
		va_start(args, name_format);
		(void)vsnprintf(data->name, sizeof(data->name), name_format, args);
		va_end(args);
		data->end_us = data->start_us + clock_mono_us(&span->tracer->clock) -
			       span->started_mono_us;
		exporter_submit(span->tracer->exporter, data);
	}
	span->tracer = NULL;
}

/* ---- the current span ---- */

struct span_scope span_enter_ref(struct span_ref span)
{
	struct span_scope scope = { .entered = span.tracer != NULL };
	char id[2 * TRACE_ID_BYTES + 1];

	if (!scope.entered)
		return scope;
	scope.previous = current_span;
	current_span = span;
	trace_id_format(current_span.context.trace_id, TRACE_ID_BYTES, id);
	scope.trace_id = log_field_push("trace_id", "%s", id);
	trace_id_format(current_span.context.span_id, SPAN_ID_BYTES, id);
	scope.span_id = log_field_push("span_id", "%s", id);
	return scope;
}

struct span_scope span_enter(const struct span *span)
{
	return span_enter_ref(span_ref_of(span));
}

void span_leave(struct span_scope *scope)
{
	if (!scope->entered)
		return;
	log_field_pop(&scope->span_id);
	log_field_pop(&scope->trace_id);
	current_span = scope->previous;
	scope->entered = false;
}

struct span_ref span_current(void)
{
	return current_span;
}

/* ---- bindings ---- */

static struct binding *find_binding(struct tracer *tracer, uint32_t cid_hash)
{
	struct binding *set = tracer->bindings[cid_hash % BINDING_SETS];

	for (size_t i = 0; i < BINDING_WAYS; i++)
		if (set[i].expires_us != 0 && set[i].cid_hash == cid_hash)
			return &set[i];
	return NULL;
}

/* Prefers a free or expired entry, then an unsampled one, then the oldest. */
static int64_t retention_rank(const struct binding *binding, int64_t now_us)
{
	if (binding->expires_us <= now_us)
		return 0;
	return binding->expires_us + (binding->context.sampled ? BINDING_US : 0);
}

/* The CID's own entry, or else the one to evict. */
static struct binding *choose_binding(struct tracer *tracer, uint32_t cid_hash, int64_t now_us)
{
	struct binding *set = tracer->bindings[cid_hash % BINDING_SETS], *victim = set;
	struct binding *own = find_binding(tracer, cid_hash);

	if (own)
		return own;
	for (size_t i = 1; i < BINDING_WAYS; i++)
		if (retention_rank(&set[i], now_us) < retention_rank(victim, now_us))
			victim = &set[i];
	return victim;
}

void span_bind_cid(struct slice cid)
{
	struct tracer *tracer = current_span.tracer;
	struct binding *binding;
	uint32_t cid_hash;
	int64_t now_us;

	if (!tracer)
		return;
	cid_hash = slice_hash(cid);
	now_us = clock_mono_us(&tracer->clock);
	pthread_mutex_lock(&tracer->lock);
	binding = choose_binding(tracer, cid_hash, now_us);
	if (current_span.context.sampled || !binding->context.sampled ||
	    binding->expires_us <= now_us)
		*binding = (struct binding){ cid_hash, now_us + BINDING_US, current_span.context };
	pthread_mutex_unlock(&tracer->lock);
}

struct span_ref span_of_cid(struct tracer *tracer, struct slice cid)
{
	struct span_ref span = { 0 };
	const struct binding *binding;

	if (!tracer)
		return span;
	pthread_mutex_lock(&tracer->lock);
	binding = find_binding(tracer, slice_hash(cid));
	if (binding && binding->expires_us > clock_mono_us(&tracer->clock))
		span = (struct span_ref){ tracer, binding->context };
	pthread_mutex_unlock(&tracer->lock);
	return span;
}

void span_unbind_cid(struct span_ref span, struct slice cid)
{
	struct binding *binding;

	if (!span.tracer)
		return;
	pthread_mutex_lock(&span.tracer->lock);
	binding = find_binding(span.tracer, slice_hash(cid));
	if (binding && memcmp(binding->context.span_id, span.context.span_id, SPAN_ID_BYTES) == 0)
		binding->expires_us = 0;
	pthread_mutex_unlock(&span.tracer->lock);
}
