/*
 * self_tests.h -- a call of each Kubo command that takes a tenant's input, with Pinfold's own input.  Pure.
 *
 * Kubo reports a fault of its node as it does a bad request.  If the same command also fails in its test, the node is at
 * fault.  No test uses the network.  A test that writes stores one small block, which the next collection removes.
 */
#pragma once

#include "base/buf.h"
#include "kubo/kubo.h"
#include "model/cid.h"

/* Tests that are due together run in this order. */
enum self_test {
	TEST_BLOCK_PUT,
	TEST_PIN_LS,
	TEST_PIN_ADD,
	TEST_PIN_RM, /* removes the pin of TEST_PIN_ADD */
	TEST_ADD,
	TEST_DAG_IMPORT,
	TEST_DAG_PUT,
	TEST_BLOCK_GET,
	TEST_BLOCK_STAT,
	TEST_CAT,
	TEST_DAG_EXPORT,
	TEST_DAG_GET,
	TEST_DAG_STAT,
	TEST_FILES_STAT,
	TEST_LS,
	TEST_RESOLVE,
	TEST_NAME_INSPECT,
	TEST_NAME_RESOLVE,
	TEST_ROUTING_GET,
	TEST_SWARM_CONNECT,
	SELF_TESTS
};

#define TEST_BIT(test) (UINT32_C(1) << (test))

/* A node that fails one of these can take no copy. */
#define TESTS_FOR_COPIES (TEST_BIT(TEST_BLOCK_PUT) | TEST_BIT(TEST_PIN_LS) | TEST_BIT(TEST_PIN_ADD))
#define TESTS_OF_UPLOADS (TEST_BIT(TEST_ADD) | TEST_BIT(TEST_DAG_IMPORT) | TEST_BIT(TEST_DAG_PUT))

/* "pin/add" and so on. */
const char *self_test_name(enum self_test test);

/* The test of a command, which may have a query; SELF_TESTS if there is none. */
enum self_test self_test_of(const char *command);

/* Whether this failure of a command may be the node's fault, and so prompts its test or fails it. */
bool self_test_doubts(enum kubo_outcome outcome, const char *text);

/* Appends the command of an operation of the kind KUBO_SELF_TEST. */
void self_test_command(struct buf *url, const struct kubo_op *op);

/* The hash is named, because the node's Import settings could choose any.  Little content uses this one, so the prefix
 * shows a test block in a listing. */
#define TEST_BLOCK_QUERY  "pin=false&mhtype=sha2-512"
#define TEST_BLOCK_PREFIX "bafkrgq"

struct test_block {
	char text[40];
	struct cid cid; /* by block/put */
};

/* The block that the tests with this nonce write. */
struct test_block self_test_block(uint64_t nonce);

/* Appends the file that it sends, if any. */
void self_test_file(struct buf *file, const struct kubo_op *op);
