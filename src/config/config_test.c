#include "config/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "config/fixture_test.h"
#include "config/option_value.h"

static void every_default_is_within_its_own_range(void **state)
{
	struct fixture *f = *state;

	assert_true(load(f, NULL, LIST("HOME=/home/x"), NULL));
	assert_int_equal(f->result.config.worker.stall_us, 2 * US_PER_MIN);
	assert_int_equal(f->result.config.worker.max_fetches, 10);
	assert_int_equal(f->result.config.ttl.scan_us, 5 * US_PER_MIN);
	assert_int_equal(f->result.config.store.rocksdb_cache, 64 << 20);
	assert_string_equal(f->result.config.listen, "127.0.0.1:9480");
	assert_int_equal(f->result.config.n_kubo, 0);
}

static void flag_wins_over_environment_over_file_over_default(void **state)
{
	struct fixture *f = *state;
	const char *json =
		"{\"bus\":{\"queue_max\":33},\"http\":{\"loops\":3},\"log\":{\"level\":\"warn\"}}";

	assert_true(load(f, json, LIST("PINFOLD_HTTP_LOOPS=4", "PINFOLD_LOG_LEVEL=error"),
			 LIST("http.loops", "5")));
	assert_int_equal(f->result.config.http.loops, 5);
	assert_int_equal(f->result.config.log.level, 3);
	assert_int_equal(f->result.config.bus.queue_max, 33);
	assert_int_equal(f->result.config.http.backlog, 1024);
	assert_int_equal(f->result.origins[row_of("http.loops") - option_rows].source, FROM_FLAG);
	assert_string_equal(f->result.origins[row_of("log.level") - option_rows].place,
			    "PINFOLD_LOG_LEVEL");
	assert_int_equal(f->result.origins[row_of("bus.queue_max") - option_rows].source,
			 FROM_FILE);
	assert_int_equal(f->result.origins[row_of("http.backlog") - option_rows].source,
			 FROM_DEFAULT);
}

struct refused {
	const char *json, *env, *says;
};

