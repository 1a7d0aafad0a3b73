/* download_reply.h -- answers a request for a pin's content, with a key or by a link. */
#pragma once

#include "content/download.h"
#include "role/api/call.h"

enum download_stat { STAT_NONE, STAT_NODE, STAT_KUBO_BLOCK, STAT_MISSING, STAT_CONTAINS };

struct download_ask {
	struct ulid id;
	struct slice path;         /* of dag_path_clean() */
	struct download_part part; /* its range is that of `as_kubo`, and may end after the file */
	enum download_stat stat;   /* only describe what is at the path */
	bool by_link;              /* the request has no credential that could be checked again */
	bool as_kubo;              /* reply as Kubo's RPC API does */
	struct cid
		expected; /* what the path must lead to, if the client has named that CID; else its length is 0 */
	struct cid wanted;                                /* for STAT_CONTAINS */
	void (*see_piece)(void *ctx, struct slice piece); /* of the body; may be NULL */
	void *see_ctx;
};

/* Sets the path and the format, which is empty, "car", "raw", "tar" or "walk".  ERR_INVALID. */
bool download_ask_set(struct download_ask *ask, struct slice path, struct slice format,
		      struct arena *mem, struct err *err) MUST_CHECK;

/* Replies for c->owner, now or later.  The request must have come by HTTP_SLOW. */
bool download_reply(struct call *c, const struct download_ask *ask, struct err *err) MUST_CHECK;
