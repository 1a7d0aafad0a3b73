/*
 * courier.h -- delivers queued webhook messages, at least once and in no fixed order.
 *
 * An attempt first moves the message's due time to its next retry, so several couriers can share a
 * queue and a crash loses nothing.
 */
#pragma once

#include <stdatomic.h>

#include "http_client/fetch.h"
#include "service/webhooks/queue.h"

struct courier { /* for one thread; what it points to outlives it */
	struct documents docs;
	struct fetcher *fetcher; /* with an address filter */
	int64_t poll_us, retry_us, timeout_us;
	const atomic_bool *stopping;
	json_t *paused; /* an object: until when (mono) each unreachable endpoint is skipped */
};

/* Gives each endpoint one turn.  *wait_us is the time until the next step. */
bool courier_step(struct courier *courier, int64_t *wait_us, struct err *err) MUST_CHECK;
