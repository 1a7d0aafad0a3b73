/* Decides about addresses only; nothing is dialled. */
#include "server/webhook_rules.h"

#include "service/store_test.h"

static void the_ports_of_configured_servers_are_refused(void **state UNUSED)
{
	static const char *allow[] = { "10.0.0.0/8" }, *hosts[] = { "10.0.0.1" },
			  *nats[] = { "nats://user:secret@10.0.0.2" };
	static const unsigned refused[] = { 9097, 9095, 9042, 10000, 19042, 4222,
					    8222, 6222, 8181, 8200,  9000 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct config c = {
		.listen = "10.0.0.5:9097",
		.ipfs_cluster = { .listen = "", .proxy_listen = "10.0.0.5:9095" },
		.cluster.address = "",
		.offsite.url = "https://10.0.0.6:9000/pins",
		.auth = { .server = "",
			  .opa.url = "https://10.0.0.3:8181/v1/data",
			  .vault.url = "https://10.0.0.4:8200" },
		.webhooks.allow = { .items = allow, .n = 1 },
		.nats.urls = { .items = nats, .n = 1 },
		.store = { .kind = STORE_SCYLLA,
			   .scylla = { .hosts = { .items = hosts, .n = 1 }, .port = 9042 } },
	};
	struct destinations d = { 0 };
	struct err err;

	assert_true(webhook_rules_read(&c, mem, &d, &err));
	assert_true(destination_check_url(&d, "http://10.0.0.9:8000/", &err));
	for (size_t i = 0; i < ARRAY_LEN(refused); i++)
		if (destination_check_url(&d, arena_printf(mem, "http://10.0.0.9:%u/", refused[i]),
					  &err))
			fail_msg("port %u", refused[i]);
}

int main(void)
{
	static const struct CMUnitTest tests[] = { cmocka_unit_test(
		the_ports_of_configured_servers_are_refused) };

	return cmocka_run_group_tests(tests, NULL, NULL);
}
