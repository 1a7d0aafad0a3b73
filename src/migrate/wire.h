/*
 * wire.h -- a migrated pin as the CLI sends it to the server.  Pure.
 *
 *	{"owner": "alice", "pin": "<base64 of cluster_pin.proto>", "expires": "...", "original": {...}}
 *
 * Each of SETTINGS_BESIDE_CLUSTER that the source has is a further member.
 */
#pragma once

#include "interop/import_pin.h"
#include "json/json_writer.h"

#define MIGRATE_BATCH_MAX 1000 /* pins in one call */

void wire_write_pin(struct json_writer *w, const struct import_pin *pin);

/* The result lives in `mem`.  ERR_INVALID names the member that is wrong. */
bool wire_read_pin(const json_t *object, struct arena *mem, struct import_pin *out,
		   struct err *err) MUST_CHECK;

/* A member that holds binary data as base64. */
void wire_write_bytes(struct json_writer *w, const char *name, struct slice bytes);
bool wire_read_bytes(struct slice text, const char *name, struct arena *mem, struct slice *out,
		     struct err *err) MUST_CHECK;

/* A member that holds an array of strings.  An empty list is omitted. */
void wire_write_list(struct json_writer *w, const char *name, struct slice_list list);
