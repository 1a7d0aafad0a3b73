/*
 * cql.h -- a client of Apache Cassandra and ScyllaDB.
 *
 *	struct cql_options options = { .hosts = (const char *[]){ "10.0.0.1" }, .n_hosts = 1 };
 *	struct buf values = { 0 };
 *	struct cql_statement *get;
 *	struct cql_rows rows;
 *	struct slice name;
 *	struct cql *db;
 *
 *	if (!cql_open(&options, &db, err) ||
 *	    !cql_prepare(db, "SELECT name FROM shop.users WHERE id = ?", &get, err))
 *		return false;
 *	cql_put_int(&values, 7);
 *	if (!cql_run(db, &(struct cql_call){ .statement = get, .values = buf_slice(&values),
 *					     .n_values = 1 }, mem, &rows, err))
 *		return false;
 *	while (cql_next_row(&rows, &name, 1))
 *		printf("%.*s\n", SLICE_FMT(name));
 *	cql_close(db);
 *
 * A session has one thread that serves its connections to all nodes of the cluster.  cql_start()
 * may be called from any thread, and from `done`, and neither blocks nor allocates; cql_run()
 * waits.  What is asked goes to a node that holds the partition, and, if that cannot hurt, to
 * another one when it fails (retry.h).  One deadline covers all of it.
 *
 * Values are written and read with value.h.  Only statements that were prepared can be run: their
 * columns are known, so that a value whose size is not that of its type is refused here, and no text
 * is built from values.  `SELECT *` is refused without `select_star`: a changed table has others.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "cql/counters.h"
#include "cql/feature.h"
#include "cql/response.h"
#include "cql/value.h"
#include "net/deadline.h"

struct cql_options {
	/* Addresses of some nodes, which tell of the others, or names, which are looked up again while
	 * no node can be reached. */
	const char *const *hosts;
	size_t n_hosts;
	uint16_t port;        /* of all nodes; 0: 9042 */
	const char *local_dc; /* data centre to stay in; NULL: the only one there is */
	bool dc_failover;     /* leaves it while none of its nodes can be reached */
	bool any_dc;          /* takes all data centres for that one */
	/* Its nodes are asked first, and the others where none of these will do; NULL: all alike.
	 * cql_open() wants a node there. */
	const char *local_rack;
	bool any_node;               /* does not look for one that holds the partition */
	const char *user, *password; /* NULL: none */
	bool password_without_tls;   /* allows it to go over the network as it is */
	/* The servers' certificates are checked.  What changes of these files new connections go
	 * by.
	 */
	bool tls;
	const char *tls_ca;   /* a PEM file of who is trusted; NULL: as the system has it */
	const char *tls_name; /* what all of them name; NULL: each its own address */
	bool tls_unchecked;   /* nothing is checked: whoever answers is taken for the cluster */
	const char *tls_cert, *tls_key;   /* PEM files that say who we are; NULL: nothing does */
	enum cql_consistency consistency; /* of calls that name none; 0: LOCAL_QUORUM */
	/* To each node, at least one to each shard; 0: 1.  The session has one more, for events. */
	unsigned connections;
	uint32_t timeout_ms; /* of calls that name none; 0: 10,000 */
	uint32_t connect_ms; /* until a new connection must be of use; 0: 5,000 */
	uint32_t refresh_ms; /* between two looks at which nodes there are, for not every event
				comes; 0: 60,000 */
	int retries;         /* of a call, at most, where that cannot hurt; 0: 3; negative: none */
	uint32_t retry_min_ms, retry_max_ms; /* pauses before them: retry.h; 0: 100 and 10,000 */
	/* What is `idempotent`, has no IF, is not SERIAL and was not answered for so long is sent to another node as
	 * well, and the first answer counts; 0: never. */
	uint32_t speculate_ms;
	/* Calls that wait because no node can be asked, or all have their hands full: one more ends
	 * with ERR_UNAVAILABLE at once.  0: 10,000. */
	uint32_t waiting_max;
	uint32_t drain_ms; /* that cql_close() waits for answers to what was sent; 0: 1,000 */
	bool lz4;          /* compress what is long, if the servers can */
	uint32_t slow_ms;  /* statements that take as long are logged, some a second; 0: none */
	bool trace;        /* as if every call asked for it: see cql_call.trace */
	bool select_star; /* allows `SELECT *`: for who goes by the columns that each answer tells */
	struct cql_without without;
};

