#include "dag/protobuf_wire.h"

#include "base/leb128.h"

bool wire_take_field(struct slice *rest, struct wire_field *out)
{
	struct slice next = *rest;
	uint64_t key, len = 0;

	if (!leb128_take(&next, LEB128_MAX, &key))
		return false;
	*out = (struct wire_field){ .number = key >> 3, .type = (enum wire_type)(key & 7) };
	switch (key & 7) {
	case WIRE_VARINT:
		if (!leb128_take(&next, LEB128_MAX, &out->value))
			return false;
		break;
	case WIRE_BYTES:
		if (!leb128_take(&next, LEB128_MAX, &len))
			return false;
		break;
	case WIRE_FIXED64:
		len = sizeof(uint64_t);
		break;
	case WIRE_FIXED32:
		len = sizeof(uint32_t);
		break;
	default:
		return false;
	}
	if (len > next.len)
		return false;
	out->bytes = SLICE_OF(next.ptr, len);
	*rest = SLICE_OF(next.ptr + len, next.len - len);
	return true;
}

static void add_varint(struct buf *out, uint64_t value)
{
	leb128_put(buf_reserve(out, LEB128_MAX), value);
	out->len += leb128_len(value);
}

void wire_add_number(struct buf *out, uint64_t number, uint64_t value)
{
	add_varint(out, number << 3 | WIRE_VARINT);
	add_varint(out, value);
}

void wire_begin_bytes(struct buf *out, uint64_t number, size_t len)
{
	add_varint(out, number << 3 | WIRE_BYTES);
	add_varint(out, len);
}

void wire_add_bytes(struct buf *out, uint64_t number, struct slice bytes)
{
	wire_begin_bytes(out, number, bytes.len);
	buf_add_slice(out, bytes);
}
