/* dispatch.c -- a call's way to a connection and back: see session.h. */
#include <assert.h>
#include <stdio.h>

#include "cql/retry.h"
#include "cql/session.h"

#define SPECULATIONS_MAX  16
#define SPECULATIONS_PAID 2

/* Who has sent the call before `conn`, if anybody has: nobody waits for that answer any more. */
static void leave_other(struct cql_call *call)
{
	if (call->other)
		cql_streams_give_up(&call->other->streams, call->other_stream);
	call->other = NULL;
}

void cql_finish(struct cql_call *call, struct cql_rows *rows, const struct err *err)
{
	struct cql_rows none = { 0 };

	if (__atomic_exchange_n(&call->end, CQL_ENDED, __ATOMIC_ACQ_REL) == CQL_CANCELED)
		cql_cancel_no_more(call->db, call);
	deadline_clear(&call->deadline);
	cql_count_call(call, err);
	leave_other(call);
	call->conn = NULL;
	if (call->db)
		call->db->n_under_way--;
	rows = rows ? rows : &none;
	rows->trace = cql_trace_of(call);
	call->done(call, rows, err);
}

static void cancel(struct cql_call *call)
{
	struct err err = { 0 };

	err_set(&err, ERR_CANCELED, "the database session is closed");
	cql_finish(call, NULL, &err);
}

/* Before the last error stands how often it was tried, and on which nodes the last times. */
static void name_tries(const struct cql_call *call, struct err *err)
{
	unsigned first = call->tries > CQL_ASKED ? call->tries - CQL_ASKED : 0;
	char hosts[CQL_ASKED * (INET6_ADDRSTRLEN + 2) + 8] = "";
	size_t n = 0;

	if (call->tries == 0 || (err->code != ERR_TIMEOUT && err->code != ERR_UNAVAILABLE))
		return;
	for (unsigned i = first; i < call->tries; i++)
		n += (size_t)snprintf(hosts + n, sizeof(hosts) - n, "%s%s",
				      i == 0       ? ""
				      : i == first ? "..., "
						   : ", ",
				      call->asked[i % CQL_ASKED]->host);
	err_wrap(err, "%u %s (%s)", call->tries, call->tries == 1 ? "try" : "tries", hosts);
}

static void wait_for_room(struct cql *db, struct cql_call *call)
{
	struct err err = { 0 };

	if (db->drained_ms) {
		cancel(call);
		return;
	}
	if (db->n_waiting >= db->options.waiting_max) {
		err_set(&err, call->maybe_done ? ERR_TIMEOUT : ERR_UNAVAILABLE,
			"too many pending database calls (%u)%s%s", db->n_waiting,
			db->unreached.code ? "; last " : "", db->unreached.text);
		name_tries(call, &err);
		cql_finish(call, NULL, &err);
		return;
	}
	call->next = NULL;
	*db->last_waiting = call;
	db->last_waiting = &call->next;
	db->n_waiting++;
}

static void stop_waiting(struct cql *db, struct cql_call *call)
{
	struct cql_call **at = &db->waiting;

	while (*at != call)
		at = &(*at)->next;
	*at = call->next;
	if (!*at)
		db->last_waiting = at;
	db->n_waiting--;
}

/* ---- there ------------------------------------------------------------------------------- */

/* The partition of some values, if they can tell. */
struct place {
	const struct cql_columns *table; /* whose markers are of it; NULL: not known */
	int64_t token;
};

/* Looks at the values: whoever wrote them was right about the columns?  They come from all over a
 * program, and a server says less of a wrong one.  The partition key is among them. */
static bool read_values(struct cql *db, const struct cql_batch_item *item, struct place *out,
			struct err *err)
{
	const struct cql_statement *s = item->statement;
	struct slice key[CQL_KEY_COLUMNS];
	struct wire in = wire_of(item->values);