struct cql;

/* Looks up all names, however long that takes, and waits until a node has told of the others, or none
 * can be reached; the latter at most three times connect_ms, or 7 seconds if that is longer. */
bool cql_open(const struct cql_options *options, struct cql **out, struct err *err) MUST_CHECK;
/* Not from `done`, nor while others call.  Calls that were sent may still be answered (drain_ms);
 * all others end with ERR_CANCELED, and what their `done` starts then does so too.  It may have
 * to wait for one name that is being looked up.  NULL is fine. */
void cql_close(struct cql *db);
DEFINE_CLEANUP(struct cql, cql_close)

/* Else it is Apache Cassandra, or something like it. */
bool cql_is_scylla(const struct cql *db);

/* What it has done so far, and how it is.  From any thread. */
void cql_counters(const struct cql *db, struct cql_counters *out);

/* ---- statements -------------------------------------------------------------------------- */

struct cql_statement; /* lives as long as the session */

/* The same text gives the same statement, found by its hash: callers need not keep it.  Once a call
 * has failed because the tables have changed it gives another.  ERR_INVALID: the server does not
 * understand it, or its tables are not there. */
bool cql_prepare(struct cql *db, const char *text, struct cql_statement **out,
		 struct err *err) MUST_CHECK;

/* Has a call failed for that reason?  Who keeps the statement prepares its text again then. */
bool cql_statement_is_outdated(const struct cql_statement *s);

/* The columns of its rows, and its markers. */
const struct cql_columns *cql_statement_columns(const struct cql_statement *s);
const struct cql_columns *cql_statement_markers(const struct cql_statement *s);

/* Once, for what cannot be prepared or is not worth it: CREATE TABLE and the like.  If it changes
 * the schema it returns when all nodes that can be reached have the new one, within a minute. */
bool cql_execute(struct cql *db, const char *text, struct err *err) MUST_CHECK;

/* ---- calls ------------------------------------------------------------------------------- */

#define CQL_ASKED 4 /* nodes that an error names */

struct cql_call;
/* On the session's thread: it must not wait for anything.  `err` is NULL if the statement was
 * carried out; ERR_TIMEOUT: nobody knows whether it was.  Its text says how often it was tried, on
 * which nodes, and how many replicas answered the last time.  `rows` (none of a write) are valid
 * until it returns. */
typedef void cql_done_fn(struct cql_call *call, struct cql_rows *rows, const struct err *err);

/* One of several statements that are carried out together. */
struct cql_batch_item {
	struct cql_statement *statement;
	struct slice values; /* from value.h */
	uint16_t n_values;
};

struct cql_call {
	/* What is asked.  The caller's, and as it is until `done` was called. */
	struct cql_statement *statement;
	struct slice values; /* from value.h */
	uint16_t n_values;
	/* Instead of these three: INSERTs, UPDATEs and DELETEs in one partition (ERR_INVALID: they
	 * are not), all of which a replica carries out, or none.  Each may name its own time with
	 * USING TIMESTAMP. */
	uint16_t n_batch;
	const struct cql_batch_item *batch;
	/* Of a statement whose values name no partition: a token (token.h) that it is about, best the
	 * first one in `WHERE token(id) > ? AND token(id) <= ?`.  It goes to a node that has it.
	 * 0: none. */
	int64_t near;
	bool idempotent; /* carrying it out twice does no harm */
	/* A batch may write one partition key in several tables of a keyspace.  ScyllaDB then applies each
	 * table's part by itself. */
	bool across_tables;
	enum cql_consistency consistency, serial; /* 0: the session's; the server's */
	/* Of what is written, since 1970.  0: this machine's when the call begins, later than that of
	 * any call before in the session, and the same for all tries; with an IF the server's.  So the
	 * clocks of all machines that write have to be right: of two writes the one with the later time
	 * stays. */
	int64_t timestamp_us;
	int32_t page_size;         /* rows; 0: all at once */
	struct slice paging_state; /* that of the last page */
	uint32_t timeout_ms;       /* 0: the session's */
	bool trace; /* has the server write down what it does: rows->trace is the id, and rows of
		       system_traces.sessions and .events tell it, some time later */
	cql_done_fn *done; /* cql_start() alone */

