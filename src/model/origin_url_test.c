#include "model/origin_url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define PEER "/p2p/QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN"

static void an_origin_names_a_gateway_or_none(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ "https://gw.example", "https://gw.example" },
		{ "HTTP://gw.example:8080//", "HTTP://gw.example:8080" },
		{ "https://gw.example/a/ipfs", "https://gw.example/a" },
		{ "http://ipfs/ipfs/bafkqaaa/x", "http://ipfs" },
		{ "/dns4/gw.example/tcp/443/tls/http" PEER, "https://gw.example" },
		{ "/ip6/2001:db8::1/tcp/8443/https" PEER, "https://[2001:db8::1]:8443" },
		{ "/ip4/192.0.2.1/tcp/80/http/http-path/a%2Fb" PEER, "http://192.0.2.1/a/b" },
		{ "/ip4/192.0.2.1/tcp/80/http/http-path/a%3Fb" PEER, "none" },
		{ "/dns4/http.example/tcp/4001" PEER, "none" },
		{ "https://user@gw.example", "none" },
		{ "https://gw.example/?token=1", "none" },
		{ "https://gw.example/\r\n", "none" },
		{ "https:///", "none" },
		{ "https://", "none" },
		{ "", "none" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *url = origin_gateway(slice_str(cases[i][0]), mem);

		assert_string_equal(url ? url : "none", cases[i][1]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_origin_names_a_gateway_or_none),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
