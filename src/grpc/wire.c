#include "grpc/wire.h"

#include <limits.h>

#include "base/percent.h"

#define PREFIX_LEN 5

static const struct {
	enum err_code code;
	enum grpc_status status;
} equivalents[] = { /* the first match counts */
		    { ERR_INVALID, GRPC_INVALID_ARGUMENT },
		    { ERR_DENIED, GRPC_PERMISSION_DENIED },
		    { ERR_DENIED, GRPC_UNAUTHENTICATED },
		    { ERR_EXHAUSTED, GRPC_RESOURCE_EXHAUSTED },
		    { ERR_TOO_MUCH, GRPC_OUT_OF_RANGE },
		    { ERR_TIMEOUT, GRPC_DEADLINE_EXCEEDED },
		    { ERR_UNAVAILABLE, GRPC_UNAVAILABLE },
		    { ERR_NO_SPACE, GRPC_UNAVAILABLE },
		    { ERR_CANCELED, GRPC_UNAVAILABLE },
		    { ERR_CORRUPT, GRPC_DATA_LOSS }
};

enum grpc_status grpc_status_of_err(enum err_code code)
{
	for (size_t i = 0; i < ARRAY_LEN(equivalents); i++)
		if (equivalents[i].code == code)
			return equivalents[i].status;
	return GRPC_INTERNAL;
}

enum err_code grpc_status_to_err(unsigned status)
{
	for (size_t i = 0; i < ARRAY_LEN(equivalents); i++)
		if (equivalents[i].status == status)
			return equivalents[i].code;
	return ERR_INTERNAL;
}

enum grpc_status grpc_status_of_http(unsigned status)
{
	static const struct {
		unsigned http;
		enum grpc_status status;
	} rows[] = {
		{ 401, GRPC_UNAUTHENTICATED },
		{ 402, GRPC_FAILED_PRECONDITION },
		{ 403, GRPC_PERMISSION_DENIED },
		{ 404, GRPC_NOT_FOUND },
		{ 408, GRPC_DEADLINE_EXCEEDED },
		{ 409, GRPC_FAILED_PRECONDITION },
		{ 412, GRPC_ABORTED },
		{ 413, GRPC_RESOURCE_EXHAUSTED },
		{ 429, GRPC_RESOURCE_EXHAUSTED },
		{ 431, GRPC_RESOURCE_EXHAUSTED },
		{ 501, GRPC_UNIMPLEMENTED },
		{ 502, GRPC_UNAVAILABLE },
		{ 503, GRPC_UNAVAILABLE },
		{ 504, GRPC_DEADLINE_EXCEEDED },
		{ 507, GRPC_RESOURCE_EXHAUSTED },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (rows[i].http == status)
			return rows[i].status;
	return status < 300 ? GRPC_OK : status < 500 ? GRPC_INVALID_ARGUMENT : GRPC_INTERNAL;
}

enum grpc_frame grpc_next_frame(struct slice *rest, struct slice *message)
{
	size_t len = 0;

	if (rest->len < PREFIX_LEN)
		return GRPC_FRAME_PARTIAL;
	if (rest->ptr[0] != 0)
		return GRPC_FRAME_COMPRESSED;
	for (size_t i = 1; i < PREFIX_LEN; i++)
		len = len << 8 | rest->ptr[i];
	if (rest->len - PREFIX_LEN < len)
		return GRPC_FRAME_PARTIAL;
	*message = SLICE_OF(rest->ptr + PREFIX_LEN, len);
	*rest = SLICE_OF(message->ptr + len, rest->len - PREFIX_LEN - len);
	return GRPC_FRAME_WHOLE;
}

void grpc_add_frame(struct buf *out, const ProtobufCMessage *message)
{
	size_t len = protobuf_c_message_get_packed_size(message);
	uint8_t *to = buf_reserve(out, PREFIX_LEN + len);

	to[0] = 0;
	for (size_t i = 1; i < PREFIX_LEN; i++)
		to[i] = (uint8_t)(len >> (8 * (PREFIX_LEN - 1 - i)));
	out->len += PREFIX_LEN + protobuf_c_message_pack(message, to + PREFIX_LEN);
}

struct slice grpc_pack(const ProtobufCMessage *message, struct arena *mem)
{
	uint8_t *to = arena_alloc(mem, protobuf_c_message_get_packed_size(message) + 1);

	return SLICE_OF(to, protobuf_c_message_pack(message, to));
}

static void *allocate(void *mem, size_t size)
{
	return arena_alloc(mem, size);
}

static void release(void *mem UNUSED, void *ptr UNUSED)
{
}

void *grpc_unpack(const ProtobufCMessageDescriptor *type, struct slice bytes, struct arena *mem)
{
	ProtobufCAllocator allocator = { allocate, release, mem };

	return protobuf_c_message_unpack(type, &allocator, bytes.len, bytes.ptr);
}

void *grpc_new_message(const ProtobufCMessageDescriptor *type, struct arena *mem)
{
	void *message = arena_alloc(mem, type->sizeof_message);

	protobuf_c_message_init(type, message);
	return message;
}

bool grpc_parse_timeout(struct slice text, unsigned *ms)
{
	static const char units[] = "HMSmun";
	static const double unit_ms[] = { 3600e3, 60e3, 1e3, 1, 1e-3, 1e-6 };
	const char *unit;
	double value = 0;

	if (text.len < 2 || text.len > 9)
		return false;
	unit = memchr(units, text.ptr[text.len - 1], ARRAY_LEN(unit_ms));
	for (size_t i = 0; i < text.len - 1; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return false;
		value = 10 * value + (text.ptr[i] - '0');
	}
	if (!unit)
		return false;
	value = value * unit_ms[unit - units] + 0.999999;
	*ms = value < 1 ? 1 : value > UINT_MAX ? UINT_MAX : (unsigned)value;
	return true;
}

void grpc_escape(struct buf *out, struct slice text)
{
	percent_add(out, text, PERCENT_KEEP_HEADER);
}
