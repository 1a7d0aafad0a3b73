/*
 * protobuf_wire.h -- reads and writes the fields of a protobuf message in place.  Pure.
 *
 * protobuf-c allocates for each field, so a hostile block would take many times its size.
 */
#pragma once

#include "base/buf.h"

enum wire_type { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };

struct wire_field {
	uint64_t number;
	enum wire_type type;
	uint64_t value;     /* of WIRE_VARINT */
	struct slice bytes; /* of the other types */
};

/* Takes a field from the front of *rest.  False if none is left, or it is malformed; *rest then stays. */
bool wire_take_field(struct slice *rest, struct wire_field *out);

/* Whether the field has that number and type. */
static inline bool wire_field_is(const struct wire_field *f, uint64_t number, enum wire_type type)
{
	return f->number == number && f->type == type;
}

/* Appends a field of WIRE_VARINT. */
void wire_add_number(struct buf *out, uint64_t number, uint64_t value);

/* Appends the start of a field of WIRE_BYTES, which `len` bytes must follow. */
void wire_begin_bytes(struct buf *out, uint64_t number, size_t len);

/* Appends a field of WIRE_BYTES. */
void wire_add_bytes(struct buf *out, uint64_t number, struct slice bytes);