	if (item->n_values != s->told.markers.n)
		return err_set(err, ERR_INVALID, "%u values were bound to %u markers: %.*s",
			       item->n_values, s->told.markers.n, SLICE_FMT(s->text));
	for (unsigned i = 0; i < item->n_values; i++) {
		int32_t len = wire_int(&in);
		struct slice value = len < 0 ? SLICE_OF(NULL, 0) : wire_slice(&in, (size_t)len);

		if (len < -2) /* neither null nor unset */
			return err_set(
				err, ERR_INVALID,
				"bound value %u of a CQL statement has the invalid length %d: %.*s",
				i + 1, len, SLICE_FMT(s->text));
		if (value.len > 0 && !cql_fits(s->types[i], value.len))
			return err_set(err, ERR_INVALID,
				       "value %u has %zu bytes, which is not a valid %s: %.*s",
				       i + 1, value.len, cql_type_name(s->types[i]),
				       SLICE_FMT(s->text));
		for (unsigned k = 0; k < s->told.n_key; k++)
			if (s->told.key[k] == i)
				key[k] = value;
	}
	if (in.bad || wire_left(&in) > 0)
		return err_set(err, ERR_INVALID,
			       "a CQL statement needs %u bound values, but got another number or "
			       "malformed ones: %.*s",
			       item->n_values, SLICE_FMT(s->text));
	db->key.len = 0;
	if (s->told.n_key == 0 || !cql_partition_key(key, s->told.n_key, &db->key))
		return true;
	out->table = &s->told.markers;
	out->token = cql_token(buf_slice(&db->key));
	return true;
}

static struct cql_batch_item item_of(const struct cql_call *call, unsigned i)
{
	return call->n_batch > 0
		       ? call->batch[i]
		       : (struct cql_batch_item){ call->statement, call->values, call->n_values };
}

static unsigned count_items(const struct cql_call *call)
{
	return call->n_batch > 0 ? call->n_batch : 1;
}

static bool is_same(const struct place *a, const struct place *b, bool any_table)
{
	return a->token == b->token && (any_table || slice_eq(a->table->table, b->table->table)) &&
	       slice_eq(a->table->keyspace, b->table->keyspace);
}

static bool read_call(struct cql *db, struct cql_call *call, struct err *err)
{
	struct place first = { 0 };

	if (call->timestamp_us < 0)
		return err_set(
			err, ERR_INVALID,
			"a CQL statement's write timestamp (timestamp_us) must not be before 1970");
	for (unsigned i = 0; i < count_items(call); i++) {
		struct cql_batch_item item = item_of(call, i);
		struct place place = { 0 };

		if (!read_values(db, &item, &place, err))
			return false;
		call->conditional |= item.statement->conditional;
		if (!first.table)
			first = place;
		else if (place.table && !is_same(&first, &place, call->across_tables))
			return err_set(err, ERR_INVALID,
				       "a CQL batch must not span several partitions: %.*s",
				       SLICE_FMT(item.statement->text));
	}
	call->routed = (first.table || call->near) && !db->options.any_node;
	call->token = first.table ? first.token : call->near;
	return true;
}

static struct cql_conn *choose_any(struct cql *db, const struct cql_call *call,
				   const struct cql_peer *not_this)
{
	struct cql_conn *conn = call->routed ? cql_routes_choose(db, call, not_this) : NULL;

	return conn ? conn : cql_peers_choose(db, not_this);
}

static bool is_silent(const struct cql *db, const struct cql_conn *conn)
{
	return db->options.speculate_ms > 0 &&
	       cql_peer_is_silent(conn->owner, db->options.speculate_ms);
}

/* A frozen node keeps its connections open, and a conditional statement could not leave it again.
 * Healthy nodes look silent too while their range reads wait for it. */
static struct cql_conn *choose(struct cql *db, const struct cql_call *call,
			       const struct cql_peer *not_this)
{
	struct cql_conn *conn = choose_any(db, call, not_this), *instead;

	if (!conn || !is_silent(db, conn))
		return conn;
	instead = choose_any(db, call, conn->owner);
	if (instead && instead->owner != not_this && !is_silent(db, instead))
		return instead;
	instead = cql_peers_choose_best_heard(db, not_this, db->options.speculate_ms);
	return instead && instead->owner != conn->owner ? instead : conn;
}

static void put_batch(struct buf *out, const struct cql_call *call, const struct cql_params *params)
{
	size_t start = cql_request_batch_begin(out, call->n_batch);

	for (unsigned i = 0; i < call->n_batch; i++)
		cql_request_batch_add(out, call->batch[i].statement->told.id,
				      call->batch[i].n_values, call->batch[i].values);
	cql_request_batch_end(out, start, params);
}

