/*
 * warnings.h -- tells owners by e-mail of lost pins, and that they are near a quota or a traffic cap.
 *
 * It compares each owner's state with what the owner was last told, so any number of events make one
 * message, and a crash loses none.
 */
#pragma once

#include <stdatomic.h>

#include "role/webhooks/pin_notices.h"
#include "service/owners.h"

struct warnings_run {
	const struct documents *docs;
	const struct owner_bounds *bounds; /* of owners that have none of their own */
	int64_t max_traffic;               /* likewise */
	const atomic_bool *stopping;
	queued_fn *queued;
	void *ctx;
};

/* Checks every owner once. */
bool warnings_step(const struct warnings_run *run, struct err *err) MUST_CHECK;
