/*
 * pin_notices.h -- moves status changes of pins into the queues of webhooks.
 *
 * The store reports a change while it holds locks, so changes wait in memory for another thread.
 * missed_notices.h recovers those that a crash or an overflow loses.
 */
#pragma once

#include "service/webhooks/queue.h"

/* Queues an event about a pin.  Its message id follows from the type, the pin and `at_us`. */
bool pin_notice_publish(const struct documents *docs, const struct endpoints *endpoints,
			const char *type, const struct owner_pin *pin, int64_t at_us,
			struct err *err) MUST_CHECK;

/* Queues pin.pinned or pin.failed if the pin has that status.  Sets *queued if a webhook wanted it. */
bool pin_status_publish(const struct documents *docs, const struct endpoints *endpoints,
			const struct owner_pin *pin, bool *queued, struct err *err) MUST_CHECK;

struct pin_notices;

/* `docs` is copied.  `id` names the mark of this process, and outlives the result. */
struct pin_notices *pin_notices_new(const struct documents *docs, const char *id);
void pin_notices_free(struct pin_notices *notices); /* NULL is fine */

/* Keeps the change if the pin is now pinned or failed.  True if pin_notices_flush() has to be woken.  Any
 * thread. */
bool pin_notices_add(struct pin_notices *notices, const struct owner_pin *pin);

/* Receives the owner of an event that was queued. */
typedef void queued_fn(void *ctx, struct slice owner);

/* Queues what was added, and calls `queued` for the events that a webhook wanted.  After *busy, the
 * caller calls again shortly without being woken, and otherwise within NOTICE_MARK_BEAT_US. */
bool pin_notices_flush(struct pin_notices *notices, bool *busy, queued_fn *queued, void *ctx,
		       struct err *err) MUST_CHECK;