static void put_request(struct cql *db, struct cql_conn *conn, const struct cql_call *call)
{
	const struct cql_text_call *text = (const struct cql_text_call *)call;
	bool by_id = conn->handshake.features.metadata_id;
	struct cql_params params = {
		.consistency = call->consistency ? call->consistency : db->options.consistency,
		.serial = call->serial,
		.n_values = call->n_values,
		.values = call->values,
		.page_size = call->page_size,
		.paging_state = call->paging_state,
		.timestamp_us = call->written_us,
	};
	struct slice id = { 0 };

	if (call->kind == CQL_CALL_REGISTER) {
		cql_request_register(cql_conn_out(conn));
	} else if (call->kind == CQL_CALL_PREPARE) {
		cql_request_prepare(cql_conn_out(conn), call->unknown->text);
	} else if (call->kind == CQL_CALL_TEXT && text->prepares) {
		cql_request_prepare(cql_conn_out(conn), text->text);
	} else if (call->kind == CQL_CALL_TEXT) {
		cql_request_query(cql_conn_out(conn), text->text, &params);
	} else if (call->n_batch > 0) {
		put_batch(cql_conn_out(conn), call, &params);
	} else {
		if (by_id)
			id = call->statement->told.metadata_id;
		params.skip_metadata = id.ptr;
		if (by_id && !id.ptr)
			id = SLICE_LIT("");
		cql_request_execute(cql_conn_out(conn), call->statement->told.id, id, &params);
	}
}

/* When something is to happen to it unless an answer comes. */
static uint64_t next_ms(const struct cql_call *call)
{
	return call->again_ms && call->again_ms < call->due_ms ? call->again_ms : call->due_ms;
}

/* Queues wait 1, 2, 4, ... ms: a call is in the longest that does not wait too long, and goes on in
 * another when its turn comes early. */
static void set_deadline(struct cql *db, struct cql_call *call)
{
	uint64_t now = uv_now(&db->loop), left = next_ms(call) > now ? next_ms(call) - now : 1;
	unsigned queue = 63 - (unsigned)__builtin_clzll(left);

	deadline_set(&db->timeouts[queue < CQL_TIMEOUTS ? queue : CQL_TIMEOUTS - 1],
		     &call->deadline, now);
}

static bool only_reads(const struct cql_call *call)
{
	return call->kind == CQL_CALL_RUN && call->n_batch == 0 && !call->conditional &&
	       call->statement->told.columns.n > 0;
}

static bool may_go_twice(const struct cql_call *call)
{
	if (call->kind == CQL_CALL_TEXT)
		return ((const struct cql_text_call *)call)->prepares && !call->once;
	return call->kind == CQL_CALL_RUN && call->idempotent && !cql_is_paxos(call);
}

/* Once for all tries: one that comes late must not undo what was written meanwhile.  Those that
 * are tried once have it from the same clock: Cassandra's own times are whole milliseconds. */
static int64_t time_of(struct cql *db, const struct cql_call *call)
{
	int64_t now = (int64_t)db->now_us + db->wall_us;

	if (call->timestamp_us || call->kind != CQL_CALL_RUN || call->conditional ||
	    only_reads(call))
		return call->timestamp_us;
	db->written_us = now > db->written_us ? now : db->written_us + 1;
	return db->written_us;
}

/* A coordinator waits for exactly the replicas that it has asked for a range, even for a frozen one.  So such a
 * read is tried again and again. */
static bool keeps_speculating(const struct cql_call *call)
{
	return call->near != 0 && only_reads(call) && call->speculations < SPECULATIONS_MAX;
}

static void speculate_later(struct cql *db, struct cql_call *call)
{
	call->again_ms = uv_now(&db->loop) + db->options.speculate_ms;
	set_deadline(db, call);
}

static void send_on(struct cql *db, struct cql_conn *conn, struct cql_call *call)
{
	size_t start = cql_conn_out(conn)->len;

	call->conn = conn;
	call->stream = cql_streams_take(&conn->streams, call);
	assert(call->stream >= 0);
	put_request(db, conn, call);
	if (call->kind == CQL_CALL_RUN && (call->trace || db->options.trace))
		cql_frame_ask_trace(cql_conn_out(conn)->ptr + start);
	call->position = cql_conn_sent(conn, start, call->stream);
	if (db->options.speculate_ms == 0 || !may_go_twice(call))
		return;
	if (!call->other || keeps_speculating(call))
		speculate_later(db, call);
}

