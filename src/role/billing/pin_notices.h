/*
 * pin_notices.h -- moves status changes of pins into the queues of webhooks.
 *
 * The store reports a change while it holds locks, so changes wait in memory for another thread.
 * Those of the last moment before a crash are lost.
 */
#pragma once

#include "service/webhooks/queue.h"

struct pin_notices;

/* `docs` is copied. */
struct pin_notices *pin_notices_new(const struct documents *docs);
void pin_notices_free(struct pin_notices *notices); /* NULL is fine */

/* Keeps the change if webhooks know its status.  True if pin_notices_flush() has to be woken.  Any
 * thread. */
bool pin_notices_add(struct pin_notices *notices, const struct owner_pin *pin);

/* Queues what was added, and sets *queued if a webhook wanted any.  After *busy, the caller calls
 * again shortly without being woken. */
bool pin_notices_flush(struct pin_notices *notices, bool *busy, bool *queued,
		       struct err *err) MUST_CHECK;
