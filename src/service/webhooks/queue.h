/*
 * queue.h -- the durable queue of messages for each endpoint, and the log of their deliveries.
 *
 * A queue has one partition per hour, from the endpoint's "first_hour" on, so that reads do not
 * cross old tombstones.  A message has "id", "type" and "payload".
 */
#pragma once

#include "service/webhooks/endpoints.h"

#define WEBHOOK_KEEP_US (30 * US_PER_DAY) /* of undelivered messages and of the log */

/* The start of one hour of an endpoint's queue, for documents_list(). */
struct doc_name webhook_queue_name(const json_t *endpoint, int64_t hour, struct arena *mem);

/* A new message.  Its id follows from `cause`, so that receivers can drop repeats. */
json_t *webhook_message(const struct documents *docs, const char *type, const char *cause,
			json_t *data);

/* Queues a message for one endpoint. */
bool webhook_enqueue(const struct documents *docs, const json_t *endpoint, const json_t *message,
		     struct err *err) MUST_CHECK;

/* Queues it for each of `endpoints` that wants it. */
bool webhook_publish(const struct documents *docs, json_t *endpoints, struct slice owner,
		     const json_t *message, struct err *err) MUST_CHECK;

/* Appends a message with the result of an attempt to the log. */
bool webhook_log_add(const struct documents *docs, const json_t *endpoint, json_t *entry,
		     struct err *err) MUST_CHECK;

/* An array of up to `limit` log entries from *from_us on, oldest first, which the caller releases.
 * *from_us becomes the start of the next page, or 0 after the last. */
bool webhook_log_read(const struct documents *docs, const json_t *endpoint, int64_t *from_us,
		      size_t limit, json_t **out, struct err *err) MUST_CHECK;

/* Drops the log entries before `before_us`. */
bool webhook_log_trim(const struct documents *docs, const json_t *endpoint, int64_t before_us,
		      struct err *err) MUST_CHECK;

/* Queues logged messages again, once each: the one with `id`, or all from `from_us` on if `id` is
 * empty. */
bool webhook_replay(const struct documents *docs, const json_t *endpoint, struct slice id,
		    int64_t from_us, size_t *n, struct err *err) MUST_CHECK;
