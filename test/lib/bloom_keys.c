/*
 * bloom_keys -- writes or reads random partitions of pins_by_cid, to measure its bloom filter.
 *
 *	bloom_keys HOST KEYSPACE old|new write|read SEED N
 *
 * `old` makes the partition keys as schema version 4 did.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/rand.h"
#include "cql/token.h"
#include "store/scylla/statements.h"

#define AT_ONCE 100

enum { HOST = 1, KEYSPACE, KEYS, ACTION, SEED, COUNT, N_ARGS };

static struct cql_call call_for(struct cql_statement *statement, bool old, struct rand *rand,
				struct arena *mem)
{
	const struct fact_row row = { .bucket = (uint32_t)rand_below(rand, 1U << BUCKET_BITS) };
	int64_t token = layout_tokens(TABLE_PINS_BY_CID, &row, 1).first;
	uint8_t place[CQL_PLACE_BYTES];
	VALUES v = { 0 };

	if (old)
		cql_place_with(token, 0, place);
	else
		cql_place(token, place);
	cql_put_bytes(&v.bytes, SLICE_OF(place, sizeof(place)));
	return (struct cql_call){ .statement = statement,
				  .values = arena_copy(mem, buf_slice(&v.bytes)),
				  .n_values = 1,
				  .idempotent = true };
}

static bool run(char **argv, struct err *err)
{
	const struct cql_options options = { .hosts = (const char *const *)&argv[HOST],
					     .n_hosts = 1 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(cql_close) struct cql *db = NULL;
	const char *table = arena_printf(mem, "%s.pins_by_cid" LAYOUT_SUFFIX, argv[KEYSPACE]);
	const char *text =
		strcmp(argv[ACTION], "write") == 0
			? arena_printf(mem,
				       "INSERT INTO %s (place, bucket, part, cid, owner, "
				       "request_id, rev) VALUES (?, 0, 0, 0x, '', 0x, 0)",
				       table)
			: arena_printf(mem, "SELECT cid FROM %s WHERE place = ?", table);
	struct cql_statement *statement;
	struct rand_seeded rand;

	rand_init_seeded(&rand, strtoull(argv[SEED], NULL, 10));
	if (!cql_open(&options, &db, err) || !cql_prepare(db, text, &statement, err))
		return false;
	for (long left = strtol(argv[COUNT], NULL, 10); left > 0; left -= AT_ONCE) {
		struct cql_call calls[AT_ONCE];
		struct cql_rows rows[AT_ONCE];

		for (size_t i = 0; i < AT_ONCE; i++)
			calls[i] = call_for(statement, strcmp(argv[KEYS], "old") == 0, &rand.base,
					    mem);
		if (!cql_run_all(db, calls, AT_ONCE, mem, rows, err))
			return false;
	}
	return true;
}

int main(int argc, char **argv)
{
	struct err err = { .text = "usage: bloom_keys HOST KEYSPACE old|new write|read SEED N" };

	if (argc == N_ARGS && run(argv, &err))
		return 0;
	fprintf(stderr, "%s\n", err.text);
	return 1;
}
