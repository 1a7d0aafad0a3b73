/*
 * response.h -- what a server answers, decoded (native_protocol_v4.spec, section 4.2).
 *
 * The body of a frame, its notes taken off, is read by the function of its opcode.  All slices
 * point into it.  False means that it makes no sense: the connection is not to be trusted any more.
 * Bytes behind what is known are passed over, as the specification wants it, and so are types,
 * events and codes that no client can know yet, where their length is plain.  Pure.
 */
#pragma once

#include "base/attr.h"
#include "cql/protocol.h"
#include "cql/wire.h"

/* ---- SUPPORTED, AUTHENTICATE ------------------------------------------------------------- */

/* Calls `each(ctx, key, value)` for every value of every key; one without values comes with an
 * empty one. */
typedef void cql_supported_fn(void *ctx, struct slice key, struct slice value);
bool cql_read_supported(struct slice body, cql_supported_fn *each, void *ctx) MUST_CHECK;

/* The class that checks who asks, as the server names it. */
bool cql_read_authenticate(struct slice body, struct slice *class) MUST_CHECK;

/* ---- ERROR ------------------------------------------------------------------------------- */

struct cql_error {
	int32_t code; /* enum cql_error_code, or another */
	struct slice message;
	/* Of those that count replicas; else 0. */
	enum cql_consistency consistency;
	int32_t received, required, failed;
	bool data_present;       /* READ_TIMEOUT, READ_FAILURE: the data itself had come */
	struct slice write_type; /* WRITE_TIMEOUT, WRITE_FAILURE: "SIMPLE", "CAS", ... */
	struct slice unprepared; /* UNPREPARED: the id */
	struct slice rest;       /* of the codes of extensions: all behind the message */
};

/* What an ERROR says; of a code that is not known, code and message. */
bool cql_read_error(struct slice body, struct cql_error *out) MUST_CHECK;

/* ---- RESULT ------------------------------------------------------------------------------ */

enum cql_result_kind {
	CQL_VOID = 1,
	CQL_ROWS = 2,
	CQL_SET_KEYSPACE = 3,
	CQL_PREPARED = 4,
	CQL_SCHEMA_CHANGE = 5,
};

#define CQL_COLUMNS_MAX 65535

/* The columns of rows or of markers, still as they were sent. */
struct cql_columns {
	uint32_t n;                   /* how many there are, at most CQL_COLUMNS_MAX */
	bool told;                    /* what they are: else there are no specs */
	bool global;                  /* all are of this table */
	struct slice keyspace, table; /* if global */
	struct slice specs;
};

struct cql_column {
	struct slice keyspace, table, name;
	uint16_t type;        /* enum cql_type, or another */
	struct slice options; /* of a type that has parts: their types, as they were sent */
};

/* Passes over what follows the number of a type: those of its parts, or a name. */
void cql_skip_options(struct wire *in, uint16_t type);

/* Takes the next column off the front; false: that was the last.  `n` goes down. */
bool cql_next_column(struct cql_columns *columns, struct cql_column *out);

struct cql_rows {
	struct cql_columns columns;
	struct slice paging_state; /* ptr: there are more rows, even if here are none */
	struct slice metadata_id; /* ptr: the columns are no longer those of the id that was sent */
	struct slice trace;       /* ptr: the id of the trace that was asked for, 16 bytes: cql.h */
	uint32_t n;               /* rows that cql_next_row() will still give */
	struct wire cells;
};

/* Fills in the first `n` cells of the next row; what the server did not send is null.  False: that
 * was the last row. */
bool cql_next_row(struct cql_rows *rows, struct slice *cells, size_t n);

#define CQL_KEY_COLUMNS 16 /* of a partition key, at most; one with more is not routed by token */

struct cql_prepared {
	struct slice id;
	struct slice metadata_id; /* ptr: SCYLLA_USE_METADATA_ID was agreed on */
	uint32_t flags;           /* of the markers: ScyllaDB marks conditional statements there */
	unsigned n_key;           /* columns of the partition key; 0: it cannot be told */
	uint16_t key[CQL_KEY_COLUMNS]; /* the marker of each, in the key's order */
	struct cql_columns markers;
	struct cql_columns columns; /* of its rows */
};

struct cql_result {
	int32_t kind; /* enum cql_result_kind */
	union {
		struct cql_rows rows;
		struct slice keyspace;
		struct cql_prepared prepared;
	};
};

/* `metadata_id`: SCYLLA_USE_METADATA_ID was agreed on. */
bool cql_read_result(struct slice body, bool metadata_id, struct cql_result *out) MUST_CHECK;

/* ---- EVENT ------------------------------------------------------------------------------- */

enum cql_event_kind {
	CQL_NODES_CHANGED, /* one came, went, or is up or down */
	CQL_SCHEMA_CHANGED,
	CQL_TABLE_DROPPED,
	CQL_OTHER_EVENT, /* what no client can know yet */
};

struct cql_event {
	enum cql_event_kind kind;
	struct slice keyspace, table; /* CQL_TABLE_DROPPED */
};

/* What has happened to the cluster.  False: it makes no sense. */
bool cql_read_event(struct slice body, struct cql_event *out) MUST_CHECK;
