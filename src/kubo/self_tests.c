#include "kubo/self_tests.h"

#include <assert.h>
#include <inttypes.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "base/percent.h"
#include "kubo/classify.h"

/* The node need not have this block.  Saying so also takes a working datastore. */
#define READ "offline=true&arg=/ipfs/" KUBO_EMPTY_BLOCK

enum input { FIXED, FILE_BLOCK, FILE_CAR, FILE_RECORD, OWN_PIN, OWN_PEER };

static const struct row {
	const char *name, *query;
	enum input input;
} rows[SELF_TESTS] = {
	[TEST_BLOCK_PUT] = { .name = "block/put", .query = TEST_BLOCK_QUERY, .input = FILE_BLOCK },
	[TEST_PIN_LS] = { .name = "pin/ls", .query = "type=direct&arg=", .input = OWN_PIN },
	[TEST_PIN_ADD] = { .name = "pin/add",
			   .query = "offline=true&recursive=false&arg=",
			   .input = OWN_PIN },
	[TEST_PIN_RM] = { .name = "pin/rm", .query = "arg=", .input = OWN_PIN },
	[TEST_ADD] = { .name = "add", .query = "pin=false&offline=true", .input = FILE_BLOCK },
	[TEST_DAG_IMPORT] = { .name = "dag/import", .query = "pin-roots=false", .input = FILE_CAR },
	[TEST_DAG_PUT] = { .name = "dag/put", .query = "pin=false", .input = FILE_BLOCK },
	[TEST_BLOCK_GET] = { .name = "block/get", .query = READ },
	[TEST_BLOCK_STAT] = { .name = "block/stat", .query = READ },
	[TEST_CAT] = { .name = "cat", .query = READ },
	[TEST_DAG_EXPORT] = { .name = "dag/export",
			      .query = "offline=true&progress=false&arg=" KUBO_EMPTY_BLOCK },
	[TEST_DAG_GET] = { .name = "dag/get", .query = READ },
	[TEST_DAG_STAT] = { .name = "dag/stat", .query = "progress=false&" READ },
	[TEST_FILES_STAT] = { .name = "files/stat", .query = READ },
	[TEST_LS] = { .name = "ls", .query = READ },
	[TEST_RESOLVE] = { .name = "resolve", .query = READ },
	[TEST_NAME_INSPECT] = { .name = "name/inspect",
				.query = "dump=false",
				.input = FILE_RECORD },
	[TEST_NAME_RESOLVE] = { .name = "name/resolve",
				.query = "offline=true&recursive=false&arg=/ipns/",
				.input = OWN_PEER },
	[TEST_ROUTING_GET] = { .name = "routing/get",
			       .query = "offline=true&arg=/ipns/",
			       .input = OWN_PEER },
	/* Kubo refuses to dial itself before it looks at the address. */
	[TEST_SWARM_CONNECT] = { .name = "swarm/connect", .query = "arg=/p2p/", .input = OWN_PEER },
};

const char *self_test_name(enum self_test test)
{
	assert(test < SELF_TESTS);
	return rows[test].name;
}

enum self_test self_test_of(const char *command)
{
	const struct slice name = SLICE_OF(command, strcspn(command, "?"));
	enum self_test test = 0;

	while (test < SELF_TESTS && !slice_eq_str(name, rows[test].name))
		test++;
	return test;
}

bool self_test_doubts(enum kubo_outcome outcome, const char *text)
{
	return outcome == KUBO_DISK_FULL ||
	       (outcome == KUBO_UNKNOWN && !kubo_error_is_ordinary(text));
}

void self_test_command(struct buf *url, const struct kubo_op *op)
{
	const struct row *row = &rows[op->test];

	assert(op->test < SELF_TESTS);
	buf_printf(url, "%s?timeout=5s&%s", row->name, row->query);
	if (row->input == OWN_PIN || row->input == OWN_PEER)
		percent_add(url, slice_str(row->input == OWN_PIN ? op->cid : op->addr),
			    PERCENT_KEEP_UNRESERVED);
	if (op->test == TEST_PIN_ADD) {
		buf_add_str(url, "&name=");
		percent_add(url, slice_str(op->name), PERCENT_KEEP_UNRESERVED);
	}
}

/* It is new each time, because Kubo may skip the write of a block that it has.  It is also JSON, for dag/put. */
struct test_block self_test_block(uint64_t nonce)
{
	struct test_block block = { .cid = {
					    .len = 4 + SHA512_DIGEST_LENGTH,
					    .bytes = { 0x01, 0x55, 0x13, SHA512_DIGEST_LENGTH } } };

	(void)snprintf(block.text, sizeof(block.text), "\"pinfold test %016" PRIx64 "\"", nonce);
	SHA512((const uint8_t *)block.text, strlen(block.text), block.cid.bytes + 4);
	return block;
}

/* A CAR whose only block is its root, and is raw. */
static void add_car(struct buf *file, struct slice block)
{
	uint8_t cid[4 + SHA256_DIGEST_LENGTH] = { 0x01, 0x55, 0x12, SHA256_DIGEST_LENGTH };

	assert(sizeof(cid) + block.len < 0x80); /* its length is a varint of one byte */
	SHA256(block.ptr, block.len, cid + 4);
	buf_add_slice(file, SLICE_LIT("\x3a\xa2\x65roots\x81\xd8\x2a\x58\x25\x00"));
	buf_add(file, cid, sizeof(cid));
	buf_add_slice(file, SLICE_LIT("\x67version\x01"));
	buf_add_byte(file, (uint8_t)(sizeof(cid) + block.len));
	buf_add(file, cid, sizeof(cid));
	buf_add_slice(file, block);
}

void self_test_file(struct buf *file, const struct kubo_op *op)
{
	const struct test_block block = self_test_block(op->nonce);

	if (rows[op->test].input == FILE_BLOCK)
		buf_add_str(file, block.text);
	if (rows[op->test].input == FILE_CAR)
		add_car(file, slice_str(block.text));
	if (rows[op->test].input == FILE_RECORD) /* an IPNS record whose `data` is an empty map */
		buf_add_str(file, "\x4a\x01\xa0");
}
