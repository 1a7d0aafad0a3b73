/*
 * queue.h -- the durable queue of messages for each endpoint, and the log of their deliveries.
 *
 * A queue has one partition per hour, from the endpoint's `first_hour` on, so that reads do not
 * cross old tombstones.
 */
#pragma once

#include "service/webhooks/endpoints.h"

#define WEBHOOK_KEEP_US (30 * US_PER_DAY) /* of undelivered messages and of the log */

struct webhook_event {
	struct slice owner;
	const char *type;
	const char *cause; /* the message id follows from it, so that receivers can drop repeats */
	json_t *data;
	bool wants_receipt; /* of each endpoint for all owners; see webhook_accepted() */
};

/* The start of one hour of an endpoint's queue, for documents_walk(). */
struct doc_name webhook_queue_name(const struct webhook *endpoint, int64_t hour, struct arena *mem);

/* The id of an event's messages. */
const char *webhook_message_id(const struct documents *docs, const struct webhook_event *event,
			       struct arena *mem);

/* Queues an event for one endpoint. */
bool webhook_enqueue(const struct documents *docs, const struct webhook *endpoint,
		     const struct webhook_event *event, struct err *err) MUST_CHECK;

/* Queues it for each of `endpoints` that wants it. */
bool webhook_publish(const struct documents *docs, const struct endpoints *endpoints,
		     const struct webhook_event *event, struct err *err) MUST_CHECK;

/* Records that an endpoint has accepted a message, if that has asked for a receipt. */
bool webhook_add_receipt(const struct documents *docs, const struct webhook *endpoint,
			 const struct webhook_message *message, struct err *err) MUST_CHECK;

/* When the endpoint first accepted a message that wants a receipt under `owner`; 0 if it has not. */
bool webhook_accepted(const struct documents *docs, const struct webhook *endpoint,
		      struct slice owner, const char *message_id, int64_t *at_us,
		      struct err *err) MUST_CHECK;

struct webhook_attempt {
	long status; /* of HTTP or SMTP; 0: no reply */
	const char *result, *error;
};

/* Appends a message with the result of an attempt to the log. */
bool webhook_log_add(const struct documents *docs, const struct webhook *endpoint,
		     const struct webhook_message *message, struct webhook_attempt attempt,
		     struct err *err) MUST_CHECK;

/* An array of up to `limit` log entries from *from_us on, oldest first, which the caller releases.
 * *from_us becomes the start of the next page, or 0 after the last. */
bool webhook_log_read(const struct documents *docs, const struct webhook *endpoint,
		      int64_t *from_us, size_t limit, json_t **out, struct err *err) MUST_CHECK;

/* Drops the log entries before `before_us`. */
bool webhook_log_trim(const struct documents *docs, const struct webhook *endpoint,
		      int64_t before_us, struct err *err) MUST_CHECK;

/* Queues a message again, as a new one. */
bool webhook_requeue(const struct documents *docs, const struct webhook *endpoint,
		     struct webhook_message message, struct err *err) MUST_CHECK;

/* Queues logged messages again, once each: the one with `id`, or all from `from_us` on if `id` is
 * empty. */
bool webhook_replay(const struct documents *docs, const struct webhook *endpoint, struct slice id,
		    int64_t from_us, size_t *n, struct err *err) MUST_CHECK;