static const struct refused refusals[] = {
	{ "{\"worker\":{\"stall_timeout\":\"abc\"}}", NULL,
	  "worker.stall_timeout: invalid value \"abc\" (file " },
	{ "{\"worker\":{\"stall_timeout\":\"abc\"}}", NULL,
	  "); expected a duration such as 90s, from 1ms to 24h" },
	{ NULL, "PINFOLD_WORKER_STALL_TIMEOUT=25h",
	  "worker.stall_timeout: invalid value \"25h\" (PINFOLD_WORKER_STALL_TIMEOUT)" },
	{ NULL, "PINFOLD_LOG_LEVEL=loud", "; expected debug, info, warn or error" },
	{ NULL, "PINFOLD_HTTP_WORKERS=1025", "a number, from 0 to 1024" },
	{ NULL, "PINFOLD_HTTP_WORKERS=4x", "a number, from 0 to 1024" },
	{ NULL, "PINFOLD_LISTEN=localhost", "HOST:PORT" },
	{ NULL, "PINFOLD_LISTEN=::1:80", "HOST:PORT" },
	{ NULL, "PINFOLD_LISTEN=a:70000", "HOST:PORT" },
	{ NULL, "PINFOLD_ORIGINS_ALLOW=10.0.0.0/8,10.0.0.0/33", "each item a network" },
	{ NULL, "PINFOLD_KUBO=localhost:5001", "a list of URLs" },
	{ NULL, "PINFOLD_TLS_CERT_FILE=a.pem", "needs tls.key_file" },
	{ NULL, "PINFOLD_WORKER_RETRY_MIN=2h", "worker.retry_min must not be longer" },
	{ NULL, "PINFOLD_OWNER_REPLICAS_MIN=3", "owner.replicas_min must not be more" },
	{ NULL, "PINFOLD_OWNER_REPLICAS_MAX=-1", "owner.replicas_min must not be more" },
	{ NULL, "PINFOLD_OWNER_REPLICAS_MIN=0", "owner.replicas_min must not be more" },
	{ NULL, "PINFOLD_OWNER_REPLICAS_MAX=101", "owner.replicas_max" },
	{ "{\"worker\":{\"stal_timeout\":\"1s\"}}", NULL,
	  "worker.stal_timeout: unknown option (file " },
	{ "{\"worker\":{\"stal_timeout\":\"1s\"}}", NULL, "did you mean worker.stall_timeout?" },
	{ "{\"worker\":5}", NULL, "worker: must be an object" },
	{ "{\"http\":{\"loops\":\"3\"}}", NULL, "http.loops: invalid value \"\"3\"\" (file " },
	{ "{\"http\":{\"loops\":3,\"loops\":4}}", NULL, "line 1" },
	{ "{\"bus\":", NULL, "line 1" },
	{ "[]", NULL, "must be a JSON object" },
	{ "{\"origins\":{\"allow\":\"10.0.0.0/8\"}}", NULL, "origins.allow" },
	{ "{\"kubo\":[{\"zone\":\"a\"}]}", NULL, "kubo[0]: url is missing" },
	{ "{\"kubo\":[\"http://a:1\",{\"url\":\"http://b\",\"tag\":[]}]}", NULL,
	  "kubo[1].tag: unknown option; did you mean tags?" },
	{ "{\"kubo\":[{\"url\":\"http://b\",\"auth\":\"hunter2\"}]}", NULL,
	  "kubo[0].auth: must be bearer:TOKEN" },
	{ NULL, "PINFOLD_KUBO=unix:/a.sock,http://me:hunter2@h:1", "unix:/a.sock,http://***@h:1" },
	{ "{\"store\":{\"scylla\":{\"tls_enabled\":true,\"tls_cert_file\":\"/a.pem\"}}}", NULL,
	  "store.scylla.tls_cert_file: \"/a.pem\" needs store.scylla.tls_key_file too" },
	{ "{\"scylladb\":{\"hosts\":[\"a\"],\"tls_enabled\":true,\"tls_ca_file\":\"/x/ca.pem\"}}",
	  NULL, "store.scylla.tls_ca_file: \"/x/ca.pem\" cannot be read: No such file" },
	{ "{\"scylladb\":{\"hosts\":[\"a\"],\"username\":\"ann\"}}", NULL,
	  "store.scylla.username: \"ann\" needs store.scylla.password too" },
	{ "{\"store\":{\"scylla\":{\"dc_failover\":true,\"serial_consistency\":\"local_serial\"}}}",
	  NULL, "store.scylla.dc_failover cannot be combined with" },
	{ "{\"scylladb\":{\"hosts\":[]}}", NULL, "store.scylla.hosts: at least one database node" },
	{ "{\"scylladb\":{\"hosts\":[\"a\"],\"consistency\":\"ONE\"}}", NULL,
	  "store.scylla.consistency: invalid value \"ONE\" (file " },
	{ "{\"scylladb\":{\"hosts\":[\"a\"],\"prot\":1}}", NULL,
	  "did you mean store.scylla.port?" },
	{ "{\"state\":{\"datastore\":\"badger\"}}", NULL,
	  "state.datastore: invalid value \"badger\"; expected scylladb" },
	{ "{\"state\":{\"scylladb\":{}},\"scylladb\":{}}", NULL, "scylladb: unknown option" },
	{ "{\"scylladb\":{\"retry_policy\":{\"min_retry_delay\":\"1m\"}}}", NULL,
	  "min_retry_delay: 1m must not be longer than max_retry_delay, 10s" },
	{ NULL, "PINFOLD_STORE_SCYLLA_LEASE=19s",
	  "store.scylla.lease: 19s must be at least twice store.scylla.connect_timeout, 10s" },
	{ NULL, "PINFOLD_STORE_SCYLLA_REPLICATION=3", "; expected a CQL map" },
	{ NULL, "PINFOLD_STORE_SCYLLA_REPLICATION={'dc1': 3}", "; expected a CQL map" },
	{ NULL, "PINFOLD_STORE_SCYLLA_TLS_INSECURE_SKIP_VERIFY=true",
	  "needs store.scylla.tls_enabled" },
	{ NULL, "PINFOLD_STORE_SCYLLA_TLS_SERVER_NAME=a", "store.scylla.tls_enabled: must be" },
	{ NULL, "PINFOLD_STORE_SCYLLA_WITHOUT=tablets,lwt",
	  "; expected a list, each item shard_port, metadata_id, lwt_mark, rate_limit or "
	  "tablets" },
	{ "{\"scylladb\":{\"dc_aware_routing\":false,\"consistency\":\"LOCAL_QUORUM\"}}", NULL,
	  "store.scylla.dc_aware_routing: false cannot be combined with" },
	{ "{\"scylladb\":{\"dc_aware_routing\":false,\"serial_consistency\":\"LOCAL_SERIAL\"}}",
	  NULL, "store.scylla.dc_aware_routing: false cannot be combined with" },
	{ NULL, "CLUSTER_SCYLLADB_PORT=0", "invalid value \"0\" (CLUSTER_SCYLLADB_PORT)" },
	{ NULL, "PINFOLD_CONFIG=/nonexistent/x.json", "configuration file /nonexistent/x.json" },
};