static uint64_t timeout_of(const struct cql *db, const struct cql_call *call)
{
	return call->timeout_ms ? call->timeout_ms : db->options.timeout_ms;
}

static void begin(struct cql *db, struct cql_call *call)
{
	call->due_ms = uv_now(&db->loop) + timeout_of(db, call);
	set_deadline(db, call);
}

void cql_dispatch(struct cql *db, struct cql_call *call)
{
	struct cql_conn *conn;
	struct err err; /* read_call() fills it, and most calls need none */

	db->n_under_way++;
	if (db->drained_ms) {
		cancel(call);
		return;
	}
	if (call->kind == CQL_CALL_AGREEMENT) {
		cql_agreement_ask(db, call);
		return;
	}
	if (call->kind == CQL_CALL_RUN && !read_call(db, call, &err)) {
		cql_finish(call, NULL, &err);
		return;
	}
	call->written_us = time_of(db, call);
	begin(db, call);
	cql_budget_earn(&db->budget);
	conn = choose(db, call, NULL);
	if (conn)
		send_on(db, conn, call);
	else
		wait_for_room(db, call);
}

void cql_dispatch_on(struct cql *db, struct cql_conn *conn, struct cql_call *call)
{
	begin(db, call);
	call->once = true;
	send_on(db, conn, call);
}

/* Takes it from where it waits: for an answer, for a connection, or for the end of a pause. */
static void stop(struct cql *db, struct cql_call *call)
{
	if (call->conn) /* which sends it all the same, if it has not yet */
		cql_streams_give_up(&call->conn->streams, call->stream);
	else if (!call->again_ms)
		stop_waiting(db, call);
}

void cql_dispatch_cancel(struct cql *db, struct cql_call *call)
{
	struct err err = { 0 };

	stop(db, call);
	err_set(&err, ERR_CANCELED, "the database call was cancelled");
	cql_finish(call, NULL, &err);
}

void cql_dispatch_cancel_waiting(struct cql *db)
{
	while (db->waiting) {
		struct cql_call *call = db->waiting;

		stop_waiting(db, call);
		cancel(call);
	}
}

void cql_dispatch_cancel_all(struct cql *db)
{
	struct deadline *of_call;

	cql_dispatch_cancel_waiting(db);
	for (unsigned i = 0; i < CQL_TIMEOUTS; i++)
		while ((of_call = deadline_take(&db->timeouts[i], UINT64_MAX - 1)))
			cancel(CONTAINER_OF(of_call, struct cql_call, deadline));
}

void cql_dispatch_waiting(struct cql *db)
{
	struct cql_conn *conn;

	while (db->waiting && (conn = choose(db, db->waiting, NULL))) {
		struct cql_call *call = db->waiting;

		stop_waiting(db, call);
		send_on(db, conn, call);
	}
}

static void note_try(struct cql_call *call, const struct cql_conn *conn)
{
	call->asked[call->tries++ % CQL_ASKED] = conn->owner;
	call->prepared_again = 0;
}

/* To another node than the last time. */
static void ask_another(struct cql *db, struct cql_call *call)
{
	struct cql_conn *conn = choose(db, call, call->asked[(call->tries - 1) % CQL_ASKED]);

	if (conn)
		send_on(db, conn, call);
	else
		wait_for_room(db, call);
}

static bool any_node_is_silent(const struct cql *db)
{
	for (unsigned i = 0; i < db->n_peers; i++)
		if (cql_peer_is_silent(db->peers[i], db->options.speculate_ms))
			return true;
	return false;
}

/* Range reads wait in great numbers, and must not use up the budget of other calls.  The budget guards
 * against overload, so it does not limit their tries on a node that answers while another is silent. */
static bool pay_for_try(struct cql *db, const struct cql_call *call, const struct cql_conn *conn)
{
	const unsigned reserve = keeps_speculating(call) ? CQL_BUDGET_FULL / 2 : 0;
	const bool answers = !is_silent(db, conn);

	if (keeps_speculating(call) && answers && any_node_is_silent(db))
		return true;
	if (db->budget < reserve + CQL_BUDGET_RETRY)
		return false;
	db->budget -= CQL_BUDGET_RETRY;
	return true;
}

