/* batch.h -- runs small calls on several nodes concurrently, and collects their replies. */
#pragma once

#include <stdatomic.h>

#include "nodes/nodes.h"

#define BATCH_LANES 8 /* calls that are open at once, each on its own connection */

struct batch_call {
	uint32_t peer;
	const char *command;      /* NULL: the call is left out, and fails */
	struct slice body;        /* empty: none */
	const char *content_type; /* of the body; NULL: plain bytes */

	/* results */
	struct err err;     /* its code is ERR_NONE after a success; see node_call_step() */
	struct slice reply; /* what was read, also before a failure */
};

struct batch_options {
	struct nodes *nodes;
	struct clock *clock;
	const atomic_bool *stopping; /* may be NULL */
};

/* Blocks until every call has ended, or for `timeout_us`; those that have not fail with
 * ERR_UNAVAILABLE.  False, with ERR_CANCELED, only if the server stops meanwhile. */
bool batch_run(const struct batch_options *options, struct batch_call *calls, size_t n,
	       int64_t timeout_us, struct arena *mem, struct err *err) MUST_CHECK;

/* Whether the node itself, or what guards it, has replied to the call, with or without an error. */
static inline bool batch_call_is_answered(const struct batch_call *call)
{
	return call->err.code == ERR_NONE || call->err.code == ERR_INVALID ||
	       call->err.code == ERR_DENIED;
}
