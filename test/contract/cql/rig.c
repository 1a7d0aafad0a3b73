#include "rig.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/temp_dir.h"

bool open_session(struct rig *rig, const struct cql_options *more)
{
	struct cql_options options = *more;
	const char *hosts[] = { "127.0.0.1", "127.0.0.2" };

	options.hosts = hosts;
	options.n_hosts = ARRAY_LEN(hosts);
	options.port = rig->server.port;
	options.timeout_ms = options.timeout_ms ? options.timeout_ms : 60000;
	options.connect_ms = 60000;
	return cql_open(&options, &rig->db, &rig->err);
}

void must(struct rig *rig, bool ok)
{
	if (!ok)
		fail_msg("%s", rig->err.text);
}

static void make_tables(struct rig *rig)
{
	must(rig, cql_execute(rig->db,
			      "CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', "
			      "'replication_factor': 2}",
			      &rig->err));
	must(rig,
	     cql_execute(rig->db, "CREATE TABLE t.t (id int PRIMARY KEY, n bigint)", &rig->err));
}

static void prepare(struct rig *rig)
{
	must(rig,
	     cql_prepare(rig->db, "INSERT INTO t.t (id, n) VALUES (?, ?)", &rig->put, &rig->err));
	must(rig, cql_prepare(rig->db, "SELECT n FROM t.t WHERE id = ?", &rig->get, &rig->err));
}

int set_up(void **state)
{
	struct rig *rig = test_calloc(1, sizeof(*rig));

	*state = rig;
	rig->mem = arena_new();
	fake_scylla_start(&rig->server, "--nodes 3 --shards 4 --replicas 2");
	must(rig, open_session(rig, &(struct cql_options){ 0 }));
	make_tables(rig);
	prepare(rig);
	return 0;
}

void open_another(struct rig *rig, const struct cql_options *options)
{
	cql_close(rig->db);
	must(rig, open_session(rig, options));
	prepare(rig);
}

void start_others(struct rig *rig, const char *arguments, const struct cql_options *options)
{
	cql_close(rig->db);
	fake_scylla_stop(&rig->server);
	fake_scylla_start(&rig->server, arguments);
	must(rig, open_session(rig, options));
	make_tables(rig);
	prepare(rig);
}

int tear_down(void **state)
{
	struct rig *rig = *state;

	cql_close(rig->db);
	fake_scylla_stop(&rig->server);
	arena_free(rig->mem);
	test_free(rig);
	return 0;
}

bool put(struct rig *rig, int32_t id, int64_t n, bool idempotent)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf values = { 0 };
	struct cql_rows rows;

	cql_put_int(&values, id);
	cql_put_bigint(&values, n);
	rig->err = (struct err){ 0 };
	return cql_run(rig->db,
		       &(struct cql_call){ .statement = rig->put,
					   .values = buf_slice(&values),
					   .n_values = 2,
					   .idempotent = idempotent },
		       rig->mem, &rows, &rig->err);
}

int64_t get(struct rig *rig, int32_t id)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf values = { 0 };
	struct cql_rows rows;
	struct slice cell;
	int64_t n = -1;

	cql_put_int(&values, id);
	rig->err = (struct err){ 0 };
	if (!cql_run(rig->db,
		     &(struct cql_call){ .statement = rig->get,
					 .values = buf_slice(&values),
					 .n_values = 1,
					 .idempotent = true,
					 .timeout_ms = rig->timeout_ms },
		     rig->mem, &rows, &rig->err))
		return -2;
	if (cql_next_row(&rows, &cell, 1))
		assert_true(cql_get_int(cell, &n));
	return n;
}

unsigned misrouted(struct rig *rig, int32_t n)
{
	unsigned before = fake_scylla_count(&rig->server, "wrong");

	for (int32_t i = 0; i < n; i++)
		must(rig, put(rig, i, i, true));
	return fake_scylla_count(&rig->server, "wrong") - before;
}

void wait_for_routes(struct rig *rig)
{
	while (misrouted(rig, 100) > 0)
		usleep(100000);
}