/* The pauses alone bound the speculations of a range read that has waited long. */
static bool pay_for_speculation(struct cql *db, const struct cql_call *call,
				const struct cql_conn *conn)
{
	return (keeps_speculating(call) && call->speculations >= SPECULATIONS_PAID) ||
	       pay_for_try(db, call, conn);
}

/* The pauses between speculations double, so that a read that is merely slow gets its time. */
static bool speculation_is_due(const struct cql *db, const struct cql_call *call)
{
	const uint64_t waited_ms = uv_now(&db->loop) + timeout_of(db, call) - call->due_ms;
	const uint64_t pauses = (UINT64_C(2) << call->speculations) - 1;

	return !keeps_speculating(call) || waited_ms >= pauses * db->options.speculate_ms;
}

/* Each try has an even chance of meeting a frozen replica, so growing pauses alone make for long waits.
 * Between two speculations the newer try is therefore replaced, while the older one keeps its time. */
static void replace_newer_try(struct cql *db, struct cql_call *call)
{
	struct cql_conn *conn = NULL;

	if (call->other && any_node_is_silent(db))
		conn = choose(db, call, call->other->owner);
	if (!conn || conn->owner == call->other->owner || !pay_for_try(db, call, conn)) {
		speculate_later(db, call);
		return;
	}
	cql_count(&db->counters.speculated);
	cql_streams_give_up(&call->conn->streams, call->stream);
	call->prepared_again = 0;
	send_on(db, conn, call);
}

/* The first node is slow: another one may be faster. */
static void speculate(struct cql *db, struct cql_call *call)
{
	struct cql_conn *conn = choose(db, call, call->conn->owner);

	if (!conn || conn->owner == call->conn->owner || !pay_for_speculation(db, call, conn)) {
		if (keeps_speculating(call)) {
			call->speculations++;
			speculate_later(db, call);
		}
		return;
	}
	cql_count(&db->counters.speculated);
	call->speculations += keeps_speculating(call);
	leave_other(call);
	call->other = call->conn;
	call->other_stream = call->stream;
	call->other_position = call->position;
	call->prepared_again = 0;
	send_on(db, conn, call);
}

/* A range read may have waited for another node, so it says nothing about this one. */
static void note_timeout(struct cql *db, const struct cql_call *call)
{
	struct cql_peer *peer = call->conn->owner;

	if (call->near == 0)
		peer->timed_out_ms = uv_now(&db->loop);
}

void cql_dispatch_due(struct cql *db, struct cql_call *call)
{
	struct err err = { 0 };

	if (next_ms(call) > uv_now(&db->loop)) {
		set_deadline(db, call);
		return;
	}
	if (call->due_ms > uv_now(&db->loop)) {
		call->again_ms = 0;
		set_deadline(db, call);
		if (call->conn && speculation_is_due(db, call))
			speculate(db, call);
		else if (call->conn)
			replace_newer_try(db, call);
		else if (db->drained_ms)
			cancel(call);
		else
			ask_another(db, call);
		return;
	}
	stop(db, call);
	if (call->conn) {
		if (call->other)
			note_try(call, call->other);
		note_try(call, call->conn);
		note_timeout(db, call);
		err_set(&err, ERR_TIMEOUT, "the request timed out");
	} else {
		err_set(&err, call->maybe_done ? ERR_TIMEOUT : ERR_UNAVAILABLE,
			"timed out waiting for an available database node%s%s",
			db->unreached.code ? "; last " : "", db->unreached.text);
	}
	name_tries(call, &err);
	cql_finish(call, NULL, &err);
}

/* ---- and back ---------------------------------------------------------------------------- */

static unsigned count_statements(const struct cql_call *call)
{
	unsigned n = 0;

	for (unsigned i = 0; i < count_items(call); i++) {
		unsigned first = 0;

		while (item_of(call, first).statement != item_of(call, i).statement)
			first++;
		n += first == i;
	}
	return n;
}

/* The one that a server does not know; it names one at a time. */
static struct cql_statement *find_unknown(const struct cql_call *call, struct slice id)
{
	for (unsigned i = 0; i < count_items(call); i++)
		if (slice_eq(item_of(call, i).statement->told.id, id))
			return item_of(call, i).statement;
	return item_of(call, 0).statement;
}

