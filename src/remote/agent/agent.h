/*
 * agent.h -- connects the bus of a worker process to the servers.
 *
 * One thread polls for assignments, confirmations and orders.  Another sends reports, answers and the
 * worker's state, which is also its heartbeat.  With NATS, assignments and reports take that way while
 * it works.  After anything may have been lost, and at an interval, the worker reads its open
 * assignments from the store again.
 */
#pragma once

#include "bus/nats/target.h"
#include "remote/agent/uplink.h"

struct agent_options { /* what it points to outlives the agent */
	struct uplink *uplink;
	const PbWelcome *welcome;
	struct bus *bus; /* a local one */
	struct worker *worker;
	struct clock *clock;
	struct tracer *tracer;   /* may be NULL */
	struct nats_target nats; /* without URLs: none */
	size_t queue_max;
	int64_t enlarge_us; /* how often a full batch is tried again after a proxy has refused one */
	const char *process; /* its name in the list of failing jobs; may be NULL */
};

struct agent;

/* Installs itself as the router of the bus. */
bool agent_new(const struct agent_options *options, struct agent **out, struct err *err) MUST_CHECK;

/* Sends what is left, and tells the servers that the worker has gone.  NULL is fine. */
void agent_free(struct agent *agent);

/* The steps of the two threads.  Each waits by itself, until `until_us` or until its knock. */
bool agent_receive(void *agent, int64_t until_us, int64_t *due_us, struct err *err) MUST_CHECK;
bool agent_send(void *agent, int64_t until_us, int64_t *due_us, struct err *err) MUST_CHECK;

/* The link to NATS; NULL if NATS is not configured. */
struct nats_link *agent_nats(struct agent *agent);

/* Ends the poll for good. */
void agent_stop_receiving(void *agent);
void agent_knock_sender(void *agent);
