#include "real_nodes.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/scylla/notes.h"
#include "store/scylla/store_scylla.h"
#include "store/scylla/stripe_table.h"
#include "store/scylla/tables.h"
#include "store_fixture.h"

#define KEYSPACE REAL_KEYSPACE

#define TABLES     (TABLE_COUNT + 1) /* the last one is STRIPE_TABLE */
#define ALL_TABLES ((INT64_C(1) << TABLES) - 1)

/* The value of `written` that the last program left.  While one runs it is ALL_TABLES, in case
 * that one crashes. */
#define NOTE_WRITTEN 900

/* A bit for each table.  TRUNCATE is slow on tablets, but a query cannot tell which tables need it:
 * one without rows may have tombstones, which would hide the writes of the next test. */
static _Atomic int64_t written;

static const char *name_of(unsigned table, char out[static 64])
{
	if (table == TABLE_COUNT)
		return KEYSPACE "." STRIPE_TABLE;
	snprintf(out, 64, KEYSPACE ".%s" LAYOUT_SUFFIX, table_schema((enum table)table)->name);
	return out;
}

bool __real_cql_prepare(struct cql *db, const char *text, struct cql_statement **out,
			struct err *err);
bool __wrap_cql_prepare(struct cql *db, const char *text, struct cql_statement **out,
			struct err *err);

/* Each test opens a session of its own, which prepares a write before it first sends it. */
bool __wrap_cql_prepare(struct cql *db, const char *text, struct cql_statement **out,
			struct err *err)
{
	const bool writes = strncmp(text, "SELECT ", strlen("SELECT ")) != 0;
	char name[64];

	for (unsigned t = 0; writes && t < TABLES; t++)
		if (strstr(text, name_of(t, name)))
			written |= INT64_C(1) << t;
	return __real_cql_prepare(db, text, out, err);
}

static uint16_t port(void)
{
	const char *text = getenv("CASSANDRA_PORT");

	return text ? (uint16_t)strtoul(text, NULL, 10) : 0;
}

static bool open_session(struct cql **out, struct err *err)
{
	const char *host = getenv("CASSANDRA_HOST");
	const struct cql_options options = {
		.hosts = &host, .n_hosts = 1, .port = port(), .timeout_ms = 120000
	};

	return host ? cql_open(&options, out, err)
		    : err_set(err, ERR_INVALID, "CASSANDRA_HOST is not set");
}

static void leave_note(void)
{
	CLEANUP(cql_close) struct cql *db = NULL;
	struct err err;

	if (!open_session(&db, &err) || !note_set(db, KEYSPACE, NOTE_WRITTEN, written, &err))
		fprintf(stderr, "the next program will empty all tables: %s\n", err.text);
}

static void take_over(struct cql *db)
{
	struct err err;
	int64_t left;

	MUST(tables_make(db, KEYSPACE, getenv("CASSANDRA_REPLICATION"), NULL, &err));
	MUST(note_get(db, KEYSPACE, NOTE_WRITTEN, &left, &err));
	MUST(note_set(db, KEYSPACE, NOTE_WRITTEN, ALL_TABLES, &err));
	written = left;
	assert_int_equal(atexit(leave_note), 0);
}

void real_nodes_empty(void)
{
	CLEANUP(cql_close) struct cql *db = NULL;
	static bool taken_over;
	struct err err;

	MUST(open_session(&db, &err));
	if (!taken_over)
		take_over(db);
	taken_over = true;
	for (unsigned t = 0; t < TABLES; t++) {
		char name[64], text[128];

		if (!(written >> t & 1))
			continue;
		snprintf(text, sizeof(text), "TRUNCATE %s", name_of(t, name));
		MUST(cql_execute(db, text, &err));
		written &= ~(INT64_C(1) << t);
	}
	/* This note describes the rows of deny_list, but is stored beside the schema version. */
	MUST(note_set(db, KEYSPACE, NOTE_DENY_LIST_USED, 0, &err));
}

struct store_backend *real_nodes_attach(struct clock *clock)
{
	const char *host = getenv("CASSANDRA_HOST");
	const struct store_scylla_options options = {
		.cql = { .hosts = &host, .n_hosts = 1, .port = port() },
		.keyspace = KEYSPACE,
		.clock = clock,
	};
	struct store_backend *backend;
	struct err err;

	MUST(store_scylla_open(&options, &backend, &err));
	return backend;
}