/* Something has come back on `conn`: if two have sent the call, that is from now on the one. */
static void prefer(struct cql_call *call, struct cql_conn *conn)
{
	uint64_t position = call->other_position;
	int stream = call->other_stream;

	if (call->other != conn)
		return;
	call->other = call->conn;
	call->other_stream = call->stream;
	call->other_position = call->position;
	call->conn = conn;
	call->stream = stream;
	call->position = position;
}

/* When it could be tried once more after a refusal. */
static uint64_t again_at(struct cql *db, const struct cql_call *call)
{
	struct rand rand;

	rand_init_system(&rand);
	return uv_now(&db->loop) +
	       cql_pause_ms(db->options.retry_min_ms, db->options.retry_max_ms, call->tries, &rand);
}

static struct cql_try try_of(struct cql *db, const struct cql_conn *conn,
			     const struct cql_call *call, enum cql_fate fate)
{
	int retries = call->once ? 0 : db->options.retries;

	return (struct cql_try){
		/* Of what was only to be prepared nothing can have been done. */
		.fate = fate == CQL_CUT_OFF && call->kind == CQL_CALL_PREPARE ? CQL_NOT_SENT : fate,
		.retries = call->tries,
		.retries_max = retries > 0 ? (unsigned)retries : 0,
		.prepared_again = call->prepared_again,
		.idempotent = call->idempotent,
		.maybe_done = call->maybe_done,
		.statements = call->kind == CQL_CALL_RUN ? count_statements(call) : 0,
		.conditional = call->kind == CQL_CALL_RUN && call->conditional,
		.rate_limit = conn->handshake.features.rate_limit,
	};
}

static void prepare_again(struct cql *db, struct cql_conn *conn, struct cql_call *call,
			  struct slice id)
{
	call->prepared_again++;
	cql_count(&db->counters.prepared_again);
	call->unknown = find_unknown(call, id);
	call->kind = CQL_CALL_PREPARE;
	send_on(db, conn, call);
}

static void note_maybe_done(struct cql_call *call, const struct cql_try *t)
{
	call->maybe_done |=
		cql_try_maybe_done(t) && call->kind == CQL_CALL_RUN && !only_reads(call);
}

/* One of two tries has failed, and the other one may still do better. */
static void rely_on_other(struct cql *db, struct cql_call *call, const struct cql_try *t)
{
	note_maybe_done(call, t);
	call->conn = call->other;
	call->stream = call->other_stream;
	call->position = call->other_position;
	call->other = NULL;
	if (call->tries <= t->retries_max)
		speculate_later(db, call);
}

/* A try has failed: another one, or the end. */
static void failed(struct cql *db, struct cql_conn *conn, struct cql_call *call, enum cql_fate fate,
		   const struct cql_error *error)
{
	struct cql_try t = try_of(db, conn, call, fate);
	uint64_t again_ms = again_at(db, call);
	struct err err = { 0 };
	enum cql_next next;

	t.error = error;
	if (call->other) {
		note_try(call, conn);
		rely_on_other(db, call, &t);
		return;
	}
	call->conn = NULL;
	call->again_ms = 0;
	if (db->closing) {
		cancel(call);
		return;
	}
	t.has_time = again_ms < call->due_ms && !call->once;
	t.no_more_now = again_ms >= call->due_ms || db->budget < CQL_BUDGET_RETRY;
	next = cql_retry(&t, &err);
	if (next == CQL_PREPARE_AGAIN) {
		prepare_again(db, conn, call, error->unprepared);
		return;
	}
	note_try(call, conn);
	if (next == CQL_GIVE_UP) {
		name_tries(call, &err);
		cql_finish(call, NULL, &err);
		return;
	}
	cql_count(&db->counters.retries);
	note_maybe_done(call, &t);
	if (fate == CQL_REFUSED)
		db->budget -= CQL_BUDGET_RETRY;
	if (next == CQL_SAME_NODE) {
		send_on(db, conn, call);
	} else if (fate == CQL_REFUSED) {
		call->again_ms = again_ms;
		set_deadline(db, call);
	} else {
		ask_another(db, call);
	}
}

/* This node answers at once, and knows the statement soon: faster than to wait for the other, which
 * may have done it by now. */