static void what_is_refused_names_option_value_source_and_what_is_allowed(void **state)
{
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
		const struct refused *r = &refusals[i];
		const char *env[] = { r->env, NULL };

		if (load(f, r->json, env, NULL))
			fail_msg("accepted: %s %s", r->json ? r->json : "", r->env ? r->env : "");
		buf_add_byte(&f->problems, '\0');
		if (!strstr((char *)f->problems.ptr, r->says))
			fail_msg("%s %s: %s", r->json ? r->json : "", r->env ? r->env : "",
				 (char *)f->problems.ptr);
		assert_null(strstr((char *)f->problems.ptr, "hunter2"));
	}
}

static void all_mistakes_are_found_in_one_run(void **state)
{
	struct fixture *f = *state;
	size_t lines = 0;

	assert_false(load(f, "{\"data\":3,\"logs\":{}}", LIST("PINFOLD_HTTP_LOOPS=x"), NULL));
	for (size_t i = 0; i < f->problems.len; i++)
		lines += f->problems.ptr[i] == '\n';
	assert_int_equal(lines, 3);
	assert_non_null(strstr(f->err.text, "data: "));
}

static void secrets_come_from_files_and_the_environment_but_no_flag(void **state)
{
	struct fixture *f = *state;
	const char *path = write_file(f, "secret", "bearer:hunter2\n");
	const char *env = arena_printf(f->mem, "PINFOLD_WORKER_KUBO_AUTH_FILE=%s", path);
	const char *json = arena_printf(f->mem, "{\"worker\":{\"kubo_auth_file\":\"%s\"}}", path);

	assert_true(load(f, NULL, LIST(env, "PINFOLD_KUBO=http://a:1"), NULL));
	assert_string_equal(f->result.config.kubo[0].secret, "hunter2");
	assert_int_equal(f->result.config.kubo[0].auth, KUBO_AUTH_BEARER);
	assert_true(load(f, json, NULL, NULL));
	assert_string_equal(f->result.config.worker.kubo_auth, "bearer:hunter2");
	assert_true(load(f, NULL, LIST("PINFOLD_WORKER_KUBO_AUTH=basic:u:p"), NULL));
	assert_false(load(f, NULL, NULL, LIST("worker.kubo_auth", "bearer:hunter2")));
	assert_non_null(strstr(f->err.text, "--worker-kubo-auth-file"));
	assert_null(strstr(f->err.text, "hunter2"));
	assert_false(load(f, NULL, LIST("PINFOLD_WORKER_KUBO_AUTH=hunter2"), NULL));
	assert_null(strstr(f->err.text, "hunter2"));
}

