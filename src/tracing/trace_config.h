/*
 * trace_config.h -- tracing settings from the standard OTEL_* environment variables.
 *
 * docs/reference/monitoring.md lists the supported variables.  Pure.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "tracing/traceparent.h"

struct trace_pair {
	const char *key, *value;
};

struct trace_pairs {
	struct trace_pair *at;
	size_t n;
};

struct trace_sampler {
	bool parent_based; /* follow the caller's decision if there is one */
	double ratio;      /* share of the other traces to sample, 0 to 1 */
};

struct trace_config {
	const char *url;                  /* to POST spans to; NULL: tracing is off */
	const char *ca_file;              /* NULL: the system's certificates */
	const char *cert_file, *key_file; /* of the client; NULL: none */
	struct trace_pairs headers;
	struct trace_pairs resource; /* includes service.name */
	struct trace_sampler sampler;
	long timeout_ms; /* of one export, including its retries */
	long delay_ms;   /* longest time that a span waits for an export to start */
	long queue_size; /* spans */
	long batch_size; /* spans of one export */
};

/* Reads `env`, an array like environ.  The result points into `env` and `mem`.  Fails with
 * ERR_INVALID and the name of the variable. */
bool trace_config_read(const char *const *env, struct arena *mem, struct trace_config *out,
		       struct err *err) MUST_CHECK;

/* Adds service.instance.id, as the version 4 UUID made from `random`, unless it is set. */
void trace_config_name_instance(struct trace_config *config, const uint8_t random[16],
				struct arena *mem);

/* The names of the OTEL_* variables in `env` that concern traces and have no effect, separated by
 * commas; "" if there are none. */
const char *trace_config_unsupported(const char *const *env, struct arena *mem);

/* Decides whether to record a trace.  `parent` is NULL for a trace that starts here. */
bool trace_sampler_accepts(const struct trace_sampler *sampler,
			   const uint8_t trace_id[TRACE_ID_BYTES],
			   const struct trace_context *parent);
