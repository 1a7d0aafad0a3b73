/* receive.h -- downloads the body of a route to a file descriptor, and resumes it when it is cut. */
#pragma once

#include "cli/client.h"
#include "cli/progress.h"

struct receiver {
	struct client *client;
	struct progress progress; /* zeroed: none is shown */
	uint64_t bytes, total;    /* of all downloads; total is 0 if it is not known */
};

/* Writes the body to `fd`, which is called `name` in messages.  A transient failure is retried, and
 * after the first byte only if the route is `ranged`.  EXIT_DONE means that all of it was written. */
enum exit_code receive_to_fd(struct receiver *r, const char *route, bool ranged, int fd,
			     const char *name);

/* Appends the body to the empty `out`.  A retry starts again. */
enum exit_code receive_to_buf(struct receiver *r, const char *route, struct buf *out);
