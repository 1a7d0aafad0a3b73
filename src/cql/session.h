/*
 * session.h -- what is behind a struct cql; private to cql/.
 *
 *	cql_start() --> submitted --> ready --> a connection's `out` --> done()
 *	                 (lock)          \--> waiting, while none has room
 *
 * What no lock is said to guard belongs to the thread of the loop.
 */
#pragma once

#include <pthread.h>

#include "cql/certificates.h"
#include "cql/conn.h"
#include "cql/cql.h"
#include "cql/ring.h"
#include "cql/tablets.h"
#include "cql/token.h"

enum cql_call_kind {
	CQL_CALL_RUN,       /* its statement */
	CQL_CALL_PREPARE,   /* its statement, on a node that does not know it (any more) */
	CQL_CALL_TEXT,      /* struct cql_text_call */
	CQL_CALL_REGISTER,  /* for events */
	CQL_CALL_AGREEMENT, /* not sent: of all nodes on the schema */
	CQL_CALL_SURVEY,    /* not sent: a question to each node (survey.h) */
};

/* How far the end of a call is. */
enum cql_end { CQL_ENDED, CQL_GOES_ON, CQL_CANCELED }; /* or has not begun */

/* A call that has a text and no statement: to prepare it, or to run it once. */
struct cql_text_call {
	struct cql_call call;
	struct slice text;
	bool prepares;
	const struct cql_prepared *prepared; /* what the server told, until `done` returns */
	uint32_t lwt_mask;                   /* of that server */
	bool changed_schema;
};

struct cql_statement {
	struct cql_statement *next; /* whose hash is alike */
	bool outdated;              /* not to be found any more; atomic */
	struct arena *mem;          /* its own */
	struct slice text;
	struct cql_prepared told; /* by the server */
	uint16_t *types;          /* of its markers */
	bool conditional;
	struct cql_table *table; /* the loop's, as the next group; NULL: not looked for yet */
	/* Where its partitions lie, of the routes that were made `routed` times. */
	const struct cql_replicas *replicas;
	unsigned routed;
};

/* A node of the cluster. */
struct cql_peer {
	struct cql *db;
	struct sockaddr_storage address;
	char host[INET6_ADDRSTRLEN], name[64]; /* "127.0.0.1", and "127.0.0.1:9042" for people */
	bool local;                            /* lies in the data centre to stay in */
	bool remote;                           /* in another, and may be asked instead */
	bool named;                            /* not local, but a name has led to it */
	bool left;                             /* gets no new calls */
	bool in_rack;                          /* local, and in the rack to prefer */
	uint32_t shards; /* 1 until a connection has told, as it does the next two */
	unsigned ignore_msb;
	uint16_t shard_port; /* 0: none */
	uint64_t no_port_until_ms;
	struct cql_conn **conns; /* as many for each shard; NULL: missing */
	struct cql_conn **loose; /* the others: opening, for events, or more than a shard needs */
	unsigned n_loose;
	unsigned failures; /* to connect, in a row */
	unsigned searches; /* for connections to missing shards, in vain */
	uint64_t retry_at_ms;
	uint64_t answered_ms;  /* when it last answered a call */
	uint64_t timed_out_ms; /* when a call last timed out on it; 0 if it has answered since */
	struct err lost;       /* why the log says that it cannot be reached; code 0: it does not */
};

struct cql_keyspace {
	struct slice name, replication; /* as the server has them */
	struct cql_replicas replicas;
};

/* A table that statements name.  They keep a pointer to it, so it stays. */
struct cql_table {
	struct cql_table *next;
	struct slice keyspace, name;
	struct cql_tablets tablets; /* none: it is not known to be kept in any */
};

/* Which peers hold a token: what the cluster has told, until it tells anew. */
struct cql_routes {
	struct cql_ring ring;
	struct cql_peer **peers; /* by node of the ring */
	struct cql_keyspace *keyspaces;
	size_t n_keyspaces, cap_keyspaces;
};

/* The names of the options, when they are looked up: see hosts.c. */
struct cql_hosts {
	uv_work_t work;
	bool under_way;          /* on another thread, which has the next two */
	struct addrinfo **found; /* by host; NULL: nothing */
	struct err err;          /* of the last one without an address */
	uint64_t due_ms;
};

#define CQL_TIMEOUTS        32  /* queues: see dispatch.c */
#define CQL_STATEMENT_LISTS 256 /* programs have some tens of them */

#define CQL_JOINED 64

/* Reads that are being made, of some keys: joined.c. */
struct cql_joined {
	pthread_mutex_t lock; /* guards the rest */
	pthread_cond_t changed;
	struct cql_asked *asked;
};

/* Lines of the log about slow calls. */
struct cql_slow {
	uint64_t second; /* in which there were `lines`, by cql.now_us */
	unsigned lines, left_out;
};

enum cql_opening { CQL_OPENING, CQL_REACHED, CQL_OUT_OF_REACH };