static void kubo_nodes_are_urls_or_objects(void **state)
{
	struct fixture *f = *state;
	const char *json = "{\"kubo\":[\"http://127.0.0.1:5001\",{\"url\":\"unix:/run/k.sock\","
			   "\"auth\":\"basic:me:pw\",\"zone\":\"a\",\"tags\":[\"ssd\",\"fast\"],"
			   "\"ca_file\":\"/b.pem\"}]}";
	const struct config_kubo *k;

	assert_true(load(f, json, NULL, LIST("worker.kubo_ca_file", "/a.pem")));
	assert_int_equal(f->result.config.n_kubo, 2);
	k = f->result.config.kubo;
	assert_string_equal(k[0].url, "http://127.0.0.1:5001");
	assert_int_equal(k[0].auth, KUBO_AUTH_NONE);
	assert_string_equal(k[1].zone, "a");
	assert_int_equal(k[1].auth, KUBO_AUTH_BASIC);
	assert_string_equal(k[1].secret, "me:pw");
	assert_int_equal(k[1].tags.n, 2);
	assert_string_equal(k[1].tags.items[1], "fast");
	assert_string_equal(k[1].ca_file, "/b.pem");
	assert_string_equal(k[0].ca_file, "/a.pem"); /* that of all */
	assert_string_equal(f->result.config.added_kubo.ca_file, "/a.pem");
	assert_true(load(f, json, NULL, NULL));
	assert_null(f->result.config.kubo[0].ca_file);
	assert_true(load(f, json, NULL, LIST("kubo", "http://x:1", "kubo", "http://y:2")));
	assert_int_equal(f->result.config.n_kubo, 2);
	assert_string_equal(f->result.config.kubo[1].url, "http://y:2");
}

static void the_file_of_the_data_directory_is_found(void **state)
{
	struct fixture *f = *state;
	const char *json = "{\"log\":{\"format\":\"json\"}}";

	write_file(f, "config.json", json);
	assert_true(load(f, NULL, NULL, LIST("data", f->dir)));
	assert_int_equal(f->result.config.log.format, 1);
	assert_non_null(f->result.file);
}

/* As ipfs-cluster writes it, defaults included. */
#define SCYLLADB                                                                                   \
	"\"scylladb\":{\"hosts\":[\"10.0.0.1\",\"10.0.0.2\"],\"port\":9142,\"keyspace\":\"mine\"," \
	"\"username\":\"ann\",\"password\":\"hunter2\",\"tls_enabled\":false,"                     \
	"\"tls_insecure_skip_verify\":false,\"timeout\":\"1m0s\",\"connect_timeout\":\"5s\","      \
	"\"consistency\":\"LOCAL_QUORUM\",\"serial_consistency\":\"LOCAL_SERIAL\","                \
	"\"retry_policy\":{\"num_retries\":7,\"min_retry_delay\":\"100ms\"},\"batch_size\":500,"   \
	"\"metrics_enabled\":true,\"tracing_enabled\":true,\"local_dc\":\"east\","                 \
	"\"dc_aware_routing\":true,\"token_aware_routing\":false}"

static void a_file_of_ipfs_cluster_is_read_as_it_is(void **state)
{
	static const char *const files[] = {
		"{" SCYLLADB "}",
		"{\"state\":{\"datastore\":\"scylladb\"," SCYLLADB "}}",
		"{\"cluster\":{\"peername\":\"a\"},\"state\":{" SCYLLADB "},\"api\":{}}",
	};
	const struct config_scylla *c;
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		if (!load(f, files[i], NULL, NULL))
			fail_msg("%s", f->err.text);
		c = &f->result.config.store.scylla;
		assert_int_equal(f->result.config.store.kind, STORE_SCYLLA);
		assert_int_equal(c->hosts.n, 2);
		assert_string_equal(c->hosts.items[1], "10.0.0.2");
		assert_int_equal(c->port, 9142);
		assert_string_equal(c->keyspace, "mine");
		assert_string_equal(c->password, "hunter2");
		assert_int_equal(c->timeout_us, US_PER_MIN);
		assert_int_equal(c->consistency, 1);
		assert_int_equal(c->local_serial, 1);
		assert_int_equal(c->retries, 7);
		assert_int_equal(c->retry_min_us, 100 * US_PER_MS);
		assert_int_equal(c->retry_max_us, 10 * US_PER_S);
		assert_int_equal(c->num_conns, 10); /* its default */
		assert_string_equal(c->local_dc, "east");
		assert_int_equal(c->batch_size, 500);
		assert_int_equal(c->batch_us, US_PER_S);
		assert_true(c->tracing_enabled && c->dc_aware_routing && !c->token_aware_routing);
		assert_null(strstr(f->result.warnings, "tracing_enabled"));
		assert_null(strstr(f->result.warnings, "aware_routing"));
		assert_null(strstr(f->result.warnings, "serial_consistency"));
		assert_non_null(strstr(f->result.warnings, "password: sent in plain text"));
		assert_null(strstr(f->result.warnings, "hunter2"));
	}
	assert_non_null(strstr(f->result.warnings, "sections cluster, api have no effect"));
	assert_true(load(f, "{\"scylladb\":{\"connect_timeout\":\"40s\"}}", NULL, NULL));
	assert_int_equal(c->lease_us, 80 * US_PER_S);
	assert_string_equal(c->hosts.items[0], "127.0.0.1");
	/* What is ours stays ours. */
	assert_true(load(f, "{\"store\":{\"kind\":\"mem\",\"scylla\":{\"port\":7}}," SCYLLADB "}",
			 NULL, NULL));
	assert_int_equal(f->result.config.store.kind, STORE_MEM);
	assert_int_equal(f->result.config.store.scylla.port, 7);
}

