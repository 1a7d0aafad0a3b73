/* notice.h -- sends the webhook event follow.failed when a follow stops getting new versions. */
#pragma once

#include "service/follows/follows.h"

/* Queues the event if the follow is failing for another cause than s->notified, and updates that.
 * `since_us` tells this failure from an earlier one with the same cause. */
bool follow_notify(const struct documents *docs, const struct follow *f, struct follow_schedule *s,
		   int64_t since_us, struct arena *mem, struct err *err) MUST_CHECK;
