/*
 * courier.h -- delivers queued webhook messages, at least once and in no fixed order.
 *
 * An attempt first moves the message's due time to its next retry, so several couriers can share a
 * queue and a crash loses nothing.
 *
 * An endpoint with due messages gets a sender thread for a turn.  The next sender goes to the owner
 * that has the fewest, and endpoints that did not reply last time may use only half of them.  So
 * receivers that hang delay no others.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"
#include "http_client/fetch.h"
#include "service/webhooks/queue.h"

#define COURIER_SENDERS           64
#define COURIER_SENDERS_PER_OWNER 8

struct courier_sender { /* private */
	struct courier *courier;
	json_t *endpoint; /* NULL: the slot is free */
	pthread_t thread;
	bool suspect;     /* its endpoint did not reply in the turn before */
	bool failed;      /* the same of this turn */
	int64_t pause_us; /* that the endpoint has asked for */
	atomic_bool done;
};

struct courier { /* for one thread; what it points to outlives it */
	struct documents docs;
	struct signing signing;
	struct fetcher *fetcher; /* with an address filter */
	int64_t poll_us, retry_us, timeout_us;
	const atomic_bool *stopping;
	void (*wake)(void *ctx); /* a sender has finished, so courier_step() has work */
	void *ctx;

	/* The rest is private, and zeroed at first. */
	struct map states; /* struct endpoint_state by endpoint id */
	struct courier_sender senders[COURIER_SENDERS];
};

/* Starts a turn for each endpoint with due messages.  *wait_us is the time until the next step. */
bool courier_step(struct courier *courier, int64_t *wait_us, struct err *err) MUST_CHECK;

/* Waits for the running turns, and frees the private members. */
void courier_finish(struct courier *courier);
