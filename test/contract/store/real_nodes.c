#include "real_nodes.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/scylla/notes.h"
#include "store/scylla/store_scylla.h"
#include "store/scylla/stripe_table.h"
#include "store/scylla/tables.h"
#include "store_fixture.h"

#define KEYSPACE "pinfold_test_contract"

void real_nodes_empty(void)
{
	const char *host = getenv("CASSANDRA_HOST");
	const struct cql_options options = { .hosts = &host, .n_hosts = 1 };
	CLEANUP(cql_close) struct cql *db = NULL;
	struct err err;

	assert_non_null(host);
	MUST(cql_open(&options, &db, &err));
	MUST(tables_make(db, KEYSPACE, getenv("CASSANDRA_REPLICATION"), NULL, &err));
	for (int t = 0; t < TABLE_COUNT; t++) {
		char text[128];

		snprintf(text, sizeof(text), "TRUNCATE " KEYSPACE ".%s" LAYOUT_SUFFIX,
			 table_schema((enum table)t)->name);
		MUST(cql_execute(db, text, &err));
	}
	MUST(cql_execute(db, "TRUNCATE " KEYSPACE "." STRIPE_TABLE, &err));
	/* This note describes the rows of deny_list, but is stored beside the schema version. */
	MUST(note_set(db, KEYSPACE, NOTE_DENY_LIST_USED, 0, &err));
}

struct store_backend *real_nodes_attach(struct clock *clock)
{
	const char *host = getenv("CASSANDRA_HOST");
	const struct store_scylla_options options = {
		.cql = { .hosts = &host, .n_hosts = 1 },
		.keyspace = KEYSPACE,
		.clock = clock,
	};
	struct store_backend *backend;
	struct err err;

	MUST(store_scylla_open(&options, &backend, &err));
	return backend;
}
