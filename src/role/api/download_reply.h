/* download_reply.h -- answers a request for a pin's content, with a key or by a link. */
#pragma once

#include "content/download.h"
#include "role/api/call.h"

struct download_ask {
	struct ulid id;
	struct slice path; /* of dag_path_clean() */
	enum download_format format;
	bool stat;    /* only describe what is at the path */
	bool by_link; /* the request has no credential that could be checked again */

	bool as_kubo;            /* reply as Kubo's RPC API does */
	uint64_t offset, length; /* then: of a file, which may end sooner */
	const char *options;     /* then: of download_start_kubo() */
};

/* Sets the path and the format, which is empty, "car" or "raw".  ERR_INVALID. */
bool download_ask_set(struct download_ask *ask, struct slice path, struct slice format,
		      struct arena *mem, struct err *err) MUST_CHECK;

/* Replies for c->owner, now or later.  The request must have come by HTTP_SLOW. */
bool download_reply(struct call *c, const struct download_ask *ask, struct err *err) MUST_CHECK;
