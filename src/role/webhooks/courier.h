/*
 * courier.h -- delivers queued webhook messages, at least once and in no fixed order.
 *
 * It reads the queues of the owners that courier_hint() has named, and every `poll_us` all of them.
 *
 * An endpoint with due messages gets a sender thread for a turn.  The next sender goes to the owner
 * that has the fewest, and endpoints that did not reply last time may use only half of them.  So
 * receivers that hang delay no others.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"
#include "billing/settings.h"
#include "http_client/fetch.h"
#include "http_client/smtp.h"
#include "service/webhooks/queue.h"

#define COURIER_SENDERS           64
#define COURIER_SENDERS_PER_OWNER 8

struct courier_sender { /* private */
	struct courier *courier;
	struct arena *mem; /* holds the endpoint; NULL: the slot is free */
	struct webhook endpoint;
	pthread_t thread;
	bool suspect;     /* its endpoint did not reply in the turn before */
	bool failed;      /* the same of this turn */
	int64_t pause_us; /* that the endpoint has asked for */
	atomic_bool done;
};

struct courier { /* for one thread; what it points to outlives it */
	struct documents docs;
	struct signing signing;
	struct fetcher *fetcher;                /* with an address filter */
	struct smtp_server mail;                /* its URL is empty if this process sends none */
	const struct billing_settings *billing; /* for the deadlines in letters */
	int64_t poll_us, retry_us, timeout_us;
	const atomic_bool *stopping;
	void (*wake)(void *ctx); /* courier_step() has work */
	void *ctx;

	pthread_mutex_t lock; /* the caller initialises it; it guards the hints */

	/* The rest is private, and zeroed at first. */
	struct map hints; /* owners */
	size_t n_hints;
	struct map states;   /* struct endpoint_state by endpoint id */
	struct map revisits; /* by endpoint id: when its queue is read again; mono */
	int64_t scan_at;     /* mono: when all queues are read again */
	uint64_t scans;
	bool indexed; /* it has completed the index of endpoints */
	struct courier_sender senders[COURIER_SENDERS];
};

/* Says that an event of this owner was queued; empty: of any owner.  Any thread. */
void courier_hint(struct courier *courier, struct slice owner);

/* Starts a turn for each endpoint with due messages.  *wait_us is the time until the next step. */
bool courier_step(struct courier *courier, int64_t *wait_us, struct err *err) MUST_CHECK;

/* Waits for the running turns.  No step follows. */
void courier_finish(struct courier *courier);

/* Frees the rest, once no thread gives hints any more. */
void courier_free(struct courier *courier);
