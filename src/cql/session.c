/* session.c -- opening, closing, and the thread in between: see session.h. */
#include "cql/session.h"

#include <assert.h>
#include <ctype.h>
#include <semaphore.h>
#include <signal.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/overlap.h"
#include "cql/retry.h"

#define TICK_MS          100 /* connections, and what the control connection does */
#define AGREEMENT_MS     50  /* between two questions */
#define AGREEMENT_MAX_NS UINT64_C(60000000000)

void cql_opened(struct cql *db, enum cql_opening opening, const struct err *why)
{
	pthread_mutex_lock(&db->lock);
	if (db->opening == CQL_OPENING) {
		db->opening = opening;
		if (why)
			db->why = *why;
		pthread_cond_signal(&db->changed);
	}
	pthread_mutex_unlock(&db->lock);
}

/* ---- the thread -------------------------------------------------------------------------- */

/* The machine's clock may be set at any time. */
static void read_wall_clock(struct cql *db)
{
	struct clock clock;

	clock_init_system(&clock);
	cql_read_clock(db);
	db->wall_us = clock_wall_us(&clock) - (int64_t)db->now_us;
}

static void dispatch_all(struct cql *db, struct cql_call *call)
{
	if (call)
		read_wall_clock(db);
	while (call) {
		struct cql_call *next = call->next;

		call->started_us = db->now_us;
		if (call->kind == CQL_CALL_SURVEY && !db->drained_ms)
			cql_survey_ask(db, call);
		else
			cql_dispatch(db, call);
		call = next;
	}
}

static void dispatch_ready(struct cql *db)
{
	struct cql_call *calls = db->ready;

	db->ready = NULL;
	db->last_ready = &db->ready;
	dispatch_all(db, calls);
}

static void close_handles(struct cql *db)
{
	db->closing = true;
	cql_peers_end(db);
	cql_dispatch_cancel_all(db);
	while (db->ready) /* what their `done`s have started */
		dispatch_ready(db);
	uv_close((uv_handle_t *)&db->wake, NULL);
	uv_close((uv_handle_t *)&db->prepare, NULL);
	uv_close((uv_handle_t *)&db->timer, NULL);
	uv_close((uv_handle_t *)&db->tick, NULL);
}

static void on_wake(uv_async_t *async)
{
	struct cql *db = async->data;
	struct cql_call *calls;
	bool stop;

	pthread_mutex_lock(&db->lock);
	calls = db->submitted;
	db->submitted = NULL;
	db->last_submitted = &db->submitted;
	db->canceling = db->canceled; /* all of them were submitted by now */
	db->canceled = NULL;
	stop = db->stop;
	pthread_mutex_unlock(&db->lock);
	dispatch_all(db, calls);
	if (db->canceling) {
		dispatch_ready(db); /* it may be one of these */
		cql_read_clock(db);
	}
	while (db->canceling)
		cql_dispatch_cancel(db, db->canceling);
	if (stop && !db->drained_ms) {
		db->drained_ms = uv_now(&db->loop) + db->options.drain_ms;
		cql_dispatch_cancel_waiting(db);
	}
}

static uint64_t next_due_ms(const struct cql *db)
{
	uint64_t due = deadline_next_ms(&db->connecting);

	for (unsigned i = 0; i < CQL_TIMEOUTS; i++)
		if (deadline_next_ms(&db->timeouts[i]) < due)
			due = deadline_next_ms(&db->timeouts[i]);
	return due;
}

/* The last thing before the loop waits. */
static void on_prepare(uv_prepare_t *prepare)
{
	struct cql *db = prepare->data;
	uint64_t due, now = uv_now(&db->loop);

	dispatch_ready(db);
	if (db->drained_ms && (now >= db->drained_ms || db->n_under_way == 0)) {
		close_handles(db);
		return;
	}
	cql_dispatch_waiting(db); /* answers have made room */
	cql_conn_flush(&db->dirty);
	/* Once around, for calls from a `done` just now, and for room that writing has made. */
	if (db->ready || (db->waiting && cql_peers_choose(db, NULL)))
		uv_async_send(&db->wake);
	due = next_due_ms(db);
	if (due < db->timer_due_ms) {
		db->timer_due_ms = due;
		uv_timer_start(&db->timer, db->timer.timer_cb, due > now ? due - now : 0, 0);
	}
}

