/*
 * link.h -- carries bus messages through NATS JetStream, on a thread of its own.
 *
 * NATS is an optional path.  A message that it refuses, does not acknowledge in time or reports as a
 * duplicate is handed back to the caller, which sends it over gRPC.  So a message that NATS lost
 * arrives when it is repeated.  Received messages are acknowledged at once.  Malformed ones go to
 * the dead letters.  The link reconnects, and creates missing streams and consumers again.
 */
#pragma once

#include "base/arena.h"
#include "base/jobs.h"
#include "bus/bus.h"
#include "bus/nats/target.h"

struct nats_link_options { /* what it points to outlives the link */
	struct nats_target target;
	const char *store_id; /* messages of other stores are dead letters */
	unsigned replicas;    /* of the streams; 0: this process does not create them */

	/* Callbacks, on the link's thread. */
	void *ctx;
	/* False makes the message a dead letter, with *err as the reason. */
	bool (*deliver)(void *ctx, const struct bus_msg *msg, struct err *err);
	void (*undelivered)(void *ctx, const struct bus_msg *msg);
	/* Messages for this shard or peer may have been lost. */
	void (*lost)(void *ctx, enum bus_topic topic, uint32_t key);
	/* How many messages deliver() can take now. */
	size_t (*room)(void *ctx, enum bus_topic topic, uint32_t key);

	struct jobs *jobs; /* may be NULL */
};

struct nats_link;

/* Fails only for a bad URL, file or size.  A server that cannot be reached is retried. */
bool nats_link_start(const struct nats_link_options *options, struct nats_link **out,
		     struct err *err) MUST_CHECK;

/* Ends the thread and its callbacks.  Sending fails from now on.  NULL is fine. */
void nats_link_stop(struct nats_link *link);
void nats_link_free(struct nats_link *link); /* stops it too; NULL is fine */

/* The rest is for any thread, and accepts NULL as a link that is down. */

/* Replaces the shards (requests, reports) or peers (assignments) whose messages are received. */
void nats_link_follow(struct nats_link *link, enum bus_topic topic, const uint32_t *keys, size_t n);

/* Whether JetStream answers, and every followed consumer exists. */
bool nats_link_is_up(struct nats_link *link);

/* The version of the connected server, in `mem`; empty if it is unknown.  It may wait for two seconds. */
const char *nats_link_version(struct nats_link *link, struct arena *mem);

/* Queues a message whose CID is in `shard`.  False if the link is down or busy. */
bool nats_link_send(struct nats_link *link, const struct bus_msg *msg, unsigned shard);

/* Failed connections and publications so far. */
uint64_t nats_link_failures(struct nats_link *link);

/* Messages in the dead-letter stream at the last check; 0 if this process does not create streams. */
uint64_t nats_link_dead_letters(struct nats_link *link);
