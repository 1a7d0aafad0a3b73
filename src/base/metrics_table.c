#include "base/metrics_table.h"

#include "base/clock.h"

static const char *const sources[] = { "api", "reconciler" };
static const char *const ops[] = { "pin", "unpin" };
static const char *const events[] = { "upsert", "assign", "status", "ttl", "error" };
static const char *const drifts[] = { "missing", "surplus" };
static const char *const failures[] = { "ipfs", "nats", "store", "other" };
static const char *const tasks[] = { "queued", "retrying", "active" };
static const char *const attempts[] = { "pinned", "unpinned", "failed" };
static const char *const streams[] = { "pin.request", "pin.assign", "pin.status", "pin.confirm" };
static const char *const store_ops[] = { "get", "range", "write", "swap", "drop", "sync" };
static const char *const outcomes[] = { "ok", "error", "timeout", "unavailable" };
static const char *const nodes[] = { "up", "down" };
static const char *const statements[] = { "get", "range", "batch", "fsync" };
static const char *const apis[] = { "pins", "v1", "ops" };
static const char *const services[] = { "api_availability", "gateway_availability" };
static const char *const classes[] = { "2xx", "3xx", "4xx", "5xx" };
static const char *const refusals[] = { "limit", "framing", "tls", "deadline" };
static const char *const vias[] = { "download", "gateway" };
static const char *const gateway_refusals[] = { "not_pinned", "denied", "rate", "busy",
						"traffic_cap" };
static const char *const access_results[] = { "granted", "denied", "unauthenticated", "error" };
static const char *const follow_results[] = { "ok",       "unresolved", "older_record", "refused",
					      "unserved", "superseded", "unannounced" };
static const char *const audit_results[] = { "written", "dropped", "failed" };
static const char *const severities[] = { "info", "warning", "critical" };
static const char *const held_work[] = { "unpin", "expiry", "retention", "billing" };
static const char *const held_reasons[] = { "restore", "clock" };
static const char *const secrets_operations[] = { "reload", "renew_token" };
static const char *const open_statuses[] = { "issued", "past_due" };
static const char *const blocked_reasons[] = { "provider", "not_issued" };
static const char *const debt_stages[] = { "notice", "restricted", "dry_run", "unpinning" };
static const char *const span_results[] = { "exported", "queue_full", "export_failed" };

/* The objectives of the specification (60 s, 30 s) are bounds, so that the share of
 * events within them is exact. */
static const int64_t e2e_us[] = { US_PER_S / 10,  US_PER_S / 2,   US_PER_S,       5 * US_PER_S / 2,
				  5 * US_PER_S,   10 * US_PER_S,  15 * US_PER_S,  20 * US_PER_S,
				  30 * US_PER_S,  45 * US_PER_S,  60 * US_PER_S,  90 * US_PER_S,
				  120 * US_PER_S, 300 * US_PER_S, 600 * US_PER_S, 1800 * US_PER_S,
				  3600 * US_PER_S };
static const int64_t assigned_us[] = { US_PER_S / 20, US_PER_S / 4,     US_PER_S / 2,
				       US_PER_S,      5 * US_PER_S / 2, 5 * US_PER_S,
				       10 * US_PER_S, 15 * US_PER_S,    20 * US_PER_S,
				       25 * US_PER_S, 30 * US_PER_S,    45 * US_PER_S,
				       60 * US_PER_S, 120 * US_PER_S,   300 * US_PER_S,
				       900 * US_PER_S };
static const int64_t quick_us[] = {
	100,          250,          500,    1000,   2500,   5000,     10000,
	25000,        50000,        100000, 250000, 500000, US_PER_S, 5 * US_PER_S / 2,
	5 * US_PER_S, 10 * US_PER_S
};

/* As cql/counters.h counts. */
static const int64_t twice_us[] = { 64,      128,     256,     512,     1024,     2048,    4096,
				    8192,    16384,   32768,   65536,   131072,   262144,  524288,
				    1048576, 2097152, 4194304, 8388608, 16777216, 33554432 };

#define LABEL(name, list) { name, list, ARRAY_LEN(list) }
#define BUCKETS(list)     .buckets_us = list, .n_buckets = ARRAY_LEN(list), .micro = true

