#include "tracing/traceparent.h"

#include <string.h>

#include "base/hex.h"

/* Offsets of the fields; a dash precedes each. */
#define TRACE_ID_AT 3
#define SPAN_ID_AT  36
#define FLAGS_AT    53

#define VERSION_INVALID 0xff
#define FLAG_SAMPLED    0x01

static bool read_hex(const uint8_t *text, uint8_t *out, size_t n)
{
	return hex_parse_lower(SLICE_OF(text, 2 * n), out, n);
}

static bool read_id(const uint8_t *text, uint8_t *out, size_t n)
{
	static const uint8_t zero[TRACE_ID_BYTES];

	return read_hex(text, out, n) && memcmp(out, zero, n) != 0;
}

bool traceparent_parse(struct slice text, struct trace_context *out)
{
	const uint8_t *p = text.ptr;
	struct trace_context context;
	uint8_t version, flags;

	if (text.len < TRACEPARENT_LEN || !read_hex(p, &version, 1) || version == VERSION_INVALID)
		return false;
	if (text.len > TRACEPARENT_LEN && (version == 0 || p[TRACEPARENT_LEN] != '-'))
		return false;
	if (p[TRACE_ID_AT - 1] != '-' || p[SPAN_ID_AT - 1] != '-' || p[FLAGS_AT - 1] != '-')
		return false;
	if (!read_id(p + TRACE_ID_AT, context.trace_id, TRACE_ID_BYTES) ||
	    !read_id(p + SPAN_ID_AT, context.span_id, SPAN_ID_BYTES) ||
	    !read_hex(p + FLAGS_AT, &flags, 1))
		return false;
	context.sampled = flags & FLAG_SAMPLED;
	*out = context;
	return true;
}

void trace_id_format(const uint8_t *id, size_t n, char *out)
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < n; i++) {
		out[2 * i] = digits[id[i] >> 4];
		out[2 * i + 1] = digits[id[i] & 0xf];
	}
	out[2 * n] = '\0';
}

void traceparent_format(const struct trace_context *context, char out[TRACEPARENT_LEN + 1])
{
	const uint8_t version = 0, flags = context->sampled ? FLAG_SAMPLED : 0;

	trace_id_format(&version, 1, out);
	trace_id_format(context->trace_id, TRACE_ID_BYTES, out + TRACE_ID_AT);
	trace_id_format(context->span_id, SPAN_ID_BYTES, out + SPAN_ID_AT);
	trace_id_format(&flags, 1, out + FLAGS_AT);
	out[TRACE_ID_AT - 1] = out[SPAN_ID_AT - 1] = out[FLAGS_AT - 1] = '-';
}
