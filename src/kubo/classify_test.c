#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "kubo/classify.h"
#include "kubo/kubo.h"

static const struct {
	int status;
	const char *message;
	enum kubo_outcome want;
} cases[] = {
	/* Words of Kubo 0.42 as they come over the wire. */
	{ 500, "not pinned or pinned indirectly", KUBO_NOT_PINNED },
	{ 500, "path 'bafkqaaa' is not pinned", KUBO_NOT_PINNED },
	{ 500, "'from' cid was not recursively pinned already", KUBO_NOT_PINNED },
	{ 500, "'to' cid was already recursively pinned", KUBO_ALREADY_PINNED },
	{ 500, "pin: bafkqaaa already pinned recursively", KUBO_ALREADY_PINNED },
	{ 500, "bafkqaaa is pinned recursively", KUBO_ALREADY_PINNED },
	{ 500, "pin: block was not found locally (offline): ipld: could not find bafkqaaa",
	  KUBO_NOT_LOCAL },
	{ 200, "context deadline exceeded", KUBO_TIMED_OUT },
	{ 500, "pin: context deadline exceeded", KUBO_TIMED_OUT },
	{ 500, "pin: context canceled", KUBO_RESTARTING },
	{ 200, "pin: promise channel was closed", KUBO_RESTARTING }, /* SIGTERM in mid-pin */
	{ 500, "connect 12D3KooW failure: failed to dial: dial to self attempted",
	  KUBO_BAD_REQUEST },
	{ 200, "pin: write /repo/blocks/XX/put-1: no space left on device", KUBO_DISK_FULL },
	{ 200, "hash mismatch.  bafkqaaa (actual) != bafkqaab (expected)", KUBO_CORRUPT },
	{ 500, "block in storage has different hash than requested", KUBO_CORRUPT },
	/* The missing block is the consequence, the disk the cause. */
	{ 500, "could not find bafkqaaa: no space left on device", KUBO_DISK_FULL },
	{ 500, "connect 12D3KooW failure: failed to dial 12D3KooW: all dials failed",
	  KUBO_UNREACHABLE },
	{ 403, "Kubo RPC Access Denied: Please provide a valid authorization token", KUBO_DENIED },
	{ 403, "not pinned", KUBO_DENIED },
	{ 401, "", KUBO_DENIED },
	{ 500, "invalid path \"x\": path does not have enough components", KUBO_BAD_REQUEST },
	{ 500, "invalid path \"x\": invalid cid: cid too short", KUBO_BAD_REQUEST },
	{ 400, "argument \"ipfs-path\" is required", KUBO_BAD_REQUEST },
	{ 405, "405 - Method Not Allowed", KUBO_BAD_REQUEST },
	{ 404, "404 page not found", KUBO_BAD_REQUEST },
	{ 414, "", KUBO_BAD_REQUEST },
	/* A proxy before a daemon that is not there. */
	{ 502, "<html>Bad Gateway</html>", KUBO_RESTARTING },
	{ 503, "", KUBO_RESTARTING },
	{ 504, "", KUBO_TIMED_OUT },
	{ 507, "", KUBO_DISK_FULL },
	{ 500, "something nobody has seen", KUBO_UNKNOWN },
	{ 429, "slow down", KUBO_UNKNOWN },
	{ 200, "", KUBO_UNKNOWN },
	/* The other rows of the table: their words, with the rest made up. */
	{ 500, "write /repo: disk quota exceeded", KUBO_DISK_FULL },
	{ 500, "not enough space for the block", KUBO_DISK_FULL },
	{ 500, "bafkqaaa is pinned indirectly under bafkqaab", KUBO_NOT_PINNED },
	{ 500, "ipld: could not find bafkqaaa", KUBO_NOT_LOCAL },
	{ 500, "blockstore: block not found", KUBO_NOT_LOCAL },
	{ 500, "merkledag: not found", KUBO_NOT_LOCAL },
	{ 500, "pin: request timed out", KUBO_TIMED_OUT },
	{ 500, "datastore closed", KUBO_RESTARTING },
	{ 500, "leveldb: closed", KUBO_RESTARTING },
	{ 500, "pin: pinner closed", KUBO_RESTARTING },
	{ 500, "pebble: closed", KUBO_RESTARTING },
	{ 500, "the blockstore is closed", KUBO_RESTARTING },
	{ 500, "lock /repo/repo.lock: someone else has the lock", KUBO_RESTARTING },
	{ 500, "this command must be run in online mode, the node is in offline mode",
	  KUBO_RESTARTING },
	{ 500, "connect 12D3KooW failure: dial backoff", KUBO_UNREACHABLE },
	{ 500, "connect 12D3KooW failure: no good addresses", KUBO_UNREACHABLE },
	{ 500, "connect 12D3KooW failure: no addresses", KUBO_UNREACHABLE },
	{ 500, "gater disallows connection to peer", KUBO_DENIED },
	{ 500, "invalid path \"x\"", KUBO_BAD_REQUEST },
	{ 500, "invalid cid: cid too short", KUBO_BAD_REQUEST },
	{ 500, "invalid CID version", KUBO_BAD_REQUEST },
	{ 500, "path does not have enough components", KUBO_BAD_REQUEST },
	{ 500, "selected encoding not supported", KUBO_BAD_REQUEST },
	{ 500, "found no ipfs peers at /ip4/127.0.0.1/tcp/4001", KUBO_BAD_REQUEST },
	{ 500, "invalid peer address: x", KUBO_BAD_REQUEST },
	{ 500, "failed to parse multiaddr \"x\"", KUBO_BAD_REQUEST },
	{ 500, "invalid multiaddr", KUBO_BAD_REQUEST },
	{ 500, "potentially insecure hash functions not allowed", KUBO_BAD_REQUEST },
	{ 500, "digest too small: must be at least 20 bytes", KUBO_BAD_REQUEST },
	{ 500, "no decoder registered for multicodec code 1", KUBO_BAD_REQUEST },
	{ 500, "unrecognized object type: 1", KUBO_BAD_REQUEST },
	{ 500, "pin name is 256 bytes", KUBO_BAD_REQUEST },
	{ 500, "api version mismatch", KUBO_BAD_REQUEST },
	{ 500, "unknown command", KUBO_BAD_REQUEST },
	{ 500, "RPC Access Denied", KUBO_DENIED },
};