static void on_timer(uv_timer_t *timer)
{
	struct cql *db = timer->data;
	uint64_t now = uv_now(&db->loop);
	struct deadline *due;
	struct err err = { 0 };

	db->timer_due_ms = UINT64_MAX;
	cql_read_clock(db);
	for (unsigned i = 0; i < CQL_TIMEOUTS; i++)
		while ((due = deadline_take(&db->timeouts[i], now)))
			cql_dispatch_due(db, CONTAINER_OF(due, struct cql_call, deadline));
	err_set(&err, ERR_UNAVAILABLE, "timed out waiting for the server");
	while ((due = deadline_take(&db->connecting, now)))
		cql_conn_end(CONTAINER_OF(due, struct cql_conn, deadline), &err);
}

static void on_tick(uv_timer_t *timer)
{
	struct cql *db = timer->data;

	cql_read_clock(db);
	cql_certificates_look(&db->certificates, uv_now(&db->loop));
	cql_peers_tick(db);
	cql_control_tick(db);
	cql_hosts_tick(db);
	cql_count_connections(db);
}

static void *run(void *arg)
{
	struct cql *db = arg;
	sigset_t pipe;

	pthread_setname_np(pthread_self(), "cql");
	/* A server that has gone is told by the call that writes to it. */
	sigemptyset(&pipe);
	sigaddset(&pipe, SIGPIPE);
	pthread_sigmask(SIG_BLOCK, &pipe, NULL);
	uv_timer_start(&db->tick, on_tick, TICK_MS, TICK_MS);
	cql_read_clock(db);
	cql_peers_connect(db);
	uv_run(&db->loop, UV_RUN_DEFAULT);
	return NULL;
}

/* ---- opening and closing ----------------------------------------------------------------- */

static const char *kept(struct cql *db, const char *s)
{
	return s ? arena_printf(db->mem, "%s", s) : NULL;
}

static void take_options(struct cql *db, const struct cql_options *options)
{
	const char **hosts = arena_new_array(db->mem, const char *, options->n_hosts);
	struct cql_options *o = &db->options;

	*o = *options;
	for (size_t i = 0; i < o->n_hosts; i++)
		hosts[i] = kept(db, o->hosts[i]);
	o->hosts = hosts;
	o->port = o->port ? o->port : 9042;
	o->connections = o->connections ? o->connections : 1;
	o->consistency = o->consistency ? o->consistency : CQL_LOCAL_QUORUM;
	o->timeout_ms = o->timeout_ms ? o->timeout_ms : 10000;
	o->connect_ms = o->connect_ms ? o->connect_ms : 5000;
	o->waiting_max = o->waiting_max ? o->waiting_max : 10000;
	o->drain_ms = o->drain_ms ? o->drain_ms : 1000;
	o->refresh_ms = o->refresh_ms ? o->refresh_ms : 60000;
	o->retries = o->retries ? o->retries : 3;
	o->retry_min_ms = o->retry_min_ms ? o->retry_min_ms : 100;
	o->retry_max_ms = o->retry_max_ms ? o->retry_max_ms : 10000;
	db->budget = CQL_BUDGET_FULL;
	db->handshake = (struct cql_handshake_options){
		.user = kept(db, o->user),
		.password = kept(db, o->password),
		.exposed = !o->tls && !o->password_without_tls,
		.lz4 = o->lz4,
		.without = o->without,
	};
	o->tls_name = kept(db, o->tls_name);
	o->local_rack = kept(db, o->local_rack);
	db->certificates.ca.path = kept(db, o->tls_ca);
	db->certificates.cert.path = kept(db, o->tls_cert);
	db->certificates.key.path = kept(db, o->tls_key);
	if (o->local_dc)
		db->control.local_dc = xstrdup(o->local_dc);
}

