/* add_nodes PORT N -- adds N nodes without a worker to the keyspace ipfs_pins of a database on loopback. */
#include <stdio.h>
#include <stdlib.h>

#include "store/scylla/store_scylla.h"

#define FIRST_NUMBER 100 /* above those of the test's own nodes */

static bool add(struct store_backend *store, uint32_t peer_no, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct peer_row row = { .peer_no = peer_no,
				      .peer_id = slice_str(arena_printf(mem, "node%u", peer_no)) };
	const struct store_write write = {
		.table = TABLE_PEERS, .kind = WRITE_PUT, .group = GROUP_BINDING, .row = &row
	};

	return store->ops->write(store, &write, 1, err);
}

int main(int argc, char **argv)
{
	const char *host = "127.0.0.1";
	struct store_scylla_options options = { .keyspace = "ipfs_pins" };
	struct store_backend *store;
	struct err err = { 0 };
	struct clock clock;
	bool ok;

	if (argc != 3)
		return 2;
	clock_init_system(&clock);
	options.clock = &clock;
	options.cql = (struct cql_options){ .hosts = &host,
					    .n_hosts = 1,
					    .port = (uint16_t)strtoul(argv[1], NULL, 10) };
	ok = store_scylla_open(&options, &store, &err);
	if (ok) {
		for (uint32_t i = 0; ok && i < strtoul(argv[2], NULL, 10); i++)
			ok = add(store, FIRST_NUMBER + i, &err);
		store->ops->close(store);
	}
	if (!ok)
		(void)fprintf(stderr, "%s\n", err.text);
	return !ok;
}