static void known_texts_are_sorted_by_remedy(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		enum kubo_outcome got = kubo_classify(cases[i].status, cases[i].message);

		if (got != cases[i].want)
			print_error("%d %s\n", cases[i].status, cases[i].message);
		assert_string_equal(kubo_outcome_name(got), kubo_outcome_name(cases[i].want));
	}
}

static void every_name_is_there(void **state UNUSED)
{
	enum kubo_type type;

	for (unsigned i = 0; i < KUBO_N_KINDS; i++)
		assert_non_null(kubo_kind_name(i));
	for (unsigned i = 0; i < KUBO_N_OUTCOMES; i++)
		assert_non_null(kubo_outcome_name(i));
	for (unsigned i = 0; i <= KUBO_INDIRECT; i++) {
		assert_true(kubo_type_of(kubo_type_name(i), &type));
		assert_int_equal(type, i);
	}
	assert_false(kubo_type_of("indirect through bafkqaaa", &type));
}

static void a_missing_path_is_not_an_unresolved_name(void **state UNUSED)
{
	struct err err;

	err_set(&err, ERR_INVALID, "could not resolve name: no link named \"a\" under bafkqaaa");
	assert_true(kubo_path_is_absent(&err));
	assert_false(kubo_name_is_unresolved(&err));
	err_set(&err, ERR_INVALID, "could not resolve name: routing: not found");
	assert_false(kubo_path_is_absent(&err));
	assert_true(kubo_name_is_unresolved(&err));
	assert_false(kubo_dag_is_empty(&err));
	err_set(&err, ERR_INVALID, "json: unsupported value: NaN");
	assert_true(kubo_dag_is_empty(&err));
}

static void a_refusal_of_block_rm_names_the_pin_above(void **state UNUSED)
{
	assert_true(
		slice_eq(kubo_pin_above("block/rm: pinned via bafkqaaa"), SLICE_LIT("bafkqaaa")));
	assert_int_equal(kubo_pin_above("block/rm: pinned: recursive").len, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(known_texts_are_sorted_by_remedy),
		cmocka_unit_test(a_missing_path_is_not_an_unresolved_name),
		cmocka_unit_test(a_refusal_of_block_rm_names_the_pin_above),
		cmocka_unit_test(every_name_is_there),
	};
	return cmocka_run_group_tests_name("kubo/classify", tests, NULL, NULL);
}
