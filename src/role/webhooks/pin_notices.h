/*
 * pin_notices.h -- moves status changes of pins into the queues of webhooks.
 *
 * The store reports a change while it holds locks, so changes wait in memory for another thread.
 * Those of the last moment before a crash are lost.
 */
#pragma once

#include "service/webhooks/queue.h"

/* Queues an event about a pin.  Its message id follows from the type, the pin and `at_us`. */
bool pin_notice_publish(const struct documents *docs, json_t *endpoints, const char *type,
			const struct owner_pin *pin, int64_t at_us, struct err *err) MUST_CHECK;

struct pin_notices;

/* `docs` is copied. */
struct pin_notices *pin_notices_new(const struct documents *docs);
void pin_notices_free(struct pin_notices *notices); /* NULL is fine */

/* Keeps the change if the pin is now pinned or failed.  True if pin_notices_flush() has to be woken.  Any
 * thread. */
bool pin_notices_add(struct pin_notices *notices, const struct owner_pin *pin);

/* Queues what was added, and sets *queued if a webhook wanted any.  After *busy, the caller calls
 * again shortly without being woken. */
bool pin_notices_flush(struct pin_notices *notices, bool *busy, bool *queued,
		       struct err *err) MUST_CHECK;
