/*
 * wire.h -- gRPC's encodings: length-prefixed messages, status codes, timeouts and error texts.
 *
 * Pure.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#define GRPC_CONTENT_TYPE "application/grpc"

enum grpc_status {
	GRPC_OK = 0,
	GRPC_CANCELLED = 1,
	GRPC_UNKNOWN = 2,
	GRPC_INVALID_ARGUMENT = 3,
	GRPC_DEADLINE_EXCEEDED = 4,
	GRPC_NOT_FOUND = 5,
	GRPC_ALREADY_EXISTS = 6,
	GRPC_PERMISSION_DENIED = 7,
	GRPC_RESOURCE_EXHAUSTED = 8,
	GRPC_FAILED_PRECONDITION = 9,
	GRPC_ABORTED = 10,
	GRPC_OUT_OF_RANGE = 11,
	GRPC_UNIMPLEMENTED = 12,
	GRPC_INTERNAL = 13,
	GRPC_UNAVAILABLE = 14,
	GRPC_DATA_LOSS = 15,
	GRPC_UNAUTHENTICATED = 16,
};

/* The status that stands for an error code, and for an HTTP status. */
enum grpc_status grpc_status_of_err(enum err_code code);
enum grpc_status grpc_status_of_http(unsigned status);

/* The error code for a status that a server sent. */
enum err_code grpc_status_to_err(unsigned status);

enum grpc_frame { GRPC_FRAME_PARTIAL, GRPC_FRAME_WHOLE, GRPC_FRAME_COMPRESSED };

/* Takes the next message off *rest if all of it is there. */
enum grpc_frame grpc_next_frame(struct slice *rest, struct slice *message);

/* Appends a message with its prefix. */
void grpc_add_frame(struct buf *out, const ProtobufCMessage *message);

/* The message without a prefix, in `mem`. */
struct slice grpc_pack(const ProtobufCMessage *message, struct arena *mem);

/* Decodes a message without a prefix into `mem`.  NULL if it is malformed. */
void *grpc_unpack(const ProtobufCMessageDescriptor *type, struct slice bytes, struct arena *mem);

/* An empty message of that type in `mem`. */
void *grpc_new_message(const ProtobufCMessageDescriptor *type, struct arena *mem);

/* Parses the value of grpc-timeout, rounding up to at least 1 ms.  False if it is malformed. */
bool grpc_parse_timeout(struct slice text, unsigned *ms);

/* Percent-encodes a text for the grpc-message header. */
void grpc_escape(struct buf *out, struct slice text);

/* Conversions for the fields of generated messages, which are never written through. */
static inline ProtobufCBinaryData grpc_bytes(struct slice bytes)
{
	return (ProtobufCBinaryData){ bytes.len, (uint8_t *)(uintptr_t)bytes.ptr };
}

static inline struct slice grpc_slice(ProtobufCBinaryData bytes)
{
	return SLICE_OF(bytes.data, bytes.len);
}

static inline char *grpc_cstr(const char *text)
{
	return (char *)(uintptr_t)text;
}

static inline char *grpc_text(struct slice text, struct arena *mem)
{
	return grpc_cstr((const char *)arena_copy(mem, text).ptr);
}
