#include "config/config_gateway.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_url_that_cannot_work_is_explained(void **state UNUSED)
{
	static const struct {
		const char *url, *problem;
		enum gateway_tls tls;
		bool has_certificate;
	} rows[] = {
		{ .url = "", .has_certificate = true },
		{ .url = "http://127.0.0.1:9488/" },
		{ .url = "https://gw.example.net" },
		{ .url = "http://gw.example.net:9488",
		  .has_certificate = true,
		  .tls = GATEWAY_TLS_ON,
		  .problem = "starts with http://" },
		{ .url = "http://localhost:9480", .problem = "port of the API" },
		{ .url = "https://[::1]:9488", .tls = GATEWAY_TLS_OFF, .problem = "plain HTTP" },
		{ .url = "https://gw.example.net:9488", .problem = "plain HTTP" },
		{ .url = "https://gw.example.net:9488", .tls = GATEWAY_TLS_OFF },
		{ .url = "http://127.0.0.1:9488",
		  .has_certificate = true,
		  .problem = "starts with http://" },
		{ .url = "http://127.0.0.1:9488", .has_certificate = true, .tls = GATEWAY_TLS_OFF },
		{ .url = "https://127.0.0.1:9488", .has_certificate = true },
		{ .url = "https://gw.example.net", .has_certificate = true, .problem = "502" },
		{ .url = "https://gw.example.net", .has_certificate = true, .tls = GATEWAY_TLS_ON },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct config config = { .listen = "0.0.0.0:9480",
					       .tls.cert_file =
						       rows[i].has_certificate ? "server.crt" : "",
					       .gateway = { .listen = "127.0.0.1:9488",
							    .public_url = rows[i].url,
							    .tls = (int)rows[i].tls } };
		const char *problem = config_gateway_url_problem(&config, mem);

		if (rows[i].problem ? !problem || !strstr(problem, rows[i].problem)
				    : problem != NULL)
			fail_msg("row %zu: %s", i, problem ? problem : "no problem");
	}
}

static void only_a_plain_loopback_url_is_at_localhost(void **state UNUSED)
{
	static const struct {
		const char *url, *link; /* NULL: it is not at localhost */
	} rows[] = {
		{ .url = "http://127.0.0.1:9488", .link = "http://localhost:9488" },
		{ .url = "http://[::1]:8000/", .link = "http://localhost:8000" },
		{ .url = "http://localhost", .link = "http://localhost:80" },
		{ .url = "" },
		{ .url = "http://127.0.0.2:9488" },
		{ .url = "https://127.0.0.1:9488" },
		{ .url = "http://127.0.0.1:9488/behind/a/proxy" },
		{ .url = "http://gw.example.net" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct config c = { .gateway = { .listen = "0.0.0.0:9488",
						 .public_url = rows[i].url } };

		c.gateway.has_default_domain = config_gateway_is_at_localhost(&c, mem);
		assert_int_equal(c.gateway.has_default_domain, rows[i].link != NULL);
		assert_string_equal(config_gateway_link_url(&c, mem),
				    rows[i].link ? rows[i].link : rows[i].url);
		c.gateway.listen = "";
		assert_false(config_gateway_is_at_localhost(&c, mem));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_url_that_cannot_work_is_explained),
		cmocka_unit_test(only_a_plain_loopback_url_is_at_localhost),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