static void init_loop(struct cql *db)
{
	if (uv_loop_init(&db->loop) != 0 || uv_async_init(&db->loop, &db->wake, on_wake) != 0)
		alloc_failed(sizeof(db->loop));
	uv_prepare_init(&db->loop, &db->prepare);
	uv_timer_init(&db->loop, &db->timer);
	uv_timer_init(&db->loop, &db->tick);
	db->wake.data = db->prepare.data = db->timer.data = db->tick.data = db;
	db->timer.timer_cb = on_timer;
	db->timer_due_ms = UINT64_MAX;
	uv_prepare_start(&db->prepare, on_prepare);
	for (unsigned i = 0; i < CQL_TIMEOUTS; i++)
		deadline_queue_init(&db->timeouts[i], UINT64_C(1) << i);
	deadline_queue_init(&db->connecting, db->options.connect_ms);
}

static bool wait_until_reached(struct cql *db, struct err *err)
{
	enum cql_opening opening;
	struct timespec until;
	struct err why;
	int e = 0;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += 3 * (time_t)cql_telling_ms(db) / 1000 + 1;
	pthread_mutex_lock(&db->lock);
	while (db->opening == CQL_OPENING && e == 0)
		e = pthread_cond_timedwait(&db->changed, &db->lock, &until);
	opening = db->opening;
	why = db->why;
	pthread_mutex_unlock(&db->lock);
	if (opening == CQL_REACHED)
		return true;
	*err = why;
	if (opening == CQL_OPENING)
		err_set(err, ERR_UNAVAILABLE, "timed out reading the cluster topology%s%s",
			why.code ? "; last " : "", why.text);
	return err_wrap(err, "cannot connect to the database");
}

static void init_lock(struct cql *db)
{
	pthread_condattr_t attr;

	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&db->changed, &attr);
	pthread_condattr_destroy(&attr);
	pthread_mutex_init(&db->lock, NULL);
	cql_joined_init(db);
}

bool cql_open(const struct cql_options *options, struct cql **out, struct err *err)
{
	CLEANUP(cql_close) struct cql *db = xcalloc(1, sizeof(*db));

	assert(options->n_hosts > 0);
	db->mem = arena_new();
	init_lock(db);
	db->last_submitted = &db->submitted;
	db->last_ready = &db->ready;
	db->last_waiting = &db->waiting;
	take_options(db, options);
	init_loop(db);
	if (options->tls && !cql_certificates_load(&db->certificates, err))
		return false;
	if (!cql_hosts_open(db, err))
		return false;
	if (pthread_create(&db->thread, NULL, run, db) != 0)
		alloc_failed(sizeof(db->thread));
	db->runs = true;
	if (!wait_until_reached(db, err))
		return false;
	*out = TAKE(db);
	return true;
}

void cql_close(struct cql *db)
{
	if (!db)
		return;
	pthread_mutex_lock(&db->lock);
	db->stop = true;
	uv_async_send(&db->wake);
	pthread_mutex_unlock(&db->lock);
	if (db->runs)
		pthread_join(db->thread, NULL);
	else
		uv_run(&db->loop, UV_RUN_DEFAULT);
	uv_loop_close(&db->loop);
	cql_peers_free(db);
	for (unsigned i = 0; i < CQL_STATEMENT_LISTS; i++) {
		while (db->statements[i]) {
			struct cql_statement *s = db->statements[i];

			db->statements[i] = s->next;
			arena_free(s->mem);
		}
	}
	xfree(db->control.local_dc);
	tls_context_unref(db->certificates.tls);
	buf_free(&db->key);
	cql_routes_free(db);
	arena_free(db->control.routes.ring.mem);
	cql_joined_destroy(db);
	pthread_cond_destroy(&db->changed);
	pthread_mutex_destroy(&db->lock);
	arena_free(db->mem);
	xfree(db);
}

bool cql_is_scylla(const struct cql *db)
{
	return db->scylla;
}

/* ---- calls ------------------------------------------------------------------------------- */

static void reset(struct cql *db, struct cql_call *call)
{
	call->next = NULL;
	call->db = db;
	call->conn = call->other = NULL;
	call->deadline = (struct deadline){ 0 };
	call->tries = call->prepared_again = 0;
	call->speculations = 0;
	call->again_ms = 0;
	call->routed = call->conditional = call->maybe_done = call->once = call->traced = false;
}