static void who_stays_in_a_data_centre_asks_a_quorum_of_it(void **state)
{
	static const char *const env[] = { "PINFOLD_STORE_SCYLLA_LOCAL_DC=dc1", NULL };
	const char *quorum = "{\"store\":{\"scylla\":{\"consistency\":\"quorum\"}}}";
	struct fixture *f = *state;
	size_t i = 0;

	while (strcmp(option_rows[i].name, "store.scylla.consistency") != 0)
		i++;
	assert_true(load(f, NULL, NULL, NULL));
	assert_string_equal(f->result.origins[i].text, "quorum");
	assert_true(load(f, NULL, env, NULL));
	assert_int_equal(f->result.config.store.scylla.consistency, 1);
	assert_string_equal(f->result.origins[i].text, "local_quorum");
	assert_string_equal(f->result.origins[i].place, "store.scylla.local_dc");
	assert_true(load(f, quorum, env, NULL)); /* he was asked for more */
	assert_int_equal(f->result.config.store.scylla.consistency, 0);
}

static void variables_of_ipfs_cluster_are_read(void **state)
{
	struct fixture *f = *state;
	const char *secret = arena_printf(f->mem, "CLUSTER_SCYLLADB_PASSWORD_FILE=%s",
					  write_file(f, "secret", "hunter2\n"));
	const struct config_scylla *c = &f->result.config.store.scylla;

	assert_true(
		load(f, "{\"scylladb\":{\"hosts\":[\"a\"],\"port\":1}}",
		     LIST("CLUSTER_SCYLLADB_HOSTS=b,c", "CLUSTER_SCYLLADB_NUMCONNS=3",
			  "CLUSTER_SCYLLADB_CONNECT_TIMEOUT=2s", "CLUSTER_SCYLLADB_USERNAME=ann",
			  secret, "CLUSTER_SCYLLADB_RETRYPOLICY_MINRETRYDELAY=2s",
			  "PINFOLD_STORE_SCYLLA_KEYSPACE=ours", "CLUSTER_SCYLLADB_KEYSPACE=theirs",
			  "CLUSTER_SCYLLADB_KEEPALIVE=7s", "CLUSTER_SCYLLADB_PROT=7",
			  "CLUSTER_SCYLLADB_PORT=tcp://10.0.0.1:9042",
			  "CLUSTER_SCYLLADB_SERVICE_HOST=10.0.0.1", "CLUSTER_SECRET=x"),
		     NULL));
	assert_int_equal(c->hosts.n, 2);
	assert_int_equal(c->port, 1);
	assert_int_equal(c->num_conns, 3);
	assert_int_equal(c->connect_timeout_us, 2 * US_PER_S);
	assert_int_equal(c->retry_min_us, 2 * US_PER_S);
	assert_string_equal(c->password, "hunter2");
	assert_string_equal(c->keyspace, "ours");
	assert_string_equal(f->result.warnings,
			    "CLUSTER_SCYLLADB_KEEPALIVE has no effect: connections are always "
			    "monitored\n"
			    "CLUSTER_SCYLLADB_PROT: unknown option\n"
			    "store.scylla.password: sent in plain text, because "
			    "store.scylla.tls_enabled is false\n");
}

