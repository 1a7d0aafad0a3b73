/*
 * emitter.h -- takes each open invoice to its provider, follows its payment, announces its states,
 * and enforces debt.  Any number of emitters may share a store.
 */
#pragma once

#include <stdatomic.h>

#include "role/billing/provider.h"
#include "service/audit/audit.h"
#include "service/pins/pins.h"

struct billing_role { /* what it points to outlives the role */
	struct documents docs;
	struct provider_options providers;
	struct fetcher *fetcher;
	struct pins *pins;
	const atomic_bool *stopping; /* ends a long step early */
	void *ctx;
	void (*invoice_changed)(void *ctx, const struct invoice *invoice);
	void (*webhooks_queued)(void *ctx, struct slice owner);
	struct audit *audit; /* records the removals for debt */
};

struct emitter_state {    /* starts as zero */
	int64_t watch_at; /* mono: the next attempt to watch the configured tokens */
};

/* Works on the invoices that are due.  *wait_us is the time until the next step. */
bool emitter_step(const struct billing_role *role, struct emitter_state *state, int64_t *wait_us,
		  struct err *err) MUST_CHECK;
