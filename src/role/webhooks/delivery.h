/*
 * delivery.h -- one turn at the queue of one endpoint; private to this folder.
 *
 * An attempt first moves the message's due time to its next retry, so several couriers can share a
 * queue and a crash loses nothing.
 */
#pragma once

#include "role/webhooks/courier.h"

struct turn {
	const struct courier *courier;
	const struct webhook *endpoint;
	bool probing; /* it only looks for a due message, and is over at the first */

	/* Results. */
	bool over;        /* it ended before the end of the queue */
	bool no_reply;    /* from the receiver */
	int64_t pause_us; /* that the receiver has asked for */
	int64_t wait_us;  /* the caller sets it; it is lowered to the time until a message is due */
};

/* Sends the due messages for about a second. */
bool delivery_take_turn(struct turn *turn, struct err *err) MUST_CHECK;

struct send_result {
	enum { SEND_FAILED, SEND_ACCEPTED, SEND_REFUSED, SEND_SKIPPED, SEND_NOT_NEEDED } outcome;
	bool is_unconfirmed; /* it has failed, but the mail may arrive */
	bool is_tenants;     /* it has failed for an address that nobody has confirmed */
	bool is_last;        /* it has failed, and must not be repeated */
	long status;         /* of HTTP or SMTP; 0: no reply */
	int64_t pause_us;    /* that the receiver has asked for */
	struct err why;      /* unless it was accepted or the status explains it */
};
