/* Which tables real_nodes.h empties between two tests, shown on the simulator. */
#include "real_nodes.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/fake_scylla.h"
#include "store_fixture.h"

static struct fake_scylla server;

static void write_setting(enum write_kind kind, uint64_t version)
{
	const struct setting row = { .name = SLICE_LIT("name"), .value = SLICE_LIT("value") };
	const struct store_write write = {
		.table = TABLE_SETTINGS, .kind = kind, .version = version, .row = &row
	};
	struct store_backend *backend;
	struct clock clock;
	struct err err;

	clock_init_system(&clock);
	backend = real_nodes_attach(&clock);
	MUST(backend->ops->write(backend, &write, 1, &err));
	backend->ops->close(backend);
}

static unsigned count_truncations(void)
{
	const unsigned before = fake_scylla_count(&server, "definitions");

	real_nodes_empty();
	return fake_scylla_count(&server, "definitions") - before;
}

static void only_written_tables_are_emptied(void **state UNUSED)
{
	real_nodes_empty();
	assert_int_equal(count_truncations(), 0);
	write_setting(WRITE_PUT, 1);
	assert_int_equal(count_truncations(), 1);
	write_setting(WRITE_DELETE, 2); /* which leaves no row, but a tombstone */
	assert_int_equal(count_truncations(), 1);
	assert_int_equal(count_truncations(), 0);
}

static void stop_server(void)
{
	fake_scylla_stop(&server);
}

static int start_server(void **state UNUSED)
{
	char port[8];

	fake_scylla_start(&server, "--shards 2");
	snprintf(port, sizeof(port), "%u", server.port);
	setenv("CASSANDRA_HOST", "127.0.0.1", 1);
	setenv("CASSANDRA_PORT", port, 1);
	setenv("CASSANDRA_REPLICATION", "{'class': 'NetworkTopologyStrategy', 'dc1': 1}", 1);
	return atexit(stop_server); /* after real_nodes.c has left its note */
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(only_written_tables_are_emptied) };

	return cmocka_run_group_tests_name("store/real_nodes", tests, start_server, NULL);
}
