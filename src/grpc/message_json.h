/*
 * message_json.h -- converts between protobuf messages and JSON objects with the same field names.
 *
 * Supports strings, booleans, 32- and 64-bit integers, messages, lists and string maps.  Pure.
 */
#pragma once

#include <jansson.h>

#include "grpc/wire.h"

/* A new object with the fields that are set.  A nested message has all its fields.  ERR_INVALID if
 * a string is not UTF-8. */
bool message_to_json(const ProtobufCMessage *message, json_t **out, struct err *err) MUST_CHECK;

/* A new JSON value for the field when it is not set. */
json_t *message_empty_json(const ProtobufCFieldDescriptor *field);

/* A message in `mem`.  Members that the type lacks, or that have another type, are ignored.  Its
 * strings point into `object`. */
ProtobufCMessage *message_from_json(const ProtobufCMessageDescriptor *type, const json_t *object,
				    struct arena *mem);
