/* counters.c -- what the session's thread counts, and calls that took long: see session.h. */
#include "cql/counters.h"

#include <assert.h>
#include <inttypes.h>

#include "base/log.h"
#include "cql/session.h"
#include "cql/text.h"

#define SLOW_LINES 10 /* in a second, of the log: when a cluster is slow all calls are */
/* Of a long statement: what it does, and where.  Between these are names of columns. */
#define SLOW_HEAD 40
#define SLOW_TAIL 160

static_assert(sizeof(struct cql_counters) % sizeof(uint64_t) == 0, "it is read number by number");

void cql_counters(const struct cql *db, struct cql_counters *out)
{
	const uint64_t *from = (const uint64_t *)(const void *)&db->counters;
	uint64_t *to = (uint64_t *)(void *)out;

	for (size_t i = 0; i < sizeof(*out) / sizeof(*to); i++)
		to[i] = __atomic_load_n(&from[i], __ATOMIC_RELAXED);
}

void cql_read_clock(struct cql *db)
{
	db->now_us = uv_hrtime() / 1000;
}

/* ---- calls ------------------------------------------------------------------------------- */

static enum cql_outcome outcome_of(const struct err *err)
{
	if (!err)
		return CQL_OUTCOME_OK;
	if (err->code == ERR_TIMEOUT)
		return CQL_OUTCOME_TIMEOUT;
	return err->code == ERR_UNAVAILABLE ? CQL_OUTCOME_UNAVAILABLE : CQL_OUTCOME_ERROR;
}

static void count_duration(struct cql_latency *latency, uint64_t us)
{
	unsigned bucket = 0;

	if (us > CQL_FIRST_BUCKET_US)
		bucket = 64 - (unsigned)__builtin_clzll((us - 1) / CQL_FIRST_BUCKET_US);
	cql_count(&latency->calls[bucket < CQL_BUCKETS ? bucket : CQL_BUCKETS]);
	cql_set_counter(&latency->sum_us, latency->sum_us + us);
}

/* The one that it runs, or the first of a batch; NULL: it has only a text. */
static const struct cql_statement *statement_of(const struct cql_call *call)
{
	return call->n_batch > 0 ? call->batch[0].statement : call->statement;
}

/* That was asked last. */
static const char *node_of(const struct cql_call *call)
{
	if (call->conn)
		return ((const struct cql_peer *)call->conn->owner)->name;
	return call->tries > 0 ? call->asked[(call->tries - 1) % CQL_ASKED]->name : "-";
}

static void log_slow(struct cql *db, const struct cql_call *call, uint64_t us)
{
	uint64_t second = db->now_us / 1000000;
	const struct cql_column trace = { .type = CQL_UUID };
	struct slice text = statement_of(call)->text;
	CLEANUP(buf_free) struct buf id = { 0 };

	if (second != db->slow.second)
		db->slow = (struct cql_slow){ .second = second, .left_out = db->slow.left_out };
	if (db->slow.lines == SLOW_LINES) {
		db->slow.left_out++;
		return;
	}
	db->slow.lines++;
	cql_put_cell_text(&trace, cql_trace_of(call), &id);
	LOG_FIELD("node", "%s", node_of(call));
	LOG_FIELD("duration_ms", "%" PRIu64, us / 1000);
	LOG_FIELD("trace", "%.*s", SLICE_FMT(buf_slice(&id)));
	LOG_FIELD("left_out", "%u", db->slow.left_out);
	if (text.len > SLOW_HEAD + SLOW_TAIL)
		log_warn("slow statement: %.*s ... %.*s", SLOW_HEAD, (const char *)text.ptr,
			 SLOW_TAIL, (const char *)text.ptr + text.len - SLOW_TAIL);
	else
		log_warn("slow statement: %.*s", SLICE_FMT(text));
	db->slow.left_out = 0;
}

void cql_count_call(const struct cql_call *call, const struct err *err)
{
	struct cql *db = call->db;
	uint64_t us;

	if (!db || call->kind == CQL_CALL_AGREEMENT || call->kind == CQL_CALL_SURVEY)
		return;
	us = db->now_us - call->started_us;
	count_duration(&db->counters.outcomes[outcome_of(err)], us);
	/* Making tables has no statement, and takes long everywhere. */
	if (statement_of(call) && db->options.slow_ms > 0 && us / 1000 >= db->options.slow_ms)
		log_slow(db, call, us);
}

/* ---- connections ------------------------------------------------------------------------- */

static bool add_conn(struct cql_counters *sum, const struct cql_conn *conn)
{
	if (!conn || conn->state != CQL_CONN_OPEN)
		return false;
	sum->connections++;
	sum->compressed += conn->handshake.features.lz4;
	sum->in_flight += cql_streams_busy(&conn->streams);
	sum->given_up += conn->streams.n_given_up;
	return true;
}

static void add_peer(struct cql_counters *sum, const struct cql_peer *peer)
{
	unsigned n = cql_peer_share(peer), missing = 0;
	bool up = false;

	for (uint32_t shard = 0; shard < peer->shards; shard++) {
		bool reached = false;

		for (unsigned c = shard * n; c < (shard + 1) * n; c++)
			reached |= add_conn(sum, peer->conns[c]);
		up |= reached;
		missing += !reached;
	}
	for (unsigned i = 0; i < peer->n_loose; i++)
		up |= add_conn(sum, peer->loose[i]) && !peer->loose[i]->gets_events;
	sum->nodes_up += up;
	sum->nodes_down += !up;
	sum->shards_missing += up ? missing : 0;
}

void cql_count_connections(struct cql *db)
{
	struct cql_counters *c = &db->counters, sum = { 0 };

	for (unsigned i = 0; i < db->n_peers; i++)
		if (db->peers[i]->local)
			add_peer(&sum, db->peers[i]);
	cql_set_counter(&c->connections, sum.connections);
	cql_set_counter(&c->compressed, sum.compressed);
	cql_set_counter(&c->in_flight, sum.in_flight);
	cql_set_counter(&c->given_up, sum.given_up);
	cql_set_counter(&c->nodes_up, sum.nodes_up);
	cql_set_counter(&c->nodes_down, sum.nodes_down);
	cql_set_counter(&c->shards_missing, sum.shards_missing);
}
