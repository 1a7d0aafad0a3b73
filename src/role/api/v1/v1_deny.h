/* v1_deny.h -- the body of a deny list entry, shared by /v1/deny and /v1/bulk/deny. */
#pragma once

#include "role/api/call.h"

/* Reads a DenyAdd object.  *row points into `body` and `mem`. */
bool v1_read_deny(struct call *c, const json_t *body, struct arena *mem, struct deny *row,
		  struct err *err) MUST_CHECK;

/* Writes the members `pin_count` and `pins` for an entry that was added: the live pins of its CID in
 * any version and codec, and those of them that the caller may read.  Both are left out if the entry
 * has only a digest, or if the store fails.  Kept content has `kept_count` and `kept`.  An IPNS key has `follows`. */
void v1_write_deny_hits(struct call *c, const struct deny *row, struct json_writer *w);
