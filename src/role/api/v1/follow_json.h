/* follow_json.h -- the objects FollowCreate and Follow of openapi.json. */
#pragma once

#include "role/api/call.h"
#include "service/follows/follows.h"

/* Reads and checks the name, interval, `keep` and pin options into *out, and copies them into `mem`.
 * ERR_INVALID names the field.  Pure. */
bool follow_read(const json_t *body, int64_t min_interval_us, struct arena *mem, struct follow *out,
		 struct err *err) MUST_CHECK;

/* Writes a follow with the current states of its versions, or nothing if it is not *found. */
bool follow_write(struct call *c, struct json_writer *w, struct follow_ref ref, bool *found,
		  struct err *err) MUST_CHECK;
