/* pin_restore.h -- creates removed pins again from their records (service/removal.h). */
#pragma once

#include "service/pins/pins.h"
#include "service/removals.h"

struct restore_expiry { /* for all pins of a call; zero: each keeps its own */
	bool given;
	int64_t ttl_us, expires_at; /* both 0: never */
};

struct restore_result {
	struct pins_result result; /* PINS_NOT_FOUND if there is no such record */
	bool already; /* nothing was created, because `result.request_id` stands for it */
};

/*
 * Creates each pin with its settings, through the gate, and prefers the nodes that held it.  Nothing is
 * created for a record that was restored before, or if the owner has an equal pin that lasts at least as
 * long.  A pin that has passed its expiry is refused unless `expiry` is given.  Records from before
 * `since_us` count as gone.
 */
bool pins_restore(struct pins *pins, const struct pins_call *call, const struct removal_ref *refs,
		  size_t n, struct restore_expiry expiry, int64_t since_us, struct arena *mem,
		  struct restore_result *results, uint64_t *mark, struct err *err) MUST_CHECK;