/* From now on they can be cancelled. */
static void begin(struct cql_call *call)
{
	for (; call; call = call->next)
		__atomic_store_n(&call->end, CQL_GOES_ON, __ATOMIC_RELEASE);
}

/* Those from `first` to `last`, which are linked. */
static void submit(struct cql *db, struct cql_call *first, struct cql_call *last)
{
	bool was_empty;

	if (db->runs && pthread_equal(db->thread, pthread_self())) {
		begin(first);
		*db->last_ready = first;
		db->last_ready = &last->next;
		return;
	}
	pthread_mutex_lock(&db->lock);
	begin(first);
	was_empty = !db->submitted;
	*db->last_submitted = first;
	db->last_submitted = &last->next;
	if (was_empty)
		uv_async_send(&db->wake);
	pthread_mutex_unlock(&db->lock);
}

void cql_submit(struct cql *db, struct cql_call *call)
{
	reset(db, call);
	submit(db, call, call);
}

void cql_start(struct cql *db, struct cql_call *call)
{
	assert((call->statement || call->n_batch > 0) && call->done);
	call->kind = CQL_CALL_RUN;
	cql_submit(db, call);
}

void cql_cancel(struct cql *db, struct cql_call *call)
{
	uint8_t goes_on = CQL_GOES_ON;

	pthread_mutex_lock(&db->lock);
	if (__atomic_compare_exchange_n(&call->end, &goes_on, CQL_CANCELED, false, __ATOMIC_ACQ_REL,
					__ATOMIC_ACQUIRE)) {
		call->next_canceled = db->canceled;
		db->canceled = call;
		uv_async_send(&db->wake);
	}
	pthread_mutex_unlock(&db->lock);
}

static void take_out(struct cql_call **at, const struct cql_call *call)
{
	while (*at && *at != call)
		at = &(*at)->next_canceled;
	if (*at)
		*at = call->next_canceled;
}

void cql_cancel_no_more(struct cql *db, struct cql_call *call)
{
	pthread_mutex_lock(&db->lock);
	take_out(&db->canceled, call);
	take_out(&db->canceling, call);
	pthread_mutex_unlock(&db->lock);
}

/* Somebody who sleeps until several calls are done. */
struct sleeper {
	/* These are the session's thread's alone, once calls are submitted. */
	size_t left;
	struct waiter *waiters;
	size_t n, begun;
	struct cql_turn turn;
	struct err err; /* of a call that has failed; its code is ERR_NONE until then */
	sem_t done;
};

struct waiter { /* for one of them */
	struct cql_text_call call;
	struct sleeper *sleeper;
	struct arena *mem;
	struct cql_rows rows;
	struct cql_statement *statement; /* is being prepared */
};

struct cql_rows cql_rows_copy(struct arena *mem, const struct cql_rows *rows)
{
	struct cql_rows copy = *rows;
	struct slice cells = arena_copy(mem, SLICE_OF(rows->cells.at, wire_left(&rows->cells)));

	copy.cells = wire_of(cells);
	copy.columns.keyspace = arena_copy(mem, rows->columns.keyspace);
	copy.columns.table = arena_copy(mem, rows->columns.table);
	copy.columns.specs = arena_copy(mem, rows->columns.specs);
	if (rows->paging_state.ptr)
		copy.paging_state = arena_copy(mem, rows->paging_state);
	copy.metadata_id = (struct slice){ 0 };
	if (rows->trace.ptr)
		copy.trace = arena_copy(mem, rows->trace);
	return copy;
}

static struct cql_columns columns_copy(struct arena *mem, const struct cql_columns *columns)
{
	struct cql_rows rows = { .columns = *columns, .cells = wire_of(SLICE_LIT("")) };

	return cql_rows_copy(mem, &rows).columns;
}

static void take_prepared(struct cql_statement *s, const struct cql_prepared *told,
			  uint32_t lwt_mask)
{
	struct cql_columns markers;
	struct cql_column column;

	s->told = *told;
	s->told.id = arena_copy(s->mem, told->id);
	if (told->metadata_id.ptr)
		s->told.metadata_id = arena_copy(s->mem, told->metadata_id);
	s->told.markers = columns_copy(s->mem, &told->markers);
	s->told.columns = columns_copy(s->mem, &told->columns);
	s->types = arena_new_array(s->mem, uint16_t, told->markers.n);
	markers = s->told.markers;
	for (unsigned i = 0; cql_next_column(&markers, &column); i++)
		s->types[i] = column.type;
	s->conditional = lwt_mask && (told->flags & lwt_mask) == lwt_mask;
}

