/* billing_threads.h -- runs the billing and webhook roles, in a server or in `pinfold billing`. */
#pragma once

#include "billing/invoice.h"
#include "config/config.h"
#include "server/identity.h"
#include "service/documents.h"
#include "service/pins/pins.h"

struct billing_threads_options { /* what it points to outlives the threads */
	const struct config *config;
	struct documents docs;
	struct pins *pins;
	bool work; /* false: it only queues events for other processes */
	const struct identity *identity;
	struct metrics *metrics; /* may be NULL */
};

struct billing_threads;

/* Starts the threads. */
bool billing_threads_start(const struct billing_threads_options *options,
			   struct billing_threads **out, struct err *err) MUST_CHECK;

/* Ends the work that changes pins or calls other services.  NULL is fine. */
void billing_threads_stop(struct billing_threads *threads);

/* Queues the remaining pin events; no pin changes any more.  NULL is fine. */
void billing_threads_free(struct billing_threads *threads);

/* The rest is for any thread; `threads` is void so that the functions fit callbacks. */

/* An invoice is due for work.  `invoice` is its new state, or NULL if that has not changed. */
void billing_invoice_changed(void *threads, const struct invoice *invoice);

/* An event of this owner was queued; empty: of any owner. */
void billing_webhooks_queued(void *threads, struct slice owner);

/* A pin has a new status. */
void billing_pin_changed(struct billing_threads *threads, const struct owner_pin *pin);
