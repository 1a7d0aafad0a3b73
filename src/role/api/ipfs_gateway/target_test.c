#include "role/api/ipfs_gateway/target.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void finds_the_root_and_its_path(void **state UNUSED)
{
	static const char *const hosts[] = { "other", "domain", "subdomain" };
	static const struct {
		const char *host, *path, *found;
	} rows[] = {
		{ "10.0.0.1:80", "/ipfs/Qm", "other ipfs Qm [] []" },
		{ "[::1]:80", "/ipfs/Qm//a%20b/", "other ipfs Qm [//a%20b/] [/a b]" },
		{ "GW.test.:80", "/ipns/a.org/x", "domain ipns a.org [/x] [/x]" },
		{ "BAFY.ipfs.gw.test", "/ipfs/Qm", "subdomain ipfs bafy [/ipfs/Qm] [/ipfs/Qm]" },
		{ "my--site-org.ipns.gw.test", "/", "subdomain ipns my-site.org [/] []" },
		{ "my-site.org.ipns.gw.test", "/", "subdomain ipns my-site.org [/] []" },
		{ ".ipns.gw.test", "/", "none" },
		{ "a\"b.ipns.gw.test", "/", "none" },
		{ "bafy.ipfs.gw.test.example", "/", "none" },
		{ "a.bafy.ipfs.gw.test", "/", "none" },
		{ "bafy.ipfs.gw.test", "/../Qm", "none" },
		{ "bafy.ipfs.gw.test", "*", "none" },
		{ "", "/ipfs/Qm/a/..%2f..%2FQm", "none" },
		{ "", "/ipfs/Qm/%2E", "none" },
		{ "", "/ipfs//Qm", "none" },
		{ "", "/ipld/Qm", "none" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const char *found = "none";
		struct gateway_target t;

		if (gateway_target_parse(slice_str(rows[i].host), slice_str(rows[i].path),
					 "gw.test", mem, &t))
			found = arena_printf(mem, "%s %s %.*s [%.*s] [%.*s]", hosts[t.host],
					     t.is_name ? "ipns" : "ipfs", SLICE_FMT(t.root),
					     SLICE_FMT(t.path), SLICE_FMT(t.dag_path));
		assert_string_equal(found, rows[i].found);
	}
}

static void only_a_foreign_domain_may_be_a_site(void **state UNUSED)
{
	static const struct {
		const char *host, *path;
		bool may;
	} rows[] = {
		{ "A.org:80", "/", true },         { "a.org", "/ipfs/Qm", true },
		{ "a.org", "/ipns/b.org/", true }, { "a.org", "/ipns/a.org/", false },
		{ "10.0.0.1", "/", false },        { "localhost", "/", false },
		{ "gw.test", "/", false },         { "bafy.ipfs.gw.test", "/", false },
		{ "public.org", "/", false },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct gateway_target t;
		struct ipns_name name;

		if (gateway_target_parse(slice_str(rows[i].host), slice_str(rows[i].path),
					 "gw.test", mem, &t))
			assert_true(t.root.len > 0);
		assert_int_equal(gateway_target_may_be_site(&t, "https://Public.org:8/x", &name),
				 rows[i].may);
	}
}

static void a_redirect_never_takes_a_client_off_tls(void **state UNUSED)
{
	const struct http_header proto = { SLICE_LIT("x-forwarded-proto"),
					   SLICE_LIT("http, https") };
	const struct http_request plain = { 0 }, tls = { .tls = true };
	const struct http_request forwarded = { .headers = &proto, .n_headers = 1 };

	assert_string_equal(gateway_scheme(&plain, false, ""), "http:");
	assert_string_equal(gateway_scheme(&tls, false, "http://a"), "https:");
	assert_string_equal(gateway_scheme(&forwarded, true, "http://a"), "https:");
	assert_string_equal(gateway_scheme(&plain, true, "https://a"), "https:");
	assert_string_equal(gateway_scheme(&plain, true, ""), "");
}

static void makes_labels(void **state UNUSED)
{
	const struct cid sha512 = { 68, { 1, CODEC_RAW, 0x13, 64 } };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err;
	struct cid cid;

	assert_true(cid_parse(SLICE_LIT("QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"), &cid,
			      NULL, &err));
	assert_string_equal(gateway_cid_label(&cid, mem),
			    "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354");
	assert_null(gateway_cid_label(&sha512, mem));
	assert_string_equal(gateway_name_label(SLICE_LIT("my-site.org"), mem), "my--site-org");
	assert_null(gateway_name_label(SLICE_LIT("12D3KooW"), mem));
}

static void a_reply_for_a_name_stays_below_it_and_expires(void **state UNUSED)
{
	const struct gateway_target name = { .is_name = true, .root = SLICE_LIT("a.org") };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct http_response res = { 0 };
	struct gateway_head head;
	struct err err;

	assert_true(
		gateway_head_parse(SLICE_LIT("HTTP/1.1 301 Moved\r\nLocation: /ipfs/Qm/a/\r\n"
					     "Cache-Control: immutable\r\nSet-Cookie: a\r\n\r\n"),
				   mem, &head, &err));
	gateway_reply_head(&head, &name, "Qm", mem, &res);
	assert_int_equal(res.status, 301);
	assert_string_equal((const char *)arena_copy(mem, buf_slice(&res.headers)).ptr,
			    "Location: /ipns/a.org/a/\r\nCache-Control: public, max-age=60\r\n");
	http_response_clear(&res);

	gateway_reply_head(&(struct gateway_head){ 504 }, &name, "Qm", mem, &res);
	assert_string_equal((const char *)arena_copy(mem, buf_slice(&res.headers)).ptr,
			    "Cache-Control: no-store\r\n");
	http_response_clear(&res);
}

static void the_content_path_of_a_reply_is_below_the_name(void **state UNUSED)
{
	static const struct {
		const char *name, *from_node, *to_client;
	} rows[] = {
		{ "a.org", "X-Ipfs-Path: /ipfs/Qm/a b", "X-Ipfs-Path: /ipns/a.org/a b" },
		{ "a.org", "Ipfs-Uri: ipfs://bafy", "Ipfs-Uri: ipns://a.org" },
		{ "A.Org", "Ipfs-Uri: ipfs://bafy/a%20b/", "Ipfs-Uri: ipns://a.org/a%20b/" },
		{ NULL, "Ipfs-Uri: ipfs://bafy/a", "Ipfs-Uri: ipfs://bafy/a" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct gateway_target target = {
			.is_name = rows[i].name != NULL,
			.root = slice_str(rows[i].name ? rows[i].name : "Qm"),
		};
		const char *reply =
			arena_printf(mem, "HTTP/1.1 200 OK\r\n%s\r\n\r\n", rows[i].from_node);
		struct http_response res = { 0 };
		struct gateway_head head;
		struct slice headers;
		struct err err;

		assert_true(gateway_head_parse(slice_str(reply), mem, &head, &err));
		gateway_reply_head(&head, &target, "Qm", mem, &res);
		headers = buf_slice(&res.headers);
		assert_string_equal((const char *)arena_copy(mem, slice_cut(&headers, '\r')).ptr,
				    rows[i].to_client);
		http_response_clear(&res);
	}
}

static void a_host_is_the_gateways_own_below_it_or_foreign(void **state UNUSED)
{
	assert_int_equal(gateway_host_kind("gw.test", "gw.test", ""), GATEWAY_HOST_OWN);
	assert_int_equal(gateway_host_kind("a.test", "", "https://A.test:8/"), GATEWAY_HOST_OWN);
	assert_int_equal(gateway_host_kind("a.gw.test", "gw.test", ""), GATEWAY_HOST_BELOW);
	assert_int_equal(gateway_host_kind("agw.test", "gw.test", ""), GATEWAY_HOST_FOREIGN);
	assert_int_equal(gateway_host_kind("a.xy.test", "gw.test", ""), GATEWAY_HOST_FOREIGN);
}

static void a_published_name_has_the_best_address_that_is_configured(void **state UNUSED)
{
	static const char *const rows[][3] = {
		{ "gw.test", "", "ipns://k/" },
		{ "", "https://a.test/b/", "https://a.test/b/ipns/k/" },
		{ "gw.test", "https://gw.test", "https://k.ipns.gw.test/" },
		{ "localhost", "http://[::1]:9488/", "http://k.ipns.localhost:9488/" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_string_equal(gateway_url_of_key(&(struct ipns_name){ .text = "k" },
						       rows[i][0], rows[i][1], mem),
				    rows[i][2]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_the_root_and_its_path),
		cmocka_unit_test(only_a_foreign_domain_may_be_a_site),
		cmocka_unit_test(a_redirect_never_takes_a_client_off_tls),
		cmocka_unit_test(makes_labels),
		cmocka_unit_test(a_reply_for_a_name_stays_below_it_and_expires),
		cmocka_unit_test(the_content_path_of_a_reply_is_below_the_name),
		cmocka_unit_test(a_host_is_the_gateways_own_below_it_or_foreign),
		cmocka_unit_test(a_published_name_has_the_best_address_that_is_configured),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