	/* The session's own. */
	struct cql_call *next;
	struct cql *db;         /* NULL: it is one of the session's own */
	struct cql_conn *conn;  /* that has sent it, on `stream` */
	struct cql_conn *other; /* that has sent it before, on `other_stream`, and may answer yet */
	struct deadline deadline;
	uint64_t started_us, due_ms;
	int64_t written_us; /* timestamp_us, or what stands for it in all tries */
	uint64_t again_ms;  /* to be sent once more, after a pause or beside `conn`; 0: not so */
	struct cql_peer *asked[CQL_ASKED]; /* by the last tries: number `tries` modulo this */
	uint64_t position, other_position; /* of its first byte among all that each has sent */
	int stream, other_stream;
	int64_t token;                 /* of its partition, if `routed` */
	struct cql_statement *unknown; /* to the node, which is told again */
	uint32_t tries, prepared_again;
	uint8_t kind;
	uint8_t end; /* enum cql_end; atomic */
	struct cql_call *next_canceled;
	bool routed, conditional, maybe_done, once, traced;
	uint8_t trace_id[16];
	uint8_t speculations;
};

/* Has `done` called once, after this has returned. */
void cql_start(struct cql *db, struct cql_call *call);

/* Nobody wants its answer any more: `done` is told ERR_CANCELED, unless the answer was faster.  What
 * was sent may be carried out all the same.  From any thread; `call` must be there until this has
 * returned and `done` was called. */
void cql_cancel(struct cql *db, struct cql_call *call);

/* The same as cql_start(), and waits for it.  The rows live in `mem`. */
bool cql_run(struct cql *db, const struct cql_call *call, struct arena *mem, struct cql_rows *rows,
	     struct err *err) MUST_CHECK;

/* Starts `n` calls at once and waits for all; rows[i] are those of calls[i].  False: some have
 * failed, and *err tells of one of these, with ERR_TIMEOUT if there is any. */
bool cql_run_all(struct cql *db, const struct cql_call *calls, size_t n, struct arena *mem,
		 struct cql_rows *rows, struct err *err) MUST_CHECK;

/* The same for first pages that many may read at once: who asks for what is being asked for waits for
 * the next answer, with all who come meanwhile.  So he gets nothing older than his question, after two
 * deadlines at most, and what everybody wants costs the cluster one read at a time. */
bool cql_run_joined(struct cql *db, const struct cql_call *calls, size_t n, struct arena *mem,
		    struct cql_rows *rows, struct err *err) MUST_CHECK;

/* Calls that wait for others, without a thread that wakes in between. */
struct cql_turn {
	size_t n_first; /* 1 to n: the others begin when these are carried out, and not if one fails */
	/* NULL, or called for each of the others just before it begins, with the session's copy of
	 * calls[i]: it may still set what is asked.  On the session's thread: it must not wait for
	 * anything, and may use `mem`. */
	void (*complete)(void *ctx, size_t i, struct cql_call *call);
	void *ctx;
};

/* As cql_run_all(), in two turns. */
bool cql_run_in_turn(struct cql *db, const struct cql_call *calls, size_t n, struct cql_turn turn,
		     struct arena *mem, struct cql_rows *rows, struct err *err) MUST_CHECK;
