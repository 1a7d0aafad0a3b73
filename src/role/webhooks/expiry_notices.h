/* expiry_notices.h -- queues pin.expiring for webhooks, some time before a pin expires. */
#pragma once

#include "service/webhooks/queue.h"

/* Announces a page of the pins that expire within `lead_us` and after those announced before.  Sets
 * *queued if a webhook wanted any, and *more if another page follows. */
bool expiry_notices_step(const struct documents *docs, int64_t lead_us, bool *queued, bool *more,
			 struct err *err) MUST_CHECK;