/* It is the default there: see state.h. */
static void a_batch_of_0_in_ipfs_cluster_is_taken(void **state)
{
	const char *file = "{\"scylladb\":{\"batch_size\":0,\"batch_timeout\":\"0s\"}}";
	struct fixture *f = *state;
	const struct config_scylla *c = &f->result.config.store.scylla;

	if (!load(f, file, NULL, NULL))
		fail_msg("%s", f->err.text);
	assert_true(c->batch_size == 0 && c->batch_us == 0);
	if (!load(f, NULL, LIST("CLUSTER_SCYLLADB_BATCHSIZE=0"), NULL))
		fail_msg("%s", f->err.text);
	assert_int_equal(c->batch_size, 0);
}

static void what_is_insecure_is_told(void **state)
{
	struct fixture *f = *state;

	assert_true(load(f, NULL,
			 LIST("PINFOLD_STORE_SCYLLA_TLS_ENABLED=true",
			      "PINFOLD_STORE_SCYLLA_TLS_INSECURE_SKIP_VERIFY=true"),
			 NULL));
	assert_non_null(strstr(f->result.warnings, "tls_insecure_skip_verify: INSECURE"));
	assert_true(load(f, NULL, NULL, NULL));
	assert_string_equal(f->result.warnings, "");
}

static void a_secret_file_with_several_lines_is_refused(void **state)
{
	struct fixture *f = *state;
	const char *path = write_file(f, "secret", "\r\nsesame\r\n \r\n");
	const char *variable = arena_printf(f->mem, "PINFOLD_OFFSITE_BACKUP_KEY_FILE=%s", path);

	assert_true(load(f, NULL, LIST(variable), NULL));
	assert_string_equal(f->result.warnings, "");
	write_file(f, "secret", "# the passphrase\nsesame\n");
	assert_false(load(f, NULL, LIST(variable), NULL));
	assert_non_null(strstr(f->err.text, path));
	assert_non_null(strstr(f->err.text, "several lines"));
	assert_null(strstr(f->err.text, "sesame"));
}

static void sizes_have_units(void **state UNUSED)
{
	static const struct {
		const char *text;
		int64_t size;
	} sizes[] = {
		{ "0", 0 },
		{ "1048576", 1 << 20 },
		{ "64MiB", 64 << 20 },
		{ "2GB", 2000000000 },
		{ "1.5KiB", 1536 },
		{ "12B", 12 },
		{ "9223372036854775807", INT64_MAX },
		{ "9223372036854775808", -1 },
		{ "1k", 1000 },
		{ "100G", 100000000000 },
		{ "100 GB", 100000000000 },
		{ "10 gib", INT64_C(10) << 30 },
		{ "2Gi", INT64_C(2) << 30 },
		{ "1.0 PiB", INT64_C(1) << 50 },
		{ "20000000000 B", 20000000000 },
		{ " 5 bytes ", 5 },
		{ "Unlimited", SIZE_UNLIMITED },
		{ "1,5GB", -1 },
		{ "1 iB", -1 },
		{ "1 GBs", -1 },
		{ "", -1 },
		{ "-1", -1 },
		{ "9999999TiB", -1 },
		{ "1 MiB", 1 << 20 },
	};

	for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
		uint64_t size = 0;

		if (!size_parse(sizes[i].text, &size))
			size = (uint64_t)-1;
		if ((int64_t)size != sizes[i].size)
			fail_msg("\"%s\": %ld", sizes[i].text, (long)size);
	}
}

static void strangers_in_the_environment_are_told(void **state)
{
	struct fixture *f = *state;

	config_strangers(LIST("PINFOLD_LOG_LEVL=warn", "PINFOLD_LISTEN=a:1", "PATH=/bin",
			      "PINFOLD_WORKER_KUBO_AUTH_FILE=x", "PINFOLD_TOOLS=/opt",
			      "PINFOLD_SERVICE_HOST=10.0.0.1", "PINFOLD_SERVICE_PORT_HTTP=9480",
			      "PINFOLD_PORT=tcp://10.0.0.1:9480", "PINFOLD_PORT_OF_CALL=1",
			      "PINFOLD_PORT_9480_TCP_ADDR=10.0.0.1"),
			 &f->problems);
	buf_add_byte(&f->problems, '\0');
	assert_string_equal((char *)f->problems.ptr, "PINFOLD_LOG_LEVL: unknown option; did "
						     "you mean PINFOLD_LOG_LEVEL?\n"
						     "PINFOLD_PORT_OF_CALL: unknown option\n");
}