/* Those before number `end` that have not begun. */
static void submit_waiters(struct cql *db, struct sleeper *sleeper, size_t end)
{
	struct waiter *first = &sleeper->waiters[sleeper->begun],
		      *last = &sleeper->waiters[end - 1];

	sleeper->left = end - sleeper->begun;
	sleeper->begun = end;
	for (struct waiter *w = first; w < last; w++)
		w->call.call.next = &w[1].call.call;
	submit(db, &first->call.call, &last->call.call);
}

static void wake_waiter(struct cql_call *call, struct cql_rows *rows, const struct err *err)
{
	struct waiter *w = CONTAINER_OF(call, struct waiter, call.call);
	struct sleeper *sleeper = w->sleeper;

	if (err) {
		if (!sleeper->err.code ||
		    (err->code == ERR_TIMEOUT && sleeper->err.code != ERR_TIMEOUT))
			sleeper->err = *err;
	} else if (w->statement && w->call.prepared) {
		take_prepared(w->statement, w->call.prepared, w->call.lwt_mask);
	} else if (w->mem) {
		w->rows = cql_rows_copy(w->mem, rows);
	}
	if (--sleeper->left > 0)
		return;
	if (sleeper->begun == sleeper->n || sleeper->err.code) {
		sem_post(&sleeper->done);
		return;
	}
	for (size_t i = sleeper->begun; sleeper->turn.complete && i < sleeper->n; i++)
		sleeper->turn.complete(sleeper->turn.ctx, i, &sleeper->waiters[i].call.call);
	submit_waiters(call->db, sleeper, sleeper->n);
}

/* As cql_run_in_turn(). */
static bool wait_in_turn(struct cql *db, struct waiter *waiters, size_t n, struct cql_turn turn,
			 struct err *err)
{
	struct sleeper sleeper;

	assert(turn.n_first > 0 && turn.n_first <= n && !pthread_equal(db->thread, pthread_self()));
	sleeper.waiters = waiters;
	sleeper.n = n;
	sleeper.begun = 0;
	sleeper.turn = turn;
	sleeper.err.code = ERR_NONE;
	sem_init(&sleeper.done, 0, 0);
	for (size_t i = 0; i < n; i++) {
		reset(db, &waiters[i].call.call);
		waiters[i].call.call.done = wake_waiter;
		waiters[i].sleeper = &sleeper;
	}
	submit_waiters(db, &sleeper, turn.n_first);
	overlap_will_wait();
	while (sem_wait(&sleeper.done) != 0) /* a signal */
		;
	sem_destroy(&sleeper.done);
	if (sleeper.err.code)
		*err = sleeper.err;
	return !sleeper.err.code;
}

static bool submit_and_wait(struct cql *db, struct waiter *waiter, struct err *err)
{
	return wait_in_turn(db, waiter, 1, (struct cql_turn){ .n_first = 1 }, err);
}

bool cql_run_in_turn(struct cql *db, const struct cql_call *calls, size_t n, struct cql_turn turn,
		     struct arena *mem, struct cql_rows *rows, struct err *err)
{
	struct waiter *waiters = arena_new_array(mem, struct waiter, n);
	bool ok;

	for (size_t i = 0; i < n; i++) {
		waiters[i].call.call = calls[i];
		waiters[i].call.call.kind = CQL_CALL_RUN;
		waiters[i].mem = mem;
	}
	ok = wait_in_turn(db, waiters, n, turn, err);
	for (size_t i = 0; i < n; i++)
		rows[i] = waiters[i].rows;
	return ok;
}

bool cql_run_all(struct cql *db, const struct cql_call *calls, size_t n, struct arena *mem,
		 struct cql_rows *rows, struct err *err)
{
	return cql_run_in_turn(db, calls, n, (struct cql_turn){ .n_first = n }, mem, rows, err);
}

