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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_the_address),
		cmocka_unit_test(reads_a_head_once_it_is_complete),
		cmocka_unit_test(refuses_a_malformed_head),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
