/* upload_send.h -- sends one upload, and repeats it after a transient failure. */
#pragma once

#include <stdatomic.h>

#include "cli/client.h"
#include "cli/upload_order.h"
#include "cli/upload_retry.h"
#include "cli/upload_source.h"

struct upload_session { /* of all uploads of a command */
	struct upload_order order;
	atomic_bool is_stopped; /* no further attempt is to start */
};

struct upload_send {
	struct client *client;
	struct upload_session *session;
	size_t number;     /* in its order */
	const char *label; /* for messages */

	/* Results, zeroed at first.  The caller frees `reply`. */
	struct call_attempt last;
	struct upload_history history;
	struct buf reply;
	uint64_t sent; /* bytes of the last attempt */
};

/* Posts the body to `target` under a new idempotency key.  It fails only if the body cannot be read.
 * The caller has called client_check_protocol(). */
bool upload_send(struct upload_send *s, const char *target, const struct upload_source *body,
		 struct err *err) MUST_CHECK;

/* As client_outcome(), for the last attempt. */
enum exit_code upload_send_outcome(const struct upload_send *s);