const struct metric_def metric_defs[METRICS] = {
	[METRIC_PIN_E2E] = { "pin_end_to_end_seconds",
			     "Time until a change is complete on the nodes. The source label is "
			     "api for pins and removals by users, and reconciler for repairs, "
			     "moves and expiry.",
			     METRIC_HISTOGRAM,
			     { LABEL("source", sources), LABEL("op", ops) },
			     BUCKETS(e2e_us) },
	[METRIC_PIN_ASSIGNED] = { "pin_assign_to_pinned_seconds",
				  "Time from asking a node's worker to pin or unpin a CID until it "
				  "reports the result.",
				  METRIC_HISTOGRAM,
				  { LABEL("op", ops) },
				  BUCKETS(assigned_us) },
	[METRIC_PIN_EVENTS] = { "pin_events_total",
				"Pin requests, pin and unpin commands sent to nodes, status "
				"changes and expiries, by type and by prefix. A prefix is one of "
				"256 equal groups into which CIDs are hashed.",
				METRIC_COUNTER,
				{ LABEL("type", events), { "mh_prefix", NULL, 256 } } },
	[METRIC_PIN_DESIRED] = { "cluster_pin_desired",
				 "Copies that should exist, including those that no node qualifies "
				 "for.",
				 METRIC_GAUGE, .across = ACROSS_SHARDS },
	[METRIC_PIN_ACTUAL] = { "cluster_pin_actual",
				"Wanted copies that are pinned, according to their Kubo nodes.",
				METRIC_GAUGE, .across = ACROSS_SHARDS },
	[METRIC_PIN_DRIFTED] = { "cluster_pin_drifted",
				 "Copies whose actual state differs from the desired one. A copy "
				 "also counts as missing if no node qualifies for it.",
				 METRIC_GAUGE,
				 { LABEL("reason", drifts) },
				 .across = ACROSS_SHARDS },
	[METRIC_PIN_DRIFTED_RECENT] = { "cluster_pin_drifted_recently",
					"Drifted copies whose fetch or removal was ordered less "
					"than two minutes ago.",
					METRIC_GAUGE,
					{ LABEL("reason", drifts) },
					.across = ACROSS_SHARDS },
	[METRIC_PIN_COUNTED] = { "cluster_pin_counted_timestamp_seconds",
				 "Unix time at which a sweep last counted this server's gauges of "
				 "copies; 0 if none has. A crash since then may have left them "
				 "wrong.",
				 METRIC_GAUGE, .micro = true, .across = ACROSS_NONE },
	[METRIC_PIN_COUNT_STALE] = { "cluster_pin_count_stale",
				     "1 from a start, a change of shards or an import until a "
				     "sweep has "
				     "counted this server's gauges of copies. Drift is not judged "
				     "meanwhile.",
				     METRIC_GAUGE, .across = ACROSS_NONE },
	[METRIC_PREFIX_DESIRED] = { "cluster_prefix_desired",
				    "Copies that should exist, by prefix (one of 256 groups of "
				    "CIDs). After a restart this is an estimate until the periodic "
				    "check of all CIDs completes.",
				    METRIC_GAUGE,
				    { { "mh_prefix", NULL, METRIC_PREFIXES } },
				    .across = ACROSS_SHARDS },
	[METRIC_PREFIX_DRIFTED] = { "cluster_prefix_drifted",
				    "Missing and surplus copies, by prefix (one of 256 groups of "
				    "CIDs). Drift from before a restart is included once the "
				    "periodic check of all CIDs completes.",
				    METRIC_GAUGE,
				    { { "mh_prefix", NULL, METRIC_PREFIXES } },
				    .across = ACROSS_SHARDS },
	[METRIC_UNPINS_HELD_BACK] = { "cluster_unpins_held_back",
				      "Surplus copies that stay pinned because unpinning them "
				      "would exceed the safety limit planner.guard_permille.",
				      METRIC_GAUGE, .across = ACROSS_SHARDS },
	[METRIC_SERVERS] = { "cluster_servers",
			     "Active servers of `pinfold cluster`; 0 with `pinfold up`.",
			     METRIC_GAUGE, .across = ACROSS_MAX },
	[METRIC_SHARDS_OWNED] = { "cluster_shards_owned",
				  "Shards that this server owns. The sum is 64 when every server "
				  "is scraped.",
				  METRIC_GAUGE, .across = ACROSS_SHARDS },
	[METRIC_SERVING] = { "server_serving",
			     "0 while this server refuses all requests because the database does "
			     "not answer, and otherwise 1.",
			     METRIC_GAUGE, .across = ACROSS_MAX },
	[METRIC_WORK_HELD] = { "work_held",
			       "1 while this kind of work waits, because the store was restored or "
			       "because this server's clock is in doubt.",
			       METRIC_GAUGE,
			       { LABEL("work", held_work), LABEL("reason", held_reasons) },
			       .across = ACROSS_MAX },
	[METRIC_ATTENTION] = { "attention_affected",
			       "How many pins, nodes or other things an item of `pinfold status` "
			       "affects; 0 while there is no such item. The series appear 10 s "
			       "after a start.",
			       METRIC_GAUGE,
			       { { "code", NULL, 0 }, LABEL("severity", severities) },
			       .across = ACROSS_MAX },
	[METRIC_LAST_BACKUP] = { "store_last_backup_timestamp_seconds",
				 "When the last backup was completed, in seconds since 1970; 0 if "
				 "there was none. Only the embedded store has this series.",
				 METRIC_GAUGE,
				 { { "store", NULL, 0 } },
				 .across = ACROSS_MAX },
	[METRIC_WORKER_QUEUE] = { "worker_assign_queue_depth",
				  "Pins and unpins that a worker has received and not finished.",
				  METRIC_GAUGE,
				  { { "worker", NULL, 0 } },
				  .across = ACROSS_NODE },
	[METRIC_WORKER_FAILURES] = { "worker_failures_total",
				     "Failures by cause: 'ipfs' for attempts to pin or unpin, "
				     "'nats' for connections and publications, and 'store' or "
				     "'other' for rounds of a worker. The servers count 'ipfs', so "
				     "it is 0 on a remote worker.",
				     METRIC_COUNTER,
				     { LABEL("kind", failures) },
				     .by = BY_BOTH },
	[METRIC_WORKER_CONNECTED] = { "worker_connected",
				      "1 while this worker's polls reach a server, otherwise 0.",
				      METRIC_GAUGE, .across = ACROSS_NONE, .by = BY_WORKERS },
	[METRIC_WORKER_NODES] = { "worker_nodes",
				  "Kubo nodes of this worker, by whether they answer.",
				  METRIC_GAUGE,
				  { LABEL("state", nodes) },
				  .across = ACROSS_NONE,
				  .by = BY_WORKERS },
	[METRIC_WORKER_TASKS] = { "worker_tasks",
				  "Unfinished pins and unpins of this worker.",
				  METRIC_GAUGE,
				  { LABEL("state", tasks) },
				  .by = BY_WORKERS },
	[METRIC_WORKER_ATTEMPTS] = { "worker_attempts_total",
				     "Attempts of this worker to pin or unpin, by result.",
				     METRIC_COUNTER,
				     { LABEL("result", attempts) },
				     .by = BY_WORKERS },
	[METRIC_BUS_LAG] = { "bus_consumer_lag",
			     "Internal messages between the planner, worker and reconciler that "
			     "are waiting to be read.",
			     METRIC_GAUGE,
			     { LABEL("stream", streams) },
			     .by = BY_BOTH },
	[METRIC_NATS_CONFIGURED] = { "nats_configured", "1 if nats.urls is set, otherwise 0.",
				     METRIC_GAUGE, .across = ACROSS_NONE, .by = BY_BOTH },
	[METRIC_NATS_UP] = { "nats_up",
			     "1 while this process sends bus messages through NATS, and 0 while it "
			     "uses gRPC.",
			     METRIC_GAUGE, .across = ACROSS_NONE, .by = BY_BOTH },
	[METRIC_DEAD_LETTERS] = { "nats_dead_letters",
				  "Refused messages in the NATS stream PIN_DLQ at the last check.",
				  METRIC_GAUGE, .across = ACROSS_MAX },
	[METRIC_PEER_UP] = { "peer_up",
			     "1 if the node's Kubo answers, otherwise 0. A node that has not "
			     "answered since the server started is labelled with its URL.",
			     METRIC_GAUGE,
			     { { "peer", NULL, 0 } },
			     .across = ACROSS_NODE },
	[METRIC_PEER_NAME] = { "peer_name_info",
			       "1 for each node that has a name.",
			       METRIC_GAUGE,
			       { { "peer", NULL, 0 }, { "name", NULL, 0 } },
			       .across = ACROSS_NODE },
	[METRIC_PEER_DISK_FULL] = { "peer_disk_full",
				    "1 while a node's writes fail for lack of space, otherwise 0.",
				    METRIC_GAUGE,
				    { { "peer", NULL, 0 } },
				    .across = ACROSS_NODE },
	[METRIC_DAMAGED_COPIES] = { "peer_damaged_copies",
				    "Copies on a node that have a missing or corrupt block and are "
				    "not repaired yet.",
				    METRIC_GAUGE,
				    { { "peer", NULL, 0 } },
				    .across = ACROSS_NODE },
	[METRIC_SCRUB_BYTES] = { "scrub_bytes_total",
				 "Bytes that scrubs have read on a node since its worker started.",
				 METRIC_COUNTER,
				 { { "peer", NULL, 0 } },
				 .across = ACROSS_NODE },
	[METRIC_SCRUB_DAMAGED] = { "scrub_damaged_total",
				   "Damaged copies that scrubs have found on a node since its "
				   "worker started.",
				   METRIC_COUNTER,
				   { { "peer", NULL, 0 } },
				   .across = ACROSS_NODE },
	[METRIC_PEER_FREE] = { "peer_free_bytes",
			       "Free space of a node.",
			       METRIC_GAUGE,
			       { { "peer", NULL, 0 } },
			       .across = ACROSS_NODE },
	[METRIC_PEER_USED] = { "peer_used_bytes",
			       "Size of a node's repository.",
			       METRIC_GAUGE,
			       { { "peer", NULL, 0 } },
			       .across = ACROSS_NODE },
	[METRIC_STORE_OPS] = { "store_operations_total",
			       "Store back-end calls by outcome.",
			       METRIC_COUNTER,
			       { LABEL("operation", store_ops), LABEL("status", outcomes) } },
	[METRIC_STORE_OP_SECONDS] = { "store_operation_duration_seconds",
				      "Duration of store back-end calls.",
				      METRIC_HISTOGRAM,
				      { LABEL("operation", store_ops) },
				      BUCKETS(quick_us) },
	[METRIC_STORE_PINS] = { "store_pins", "Live pin requests at the last successful count.",
				METRIC_GAUGE, .across = ACROSS_MAX },
	[METRIC_STORE_PINS_READ] = { "store_pins_read_timestamp_seconds",
				     "Unix time of the last successful count of store_pins.",
				     METRIC_GAUGE, .micro = true, .across = ACROSS_MAX },
	[METRIC_STORE_QUERY] = { "store_query_duration_seconds",
				 "Duration of store calls by kind. On a cluster one call may run "
				 "many statements; see cql_call_duration_seconds.",
				 METRIC_HISTOGRAM,
				 { LABEL("statement", statements) },
				 BUCKETS(quick_us) },
	[METRIC_STORE_CONNECTIONS] = { "store_connections_active",
				       "Open connections to database nodes; 0 with the embedded "
				       "store.",
				       METRIC_GAUGE },
	[METRIC_STORE_CONNECTION_ERRORS] = { "store_connection_errors_total",
					     "Connections to database nodes that failed or broke.",
					     METRIC_COUNTER },
	[METRIC_STORE_TIMEOUTS] = { "store_timeouts_total", "Store calls with an unknown outcome.",
				    METRIC_COUNTER },
	[METRIC_STORE_UNAVAILABLE] = { "store_unavailable_total",
				       "Store calls refused for lack of replicas or disk space.",
				       METRIC_COUNTER },
	[METRIC_STORE_READ_ONLY] = { "store_read_only",
				     "1 while the store refuses writes because its disk is full or "
				     "it is damaged, otherwise 0.",
				     METRIC_GAUGE, .across = ACROSS_MAX },
	[METRIC_CQL_CALLS] = { "cql_call_duration_seconds",
			       "Duration of CQL statements, including retries. All cql_ metrics "
			       "are 0 with the embedded store.",
			       METRIC_HISTOGRAM,
			       { LABEL("status", outcomes) },
			       BUCKETS(twice_us) },
	[METRIC_CQL_RETRIES] = { "cql_retries_total",
				 "Statements retried on the same or another node.",
				 METRIC_COUNTER },
	[METRIC_CQL_SPECULATED] = { "cql_speculated_total",
				    "Statements also sent to a second node because the first was "
				    "slow.",
				    METRIC_COUNTER },
	[METRIC_CQL_PREPARED_AGAIN] = { "cql_prepared_again_total",
					"Statements that had to be prepared again on a node.",
					METRIC_COUNTER },
	[METRIC_CQL_CONNECTED] = { "cql_connected_total",
				   "Connections established, including reconnections.",
				   METRIC_COUNTER },
	[METRIC_CQL_OTHER_SHARD] = { "cql_other_shard_total",
				     "Connections that reached the wrong ScyllaDB shard, usually "
				     "because of NAT.",
				     METRIC_COUNTER },
	[METRIC_CQL_IN_FLIGHT] = { "cql_in_flight", "Statements waiting for a reply.",
				   METRIC_GAUGE },
	[METRIC_CQL_GIVEN_UP] = { "cql_given_up",
				  "Timed-out statements whose reply is still outstanding.",
				  METRIC_GAUGE },
	[METRIC_CQL_NODES] = { "cql_nodes",
			       "Database nodes in the local data centre, by connection state.",
			       METRIC_GAUGE,
			       { LABEL("state", nodes) },
			       .across = ACROSS_MAX },
	[METRIC_CQL_SHARDS_MISSING] = { "cql_shards_missing",
					"Shards of live ScyllaDB nodes that have no connection.",
					METRIC_GAUGE, .across = ACROSS_NONE },
	[METRIC_HTTP_REQUESTS] = { "http_requests_total",
				   "Requests answered, by API and status.",
				   METRIC_COUNTER,
				   { LABEL("api", apis), LABEL("code", classes) } },
	[METRIC_HTTP_SECONDS] = { "http_request_duration_seconds",
				  "Time from the last byte of a request to the first byte of its "
				  "reply.",
				  METRIC_HISTOGRAM,
				  { LABEL("api", apis) },
				  BUCKETS(quick_us) },
	[METRIC_HTTP_CONNECTIONS] = { "http_connections_active", "Open client connections.",
				      METRIC_GAUGE },
	[METRIC_HTTP_REFUSED] = { "http_refused_total",
				  "Connections and requests rejected before they reached a "
				  "handler, by reason.",
				  METRIC_COUNTER,
				  { LABEL("reason", refusals) } },
	[METRIC_HTTP_DELAYED] = { "http_delayed_total",
				  "Requests and pieces of bulk calls that waited for their owner's "
				  "earlier changes, on a cluster store.",
				  METRIC_COUNTER },
	[METRIC_AVAILABILITY_REQUESTS] = { "availability_requests_total",
					   "Requests to the API and to the gateway, except health "
					   "checks, metrics and the console's files.",
					   METRIC_COUNTER,
					   { LABEL("slo", services) } },
	[METRIC_AVAILABILITY_FAILURES] = { "availability_failures_total",
					   "Requests that failed because of Pinfold, its "
					   "database or its nodes. Errors that a client can "
					   "provoke are not counted.",
					   METRIC_COUNTER,
					   { LABEL("slo", services) } },
	[METRIC_CONTENT_BYTES] = { "content_sent_bytes_total",
				   "Bytes of content that were read from nodes for clients.",
				   METRIC_COUNTER,
				   { LABEL("via", vias) } },
	[METRIC_CONTENT_ACTIVE] = { "content_transfers_active",
				    "Downloads and gateway requests that hold a slot.",
				    METRIC_GAUGE,
				    { LABEL("via", vias) } },
	[METRIC_CONTENT_FAILURES] = { "content_node_failures_total",
				      "Times that a node failed to serve a copy that it holds.",
				      METRIC_COUNTER,
				      { LABEL("via", vias) } },
	[METRIC_GATEWAY_REQUESTS] = { "gateway_requests_total",
				      "Requests that the gateway answered, by status.",
				      METRIC_COUNTER,
				      { LABEL("code", classes) } },
	[METRIC_GATEWAY_CACHE_HITS] = { "gateway_cache_hits_total",
					"Requests that the gateway answered from its cache.",
					METRIC_COUNTER },
	[METRIC_GATEWAY_REFUSED] = { "gateway_refused_total",
				     "Requests that the gateway refused, by reason.",
				     METRIC_COUNTER,
				     { LABEL("reason", gateway_refusals) } },
	[METRIC_GATEWAY_SECONDS] = { "gateway_first_byte_seconds",
				     "Time from a request to the gateway to the first byte of its "
				     "reply.",
				     METRIC_HISTOGRAM, BUCKETS(quick_us) },
	[METRIC_TRACE_SPANS] = { "trace_spans_total",
				 "Sampled spans that were exported, or dropped because the queue "
				 "was full or the export failed or was rejected.",
				 METRIC_COUNTER,
				 { LABEL("result", span_results) },
				 .by = BY_BOTH },
	[METRIC_FOLLOW_CHECKS] = { "follow_checks_total",
				   "Checks of followed names by result.",
				   METRIC_COUNTER,
				   { LABEL("result", follow_results) } },
	[METRIC_ACCESS_DECISIONS] = { "access_decisions_total",
				      "Requests by the result of authentication and authorisation.",
				      METRIC_COUNTER,
				      { LABEL("result", access_results) } },
	[METRIC_AUDIT_RECORDS] = { "audit_records_total",
				   "Audit records by result: written, dropped by the rate limit on "
				   "records of reads and denials, or not stored because the write "
				   "failed.",
				   METRIC_COUNTER,
				   { LABEL("result", audit_results) } },
	[METRIC_SECRETS_FAILURES] = { "secrets_failures_total",
				      "Failed attempts to reload the secrets from their file or "
				      "from Vault, and to renew the Vault token.",
				      METRIC_COUNTER,
				      { LABEL("operation", secrets_operations) } },
	[METRIC_INVOICES_OPEN] = { "billing_invoices_open",
				   "Unpaid invoices of all owners.",
				   METRIC_GAUGE,
				   { LABEL("status", open_statuses) },
				   .across = ACROSS_MAX },
	[METRIC_INVOICES_BLOCKED] = { "billing_invoices_blocked",
				      "Invoices that need the operator, because their provider "
				      "refuses them or the monthly run cannot issue them.",
				      METRIC_GAUGE,
				      { LABEL("reason", blocked_reasons) },
				      .across = ACROSS_MAX },
	[METRIC_DEBTORS] = { "billing_debtors",
			     "Owners with an overdue invoice.",
			     METRIC_GAUGE,
			     { LABEL("stage", debt_stages) },
			     .across = ACROSS_MAX },
	[METRIC_UNMATCHED_TRANSFERS] = { "billing_unmatched_transfers_total",
					 "Transfers on an EVM chain that belonged to no owner.",
					 METRIC_COUNTER, .across = ACROSS_MAX },
	[METRIC_START_TIME] = { "process_start_time_seconds",
				"Unix time at which the process started.", METRIC_GAUGE,
				.micro = true, .across = ACROSS_NONE, .by = BY_BOTH },
	[METRIC_CPU_SECONDS] = { "process_cpu_seconds_total", "CPU time of the process.",
				 METRIC_COUNTER, .micro = true, .by = BY_BOTH },
	[METRIC_RESIDENT_BYTES] = { "process_resident_memory_bytes",
				    "Resident memory of the process.", METRIC_GAUGE,
				    .by = BY_BOTH },
	[METRIC_OPEN_FDS] = { "process_open_fds", "Open file descriptors of the process.",
			      METRIC_GAUGE, .by = BY_BOTH },
};
