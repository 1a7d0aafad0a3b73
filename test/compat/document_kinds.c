/* document_kinds DIR -- prints the kind of each document in a RocksDB store. */
#include <stdio.h>

#include "store/rocksdb/store_rocksdb.h"

static bool print_kind(void *ctx UNUSED, const void *row)
{
	printf("%.*s\n", SLICE_FMT(((const struct document *)row)->kind));
	return true;
}

int main(int argc, char **argv)
{
	const struct store_rocksdb_options options = { .path = argv[argc - 1] };
	const struct store_query query = { .table = TABLE_DOCUMENTS };
	struct store_backend *backend;
	struct err err;
	bool ok = store_rocksdb_open(&options, &backend, &err);

	if (ok) {
		ok = backend->ops->read(backend, &query, print_kind, NULL, &err);
		backend->ops->close(backend);
	}
	if (!ok)
		fprintf(stderr, "%s\n", err.text);
	return !ok;
}
