/* follow_json.h -- the objects FollowCreate and Follow of openapi.json. */
#pragma once

#include "role/api/call.h"
#include "service/follows/follows.h"

/* Reads and checks the name, interval, `keep` and pin options into *out, and copies them into `mem`.
 * ERR_INVALID names the field.  Pure. */
bool follow_read(const json_t *body, int64_t min_interval_us, struct arena *mem, struct follow *out,
		 struct err *err) MUST_CHECK;

/* Reads a FollowPin, which may be NULL. */
bool follow_read_pin(const json_t *options, struct arena *mem, struct pin_ask *out,
		     struct err *err) MUST_CHECK;

/* Reads the states of its versions, and writes a Follow. */
bool follow_write(struct call *c, struct json_writer *w, struct follow *f,
		  struct err *err) MUST_CHECK;
