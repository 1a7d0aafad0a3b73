/* otlp_encode.h -- encodes an OTLP ExportTraceServiceRequest in protobuf, and reads the reply.  Pure. */
#pragma once

#include "tracing/span_data.h"
#include "tracing/trace_config.h"

/* The result is allocated in `mem`. */
struct slice otlp_encode(const struct trace_pairs *resource, const struct span_data *spans,
			 size_t n, struct arena *mem);

struct otlp_outcome {
	size_t rejected;     /* spans */
	const char *message; /* the collector's reason or warning; "" if there is none */
};

/* Reads the body of a successful reply to `sent` spans.  An unreadable one rejects nothing. */
struct otlp_outcome otlp_read_reply(struct slice body, size_t sent, struct arena *mem);
