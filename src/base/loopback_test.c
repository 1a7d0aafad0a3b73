#include "base/loopback.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <stdio.h>

#include "base/attr.h"
#include "base/rand.h"

static void expect_host(const char *host, bool want)
{
	char url[128];

	snprintf(url, sizeof(url), "http://%s:80/a", host);
	if (host_is_loopback(slice_str(host)) != want || url_is_loopback(url) != want)
		fail_msg("%s should%s be loopback", host, want ? "" : " not");
}

static void hosts_and_urls_agree(void **state UNUSED)
{
	static const char *const loopback[] = { "localhost",         "127.0.0.1",
						"127.255.0.9",       "[::1]",
						"[0:0:0:0:0:0:0:1]", "[::ffff:127.0.0.1]" };
	static const char *const other[] = { "",
					     "[]",
					     "[",
					     "127.",
					     "127.0.0.1.5",
					     "127.999.0.1",
					     "127.0.0.1.example",
					     "localhost.example",
					     "128.0.0.1",
					     "0.0.0.0",
					     "[::]",
					     "[::2]",
					     "[::127.0.0.1]",
					     "[127.0.0.1]",
					     "[localhost]",
					     "[::1].example",
					     "[::1" };

	for (size_t i = 0; i < ARRAY_LEN(loopback); i++)
		expect_host(loopback[i], true);
	for (size_t i = 0; i < ARRAY_LEN(other); i++)
		expect_host(other[i], false);
	assert_true(host_is_loopback(SLICE_LIT("::1")));
	assert_false(host_is_loopback(SLICE_LIT("127.0.0.1\0.example")));
}

static void only_https_and_loopback_are_protected(void **state UNUSED)
{
	static const struct {
		const char *url;
		bool want;
	} cases[] = {
		{ "https://a.example", true },
		{ "http://localhost", true },
		{ "http://[::1]?a", true },
		{ "http://a.example/localhost", false },
		{ "http://localhost:1@a.example", false },
		{ "http://localhost:1\\.a.example", false },
		{ "https://u@a.example", false },
		{ "ftp://localhost", false },
		{ "https://", false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (url_is_protected(cases[i].url) != cases[i].want)
			fail_msg("%s", cases[i].url);
}

static void every_form_of_a_random_address_agrees(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (int round = 0; round < 4000; round++) {
		uint8_t ip[16] = { [10] = 0xff, [11] = 0xff };
		char text[INET6_ADDRSTRLEN];

		rand_fill(&rand.base, ip + 12, 4);
		ip[12] = (uint8_t)(126 + ip[12] % 3);
		assert_int_equal(ip_is_loopback(ip), ip[12] == 127);
		expect_host(inet_ntop(AF_INET, ip + 12, text, sizeof(text)), ip[12] == 127);
		ip[rand_below(&rand.base, 12)] ^= 1;
		assert_false(
			host_is_loopback(slice_str(inet_ntop(AF_INET6, ip, text, sizeof(text)))));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(hosts_and_urls_agree),
		cmocka_unit_test(only_https_and_loopback_are_protected),
		cmocka_unit_test(every_form_of_a_random_address_agrees),
	};

	return cmocka_run_group_tests_name("base/loopback", tests, NULL, NULL);
}
