/*
 * billing_bus.h -- publishes billing.event to the JetStream stream BILLING, and wakes an emitter for
 * each message in it.
 *
 * Messages are hints.  While NATS is down some may be lost, and emitters find the work by polling.
 */
#pragma once

#include <jansson.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/jobs.h"
#include "billing/invoice.h"
#include "bus/nats/target.h"

struct billing_bus_options { /* what it points to outlives the bus */
	struct nats_target target;
	unsigned replicas;
	struct clock *clock;
	void (*wake)(void *ctx); /* NULL: this process only publishes */
	void *ctx;
	struct jobs *jobs;
};

struct billing_bus;

/* Starts its thread, which connects and reconnects. */
bool billing_bus_start(const struct billing_bus_options *options, struct billing_bus **out,
		       struct err *err) MUST_CHECK;

/* Queues the event for an invoice.  Any thread; a NULL bus does nothing. */
void billing_bus_publish(struct billing_bus *bus, const struct invoice *invoice);

void billing_bus_free(struct billing_bus *bus); /* NULL is fine */
