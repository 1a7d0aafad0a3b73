/* Decides about addresses only; nothing is dialled. */
#include "service/webhooks/destinations.h"

#include "service/store_test.h"

static void only_allowed_addresses_outside_the_installation_pass(void **state UNUSED)
{
	static const struct host_port services[] = {
		{ "10.0.0.1", 9042 },
		{ "10.0.0.2", 443 },
		{ "0.0.0.0", 80 },
		{ "8.8.8.8", 4222 },
	};
	static const struct {
		const char *url;
		bool allowed;
	} cases[] = {
		{ "http://10.0.0.1:8000/", true },
		{ "http://192.168.0.1:8000/", false },
		{ "http://10.0.0.1:9042/", false },
		{ "http://10.0.0.9:9042/", false },
		{ "http://[::ffff:10.0.0.1]:9042/", false },
		{ "http://8.8.4.4:9042/", true },
		{ "https://10.0.0.2/", false },
		{ "https://10.0.0.3/", true },
		{ "http://127.0.0.2/", false },
		{ "http://8.8.8.8:4222/", false },
		{ "http://10.0.0.7:5001/", false },
		{ "https://example.org/", true },
		{ "ftp://example.org/", false },
		{ "http://", false },
	};
	struct peer_row node = { .peer_id = SLICE_LIT("node"),
				 .report_version = 1,
				 .url = SLICE_LIT("http://127.0.0.1:5001") };
	struct ip_net allowed[2];
	struct destinations d = { allowed, ARRAY_LEN(allowed), services, ARRAY_LEN(services) };
	struct test_store s;
	struct err err;

	test_store_open(&s, NULL);
	d.store = s.store;
	d.cache = cache_new(&s.clock);
	assert_true(ip_net_parse(SLICE_LIT("10.0.0.0/8"), &allowed[0], &err));
	assert_true(ip_net_parse(SLICE_LIT("127.0.0.0/8"), &allowed[1], &err));
	assert_true(store_peer_no(s.store, node.peer_id, &node.peer_no, &err));
	assert_true(store_peer_report(s.store, &node, &err));
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (destination_check_url(&d, cases[i].url, &err) != cases[i].allowed)
			fail_msg("%s", cases[i].url);
	cache_free(d.cache);
	test_store_close(&s);
}

static void old_log_entries_lose_the_resolved_address(void **state UNUSED)
{
	assert_null(
		strstr(destination_shown_error(
			       "no reply: the webhook's address 10.1.2.3 is not a public address"),
		       "10.1.2.3"));
	assert_string_equal(destination_shown_error("no reply: Timeout"), "no reply: Timeout");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_allowed_addresses_outside_the_installation_pass),
		cmocka_unit_test(old_log_entries_lose_the_resolved_address),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
