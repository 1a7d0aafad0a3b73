/*
 * feature.h -- what a server says it can do beyond plain CQL, and which of it we use.
 *
 * Each feature only spares hops or bytes: without it everything works.  ScyllaDB says on which
 * shard a connection has landed and how tokens are spread over them (its
 * docs/dev/protocol-extensions.md); Cassandra says nothing of the kind and counts as one shard.
 * Pure.
 */
#pragma once

#include "cql/request.h"
#include "cql/response.h"

/* What is not to be used although the server has it; all false: use everything. */
struct cql_without {
	bool shards;      /* route to nodes alone */
	bool shard_port;  /* let the server choose the shard of a connection */
	bool metadata_id; /* have the columns sent with every row set */
	bool lwt_mark;    /* tell conditional statements by their text alone */
	bool rate_limit;  /* no error of its own for partitions that are asked too often */
	bool tablets;     /* route to tables that are kept in tablets as it comes */
};

/* Sets the member of this name, one of these.  False: there is none. */
#define CQL_WITHOUT_NAMES "shard_port, metadata_id, lwt_mark, rate_limit or tablets"
bool cql_without_set(struct cql_without *without, const char *name) MUST_CHECK;

struct cql_features {
	bool lz4;            /* it reads and writes LZ4; STARTUP may ask for it */
	bool scylla;         /* it tells of anything that ScyllaDB alone has */
	uint32_t shards;     /* of the node; 1: it has none, or says what cannot be */
	uint32_t shard;      /* this connection's */
	unsigned ignore_msb; /* for cql_shard() */
	uint16_t shard_port; /* where the source port chooses the shard; 0: nowhere */
	uint16_t shard_port_tls;
	bool metadata_id;
	uint32_t lwt_mask;  /* flags of a prepared statement that is conditional; 0: not told */
	int32_t rate_limit; /* code of the error; 0: none of its own */
	bool tablets;       /* it tells of those that were looked for in the wrong place */
};

/* Reads the body of SUPPORTED.  False: it makes no sense. */
bool cql_features_read(struct slice body, const struct cql_without *without,
		       struct cql_features *out) MUST_CHECK;

#define CQL_SHARDS_MAX      1024 /* of a node; more cannot be */
#define CQL_FEATURE_OPTIONS 5
#define CQL_FEATURE_TEXT    48

/* Fills in what STARTUP must say to have them; the texts live in `texts`.  Returns how many. */
unsigned cql_features_startup(const struct cql_features *f,
			      struct cql_option options[CQL_FEATURE_OPTIONS],
			      char texts[CQL_FEATURE_OPTIONS][CQL_FEATURE_TEXT]);
