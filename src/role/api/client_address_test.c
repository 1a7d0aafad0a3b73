#include "role/api/client_address.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "auth/policy.h"

static const char *client_of(const char *peer, enum proxy_header trusted, const char *name,
			     const char *value, struct arena *mem)
{
	const struct http_header header = { slice_str(name), slice_str(value) };
	struct http_request req = { .headers = &header, .n_headers = 1 };
	struct ip_net proxies;
	struct err err;
	struct ip ip;

	assert_true(ip_net_parse(SLICE_LIT("10.0.0.0/8"), &proxies, &err) &&
		    ip_parse(slice_str(peer), &ip, &err));
	memcpy(req.peer.ip, ip.bytes, sizeof(ip.bytes));
	ip = client_address(&req, &(struct proxy_rules){ &proxies, 1, trusted });
	return ip_is_unreadable(&ip) ? "?" : arena_printf(mem, "%s", ip_text(&ip).text);
}

static void x_forwarded_for_has_ports_and_brackets(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ "192.0.2.7:50123", "192.0.2.7" },
		{ "[2001:db8::1]:443", "2001:db8::1" },
		{ "[2001:db8::1]", "2001:db8::1" },
		{ "2001:db8::1", "2001:db8::1" },
		{ "junk, 192.0.2.7:1,, 10.0.0.2:2", "192.0.2.7" },
		{ "\"open, 192.0.2.7", "192.0.2.7" },
		{ "10.0.0.3, 10.0.0.2", "10.0.0.2" },
		{ "", "10.0.0.1" },
		{ "192.0.2.7, unknown", "?" },
		{ "192.0.2.7:", "?" },
		{ "192.0.2.7:x", "?" },
		{ "[2001:db8::1]x", "?" },
		{ "[2001:db8::1", "?" },
		{ "[]", "?" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(client_of("10.0.0.1", PROXY_X_FORWARDED_FOR, "x-forwarded-for",
					      cases[i][0], mem),
				    cases[i][1]);
}

static void forwarded_cannot_be_spoofed_with_quotes(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ "for=192.0.2.7;proto=https", "192.0.2.7" },
		{ "By=x; For=\"[2001:db8::1]:_p\"", "2001:db8::1" },
		{ "for=192.0.2.1, for=\"192.0.2.7:1\", for=10.0.0.2", "192.0.2.7" },
		{ "for=192.0.2.1;x=\", for=192.0.2.7", "192.0.2.7" },
		{ "for=192.0.2.7;host=\"a\\\",for=192.0.2.1;b\"", "192.0.2.7" },
		{ "for=192.0.2.7;for=192.0.2.1", "?" },
		{ "for=192.0.2.1, proto=http", "?" },
		{ "for=_hidden", "?" },
		{ "for=unknown", "?" },
		{ "for=\"\"", "?" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(client_of("10.0.0.1", PROXY_FORWARDED, "Forwarded", cases[i][0],
					      mem),
				    cases[i][1]);
}

static void only_the_trusted_header_of_a_trusted_peer_counts(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_string_equal(client_of("10.0.0.1", PROXY_FORWARDED, "X-Forwarded-For", "192.0.2.7",
				      mem),
			    "10.0.0.1");
	assert_string_equal(client_of("10.0.0.1", PROXY_X_FORWARDED_FOR, "Forwarded",
				      "for=192.0.2.7", mem),
			    "10.0.0.1");
	assert_string_equal(client_of("192.0.2.1", PROXY_FORWARDED, "Forwarded", "for=192.0.2.7",
				      mem),
			    "192.0.2.1");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(x_forwarded_for_has_ports_and_brackets),
		cmocka_unit_test(forwarded_cannot_be_spoofed_with_quotes),
		cmocka_unit_test(only_the_trusted_header_of_a_trusted_peer_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
