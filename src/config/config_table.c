#include "base/loopback.h"
#include "billing/money.h"
#include "config/config.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "auth/issuer.h"
#include "auth/password.h"
#include "cql/feature.h"
#include "kubo/import_profile.h"
#include "model/origin_url.h"
#include "model/pin.h"
#include "store/scylla/store_scylla.h"

static bool check_listen(const char *text, const char **what)
{
	const char *colon = strrchr(text, ':');
	char *end;
	long port;

	*what = "HOST:PORT, such as 127.0.0.1:9480 or [::1]:9480";
	if (!colon || colon == text || !isdigit((unsigned char)colon[1]))
		return false;
	if (memchr(text, ':', (size_t)(colon - text)) && (*text != '[' || colon[-1] != ']'))
		return false;
	port = strtol(colon + 1, &end, 10);
	return !*end && port <= 65535;
}

static bool check_optional_listen(const char *text, const char **what)
{
	return !*text || check_listen(text, what);
}

static bool check_url(const char *text, const char **what)
{
	*what = "a URL such as https://pinfold.example.org:9480";
	return strlen(text) < 256 &&
	       (!strncmp(text, "http://", 7) || !strncmp(text, "https://", 8));
}

static bool check_optional_url(const char *text, const char **what)
{
	return !*text || check_url(text, what);
}

static bool check_optional_base_url(const char *text, const char **what)
{
	bool good = check_optional_url(text, what) && !strpbrk(text, "?#@ \t\"<>");

	*what = "a URL without a query or credentials, such as https://gateway.example.org";
	return good;
}

static bool check_gateway_url(const char *text, const char **what)
{
	*what = "a URL without a query or credentials, such as https://gateway.example.org";
	return origin_url_check(slice_str(text), &(struct err){ 0 });
}

static bool check_gateway_token(const char *text, const char **what)
{
	const size_t host = strcspn(text, "=/:");

	*what = "HOST=TOKEN or HOST=HEADER:VALUE, where HOST has no scheme or port";
	return host > 0 && text[host] == '=' && !strpbrk(text, "\r\n");
}

static bool check_offsite_url(const char *text, const char **what)
{
	*what = "file:///DIRECTORY or https://HOST/BUCKET, without credentials";
	return !*text || slice_starts_with(slice_str(text), "file:///") ||
	       origin_url_check(slice_str(text), &(struct err){ 0 });
}

static bool check_one_word(const char *text, const char **what)
{
	*what = "one word of printable ASCII characters";
	return !*text || owner_valid(slice_str(text));
}

static bool check_optional_domain(const char *text, const char **what)
{
	*what = "a domain in lower case and without a port, such as gateway.example.org";
	return *text != '.' && !slice_ends_with(slice_str(text), ".") && strlen(text) < 180 &&
	       !text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-")];
}

static bool check_nats_url(const char *text, const char **what)
{
	*what = "nats://HOST:PORT or tls://HOST:PORT; credentials go into nats.user and "
		"nats.password";
	return !strchr(text, '@') && (!strncmp(text, "nats://", 7) || !strncmp(text, "tls://", 6));
}

static bool check_optional_owner(const char *text, const char **what)
{
	*what = "an owner's name: printable ASCII characters without spaces";
	return !*text || owner_valid(slice_str(text));
}

static bool check_owner(const char *text, const char **what)
{
	return check_optional_owner(text, what) && *text;
}

static bool check_user(const char *text, const char **what)
{
	struct password_user user;

	*what = "a user with a password hash, as `pinfold config import` writes it";
	return password_user_parse(slice_str(text), &user);
}

static bool check_network(const char *text, const char **what)
{
	char address[INET6_ADDRSTRLEN];
	size_t n = strcspn(text, "/");
	unsigned char bytes[16];
	long bits, max = 0;
	char *end;

	*what = "a network such as 10.0.0.0/8 or fd00::/8";
	if (n >= sizeof(address) || text[n] != '/' || !isdigit((unsigned char)text[n + 1]))
		return false;
	memcpy(address, text, n);
	address[n] = '\0';
	if (inet_pton(AF_INET, address, bytes) == 1)
		max = 32;
	else if (inet_pton(AF_INET6, address, bytes) == 1)
		max = 128;
	bits = strtol(text + n + 1, &end, 10);
	return max && !*end && bits <= max;
}

static bool check_auth(const char *text, const char **what)
{
	*what = "bearer:TOKEN or basic:USER:PASSWORD";
	if (!strncmp(text, "bearer:", 7))
		return text[7];
	return !strncmp(text, "basic:", 6) && strchr(text + 6, ':');
}

/* Which strategies and data centres there are the cluster knows. */
static bool check_replication(const char *text, const char **what)
{
	*what = "a CQL map such as {'class': 'NetworkTopologyStrategy', 'dc1': 3}";
	return text[strspn(text, " ")] == '{' && strstr(text, "'class'") && strchr(text, '}');
}

static bool check_keyspace(const char *text, const char **what)
{
	*what = "1 to 48 lower-case letters, digits and _, starting with a letter";
	return store_scylla_keyspace_ok(text);
}

static bool check_without(const char *text, const char **what)
{
	struct cql_without unused;

	*what = CQL_WITHOUT_NAMES;
	return cql_without_set(&unused, text);
}

static bool check_protected_url(const char *text, const char **what)
{
	*what = "an https URL, or an http URL of a loopback address";
	return url_is_protected(text);
}

static bool check_mail_url(const char *text, const char **what)
{
	const char *host = strstr(text, "://"), *at = strrchr(text, '@');

	*what = "an smtp:// or smtps:// URL without a password; use mail.password for that";
	if (strncmp(text, "smtp://", strlen("smtp://")) != 0 &&
	    strncmp(text, "smtps://", strlen("smtps://")) != 0)
		return false;
	host += strlen("://");
	if (at && (strchr(host, '@') != at || memchr(host, ':', (size_t)(at - host))))
		return false;
	return *host && !strpbrk(host, " \t\r\n");
}

static bool check_mail_address(const char *text, const char **what)
{
	const char *at = strchr(text, '@');

	*what = "a plain address such as billing@example.org";
	for (const char *p = text; *p; p++)
		if (*p <= ' ' || *p > '~' || strchr("<>(),;:\\\"", *p))
			return false;
	return at > text && at[1] && !strchr(at + 1, '@');
}

/* Not eth_address_parse(), which would make libpinfold depend on libsecp256k1. */
static bool check_eth_address(const char *text, const char **what)
{
	*what = "an address: 0x and 40 hex digits";
	return strlen(text) == 42 && !strncmp(text, "0x", 2) &&
	       strspn(text + 2, "0123456789abcdefABCDEF") == 40;
}

static bool check_token(const char *text, const char **what)
{
	const char *value = strchr(text, '=');
	bool ok = value && (!strcmp(value, "=native") || check_eth_address(value + 1, what));

	*what = "CURRENCY=CONTRACT, with an address of 0x and 40 hex digits, or CURRENCY=native";
	return ok;
}

