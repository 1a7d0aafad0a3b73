/* tracing_env.h -- starts tracing as the OTEL_* variables say. */
#pragma once

#include "tracing/tracer.h"

/* *out is NULL if tracing is off.  `mem` and `metrics` outlive the tracer. */
bool tracing_from_env(struct arena *mem, struct metrics *metrics, struct tracer **out,
		      struct err *err) MUST_CHECK;