bool cql_run(struct cql *db, const struct cql_call *call, struct arena *mem, struct cql_rows *rows,
	     struct err *err)
{
	return cql_run_all(db, call, 1, mem, rows, err);
}

/* Until all nodes have the new tables: the next statement may go to any. */
static bool wait_for_agreement(struct cql *db, struct err *err)
{
	uint64_t until_ns = uv_hrtime() + AGREEMENT_MAX_NS;

	for (;;) {
		struct waiter w = { .call = { .call = { .kind = CQL_CALL_AGREEMENT } } };

		if (submit_and_wait(db, &w, err))
			return true;
		if (err->code != ERR_UNAVAILABLE || uv_hrtime() >= until_ns)
			return false;
		usleep(AGREEMENT_MS * 1000);
	}
}

bool cql_execute(struct cql *db, const char *text, struct err *err)
{
	struct waiter w = {
		.call = { .call = { .kind = CQL_CALL_TEXT }, .text = slice_str(text) },
	};

	if (!submit_and_wait(db, &w, err))
		return false;
	/* What was there already somebody else may be making just now. */
	return (!w.call.changed_schema && strncasecmp(text, "CREATE ", 7) != 0) ||
	       wait_for_agreement(db, err);
}

/* ---- statements -------------------------------------------------------------------------- */

bool cql_statement_is_outdated(const struct cql_statement *s)
{
	return __atomic_load_n(&s->outdated, __ATOMIC_RELAXED);
}

/* The one with this text; else, unless it is NULL, `s` from now on. */
static struct cql_statement *find_or_keep(struct cql *db, struct slice text,
					  struct cql_statement *s)
{
	struct cql_statement **list = &db->statements[slice_hash(text) % CQL_STATEMENT_LISTS];
	struct cql_statement *found;

	pthread_mutex_lock(&db->lock);
	for (found = *list;
	     found && (cql_statement_is_outdated(found) || !slice_eq(found->text, text));
	     found = found->next)
		;
	if (!found && s) {
		s->next = *list;
		*list = found = s;
	}
	pthread_mutex_unlock(&db->lock);
	return found;
}

/* Has it an IF?  Not all servers mark such statements.  One within a text counts too: that only
 * keeps it from being repeated. */
static bool has_if(const char *text)
{
	for (const char *at = text; (at = strcasestr(at, "if")); at += 2)
		if (at > text && !isalnum((unsigned char)at[-1]) && at[-1] != '_' &&
		    !isalnum((unsigned char)at[2]) && at[2] != '_')
			return true;
	return false;
}

static bool selects_star(const char *text)
{
	static const char blanks[] = " \t\r\n", select[] = "select";

	text += strspn(text, blanks);
	if (strncasecmp(text, select, strlen(select)) != 0)
		return false;
	text += strlen(select);
	return text[strspn(text, blanks)] == '*';
}

bool cql_prepare(struct cql *db, const char *text, struct cql_statement **out, struct err *err)
{
	struct cql_statement *s = find_or_keep(db, slice_str(text), NULL);
	struct waiter w = {
		.call = { .call = { .kind = CQL_CALL_TEXT, .idempotent = true }, .prepares = true },
	};
	struct arena *mem;

	if (s) {
		*out = s;
		return true;
	}
	if (!db->options.select_star && selects_star(text))
		return err_set(err, ERR_INVALID, "SELECT * is not supported; list the columns: %s",
			       text);
	mem = arena_new();
	s = arena_new_of(mem, struct cql_statement);
	s->mem = mem;
	s->text = arena_copy(mem, slice_str(text));
	w.call.text = s->text;
	w.statement = s;
	if (!submit_and_wait(db, &w, err)) {
		arena_free(mem);
		return err_wrap(err, "prepare %s", text);
	}
	s->conditional |= has_if(text);
	*out = find_or_keep(db, s->text, s);
	if (*out != s) /* somebody else was faster */
		arena_free(mem);
	return true;
}

const struct cql_columns *cql_statement_columns(const struct cql_statement *s)
{
	return &s->told.columns;
}

const struct cql_columns *cql_statement_markers(const struct cql_statement *s)
{
	return &s->told.markers;
}