static bool check_minimum(const char *text, const char **what)
{
	const char *equals = strchr(text, '=');

	*what = "an amount such as 5, or CURRENCY=AMOUNT";
	return equals != text &&
	       decimal_parse(slice_str(equals ? equals + 1 : text), DECIMALS_MAX, &(__int128){ 0 });
}

static const char *const unpin_modes[] = { "off", "dry-run", "on", NULL };
static const char *const proxy_headers[] = { "x-forwarded-for", "forwarded", NULL };
static const char *const audit_levels[] = { "off", "changes", "all", NULL };
static const char *const levels[] = { "debug", "info", "warn", "error", NULL };
static const char *const formats[] = { "logfmt", "json", NULL };
static const char *const kinds[] = { "rocksdb", "mem", "scylla", NULL };
static const char *const compressions[] = { "none", "lz4", NULL };
static const char *const consistencies[] = { "quorum", "local_quorum", "all", NULL };
static const char *const serials[] = { "serial", "local_serial", NULL };
static const char *const gateway_switches[] = { "on", "off", NULL };
static const char *const gateway_tls_modes[] = { "auto", "on", "off", NULL };
static const char *const gateway_serves[] = { "pinned", "stored", NULL };
static const char *const adopted[] = { "keep", "take", NULL };

#define ROW(name, type, member, def, ...) \
	{ name, OPTION_##type, offsetof(struct config, member), def, __VA_ARGS__ }
#define DURATION(name, member, def, lo, hi, text) \
	ROW(name, DURATION, member, def, lo, hi, .help = text)
#define INT(name, member, def, lo, hi, text)  ROW(name, INT, member, def, lo, hi, .help = text)
#define SIZE(name, member, def, lo, hi, text) ROW(name, SIZE, member, def, lo, hi, .help = text)
#define ENUM(name, member, def, list, text) \
	ROW(name, ENUM, member, def, .names = list, .help = text)

/* In the order of struct config; rows of one group stand together. */
const struct option_row option_rows[] = {
	ROW("data", PATH, data, "~/.pinfold",
	    .help = "Data directory, which holds the embedded store and admin.key."),
	ROW("listen", TEXT, listen, "127.0.0.1:9480", .check = check_listen,
	    .help = "Address of the HTTP listener. Port 0 picks a free port."),
	ROW("kubo", KUBO, kubo, "",
	    .help = "Kubo nodes to pin on. In the file, an item may be an object with url, auth or "
		    "auth_file, ca_file, zone and tags. If empty, Pinfold uses the address in "
		    "IPFS_PATH/api, else 127.0.0.1:5001."),

	ROW("tls.cert_file", PATH, tls.cert_file, "",
	    .help = "Certificate chain in PEM, leaf first. Setting it enables TLS."),
	ROW("tls.key_file", PATH, tls.key_file, "",
	    .help = "Private key of the certificate, in PEM."),
	ROW("tls.ca_file", PATH, tls.ca_file, "",
	    .help = "CA certificates in PEM by which this process verifies Pinfold servers. If "
		    "empty, the system's."),
	ROW("tls.client_ca_file", PATH, tls.client_ca_file, "",
	    .help = "CA certificates in PEM. A worker may authenticate with a client certificate "
		    "that one of them issued, instead of a key."),

	ENUM("log.level", log.level, "info", levels,
	     "Lowest level to log. debug logs every request and slows the server."),
	ENUM("log.format", log.format, "logfmt", formats,
	     "Format of log lines. A terminal gets plain lines instead of logfmt."),

	ENUM("store.kind", store.kind, "rocksdb", kinds,
	     "Store back end: rocksdb (embedded), scylla (ScyllaDB or Apache Cassandra) or mem "
	     "(not persistent, for tests)."),
	ROW("store.rocksdb.path", PATH, store.rocksdb_path, "",
	    .help = "Directory of the embedded store. If empty, store/ in the data directory."),
	SIZE("store.rocksdb.cache", store.rocksdb_cache, "64MiB", "1MiB", "1TiB",
	     "Size of the block cache."),
	SIZE("store.rocksdb.write_buffer", store.rocksdb_write_buffer, "32MiB", "1MiB", "16GiB",
	     "Total size of the write buffers. It also bounds the log that is replayed at start."),
	ROW("store.scylla.hosts", LIST, store.scylla.hosts, "",
	    .help = "Database nodes to contact first, as HOST or HOST:PORT. The others are "
		    "discovered."),
	INT("store.scylla.port", store.scylla.port, "9042", "1", "65535",
	    "CQL port of all database nodes."),
	ROW("store.scylla.keyspace", TEXT, store.scylla.keyspace, "ipfs_pins",
	    .check = check_keyspace,
	    .help = "Keyspace to use. It is created if it does not exist."),
	ROW("store.scylla.replication", TEXT, store.scylla.replication,
	    "{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}",
	    .check = check_replication,
	    .help = "Replication map for a new keyspace. The default is lowered on a cluster of "
		    "fewer than three nodes."),
	ROW("store.scylla.accept_lost_writes", BOOL, store.scylla.accept_lost_writes, "false",
	    .help = "Use a database that acknowledges writes before they are on disk. A crash of "
		    "its nodes then loses up to 10 s of acknowledged pins."),
	INT("store.scylla.stripe_pins", store.scylla.stripe_pins, "16777216", "1", "1000000000000",
	    "Number of an owner's pins that are stored in one token range of the database. A "
	    "larger owner is spread over more ranges, up to 256, and each of its listings reads "
	    "all of them."),
	ROW("store.scylla.local_dc", TEXT, store.scylla.local_dc, "",
	    .help = "Local data centre. Required if the cluster has several."),
	ROW("store.scylla.dc_failover", BOOL, store.scylla.dc_failover, "false",
	    .help = "Use other data centres while no node of local_dc is reachable. With "
		    "local_quorum, reads there may miss recent writes."),
	ROW("store.scylla.dc_aware_routing", BOOL, store.scylla.dc_aware_routing, "true",
	    .help = "Send statements only to local_dc. false cannot be combined with local_quorum "
		    "or local_serial."),
	ROW("store.scylla.local_rack", TEXT, store.scylla.local_rack, "",
	    .help = "Rack or availability zone whose nodes are preferred."),
	ROW("store.scylla.token_aware_routing", BOOL, store.scylla.token_aware_routing, "true",
	    .help = "Send each statement to a replica of its row instead of any node."),
	ROW("store.scylla.username", TEXT, store.scylla.username, "",
	    .help = "Database user. If empty, Pinfold does not authenticate."),
	ROW("store.scylla.password", TEXT, store.scylla.password, "", .secret = true,
	    .help = "Database password. It is sent only over TLS, unless password_without_tls is "
		    "set."),
	ROW("store.scylla.password_without_tls", BOOL, store.scylla.password_without_tls, "false",
	    .help = "Allow sending the password in plain text."),
	ROW("store.scylla.tls_enabled", BOOL, store.scylla.tls_enabled, "false",
	    .help = "Connect with TLS. Each node's certificate must name its address or "
		    "tls_server_name."),
	ROW("store.scylla.tls_server_name", TEXT, store.scylla.tls_server_name, "",
	    .help = "Name to expect in all node certificates instead of their addresses, such as "
		    "scylla.example.org."),
	ROW("store.scylla.tls_insecure_skip_verify", BOOL, store.scylla.tls_insecure_skip_verify,
	    "false",
	    .help = "Do not verify node certificates. An attacker could then read, change and "
		    "remove all pins, so use it only in tests."),
	ROW("store.scylla.tls_ca_file", PATH, store.scylla.tls_ca_file, "",
	    .help = "CA certificates to trust, in PEM. If empty, the system's."),
	ROW("store.scylla.tls_cert_file", PATH, store.scylla.tls_cert_file, "",
	    .help = "Client certificate, in PEM."),
	ROW("store.scylla.tls_key_file", PATH, store.scylla.tls_key_file, "",
	    .help = "Private key of the client certificate, in PEM."),
	INT("store.scylla.num_conns", store.scylla.num_conns, "1", "1", "100",
	    "Connections per database node, with at least one per shard. One more connection "
	    "receives cluster events."),
	ROW("store.scylla.shard_aware", BOOL, store.scylla.shard_aware, "true",
	    .help = "Send each statement to the ScyllaDB shard that owns its row."),
	ROW("store.scylla.without", LIST, store.scylla.without, "", .check = check_without,
	    .help = "ScyllaDB protocol extensions to disable, by name; an unknown name makes "
		    "Pinfold list the valid ones. This costs speed but not correctness."),
	DURATION("store.scylla.timeout", store.scylla.timeout_us, "30s", "1ms", "1h",
		 "Timeout of a statement, including retries."),
	DURATION("store.scylla.connect_timeout", store.scylla.connect_timeout_us, "10s", "1ms",
		 "1h", "Timeout for establishing a connection."),
	INT("store.scylla.retry_policy.num_retries", store.scylla.retries, "3", "0", "100",
	    "Maximum retries of a statement that is safe to repeat."),
	DURATION("store.scylla.retry_policy.min_retry_delay", store.scylla.retry_min_us, "100ms",
		 "1ms", "1h", "Initial retry delay. It doubles with each retry."),
	DURATION("store.scylla.retry_policy.max_retry_delay", store.scylla.retry_max_us, "10s",
		 "1ms", "1h", "Maximum retry delay."),
	INT("store.scylla.batch_size", store.scylla.batch_size, "1000", "0", "100000",
	    "Number of pins that `pinfold store import` writes to the database in one batch; 0 "
	    "lets it choose. API requests are not batched."),
	DURATION("store.scylla.batch_timeout", store.scylla.batch_us, "1s", "0s", "1h",
		 "Longest time that `pinfold store import` collects pins before it writes a batch "
		 "that is not full; 0s lets it choose."),
	DURATION("store.scylla.speculate_after", store.scylla.speculate_us, "1s", "0s", "1h",
		 "Also send a repeatable statement to another node if it has no reply after this "
		 "time; 0s disables this."),
	DURATION("store.scylla.lease", store.scylla.lease_us, "30s", "100ms", "1h",
		 "Duration of the leader lease. A standby takes over when the leader has not "
		 "renewed it for this long."),
	DURATION("store.scylla.slow", store.scylla.slow_us, "1s", "0s", "1h",
		 "Log statements slower than this, at most ten per second; 0s disables this."),
	ROW("store.scylla.tracing_enabled", BOOL, store.scylla.tracing_enabled, "false",
	    .help = "Trace every statement on the database and log the trace id of slow ones. "
		    "Traces cost several writes each and are kept for a day, so use it only for "
		    "debugging."),
	ENUM("store.scylla.consistency", store.scylla.consistency, "quorum", consistencies,
	     "Consistency level of reads and writes. If it is not set, it is quorum, or "
	     "local_quorum when local_dc is set and failover to other data centres is off."),
	ENUM("store.scylla.serial_consistency", store.scylla.local_serial, "serial", serials,
	     "Consistency level of the leader lease and other conditional writes. With "
	     "local_serial, all servers must be in local_dc."),
	ENUM("store.scylla.compression", store.scylla.compression, "none", compressions,
	     "Compression of database traffic. It saves bandwidth and costs CPU."),
	ROW("store.scylla.metrics_enabled", BOOL, store.scylla.metrics_enabled, "true",
	    .help = "Export the store_ metrics."),

	INT("bus.queue_max", bus.queue_max, "65536", "16", "16777216",
	    "Number of messages that each internal queue holds, in all of its lanes together. "
	    "Dropped messages are recovered "
	    "from the store. Each pin or unpin in progress takes one place, so allow about 300 "
	    "messages per Kubo node."),

	ROW("cluster.address", TEXT, cluster.address, "", .check = check_optional_url,
	    .help = "URL at which the other servers of a cluster reach this one. If empty, that of "
		    "the listener, with the host name instead of 0.0.0.0."),
	DURATION("cluster.lease", cluster.lease_us, "10s", "500ms", "1h",
		 "Time without a lease renewal after which a server counts as dead, and the other "
		 "servers take over its share of the CIDs."),

	ROW("nats.urls", LIST, nats.urls, "", .check = check_nats_url,
	    .help = "NATS servers with JetStream that carry messages between Pinfold's servers and "
		    "workers. If empty, those messages go over gRPC."),
	INT("nats.replicas", nats.replicas, "1", "1", "5",
	    "Replicas of each NATS stream. Use 3 with three NATS servers. Existing streams with "
	    "fewer replicas are raised to this number."),
	SIZE("nats.stream_size", nats.stream_size, "0", "0", "1TiB",
	     "Storage that each of the four pin streams reserves in NATS, at least 1MiB. Existing "
	     "streams are resized. With 0, new streams get 256MiB and existing ones keep their "
	     "size."),
	ROW("nats.user", TEXT, nats.user, "", .help = "NATS user name."),
	ROW("nats.password", TEXT, nats.password, "", .secret = true, .help = "NATS password."),
	ROW("nats.credentials_file", PATH, nats.credentials_file, "",
	    .help = "NATS credentials file with a user JWT and its seed."),
	ROW("nats.ca_file", PATH, nats.ca_file, "",
	    .help = "CA certificates for NATS, in PEM. Setting it enables TLS, as does a tls:// "
		    "URL."),
	ROW("nats.cert_file", PATH, nats.cert_file, "",
	    .help = "Client certificate for NATS, in PEM."),
	ROW("nats.key_file", PATH, nats.key_file, "",
	    .help = "Private key of that certificate, in PEM."),

	INT("http.loops", http.loops, "1", "1", "64", "Number of event loop threads."),
	INT("http.workers", http.workers, "0", "0", "1024",
	    "Number of threads that handle HTTP requests. 0 chooses the number of CPUs plus 2, but "
	    "at least 96 with ScyllaDB or Cassandra. RocksDB gets 8 more, for path lookups. "
	    "Uploads, other "
	    "streams and the polls of workers have threads of their own."),
	INT("http.backlog", http.backlog, "1024", "1", "65535", "Listen backlog."),
	SIZE("http.max_head", http.max_head, "16KiB", "1KiB", "1MiB",
	     "Maximum size of the request line and headers. Larger requests get 414 or 431."),
	SIZE("http.max_body", http.max_body, "256KiB", "1KiB", "1GiB",
	     "Maximum size of a request body, except in bulk calls and uploads. Larger requests "
	     "get 413."),
	SIZE("http.max_buffered", http.max_buffered, "256MiB", "1MiB", "1TiB",
	     "Maximum total size of request bodies being received and of open HTTP/2 streams. "
	     "Further "
	     "requests get 503. Connections with several streams may use half of it."),
	SIZE("http.max_unsent", http.max_unsent, "256MiB", "1MiB", "1TiB",
	     "Maximum total size of unsent replies, divided among http.loops. Above it, the "
	     "connections with most unsent data are closed."),
	SIZE("http.max_pipelined", http.max_pipelined, "16KiB", "1", "1MiB",
	     "Maximum pipelined input buffered per connection."),
	INT("http.max_connections", http.max_connections, "16384", "1", "1000000",
	    "Maximum open connections. Further ones get 503."),
	INT("http.max_per_address", http.max_per_address, "1024", "0", "1000000",
	    "Maximum connections per IPv4 address or IPv6 /64, except loopback. Further ones get "
	    "429. Use 0 (unlimited) behind a proxy."),
	INT("http.max_queued", http.max_queued, "1024", "1", "1000000",
	    "Maximum requests waiting for a handler thread before the server stops reading."),
	DURATION("http.head_timeout", http.head_us, "10s", "10ms", "1h",
		 "Timeout for the first byte, including the TLS handshake, and then for the rest "
		 "of the headers."),
	DURATION("http.body_timeout", http.body_us, "1m", "10ms", "24h",
		 "Timeout for a request body, or between two bytes of a streamed body."),
	DURATION("http.idle_timeout", http.idle_us, "75s", "10ms", "24h",
		 "Idle timeout of a keep-alive connection."),
	DURATION("http.write_timeout", http.write_us, "2m", "10ms", "1h",
		 "Window over which http.min_rate is measured. Much less than a minute disconnects "
		 "slow readers."),
	SIZE("http.min_rate", http.min_rate, "256", "0", "1GiB",
	     "Minimum rate at which a client must read a reply, in bytes per second; 0 accepts any "
	     "progress."),
	DURATION("http.queue_timeout", http.queue_us, "10s", "10ms", "1h",
		 "Longest wait for a handler thread. A request that waits longer gets 503."),
	DURATION("http.drain_delay", http.drain_delay_us, "0s", "0s", "10m",
		 "Time for which a stopping server fails its health checks but still serves, so "
		 "that "
		 "a load balancer can drop it."),
	DURATION("http.drain_timeout", http.drain_us, "30s", "0s", "1h",
		 "Time that running requests and uploads get to finish at shutdown, after "
		 "http.drain_delay."),

	ROW("ipfs_cluster.listen", TEXT, ipfs_cluster.listen, "", .check = check_optional_listen,
	    .help = "HOST:PORT on which to serve the REST API of ipfs-cluster, such as "
		    "127.0.0.1:9094. Empty: off."),
	ROW("ipfs_cluster.proxy_listen", TEXT, ipfs_cluster.proxy_listen, "",
	    .check = check_optional_listen,
	    .help = "HOST:PORT on which to serve the IPFS proxy of ipfs-cluster, such as "
		    "127.0.0.1:9095. Empty: off."),
	ROW("ipfs_cluster.anonymous_owner", TEXT, ipfs_cluster.anonymous_owner, "",
	    .check = check_optional_owner,
	    .help = "Owner for requests to those two ports that have no credentials. Empty: a key "
		    "is "
		    "required."),
	ROW("ipfs_cluster.users", LIST, ipfs_cluster.users, "", .check = check_user, .secret = true,
	    .help = "Users who may use those two ports with a password. `pinfold config import` "
		    "writes "
		    "their names and password hashes."),
	ROW("ipfs_cluster.users_owner", TEXT, ipfs_cluster.users_owner, "admin",
	    .check = check_owner, .help = "Owner whose pins those users read and write."),

	ROW("upload.max_size", SIZE, upload.max_size, "10GiB", "1KiB", "16TiB",
	    .unlimited = "16TiB",
	    .help = "Maximum size of one upload, including its multipart framing."),
	INT("upload.max_concurrent", upload.max_concurrent, "16", "1", "60",
	    "Uploads that run at once on this server. Further ones wait. At most half are an "
	    "owner's "
	    "second or later upload."),
	INT("upload.max_per_owner", upload.max_per_owner, "4", "1", "60",
	    "Uploads of one owner that run at once on this server. Unless it is set, uploads of up "
	    "to 1 MiB may also use idle slots."),
	INT("upload.max_queued", upload.max_queued, "64", "0", "1024",
	    "Uploads of one owner that may wait for their turn. Further ones get 503."),
	DURATION("upload.queue_timeout", upload.queue_us, "5m", "1s", "8m",
		 "Time that an upload waits for its turn before it gets 503."),
	ENUM("upload.profile", upload.profile, "none", import_profile_names,
	     "Import profile of uploads to /v1, so that they get the same CID on every node: "
	     "unixfs-v0-2015 or unixfs-v1-2025. With none, each node's Import settings apply."),

	INT("download.max_concurrent", download.max_concurrent, "64", "1", "256",
	    "Downloads that run at once on this server. Further ones wait. At most half are an "
	    "owner's second or later download."),
	INT("download.max_per_owner", download.max_per_owner, "8", "1", "256",
	    "Downloads of one owner that run at once on this server."),

	ROW("gateway.listen", TEXT, gateway.listen, "", .check = check_optional_listen,
	    .help = "HOST:PORT on which to serve pinned content to anyone, such as 0.0.0.0:9488. "
		    "Empty: off."),
	ROW("gateway.domain", TEXT, gateway.domain, "", .check = check_optional_domain,
	    .help = "Domain below which each CID has its own origin, CID.ipfs.DOMAIN. Empty: only "
		    "paths are served. The default is localhost if gateway.public_url is on "
		    "loopback."),
	ROW("gateway.public_url", TEXT, gateway.public_url, "", .check = check_optional_base_url,
	    .help = "URL of this gateway or of another one, from which the `url` of each pin is "
		    "made. Empty: pins have none."),
	ENUM("gateway.tls", gateway.tls, "auto", gateway_tls_modes,
	     "Whether the gateway serves HTTPS with tls.cert_file. auto: if that option is set. "
	     "Use off behind a proxy on the same machine."),
	ENUM("gateway.serve", gateway.serve, "pinned", gateway_serves,
	     "What the gateway serves. pinned: the roots of pins, and the children of blocks that "
	     "it has served. stored: also any other block on a node; use it only if all content is "
	     "public."),
	ENUM("gateway.default", gateway.by_default, "on", gateway_switches,
	     "Whether the gateway may serve a new pin, unless the pin or its owner's default says "
	     "otherwise. A change affects no existing pin."),
	ROW("gateway.forwarded_host", BOOL, gateway.forwarded_host, "false",
	    .help = "Take the host from X-Forwarded-Host if the request comes from one of "
		    "auth.trusted_proxies."),
	ROW("gateway.cache", SIZE, gateway.cache, "64MiB", "0", "1TiB",
	    .help = "Memory for replies of up to 512 KiB, and for the blocks of directories. 0: "
		    "no cache."),
	INT("gateway.max_concurrent", gateway.max_concurrent, "256", "1", "1024",
	    "Gateway requests that run at once on this server. Further ones wait. At most half are "
	    "a client's second or later request."),
	INT("gateway.max_per_client", gateway.max_per_client, "64", "1", "1024",
	    "Connections, and running requests, of one IPv4 address or IPv6 /64 on this server."),
	INT("gateway.requests_per_second", gateway.requests_per_second, "200", "0", "1000000",
	    "Rate limit of one such client on this server, with a burst of two seconds. Further "
	    "requests wait for up to 5 s. 0: none."),

	INT("owner.replicas_min", owner.rf_min, "1", "-1", "100",
	    "Default number of copies a pin needs to count as pinned; -1 means every node."),
	INT("owner.replicas_max", owner.rf_max, "2", "-1", "100",
	    "Default number of copies to make if there are enough nodes; -1 here and in "
	    "owner.replicas_min means every node."),
	INT("owner.quota_pins", owner.quota_pins, "0", "0", "1000000000000",
	    "Default maximum number of pins per owner; 0 means unlimited."),
	ROW("owner.quota_bytes", SIZE, owner.quota_bytes, "0", "0", .unlimited = "0",
	    .help = "Default maximum size per owner; 0 means unlimited. It is soft, because sizes "
		    "are known only after the fetch."),
	ROW("owner.max_leftover", SIZE, owner.max_leftover, "100GiB", "0", .unlimited = "0",
	    .help = "Bytes that one owner's failed fetches and uploads may leave on the nodes. "
		    "Beyond that its new pins are refused until a garbage collection; 0 means no "
		    "limit."),
	ROW("owner.max_traffic", SIZE, owner.max_traffic, "0", "0", .unlimited = "0",
	    .help = "Default traffic per owner and calendar month, beyond which the gateway stops "
		    "serving its pins; 0 means unlimited."),
	DURATION("owner.keep_removed", owner.keep_removed_us, "30d", "0s", "3650d",
		 "How long a pin that has ended can be listed and restored. 0s keeps no such "
		 "records."),
	INT("owner.requests_per_second", owner.requests_per_second, "0", "0", "1000000",
	    "Default average request rate per owner; 0 means unlimited."),
	INT("owner.concurrent_fetches", owner.concurrent_fetches, "0", "0", "1000000",
	    "Maximum concurrent fetches of one owner on one node; 0 means no limit. Owners always "
	    "take turns for free fetch slots."),
	INT("owner.max_follows", owner.max_follows, "20", "0", "1000",
	    "Maximum number of names that one owner follows; 0 refuses all new follows."),

	DURATION("follows.min_interval", follows.min_interval_us, "1m", "100ms", "1d",
		 "Shortest interval at which a followed name is checked."),
	DURATION("follows.timeout", follows.timeout_us, "2m", "1s", "10m",
		 "Time limit for resolving a followed name."),
	DURATION(
		"follows.poll", follows.poll_us, "10s", "100ms", "1h",
		"How often the store is read for follows that other servers added or left behind."),
	INT("follows.concurrency", follows.concurrency, "4", "1", "64",
	    "Names that one server resolves at once. One owner gets at most a quarter of them, and "
	    "at least one."),

	DURATION(
		"planner.poll", planner.poll_us, "1s", "1ms", "1h",
		"How often the store is checked for pins that are waiting to be placed on nodes "
		"or retried. Unless it is set, an idle server on a cluster store checks every 9s."),
	DURATION("planner.sweep_interval", planner.sweep_us, "6h", "10ms", "30d",
		 "Pause between two sweeps. A sweep checks every CID in the store and repairs its "
		 "placement; see planner.sweep_index_share for its indexes."),
	DURATION("planner.sweep_pause", planner.pace_us, "20ms", "0s", "1m",
		 "Pause between two batches of the periodic check of all CIDs, to leave capacity "
		 "for requests."),
	INT("planner.sweep_budget", planner.sweep_budget, "5000", "1", "10000000",
	    "CQL requests per second that one server may spend on sweeps and on recounting owners' "
	    "totals, by estimate."),
	INT("planner.sweep_index_share", planner.index_share, "64", "1", "1024",
	    "On a cluster store, a periodic sweep checks the index rows of one in this many "
	    "settled "
	    "CIDs, in turns. A sweep that an operator orders checks all."),
	INT("planner.batch", planner.batch, "32", "1", "10000",
	    "CIDs reconciled and written per batch. Larger batches delay other writes."),
	DURATION("planner.republish", planner.republish_us, "1m", "1ms", "24h",
		 "Time after which a pin or unpin command is sent to a node's worker again if it "
		 "has not answered."),
	DURATION("planner.recheck", planner.recheck_us, "5m", "1ms", "24h",
		 "Initial interval for retrying a placement that cannot be satisfied. It doubles "
		 "up to a day."),
	DURATION("planner.forget", planner.forget_us, "24h", "1ms", "365d",
		 "How long records of ended pins and removed copies are kept."),
	DURATION("planner.peers_refresh", planner.peers_refresh_us, "5s", "1ms", "1h",
		 "How long the cached state of the nodes, such as free space, may be used for "
		 "placing pins."),
	SIZE("planner.keep_free", planner.keep_free, "1GiB", "0", NULL,
	     "Space to leave free on every node."),
	INT("planner.guard_permille", planner.guard_permille, "10", "0", "1000",
	    "Safety limit against mass unpins after a fault. It covers unpins that no removal, "
	    "expiry or drain asked for: per planner.guard_window, at most this many for every "
	    "1,000 CIDs whose placement was checked. Further copies stay pinned for now; see "
	    "`pinfold drift --held-back`."),
	INT("planner.guard_min", planner.guard_min, "100", "0", "1000000000",
	    "Number of unpins per planner.guard_window that the safety limit against mass unpins "
	    "(planner.guard_permille) always allows."),
	DURATION("planner.guard_window", planner.guard_window_us, "10m", "1ms", "24h",
		 "Length of the period in which the safety limit against mass unpins "
		 "(planner.guard_permille) counts unpins. The planner, the reconciler and the "
		 "expiry scan each have their own count."),

	DURATION("ttl.scan_interval", ttl.scan_us, "5m", "10ms", "1h",
		 "Interval between scans for expired pins. A pin shows as `expiring` this long "
		 "before its expiry."),

	DURATION("clock.max_gap", clock.max_gap_us, "7d", "0s", "3650d",
		 "How far the clock may be from the last time that the store saw. After a larger "
		 "jump or a longer downtime, expiry, retention and billing wait for `pinfold clock "
		 "confirm`. 0s turns the check off."),

	DURATION("peer.suspect_after", peer.suspect_us, "30s", "1ms", "24h",
		 "Time without a heartbeat after which a node gets no new copies."),
	DURATION("peer.down_after", peer.down_us, "2m", "1ms", "24h",
		 "Time without a heartbeat after which a node counts as down."),
	DURATION("peer.grace", peer.grace_us, "10m", "0s", "30d",
		 "How long a node may be down before its copies are replaced."),
	ROW("peer.relay", BOOL, peer.relay, "false",
	    .help = "Copy content through the server between nodes that cannot connect to each "
		    "other. This can carry it out of a private swarm."),

	INT("worker.max_fetches", worker.max_fetches, "10", "1", "1000",
	    "Concurrent fetches per node, unless set with `node set --max-fetches`. Owners with no "
	    "fetch running may exceed this limit by up to 50 %."),
	INT("worker.max_patient", worker.max_patient, "64", "0", "10000",
	    "Slow or stalled fetches per node that may continue without counting towards "
	    "worker.max_fetches."),
	DURATION("worker.patience", worker.patience_us, "2s", "1ms", "1h",
		 "Time without a new block after which a fetch keeps running but no longer counts "
		 "towards worker.max_fetches."),
	DURATION("worker.stall_timeout", worker.stall_us, "2m", "1ms", "24h",
		 "Time without progress after which a fetch fails."),
	DURATION("worker.retry_min", worker.retry_min_us, "5s", "1ms", "24h",
		 "Initial delay before a failed copy is retried. It doubles with each attempt."),
	DURATION("worker.retry_max", worker.retry_max_us, "1h", "1ms", "30d",
		 "Maximum retry delay."),
	DURATION("worker.unpin_grace", worker.unpin_grace_us, "10s", "0s", "24h",
		 "Delay between the decision to remove a copy and the unpin."),
	DURATION("worker.heartbeat", worker.heartbeat_us, "5s", "1ms", "1h",
		 "Interval between heartbeats to each node."),
	DURATION("worker.heartbeat_timeout", worker.heartbeat_timeout_us, "10s", "1ms", "1h",
		 "How long a worker waits for its Kubo node to answer the periodic health check."),
	DURATION("worker.report", worker.report_us, "15s", "1ms", "1h",
		 "Interval at which a node's unchanged state is written to the store."),
	DURATION("worker.compare", worker.compare_us, "1h", "1ms", "30d",
		 "Interval between inventory checks, which compare a node's pins with the store. "
		 "It grows in proportion for a node with more than 4 million pins."),
	DURATION(
		"worker.claim_interval", worker.claim_us, "1m", "10ms", "1h",
		"Interval between two tokens of the store's claim on a node. After a crash, unpins "
		"wait for two intervals."),
	INT("worker.journal_max", worker.journal_max, "100000", "16", "100000000",
	    "Maximum pending pins and unpins per node kept in memory. The rest wait in the store."),
	INT("worker.gc_percent", worker.gc_percent, "90", "0", "100",
	    "Collect garbage when a node is this full, in percent; 0 turns automatic collection "
	    "off. "
	    "Unless you set it, only nodes that Pinfold has to itself are collected."),
	DURATION("worker.gc_pause", worker.gc_pause_us, "6h", "1s", "30d",
		 "Minimum time between two automatic garbage collections on a node."),
	DURATION("scrub.interval", scrub.interval_us, "30d", "0s", "3650d",
		 "Interval between scrubs, which read every block of a node's copies and repair "
		 "them; 0 turns them off."),
	ROW("scrub.rate", SIZE, scrub.rate, "20MiB", "0", .unlimited = "0",
	    .help = "Bytes a second that a scrub reads on one node, and a tenth of that while the "
		    "node fetches; 0 means no limit."),
	ENUM("worker.adopted_pins", worker.adopted_pins, "keep", adopted,
	     "What happens when a pin is removed whose CID was already pinned in Kubo before "
	     "Pinfold: 'keep' leaves it pinned in Kubo, and 'take' unpins it."),
	ROW("worker.kubo_auth", TEXT, worker.kubo_auth, "", .secret = true, .check = check_auth,
	    .help = "Default credentials for the Kubo RPC API."),
	ROW("worker.kubo_ca_file", PATH, worker.kubo_ca_file, "",
	    .help = "Default CA certificates for Kubo nodes behind https, in PEM. If empty, the "
		    "system's."),
	ROW("worker.embedded", BOOL, worker.embedded, "true",
	    .help = "Run a worker inside `pinfold up`. Turn it off if all nodes have remote "
		    "workers."),
	ROW("worker.servers", LIST, worker.servers, "", .check = check_url,
	    .help = "Servers that `pinfold worker` connects to. It uses one and fails over to the "
		    "others."),
	ROW("worker.key", TEXT, worker.key, "", .secret = true,
	    .help = "API key of `pinfold worker`, with scope worker. Without one, the worker "
		    "presents tls.cert_file as its client certificate."),
	ROW("worker.metrics_listen", TEXT, worker.metrics_listen, "",
	    .check = check_optional_listen,
	    .help = "HOST:PORT on which `pinfold worker` serves /metrics and /healthz, without TLS "
		    "or a key. Empty: off."),
	DURATION("worker.resync", worker.resync_us, "1m", "100ms", "24h",
		 "Interval at which a worker reads its open assignments from the store, in case "
		 "messages were lost. The worker of an embedded store does not need to."),

	ROW("origins.allow", LIST, origins.allow, "", .check = check_network,
	    .help = "Private networks, such as 10.0.0.0/8, that may be contacted when users name "
		    "them as a pin's origin. Other private addresses are refused."),
	ROW("origins.gateways", LIST, origins.gateways, "", .check = check_gateway_url,
	    .help = "HTTP gateways that are asked for any content that no node has."),
	ROW("origins.tokens", LIST, origins.tokens, "", .check = check_gateway_token,
	    .secret = true,
	    .help = "Credentials for origins.gateways: HOST=TOKEN for a bearer token, or "
		    "HOST=HEADER:VALUE."),

	ROW("offsite.url", TEXT, offsite.url, "", .check = check_offsite_url,
	    .help = "Where the off-site copy is kept: file:///DIRECTORY, or "
		    "https://HOST/BUCKET[/PREFIX] for S3. Empty: off."),
	ROW("offsite.access_key", TEXT, offsite.access_key, "", .check = check_one_word,
	    .from_file = true,
	    .help = "Access key id for the bucket. Like a secret, it can be read from a file."),
	ROW("offsite.secret_key", TEXT, offsite.secret_key, "", .secret = true,
	    .help = "Secret key for the bucket."),
	ROW("offsite.session_token", TEXT, offsite.session_token, "", .secret = true,
	    .help = "Session token of temporary credentials. The files of these three options are "
		    "read again for each request."),
	ROW("offsite.region", TEXT, offsite.region, "", .check = check_one_word,
	    .help = "Region of the bucket. If empty, that in a host s3.REGION.DOMAIN, or "
		    "us-east-1."),
	ROW("offsite.backup_key", TEXT, offsite.backup_key, "", .secret = true,
	    .help = "Passphrase that encrypts off-site backups of the embedded store. Without it "
		    "none is sent."),
	ROW("offsite.zone", TEXT, offsite.zone, "",
	    .help = "A pin that names zones is written only if this one is among them."),
	ROW("offsite.rate", SIZE, offsite.rate, "20MiB", "0", .unlimited = "0",
	    .help = "Average bytes a second that are written; 0 means no limit."),

	ROW("auth.server", TEXT, auth.server, "", .check = check_protected_url,
	    .help = "URL of a `pinfold auth` on the same store that authenticates and authorises "
		    "requests in place of this process."),
	ROW("auth.server_key", TEXT, auth.server_key, "", .secret = true,
	    .help = "API key with which this process calls the separate auth server (auth.server). "
		    "The key must allow the action auth:check. If empty, admin.key is used."),
	ROW("auth.ca_file", PATH, auth.ca_file, "",
	    .help = "Certificate authorities for issuers, the DID resolver, OPA, Vault and the "
		    "auth server. If empty, the system's."),
	ROW("auth.secrets_file", PATH, auth.secrets_file, "",
	    .help = "JSON file with versioned secrets: pepper_N, totp_key_N and audit_key_N."),
	DURATION("auth.secrets_refresh", auth.secrets_refresh_us, "1m", "1s", "24h",
		 "How often the secrets are reloaded from the file or Vault."),
	DURATION("auth.session_ttl", auth.session_us, "1h", "1s", "7d",
		 "How long a sign-in lasts, in the web console and after `pinfold login`."),
	DURATION("auth.step_up_window", auth.step_up_us, "10m", "1s", "24h",
		 "How long a second factor counts as recent for sensitive actions."),
	ROW("auth.trusted_proxies", LIST, auth.trusted_proxies, "", .check = check_network,
	    .help = "Networks of reverse proxies whose auth.proxy_header names the client."),
	ENUM("auth.proxy_header", auth.proxy_header, "x-forwarded-for", proxy_headers,
	     "The header that the trusted proxies append to. The other one is ignored."),
	ROW("auth.hide_node_usage", BOOL, auth.hide_node_usage, "false",
	    .help = "Show the nodes' disk use, and Kubo pins that Pinfold did not make, only to "
		    "operators and admins."),
	ROW("auth.oidc.issuer", TEXT, auth.oidc.issuer, "", .check = check_protected_url,
	    .help = "URL of an OpenID Connect issuer whose access tokens are accepted."),
	ROW("auth.oidc.audience", TEXT, auth.oidc.audience, "",
	    .help = "Value that the aud claim must contain."),
	ROW("auth.oidc.name", TEXT, auth.oidc.name, "",
	    .help = "Namespace of the issuer's subjects, as in oidc:NAME:IDENTITY. If empty, a "
		    "hash of its URL."),
	ROW("auth.oidc.client_id", TEXT, auth.oidc.client_id, "",
	    .help = "Public client that the web console and `pinfold login` sign in with."),
	ROW("auth.oidc.scope", TEXT, auth.oidc.scope, "",
	    .help = "Scopes that the web console and `pinfold login` request. If empty, openid."),
	ROW("auth.oidc.identity_claim", TEXT, auth.oidc.identity_claim, "",
	    .help = "Claim that identifies a user. If empty, sub."),
	ROW("auth.oidc.owner_claim", TEXT, auth.oidc.owner_claim, "",
	    .help = "Token claim that selects the user's owner, through "
		    "auth.oidc.owner_map."),
	ROW("auth.oidc.default_role", TEXT, auth.oidc.default_role, "",
	    .help = "Role that an OIDC user gets within the owner they belong to if "
		    "role_map gives none: viewer, pinner, owner-admin, billing or auditor."),
	ROW("auth.oidc.roles_claims", LIST, auth.oidc.roles_claims, "",
	    .help = "Claims whose values role_map translates, such as realm_access.roles or "
		    "groups."),
	ROW("auth.oidc.role_map", LIST, auth.oidc.role_map, "",
	    .help = "Items VALUE=ROLE: a user gets ROLE if one of the token claims in roles_claims "
		    "has this VALUE. ROLE@all grants the role for all owners."),
	ROW("auth.oidc.owner_map", LIST, auth.oidc.owner_map, "",
	    .help = "Items VALUE=OWNER: a user belongs to OWNER if the token claim named by "
		    "owner_claim has this VALUE. A user without a match gets an owner named after "
		    "the subject."),
	ROW("auth.oidc.step_up", LIST, auth.oidc.step_up, "",
	    .help = "Values of acr or amr that prove a second factor. If set, a token must carry "
		    "one to start a session or for sensitive actions such as creating API keys."),
	ROW("auth.oidc.refuse_id_tokens", BOOL, auth.oidc.refuse_id_tokens, "false",
	    .help = "Refuse ID tokens in place of access tokens. Otherwise the first one causes a "
		    "warning."),
	ROW("auth.oidc.issuers", TEXT, auth.oidc.issuers, "", .json = true,
	    .help = "Further OIDC issuers, as a JSON list. Each object takes the same settings as "
		    "the auth.oidc options for the first issuer, such as issuer and audience."),
	DURATION("auth.oidc.refresh", auth.oidc.refresh_us, "10m", "1s", "24h",
		 "How often the keys of each issuer are fetched."),
	DURATION("auth.oidc.cooldown", auth.oidc.cooldown_us, "30s", "1s", "1h",
		 "Minimum time before an issuer's signing keys (JWKS) are fetched again after a "
		 "failure or for an unknown key id."),
	ROW("auth.wallet.url", TEXT, auth.wallet.url, "", .check = check_protected_url,
	    .help = "Public URL of this service, which signed messages must name. Setting it "
		    "enables sign-in with DIDs and wallets."),
	ROW("auth.wallet.register_role", TEXT, auth.wallet.register_role, "",
	    .help = "Enables self-registration: an unknown DID gets an owner of its own with this "
		    "role."),
	ROW("auth.wallet.resolver", TEXT, auth.wallet.resolver, "", .check = check_protected_url,
	    .help = "URL that a DID is appended to for resolving methods other than key and pkh, "
		    "such as https://HOST/1.0/identifiers/."),
	ROW("auth.wallet.chains", LIST, auth.wallet.chains, "eip155:1",
	    .help = "CAIP-2 ids of the chains that did:pkh may use."),
	ROW("auth.opa.url", TEXT, auth.opa.url, "", .check = check_protected_url,
	    .help = "URL of an Open Policy Agent rule that must also allow each request, such as "
		    "https://HOST/v1/data/pinfold/decision."),
	DURATION("auth.opa.timeout", auth.opa.timeout_us, "500ms", "1ms", "30s",
		 "Timeout of a call to OPA."),
	ROW("auth.vault.url", TEXT, auth.vault.url, "", .check = check_protected_url,
	    .help = "URL of a Vault KV secret that holds the same fields as auth.secrets_file, "
		    "such as https://HOST/v1/secret/data/pinfold."),
	ROW("auth.vault.token_file", PATH, auth.vault.token_file, "",
	    .help = "File with the Vault token. It is read for each reload. A renewable token is "
		    "renewed."),

	ENUM("audit.level", audit.level, "all", audit_levels,
	     "What the audit log records: off, changes (with denials) or all (also reads)."),
	DURATION("audit.retention", audit.retention_us, "400d", "1h", "36500d",
		 "How long audit records are kept."),
	INT("audit.rate", audit.rate, "100", "1", "10000",
	    "Maximum audit records per second for read requests; denied requests have the same "
	    "limit. Requests beyond it are only counted. Changes are always recorded."),

	ROW("billing.embedded", BOOL, billing.embedded, "true",
	    .help = "Whether a server runs billing and delivers webhooks itself. If false, "
		    "`pinfold billing` must run."),
	DURATION("billing.poll", billing.settings.poll_us, "10s", "100ms", "1h",
		 "How often the store is read for invoices and webhook messages that other "
		 "processes queued."),
	DURATION("billing.check", billing.settings.check_us, "15m", "100ms", "12h",
		 "How often each unpaid invoice is checked with its payment provider."),
	DURATION("billing.timeout", billing.settings.timeout_us, "20s", "100ms", "5m",
		 "Timeout of a call to a payment provider. If a process crashes while it works on "
		 "an invoice, that work resumes after ten times this timeout."),
	ROW("billing.ca_file", PATH, billing.ca_file, "",
	    .help = "Certificate authorities for payment providers and webhooks, in place of the "
		    "system's."),
	INT("billing.review_days", billing.settings.review_days, "0", "0", "25",
	    "Days after a month's end during which its invoices are drafts."),
	INT("billing.debt.restrict_days", billing.settings.debt.restrict_days, "7", "0", "3650",
	    "Days from the notice of an overdue invoice until the owner cannot add pins. 0 means "
	    "never."),
	ENUM("billing.debt.unpin", billing.settings.debt.unpin, "off", unpin_modes,
	     "Whether all pins of an owner who does not pay are removed: off, dry-run (only report "
	     "it) or on."),
	INT("billing.debt.unpin_days", billing.settings.debt.unpin_days, "45", "7", "3650",
	    "Days that an owner with an overdue invoice is barred from adding pins before all of "
	    "its pins are removed."),
	ROW("billing.debt.unpin_minimum", LIST, billing.unpin_minimums, "5", .check = check_minimum,
	    .help = "The smallest overdue amount for which pins are removed. Items are "
		    "CURRENCY=AMOUNT, or an AMOUNT for all other currencies."),
	ROW("billing.stripe.url", TEXT, billing.settings.stripe.url, "https://api.stripe.com",
	    .check = check_protected_url, .help = "Base URL of Stripe's API."),
	ROW("billing.stripe.key", TEXT, billing.settings.stripe.key, "", .secret = true,
	    .help = "Stripe API key that may write customers, invoices, credit notes and payment "
		    "records, and read payment intents and refunds."),
	ROW("billing.stripe.webhook_secret", TEXT, billing.settings.stripe.webhook_secret, "",
	    .secret = true,
	    .help = "Signing secret of the Stripe webhook that calls /v1/payment-webhooks/stripe."),
	ROW("billing.evm.url", TEXT, billing.settings.evm.url, "", .secret = true,
	    .check = check_protected_url,
	    .help = "Ethereum JSON-RPC URL of the chain on which owners pay."),
	ROW("billing.evm.recipient", TEXT, billing.settings.evm.recipient, "",
	    .check = check_eth_address,
	    .help = "Address that receives the payments. Pinfold needs no key for it."),
	ROW("billing.evm.tokens", LIST, billing.evm_tokens, "", .check = check_token,
	    .help = "Items CURRENCY=CONTRACT for ERC-20 tokens, and CURRENCY=native for the "
		    "chain's own coin."),
	INT("billing.evm.confirmations", billing.settings.evm.confirmations, "64", "1", "100000",
	    "Blocks, counting the transfer's own, after which a payment is final. Use 900 on "
	    "Filecoin."),
	ROW("billing.evm.finalized", BOOL, billing.settings.evm.finalized, "false",
	    .help = "Whether the node's finalized block decides when a payment is final, instead "
		    "of "
		    "billing.evm.confirmations."),
	ROW("billing.external.http_url", TEXT, billing.settings.external.http_url, "",
	    .check = check_protected_url,
	    .help = "Base URL of your own payment provider, for prices with the provider http."),
	ROW("billing.external.grpc_url", TEXT, billing.settings.external.grpc_url, "",
	    .check = check_protected_url,
	    .help = "URL of your own payment provider, for prices with the provider grpc."),
	ROW("billing.external.token", TEXT, billing.settings.external.token, "", .secret = true,
	    .help = "Bearer token that is sent to your own payment provider."),
	ROW("billing.external.webhook_secret", TEXT, billing.settings.external.webhook_secret, "",
	    .secret = true,
	    .help = "Standard Webhooks secret with which your own payment provider signs calls to "
		    "/v1/payment-webhooks/external."),

	ROW("webhooks.allow", LIST, webhooks.allow, "", .check = check_network,
	    .help = "Private networks, such as 10.1.0.0/16, that webhooks may be sent to. If it is "
		    "not set, "
		    "origins.allow applies, with a warning."),
	DURATION("webhooks.expiring", webhooks.expiring_us, "24h", "1s", "30d",
		 "How long before a pin expires the event pin.expiring is sent."),
	DURATION("webhooks.retry", webhooks.retry_us, "15s", "100ms", "1h",
		 "Delay before the second attempt to deliver a webhook message. It triples each "
		 "time, up to 12h."),
	DURATION("webhooks.timeout", webhooks.timeout_us, "10s", "100ms", "1m",
		 "Timeout of one attempt to deliver a webhook message or an e-mail."),

	ROW("mail.url", TEXT, mail.url, "", .check = check_mail_url,
	    .help = "The SMTP server for e-mail to customers, as smtp://USER@HOST:587 (STARTTLS) "
		    "or "
		    "smtps://USER@HOST. The user defaults to mail.from. Empty sends no e-mail."),
	ROW("mail.password", TEXT, mail.password, "", .secret = true,
	    .help = "Password for the SMTP server."),
	ROW("mail.from", TEXT, mail.from, "", .check = check_mail_address,
	    .help = "The sender's address, such as billing@example.org."),
};
const size_t n_option_rows = ARRAY_LEN(option_rows);

static char *renamed(const char *prefix, const char *name, int (*letter)(int c), char sep,
		     struct arena *mem)
{
	char *out = arena_printf(mem, "%s%s", prefix, name);

	for (char *p = out + strlen(prefix); *p; p++)
		*p = *p == '.' || *p == '_' ? sep : (char)letter((unsigned char)*p);
	return out;
}

char *option_env(const struct option_row *row, struct arena *mem)
{
	return renamed("PINFOLD_", row->name, toupper, '_', mem);
}

char *option_flag(const struct option_row *row, struct arena *mem)
{
	const char *name = row->name;

	if (!strcmp(name, "store.kind"))
		name = "store";
	else if (!strcmp(name, "nats.urls"))
		name = "nats";
	else if (!strncmp(name, "store.", 6))
		name += 6;
	return renamed("--", name, tolower, '-', mem);
}
