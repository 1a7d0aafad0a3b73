/*
 * settings_json.h -- a pin's settings as members of a JSON object, as /v1 names them.  Pure.
 *
 * Reading takes two steps, so that the object may have other members too: settings_json_fields()
 * describes the members to json_fields(), and settings_json_read() converts what that has found.
 */
#pragma once

#include "model/pin_settings.h"
#include "json/json_reader.h"
#include "json/json_writer.h"

#define SETTINGS_JSON_MAX 32 /* members */

/* Writes the settings in `which`.  No expiry is null. */
void settings_json_write(struct json_writer *w, const struct pin_settings *settings,
			 unsigned which);

/* The settings that a listing shows: numbers always, and the others if they are used.  The gateway
 * setting is shown in the metadata. */
unsigned settings_json_shown(const struct pin_settings *settings);

struct settings_json { /* filled by json_fields(); zero-initialise it */
	union {
		struct slice text;
		int64_t number;
		const json_t *other;
	} at[SETTINGS_JSON_MAX];
};

/* Writes a field for each setting in `which` to `out`, and returns how many.  `offset` is that of a
 * struct settings_json in the struct that json_fields() fills. */
size_t settings_json_fields(unsigned which, size_t offset, struct json_field *out);

/* Converts the members.  `found` has a bit for each of those fields that was there, the first in bit
 * 0, and *given gets the bits of their settings.  *out points into the document and `mem`.  Only the
 * form is checked, and lists stay in their order. */
bool settings_json_read(const struct settings_json *members, unsigned which, uint64_t found,
			struct arena *mem, struct pin_settings *out, unsigned *given,
			struct err *err) MUST_CHECK;

/* A number, or an object with `min` and `max`. */
bool settings_json_replicas(const json_t *value, int32_t *min, int32_t *max,
			    struct err *err) MUST_CHECK;

/* An object of strings, in the order in which they were written. */
bool settings_json_meta(const json_t *value, struct arena *mem, struct pair_list *out,
			struct err *err) MUST_CHECK;