void forget_all(struct rig *rig)
{
	for (unsigned i = 1; i <= NODES; i++) {
		char order[16];

		snprintf(order, sizeof(order), "forget %u", i);
		fake_scylla_order(&rig->server, order);
	}
}

void tell_all(struct rig *rig)
{
	for (int32_t i = 0; i < 50; i++) { /* rows of which each node has some */
		must(rig, put(rig, i, i, true));
		assert_int_equal(get(rig, i), i);
	}
}

void note_end(struct cql_call *call, struct cql_rows *rows, const struct err *err)
{
	struct asynchronous *a = CONTAINER_OF(call, struct asynchronous, call);

	assert_non_null(rows);
	a->code = err ? err->code : ERR_NONE;
	a->times++;
	sem_post(a->ended);
}

void start_reads(struct rig *rig, struct asynchronous *calls, unsigned n, sem_t *ended)
{
	sem_init(ended, 0, 0);
	for (unsigned i = 0; i < n; i++) {
		calls[i] = (struct asynchronous){
			.call = { .statement = rig->get,
				  .values = SLICE_LIT("\0\0\0\4\0\0\0\1"),
				  .n_values = 1,
				  .timeout_ms = rig->timeout_ms,
				  .done = note_end },
			.ended = ended,
		};
		cql_start(rig->db, &calls[i].call);
	}
}

void send_much(struct rig *rig)
{
	struct cql_statement *put_text, *get_text;
	static char text[300000];
	struct buf values = { 0 };
	struct cql_rows rows;
	struct slice cell;

	must(rig, cql_execute(rig->db,
			      "CREATE KEYSPACE much WITH replication = {'class': 'SimpleStrategy', "
			      "'replication_factor': 1}",
			      &rig->err));
	must(rig,
	     cql_execute(rig->db, "CREATE TABLE much.x (id int PRIMARY KEY, v text)", &rig->err));
	must(rig, cql_prepare(rig->db, "INSERT INTO much.x (id, v) VALUES (1, ?)", &put_text,
			      &rig->err));
	must(rig, cql_prepare(rig->db, "SELECT v FROM much.x WHERE id = 1", &get_text, &rig->err));
	memset(text, 'x', sizeof(text));
	cql_put_text(&values, SLICE_OF(text, sizeof(text)));
	must(rig,
	     cql_run(rig->db,
		     &(struct cql_call){
			     .statement = put_text, .values = buf_slice(&values), .n_values = 1 },
		     rig->mem, &rows, &rig->err));
	must(rig, cql_run(rig->db, &(struct cql_call){ .statement = get_text }, rig->mem, &rows,
			  &rig->err));
	assert_true(cql_next_row(&rows, &cell, 1));
	assert_int_equal(cell.len, sizeof(text));
	assert_memory_equal(cell.ptr, text, sizeof(text));
	buf_free(&values);
}

int catch_log(const char *dir)
{
	char path[TEMP_DIR_MAX + 8];
	int before = dup(STDERR_FILENO), log;

	snprintf(path, sizeof(path), "%s/log", dir);
	log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	assert_int_not_equal(log, -1);
	/* in one step, unlike freopen(): the session's thread may write at any time */
	assert_int_equal(dup2(log, STDERR_FILENO), STDERR_FILENO);
	close(log);
	return before;
}

void release_log(int before)
{
	dup2(before, STDERR_FILENO);
	close(before);
}

unsigned count_logged(const char *dir, const char *what)
{
	char path[TEMP_DIR_MAX + 8], text[20000];
	unsigned n = 0;
	FILE *log;

	snprintf(path, sizeof(path), "%s/log", dir);
	log = fopen(path, "r");
	assert_non_null(log);
	text[fread(text, 1, sizeof(text) - 1, log)] = '\0';
	fclose(log);
	for (const char *at = text; (at = strstr(at, what)); at++)
		n++;
	return n;
}

void wait_for_logged(const char *dir, const char *what, unsigned times)
{
	while (count_logged(dir, what) < times)
		usleep(10000);
}

void wait_for_failures(struct rig *rig, unsigned n)
{
	struct cql_counters before, now;

	cql_counters(rig->db, &before);
	while (cql_counters(rig->db, &now), now.disconnected < before.disconnected + n)
		usleep(10000);
}