static void rely_on_this(struct cql_call *call)
{
	call->maybe_done |= call->other && !only_reads(call);
	leave_other(call);
}

static void senseless(struct cql *db, struct cql_conn *conn, struct cql_call *call)
{
	struct err err = { 0 };

	err_set(&err, ERR_CORRUPT, "the server sent a malformed reply");
	failed(db, conn, call, CQL_CUT_OFF, NULL);
	cql_conn_end(conn, &err);
}

/* An id is made of the text alone, whatever has become of the table. */
static bool is_as_before(const struct cql_statement *s, const struct cql_prepared *told)
{
	struct cql_columns markers = told->markers;
	bool same = slice_eq(told->id, s->told.id) && markers.n == s->told.markers.n;
	struct cql_column column;

	for (unsigned i = 0; same && cql_next_column(&markers, &column); i++)
		same = column.type == s->types[i];
	return same;
}

static void prepared_again(struct cql *db, struct cql_conn *conn, struct cql_call *call,
			   const struct cql_prepared *told)
{
	struct err err = { 0 };

	call->kind = CQL_CALL_RUN;
	if (is_as_before(call->unknown, told)) {
		send_on(db, conn, call);
		return;
	}
	/* The columns may be others too. */
	__atomic_store_n(&call->unknown->outdated, true, __ATOMIC_RELAXED);
	err_set(&err, call->maybe_done ? ERR_TIMEOUT : ERR_INVALID,
		"a prepared statement no longer fits, because the table schema has changed: %.*s",
		SLICE_FMT(call->unknown->text));
	cql_finish(call, NULL, &err);
}

static bool is_prepare(const struct cql_call *call)
{
	return call->kind == CQL_CALL_PREPARE ||
	       (call->kind == CQL_CALL_TEXT && ((const struct cql_text_call *)call)->prepares);
}

/* What has no rows to tell it. */
static void note_result(struct cql_text_call *text, const struct cql_conn *conn,
			const struct cql_result *result)
{
	text->changed_schema = result->kind == CQL_SCHEMA_CHANGE;
	if (result->kind == CQL_PREPARED) {
		text->prepared = &result->prepared;
		text->lwt_mask = conn->handshake.features.lwt_mask;
	}
}

void cql_dispatch_answer(struct cql_conn *conn, struct cql_call *call, struct cql_frame *frame)
{
	struct cql *db = ((struct cql_peer *)conn->owner)->db;
	struct cql_result result;
	struct cql_error error;
	struct slice note;

	prefer(call, conn);
	if (frame->trace.ptr) {
		memcpy(call->trace_id, frame->trace.ptr, sizeof(call->trace_id));
		call->traced = true;
	}
	note = cql_frame_told(frame, CQL_TABLET_NOTE);
	if (note.ptr && call->routed)
		cql_routes_note(db, call, note);
	if (frame->opcode == CQL_ERROR && cql_read_error(frame->body, &error)) {
		if (error.code == CQL_UNPREPARED)
			rely_on_this(call);
		failed(db, conn, call, CQL_REFUSED, &error);
	} else if (call->kind == CQL_CALL_REGISTER && frame->opcode == CQL_READY) {
		cql_finish(call, NULL, NULL);
	} else if (frame->opcode != CQL_RESULT ||
		   !cql_read_result(frame->body, conn->handshake.features.metadata_id, &result)) {
		senseless(db, conn, call);
	} else if (is_prepare(call) != (result.kind == CQL_PREPARED)) {
		senseless(db, conn, call);
	} else if (call->kind == CQL_CALL_PREPARE) {
		prepared_again(db, conn, call, &result.prepared);
	} else {
		if (call->kind == CQL_CALL_TEXT)
			note_result((struct cql_text_call *)call, conn, &result);
		cql_finish(call, result.kind == CQL_ROWS ? &result.rows : NULL, NULL);
	}
}

void cql_dispatch_dropped(struct cql_conn *conn)
{
	struct cql *db = ((struct cql_peer *)conn->owner)->db;
	struct cql_call *call;
	unsigned from = 0;

	while ((call = cql_streams_next(&conn->streams, &from))) {
		if ((void *)call == conn) /* its own question */
			continue;
		prefer(call, conn);
		failed(db, conn, call, call->position < conn->written ? CQL_CUT_OFF : CQL_NOT_SENT,
		       NULL);
	}
}
