/* receive.h -- downloads the body of a route to a file descriptor, and resumes it when it is cut. */
#pragma once

#include "cli/client.h"
#include "cli/progress.h"
#include "http_client/retry.h"

struct receiver {
	struct client *client;
	struct progress progress; /* zeroed: none is shown */
	uint64_t bytes, total;    /* of all downloads; total is 0 if it is not known */
};

/* Writes the body to `fd`, which is called `name` in messages.  A transient failure is retried
 * with a range.  EXIT_DONE means that all of it was written. */
enum exit_code receive_to_fd(struct receiver *r, const char *route, int fd, const char *name);

/* Appends the body to the empty `out`.  A retry starts again. */
enum exit_code receive_to_buf(struct receiver *r, const char *route, struct buf *out);

/* ---- for callers that resume in their own way ---- */

struct receive_taker {
	bool (*take)(void *ctx, struct slice bytes); /* of a reply with status 2xx; false ends it */
	void *ctx;
	uint64_t from; /* asks for the bytes from there on */
};

/* Makes one request.  The body of any other reply goes into the empty `refusal`. */
struct http_attempt receive_once(struct client *client, const char *route,
				 struct receive_taker taker, struct buf *refusal);

struct receive_retries {
	unsigned made; /* attempts in a row that have brought nothing */
};

/* Counts an attempt, and waits until the next one is due.  False if there is to be none. */
bool receive_waits_to_retry(struct receive_retries *retries, struct http_attempt last);
