#include "kubo/gateway_call.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void finds_the_address(void **state UNUSED)
{
	static const struct {
		const char *value, *rpc, *url;
	} rows[] = {
		{ "\"/ip4/127.0.0.1/tcp/8080\"", "http://127.0.0.1:5001", "http://127.0.0.1:8080" },
		{ "\"/ip4/127.0.0.1/tcp/8080\"", "unix:/run/rpc", "http://127.0.0.1:8080" },
		{ "\"/ip4/0.0.0.0/tcp/8080\"", "https://kubo/a", "http://kubo:8080" },
		{ "\"/ip6/::/tcp/80\"", "http://[fd00::1]:5001", "http://[fd00::1]:80" },
		{ "\"/unix/run/gateway\"", "http://localhost:5001", "unix:/run/gateway" },
		{ "[\"/ip6/::1/tcp/1\",\"/ip4/10.0.0.1/tcp/2\"]", "http://a", "http://10.0.0.1:2" },
		{ "\"/ip4/127.0.0.1/tcp/8080\"", "http://10.0.0.1:5001", NULL },
		{ "\"/unix/run/gateway\"", "http://10.0.0.1:5001", NULL },
		{ "\"/ip4/127.0.0.1/tcp/0\"", "http://127.0.0.1:5001", NULL },
		{ "\"/ip4/127.0.0.1/udp/1\"", "http://127.0.0.1:5001", NULL },
		{ "\"\"", "http://127.0.0.1:5001", NULL },
		{ "null", "http://127.0.0.1:5001", NULL },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const char *reply = arena_printf(mem, "{\"Value\":%s}", rows[i].value), *url;
		struct err err;
		bool found = gateway_call_address(slice_str(reply), rows[i].rpc, mem, &url, &err);

		assert_string_equal(found ? url : "none", rows[i].url ? rows[i].url : "none");
	}
}

static void reads_a_head_once_it_is_complete(void **state UNUSED)
{
	const struct slice reply = SLICE_LIT(
		"HTTP/1.1 206 Partial Content\r\nEtag: \"a:b\"\r\ncontent-length: 4\r\n\r\nbody");
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct gateway_head head;
	struct err err;

	for (size_t len = 0; len <= reply.len; len++) {
		assert_true(gateway_head_parse(SLICE_OF(reply.ptr, len), mem, &head, &err));
		assert_int_equal(head.status, len < reply.len - 4 ? 0 : 206);
	}
	assert_int_equal(head.len, reply.len - 4);
	assert_true(head.sized && head.length == 4);
	assert_true(slice_eq_str(*gateway_head_get(&head, "ETag"), "\"a:b\""));
	assert_null(gateway_head_get(&head, "Location"));
}

static void refuses_a_malformed_head(void **state UNUSED)
{
	static const char *const heads[] = {
		"SSH-2.0\r\n\r\n",
		"HTTP/1.1 99 No\r\n\r\n",
		"HTTP/1.1 200 OK\r\n folded: a\r\n\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct gateway_head head;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(heads); i++)
		assert_false(gateway_head_parse(slice_str(heads[i]), mem, &head, &err));
}

#define ROOT_V0  "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
#define ROOT_V1  "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
#define ROOT_RAW "bafkreiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"
#define OTHER    "bafkqaaa"

static void finds_the_root_in_the_header_of_any_kubo(void **state UNUSED)
{
	static const struct {
		const char *headers;
		enum gateway_root want;
	} rows[] = {
		{ "Ipfs-Uri: ipfs://" ROOT_V1, GATEWAY_ROOT_SAME },
		{ "ipfs-uri: ipfs://" ROOT_V1 "/a%20b/", GATEWAY_ROOT_SAME },
		{ "X-Ipfs-Path: /ipfs/" ROOT_V0 "/a b", GATEWAY_ROOT_SAME },
		{ "X-Ipfs-Path: /ipfs/" ROOT_V1, GATEWAY_ROOT_SAME },
		{ "X-Ipfs-Roots: " ROOT_V0 "," OTHER, GATEWAY_ROOT_SAME },
		{ "Ipfs-Uri: ipfs://" OTHER "/" ROOT_V1, GATEWAY_ROOT_OTHER },
		{ "Ipfs-Uri: ipfs://" ROOT_RAW, GATEWAY_ROOT_OTHER },
		{ "Ipfs-Uri: ipfs://" ROOT_V1 "a", GATEWAY_ROOT_OTHER },
		{ "Ipfs-Uri: ipns://" ROOT_V1, GATEWAY_ROOT_OTHER },
		{ "Ipfs-Uri: ipfs://", GATEWAY_ROOT_OTHER },
		{ "Ipfs-Uri:", GATEWAY_ROOT_OTHER },
		{ "X-Ipfs-Path: /ipfs/" OTHER, GATEWAY_ROOT_OTHER },
		{ "X-Ipfs-Roots: " OTHER "," ROOT_V0, GATEWAY_ROOT_OTHER },
		{ "X-Ipfs-Roots: " ROOT_V0 "\r\nIpfs-Uri: ipns://a.org", GATEWAY_ROOT_OTHER },
		{ "Server: nginx", GATEWAY_ROOT_UNSTATED },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct gateway_head head;
	struct err err;
	struct cid root;

	assert_true(cid_parse(SLICE_LIT(ROOT_V0), &root, NULL, &err));
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const char *reply =
			arena_printf(mem, "HTTP/1.1 200 OK\r\n%s\r\n\r\n", rows[i].headers);

		assert_true(gateway_head_parse(slice_str(reply), mem, &head, &err));
		if (gateway_head_root(&head, &root) != rows[i].want)
			fail_msg("%s", rows[i].headers);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_the_address),
		cmocka_unit_test(reads_a_head_once_it_is_complete),
		cmocka_unit_test(refuses_a_malformed_head),
		cmocka_unit_test(finds_the_root_in_the_header_of_any_kubo),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