enum cql_control_state { /* what it has asked */
			 CQL_CONTROL_NOTHING,
			 CQL_CONTROL_REGISTER,
			 CQL_CONTROL_LOCAL,
			 CQL_CONTROL_PEERS,
			 CQL_CONTROL_KEYSPACES,
};

/* What the cluster tells of itself, over one connection: see control.c. */
struct cql_control {
	struct cql_conn *conn;         /* gets events; NULL: none does */
	const struct cql_peer *failed; /* did not answer the last time; NULL: none */
	struct cql_text_call query;
	struct cql_routes routes; /* being read */
	char *local_dc;           /* that of the options, or of the first node that answered */
	enum cql_control_state state;
	uint64_t due_ms; /* when it asks next */
	bool registered; /* `conn`, for events */
	bool told;       /* by `conn`, the last time that it was asked */
};

struct cql {
	struct arena *mem; /* of the options, then of the loop's: tables */
	struct cql_options options;
	struct cql_handshake_options handshake;
	struct cql_certificates certificates;
	pthread_t thread;
	bool runs;            /* the thread */
	pthread_mutex_t lock; /* guards the next group */
	pthread_cond_t changed;
	struct cql_call *submitted, **last_submitted;
	struct cql_call *canceled;                             /* and not ended yet */
	struct cql_statement *statements[CQL_STATEMENT_LISTS]; /* by the hash of their text */
	struct cql_joined joined[CQL_JOINED];                  /* by the hash of their values */
	bool stop;
	enum cql_opening opening;
	struct err why; /* CQL_OUT_OF_REACH, or what has failed so far */
	bool scylla;    /* told while it opened */

	uv_loop_t loop;
	uv_async_t wake;
	uv_prepare_t prepare;
	uv_timer_t timer, tick;
	uint64_t timer_due_ms;
	uint64_t drained_ms; /* when it closes, unless all is answered before; 0: it stays open */
	bool closing;
	struct buf key; /* scratch */
	struct deadline_queue timeouts[CQL_TIMEOUTS], connecting;
	unsigned budget; /* for retries */
	struct cql_call *ready, **last_ready, *waiting, **last_waiting;
	struct cql_call *canceling;      /* those of `canceled` that are being ended */
	uint32_t n_waiting, n_under_way; /* calls; those of `waiting` are under way too */
	struct cql_conn *dirty;
	struct cql_peer **peers;
	unsigned n_peers, turn;
	struct cql_hosts hosts;
	struct cql_control control;
	struct cql_routes routes;
	unsigned routes_made; /* how often */
	uint64_t now_us;      /* when that came in, or was submitted, which is being worked on */
	int64_t wall_us;      /* what makes it a time since 1970 */
	int64_t written_us;   /* the last time that a write was given */
	struct cql_counters counters;
	struct cql_slow slow;
	struct err unreached; /* why the last node that failed did so */
	struct cql_table *tables;
};

/* dispatch.c: from a call to a connection and back.  What is handed over is answered once. */
void cql_dispatch(struct cql *db, struct cql_call *call);
/* On this connection and no other. */
void cql_dispatch_on(struct cql *db, struct cql_conn *conn, struct cql_call *call);
void cql_dispatch_waiting(struct cql *db);
void cql_dispatch_answer(struct cql_conn *conn, struct cql_call *call, struct cql_frame *frame);
void cql_dispatch_dropped(struct cql_conn *conn);             /* all that waited for its answers */
void cql_dispatch_due(struct cql *db, struct cql_call *call); /* its queue has waited */
void cql_finish(struct cql_call *call, struct cql_rows *rows, const struct err *err);
void cql_dispatch_cancel(struct cql *db, struct cql_call *call);
void cql_dispatch_cancel_waiting(struct cql *db); /* for a connection */
void cql_dispatch_cancel_all(struct cql *db);     /* that no connection has */

/* hosts.c: looks up the names of the options; false: none has an address. */
bool cql_hosts_open(struct cql *db, struct err *err) MUST_CHECK;
void cql_hosts_tick(struct cql *db);

/* peers.c: the nodes, and connections to them. */
/* A name of the options leads there: it is asked which nodes there are, and nothing else before. */
void cql_peers_named(struct cql *db, const struct sockaddr *address);
/* Ends connections to nodes that are silent, and connects to those that want it. */
void cql_peers_tick(struct cql *db);
void cql_peers_connect(struct cql *db);
/* Nodes that could not be reached may be back: pauses between tries are short again. */
void cql_peers_try_soon(struct cql *db);
/* Takes over what the cluster tells of its nodes, and fills in which peer each one is; false: none
 * of them could be asked, and all stays as it is. */
bool cql_peers_told(struct cql *db, const struct cql_ring *ring, struct slice local_dc,
		    struct cql_peer **peers, struct err *err) MUST_CHECK;
/* Whoever has told of the nodes first belongs to the cluster, once and for all; connections to another
 * one end, and there will be no more. */
