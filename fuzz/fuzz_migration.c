/* The decoders of a migration: peer maps, repaired pins, and what the CLI sends to the server. */
#include "fuzz_target.h"
#include "interop/import_repair.h"
#include "migrate/accounts.h"
#include "migrate/peer_map.h"
#include "migrate/wire.h"
#include "store/schema.h"

static const struct json_limits limits = { .max_depth = 8 };

static void check_peer_map(struct slice text, struct arena *mem)
{
	struct peer_map map = { 0 }, again = { 0 };
	struct err err;
	bool ok;

	if (!peer_map_parse(text, mem, &map, &err))
		return;
	ok = peer_map_parse(peer_map_text(&map, mem), mem, &again, &err);
	assert(ok && slice_eq(peer_map_text(&map, mem), peer_map_text(&again, mem)));
}

/* A pin that was accepted reaches the server unchanged. */
static void check_transfer(const struct import_pin *pin, struct arena *mem)
{
	CLEANUP(buf_free) struct buf first = { 0 }, second = { 0 };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct json_writer w = json_writer(&first);
	struct import_pin received;
	struct err err;
	bool ok;

	wire_write_pin(&w, pin);
	ok = json_parse(buf_slice(&first), &limits, &doc, &err) &&
	     wire_read_pin(json_root(doc), mem, &received, &err);
	assert(ok);
	w = json_writer(&second);
	wire_write_pin(&w, &received);
	assert(slice_eq(buf_slice(&first), buf_slice(&second)));
}

static const enum table moved[] = { TABLE_DOCUMENTS, TABLE_EVENT_LOG, TABLE_DENY_LIST,
				    TABLE_OP_DEDUP };

static void check_row(const json_t *object, enum table table, struct arena *mem)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct json_writer w = json_writer(&text);
	void *row, *received;
	struct err err;
	bool ok;

	if (!row_json_read(object, table, mem, &row, &err))
		return;
	row_json_write(&w, table, row);
	ok = json_parse(buf_slice(&text), &limits, &doc, &err) &&
	     row_json_read(json_root(doc), table, mem, &received, &err);
	assert(ok && row_eq(table, row, received));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct slice text = SLICE_OF(data, size);
	struct import_pin pin;
	const char *warning;
	const void *row;
	struct err err;

	check_peer_map(text, mem);
	if (import_pin_repair(text, 0, mem, &pin, &warning, &err))
		check_transfer(&pin, mem);
	if (!json_parse(text, &limits, &doc, &err))
		return 0;
	if (wire_read_pin(json_root(doc), mem, &pin, &err))
		check_transfer(&pin, mem);
	if (!accounts_read_row(json_root(doc), TABLE_OWNERS, mem, &row, &err))
		assert(err.code == ERR_INVALID);
	if (!accounts_read_row(json_root(doc), TABLE_API_KEYS, mem, &row, &err))
		assert(err.code == ERR_INVALID);
	for (size_t i = 0; i < ARRAY_LEN(moved); i++)
		check_row(json_root(doc), moved[i], mem);
	return 0;
}
