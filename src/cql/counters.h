/*
 * counters.h -- what a session has done and how it is, for whoever watches it.
 *
 * The session's thread alone counts, with plain additions; others may read at any time.
 */
#pragma once

#include <stdint.h>

enum cql_outcome {
	CQL_OUTCOME_OK,
	CQL_OUTCOME_ERROR,       /* it was wrong, refused, or ended with the session */
	CQL_OUTCOME_TIMEOUT,     /* ERR_TIMEOUT */
	CQL_OUTCOME_UNAVAILABLE, /* no node, or too few replicas, could be had for it */
};
#define CQL_OUTCOMES (CQL_OUTCOME_UNAVAILABLE + 1)

/* Durations of calls: 64 us or less, 128 us, and so on up to 33.5 s; the last bucket has what took
 * longer. */
#define CQL_FIRST_BUCKET_US 64
#define CQL_BUCKETS         20

struct cql_latency {
	uint64_t calls[CQL_BUCKETS + 1];
	uint64_t sum_us;
};

struct cql_counters {
	/* Since the session was opened.  Calls count when they end, from their start on, whatever
	 * they were told to wait for; what the session asks for itself does not. */
	struct cql_latency outcomes[CQL_OUTCOMES];
	uint64_t retries;        /* requests that were sent again, to the same node or another */
	uint64_t speculated;     /* calls that were sent to a second node as well */
	uint64_t prepared_again; /* statements that a node did not know, or not any more */
	uint64_t connected;      /* connections that came about: at first, and anew */
	uint64_t disconnected;   /* those that failed, also before they were of use */
	uint64_t other_shard;    /* those that were to reach a shard and came to another one */

	/* As it was a tenth of a second ago, or less. */
	uint64_t connections;    /* of use, that for events included */
	uint64_t compressed;     /* of these, that may use LZ4 */
	uint64_t in_flight;      /* requests that wait for their answer */
	uint64_t given_up;       /* answers that nobody waits for any more: each keeps its stream */
	uint64_t nodes_up;       /* that have a connection, of those of the local data centre */
	uint64_t nodes_down;     /* that have none */
	uint64_t shards_missing; /* of nodes that are up: no connection has reached them */
};