static void the_variables_of_any_kubernetes_service_are_ignored(void **state)
{
	struct fixture *f = *state;
	const char *const *env =
		LIST("HOME=/home/x", "PINFOLD_GATEWAY_SERVICE_HOST=10.0.0.5",
		     "PINFOLD_GATEWAY_SERVICE_PORT=80", "PINFOLD_GATEWAY_PORT=tcp://10.0.0.5:80",
		     "PINFOLD_GATEWAY_PORT_80_TCP_PROTO=tcp",
		     "PINFOLD_STORE_SCYLLA_SERVICE_HOST=10.0.0.6",
		     "PINFOLD_STORE_SCYLLA_PORT=tcp://10.0.0.6:9042", "PINFOLD_API_PORT=80");

	assert_true(load(f, NULL, env, NULL));
	assert_int_equal(f->result.config.store.scylla.port, 9042);
	config_strangers(env, &f->problems);
	assert_true(slice_starts_with(buf_slice(&f->problems), "PINFOLD_API_PORT: unknown option"));
	assert_int_equal(slice_count(buf_slice(&f->problems), '\n'), 1);
	assert_true(load(f, NULL,
			 LIST("HOME=/home/x", "PINFOLD_STORE_SCYLLA_SERVICE_HOST=10.0.0.6",
			      "PINFOLD_STORE_SCYLLA_PORT=9142"),
			 NULL));
	assert_int_equal(f->result.config.store.scylla.port, 9142);
}

static void a_database_host_may_have_the_port(void **state)
{
	struct fixture *f = *state;
	const struct config_scylla *c = &f->result.config.store.scylla;
	const char *const *env = LIST("HOME=/home/x");

	assert_true(
		load(f, NULL, env, LIST("store.scylla.hosts", "db1:9142,[::1]:9142,fd00::2,db4")));
	assert_int_equal(c->port, 9142);
	assert_string_equal(c->hosts.items[0], "db1");
	assert_string_equal(c->hosts.items[1], "::1");
	assert_string_equal(c->hosts.items[2], "fd00::2");
	assert_string_equal(c->hosts.items[3], "db4");
	assert_true(
		load(f, NULL, env, LIST("store.scylla.hosts", "a:1", "store.scylla.port", "1")));
	assert_false(
		load(f, NULL, env, LIST("store.scylla.hosts", "a:1", "store.scylla.port", "2")));
	assert_non_null(strstr(f->err.text, "differs from store.scylla.port, 2"));
	assert_false(load(f, NULL, env, LIST("store.scylla.hosts", "a:1,b:2")));
	assert_non_null(strstr(f->err.text, "\"b:2\" differs from store.scylla.port, 1 (a:1)"));
	assert_true(load(f, NULL, env, LIST("store.scylla.hosts", "[::1]")));
	assert_string_equal(c->hosts.items[0], "::1");
	assert_false(load(f, NULL, env, LIST("store.scylla.hosts", "a:4294976438")));
	assert_false(load(f, NULL, env, LIST("store.scylla.hosts", "a:cql")));
	assert_non_null(strstr(f->err.text, "is not HOST or HOST:PORT"));
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(every_default_is_within_its_own_range),
		TEST(flag_wins_over_environment_over_file_over_default),
		TEST(what_is_refused_names_option_value_source_and_what_is_allowed),
		TEST(all_mistakes_are_found_in_one_run),
		TEST(a_database_host_may_have_the_port),
		TEST(the_variables_of_any_kubernetes_service_are_ignored),
		TEST(secrets_come_from_files_and_the_environment_but_no_flag),
		TEST(kubo_nodes_are_urls_or_objects),
		TEST(the_file_of_the_data_directory_is_found),
		TEST(a_file_of_ipfs_cluster_is_read_as_it_is),
		TEST(who_stays_in_a_data_centre_asks_a_quorum_of_it),
		TEST(variables_of_ipfs_cluster_are_read),
		TEST(a_batch_of_0_in_ipfs_cluster_is_taken),
		TEST(what_is_insecure_is_told),
		TEST(a_secret_file_with_several_lines_is_refused),
		cmocka_unit_test(sizes_have_units),
		TEST(strangers_in_the_environment_are_told),
	};
	return cmocka_run_group_tests_name("bin/config", tests, NULL, NULL);
}