void cql_peers_belong(struct cql *db, const struct cql_conn *teller);
/* Ends all connections; the peers go when these have gone. */
void cql_peers_end(struct cql *db);
void cql_peers_free(struct cql *db);
/* The least busy connection that has room, of a local node if there is one, best in the rack to
 * prefer, and of another one than `not_this` if there is one; NULL: none has. */
struct cql_conn *cql_peers_choose(struct cql *db, const struct cql_peer *not_this);
/* A connection with room to the node that is most likely to answer, apart from `not_this`; NULL if there is
 * none.  `ms` is as for cql_peer_is_silent(). */
struct cql_conn *cql_peers_choose_best_heard(const struct cql *db, const struct cql_peer *not_this,
					     uint64_t ms);
/* For the question which nodes there are, which `named` ones are asked too.  If one has failed to answer
 * it, the next: so each has its turn.  Another one is opened to take its calls, and then it is ended
 * once it is not control.conn. */
struct cql_conn *cql_peers_take_teller(struct cql *db, const struct cql_peer *failed);

/* How many of peer->conns each shard has. */
unsigned cql_peer_share(const struct cql_peer *peer);

/* Whether a connection to the node is silent for `ms`, and no other has answered meanwhile. */
bool cql_peer_is_silent(const struct cql_peer *peer, uint64_t ms);

/* The least busy connection to the shard, or else to any; NULL: none to this node has room. */
struct cql_conn *cql_peer_choose(const struct cql_peer *peer, uint32_t shard);

/* Replicas have to agree on it by Paxos, where those who ask different nodes outbid each other. */
static inline bool cql_is_paxos(const struct cql_call *call)
{
	enum cql_consistency c =
		call->consistency ? call->consistency : call->db->options.consistency;

	return call->conditional || c == CQL_SERIAL || c == CQL_LOCAL_SERIAL;
}

/* routes.c: from the values of a call to a node that holds its partition. */
struct cql_conn *cql_routes_choose(struct cql *db, const struct cql_call *call,
				   const struct cql_peer *not_this);
/* The answer to `call` has this note about its tablet. */
void cql_routes_note(struct cql *db, const struct cql_call *call, struct slice note);
void cql_routes_dropped(struct cql *db, struct slice keyspace, struct slice table);
void cql_routes_made(struct cql *db); /* anew: tablets follow */
void cql_routes_free(struct cql *db);

/* agreement.c: answers `call`, with an error if the nodes do not have the same schema. */
void cql_agreement_ask(struct cql *db, struct cql_call *call);

/* survey.c: sends the questions of `call`, and answers it when all are answered. */
void cql_survey_ask(struct cql *db, struct cql_call *call);
/* session.c: as cql_start(), for a call of any kind. */
void cql_submit(struct cql *db, struct cql_call *call);

/* How long a node may take to tell a part of it: a large cluster has much to tell, however soon its
 * nodes are reached. */
static inline uint32_t cql_telling_ms(const struct cql *db)
{
	return db->options.connect_ms > 2000 ? db->options.connect_ms : 2000;
}

/* control.c: what the cluster tells of itself. */
void cql_control_tick(struct cql *db);
void cql_control_event(struct cql *db, struct slice body);
void cql_control_ended(struct cql *db); /* its connection */
/* Another one to this node has failed: if its own leads there too, that may be as dead. */
void cql_control_doubt(struct cql *db, const struct cql_peer *peer);

/* Of the last server that has answered it, if it was asked for; else without a ptr. */
static inline struct slice cql_trace_of(const struct cql_call *call)
{
	return call->traced ? SLICE_OF(call->trace_id, sizeof(call->trace_id))
			    : (struct slice){ 0 };
}

/* counters.c.  `counter` is one of those of the session. */
static inline void cql_set_counter(uint64_t *counter, uint64_t value)
{
	__atomic_store_n(counter, value, __ATOMIC_RELAXED);
}

static inline void cql_count(uint64_t *counter)
{
	cql_set_counter(counter, *counter + 1);
}

void cql_read_clock(struct cql *db); /* sets now_us */
/* It ends like this: unless it is the session's own, it is counted, and logged if it was slow. */
void cql_count_call(const struct cql_call *call, const struct err *err);
void cql_count_connections(struct cql *db);

/* session.c: tells cql_open().  CQL_OPENING: why it takes so long. */
void cql_opened(struct cql *db, enum cql_opening opening, const struct err *why);
/* session.c: the same rows with all they point to in `mem`: the part of the answer from the columns
 * on. */
struct cql_rows cql_rows_copy(struct arena *mem, const struct cql_rows *rows);

/* session.c: the call was cancelled, and ends before that was looked at. */
void cql_cancel_no_more(struct cql *db, struct cql_call *call);

/* joined.c */
void cql_joined_init(struct cql *db);
void cql_joined_destroy(struct cql *db);
