/*
 * config.h -- every setting of the program, read once at the start.
 *
 * One table (config_table.c) has a row for each option: name, type, default, range,
 * help, and the member of struct config it fills.  From it come the configuration file,
 * the environment, the flags, `config check`, `config show` and docs/reference/configuration.md, so a
 * new option is one member here and one row there.
 *
 *	option        worker.stall_timeout
 *	file (JSON)   { "worker": { "stall_timeout": "2m" } }
 *	environment   PINFOLD_WORKER_STALL_TIMEOUT=2m
 *	flag          --worker-stall-timeout 2m
 *
 * Flags leave out the `store.` of store.rocksdb.path and the like, and `.kind`: --store scylla
 * --scylla-hosts a,b.
 *
 * A flag wins over the environment, that over the file, that over the default; a list is
 * replaced as a whole.  In environment and flags items of a list are separated by commas,
 * and a flag may be repeated.  Sizes are 1048576, 512KiB, 1.5GiB, 2GB; durations 90s, 1h30m
 * (model/duration.h).
 *
 * A secret is never taken from a flag (other users see command lines) and never shown; it
 * may also be named by the option with _file behind it, as the path of a file that holds it.
 *
 * The file may also be as users of ipfs-cluster have it (config_ipfs_cluster.h).
 *
 * Parsed into plain values: nobody looks an option up by name at run time.
 */
#pragma once

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "billing/settings.h"
#include "kubo/kubo.h"

struct texts {
	const char *const *items;
	size_t n;
};

struct config_kubo { /* one node; the peer's number comes from its peer id */
	const char *url;
	enum kubo_auth auth;
	const char *secret;  /* NULL without auth */
	const char *ca_file; /* NULL: the system's authorities */
	const char *zone;    /* "" if none */
	struct texts tags;
	const char *gateway_url; /* NULL: as the node's configuration says */
	bool is_found;           /* nobody has named it */
};

enum scylla_consistency { SCYLLA_QUORUM, SCYLLA_LOCAL_QUORUM, SCYLLA_ALL };

struct config_scylla { /* named as users of ipfs-cluster's state in ScyllaDB know them */
	struct texts hosts;
	int64_t port;
	const char *keyspace, *replication, *local_dc, *local_rack;
	bool dc_failover, dc_aware_routing, token_aware_routing;
	const char *username, *password;
	bool tls_enabled, tls_insecure_skip_verify;
	const char *tls_server_name, *tls_ca_file, *tls_cert_file, *tls_key_file;
	int64_t stripe_pins;
	bool accept_lost_writes;
	bool password_without_tls, shard_aware, metrics_enabled, tracing_enabled;
	struct texts without; /* names for cql_without_set() */
	int64_t num_conns, timeout_us, connect_timeout_us, lease_us, slow_us;
	int64_t retries, retry_min_us, retry_max_us, speculate_us;
	int64_t batch_size, batch_us;
	int consistency;               /* enum scylla_consistency */
	int local_serial, compression; /* indices of names in the options' rows */
};

enum store_kind { STORE_ROCKSDB, STORE_MEM, STORE_SCYLLA };
enum adopted_pins { ADOPTED_KEEP, ADOPTED_TAKE };

struct config_oidc { /* one issuer; the members are those of an item of `issuers` */
	const char *issuer, *audience, *name, *client_id, *scope;
	const char *identity_claim, *owner_claim, *default_role;
	struct texts roles_claims, role_map, owner_map, step_up;
	bool refuse_id_tokens;
	const char *issuers; /* JSON */
	int64_t refresh_us, cooldown_us;
};

struct config_auth {
	const char *server, *server_key, *ca_file, *secrets_file;
	int64_t secrets_refresh_us, session_us, step_up_us;
	struct texts trusted_proxies;
	int proxy_header; /* enum proxy_header */
	bool hide_node_usage;
	struct config_oidc oidc;
	struct {
		const char *url, *register_role, *resolver;
		struct texts chains;
	} wallet;
	struct {
		const char *url;
		int64_t timeout_us;
	} opa;
	struct {
		const char *url, *token_file;
	} vault;
};

enum gateway_switch { GATEWAY_ON, GATEWAY_OFF };
enum gateway_tls { GATEWAY_TLS_AUTO, GATEWAY_TLS_ON, GATEWAY_TLS_OFF };
enum gateway_serve { GATEWAY_SERVES_PINNED, GATEWAY_SERVES_STORED };

struct config {             /* durations in us, sizes in bytes; "" is a text that is not set */
	const char *data;   /* directory */
	const char *listen; /* HOST:PORT */
	struct config_kubo *kubo;
	size_t n_kubo;
	struct config_kubo added_kubo; /* what worker.kubo_... says of nodes that are added later */
	struct {
		const char *cert_file, *key_file, *ca_file, *client_ca_file;
	} tls;
	struct {
		int level, format; /* enum log_level, enum log_format */
	} log;
	struct {
		int kind;                 /* enum store_kind */
		const char *rocksdb_path; /* "": `data`/store */
		uint64_t rocksdb_cache, rocksdb_write_buffer;
		struct config_scylla scylla;
	} store;
	struct {
		int64_t queue_max;
	} bus;
	struct {
		const char *address;
		int64_t lease_us;
	} cluster;
	struct {
		struct texts urls;
		const char *user, *password, *credentials_file, *ca_file, *cert_file, *key_file;
		int64_t replicas;
		uint64_t stream_size; /* 0: not set */
	} nats;
	struct {
		int64_t loops, workers, backlog;
		uint64_t max_head, max_body, max_buffered, max_unsent, max_pipelined;
		int64_t max_connections, max_per_address, max_queued;
		uint64_t min_rate; /* bytes a second */
		int64_t head_us, body_us, idle_us, write_us, queue_us;
		int64_t drain_delay_us, drain_us;
	} http;
	struct {
		const char *listen, *proxy_listen, *anonymous_owner, *users_owner;
		struct texts users;
	} ipfs_cluster;
	struct {
		uint64_t max_size;
		int64_t max_concurrent, max_per_owner, max_queued, queue_us;
		int profile;      /* enum import_profile */
		bool lends_slots; /* max_per_owner was not set */
	} upload;
	struct {
		int64_t max_concurrent, max_per_owner;
	} download;
	struct {
		const char *listen, *domain, *public_url;
		int64_t max_concurrent, max_per_client, requests_per_second;
		uint64_t cache;
		int serve;      /* enum gateway_serve */
		int by_default; /* enum gateway_switch */
		int tls;        /* enum gateway_tls */
		bool forwarded_host;
		bool has_default_domain; /* localhost, which follows from public_url */
	} gateway;
	struct {
		int64_t interval_us;
		uint64_t rate; /* bytes a second */
	} scrub;
	struct {
		int64_t rf_min, rf_max;
		int64_t quota_pins; /* 0: no limit; so are the next */
		uint64_t quota_bytes, max_leftover, max_traffic;
		int64_t requests_per_second, concurrent_fetches, max_follows;
		int64_t keep_removed_us;
	} owner; /* of owners that have nothing else set */
	struct {
		int64_t poll_us, sweep_us, pace_us, batch, index_share, sweep_budget;
		bool poll_is_default;
		int64_t republish_us, recheck_us, forget_us, peers_refresh_us;
		uint64_t keep_free;
		int64_t guard_permille, guard_min, guard_window_us;
	} planner;
	struct {
		int64_t scan_us;
	} ttl;
	struct {
		int64_t min_interval_us, timeout_us, poll_us, concurrency;
	} follows;
	struct {
		int64_t max_gap_us;
	} clock;
	struct {
		int64_t suspect_us, down_us, grace_us;
		bool relay;
	} peer;
	struct {
		int64_t max_fetches, max_patient, patience_us, stall_us;
		int64_t retry_min_us, retry_max_us, unpin_grace_us;
		int64_t heartbeat_us, heartbeat_timeout_us, report_us, compare_us, journal_max;
		int64_t claim_us, gc_percent, gc_pause_us;
		bool gc_percent_is_default;
		int adopted_pins;         /* enum adopted_pins */
		const char *kubo_auth;    /* of nodes that name none; "" = none */
		const char *kubo_ca_file; /* likewise */
		bool embedded;
		struct texts servers;
		const char *key;
		const char *metrics_listen; /* "" = off */
		int64_t resync_us;
	} worker;
	struct {
		struct texts allow; /* networks of tenants' origins, beside the public ones */
		struct texts gateways, tokens;
	} origins;
	struct {
		const char *url, *access_key, *secret_key, *session_token, *region, *backup_key,
			*zone;
		/* NULL unless that value was read from a file. */
		const char *access_key_file, *secret_key_file, *session_token_file;
		uint64_t rate;
	} offsite;
	struct config_auth auth;
	struct {
		int level; /* enum audit_level */
		int64_t retention_us, rate;
	} audit;
	struct {
		bool embedded;
		const char *ca_file;
		struct billing_settings settings;
		struct texts evm_tokens, unpin_minimums;
	} billing;
	struct {
		int64_t expiring_us, retry_us, timeout_us;
		struct texts allow;
		bool inherits_allow; /* it was not set, and is origins.allow */
	} webhooks;
	struct {
		const char *url, *password, *from;
	} mail;
};

enum option_type {
	OPTION_BOOL,
	OPTION_INT,
	OPTION_SIZE,
	OPTION_DURATION,
	OPTION_TEXT,
	OPTION_PATH, /* ~/ at its start is the home directory */
	OPTION_ENUM,
	OPTION_LIST, /* of texts */
	OPTION_KUBO, /* of nodes: URLs, or in the file also objects */
};

struct option_row {
	const char *name;
	enum option_type type;
	size_t offset;
	const char *def;          /* as one would write it in the environment */
	const char *lo, *hi;      /* of INT, SIZE, DURATION; inclusive */
	const char *const *names; /* of ENUM, in the order of its values; ends with NULL */
	bool secret;
	bool from_file; /* it is no secret, but can be read from a file like one */
	bool json;      /* a TEXT that the file gives as a JSON list */
	/* What else must hold of a TEXT, or each item of a LIST that is not empty; sets *what to
	 * what is allowed. */
	bool (*check)(const char *text, const char **what);
	const char *help;
	const char *unlimited; /* of a SIZE: the value that "unlimited" stands for, if it has one */
};

extern const struct option_row option_rows[];
extern const size_t n_option_rows;

/* PINFOLD_WORKER_STALL_TIMEOUT, --worker-stall-timeout. */
char *option_env(const struct option_row *row, struct arena *mem);
char *option_flag(const struct option_row *row, struct arena *mem);

enum config_source { FROM_DEFAULT, FROM_FILE, FROM_ENV, FROM_FLAG };

struct config_flag { /* in the order given */
	const struct option_row *row;
	const char *value;
	bool from_file; /* --x-file: the value is a path */
};

struct config_input {
	const char *file;       /* NULL: PINFOLD_CONFIG, else config.json in the data directory
				 * if it is there */
	const char *const *env; /* as environ; NULL: none */
	const struct config_flag *flags;
	size_t n_flags;
};

struct config_origin {
	enum config_source source;
	const char *place; /* "PINFOLD_LISTEN", "--listen", the file's path; of a default "", or
			      the option that it follows from */
	const char *text;  /* as it was written */
	const char *path;  /* of the file that holds only this value, or NULL */
};

struct config_result {
	struct config config;
	const char *file;              /* the configuration file that was read; NULL: none */
	struct config_origin *origins; /* one for each option */
	const char *warnings;          /* what is allowed but should be known, a line for each */
	struct buf *problems;          /* set by the caller, may be NULL: a line for each */
};

/* Whether the option has a form that ends in _file. */
static inline bool option_has_file(const struct option_row *row)
{
	return row->secret || row->from_file;
}

/* Reads and validates everything.  On failure *err is the first problem and names option,
 * value, source and what is allowed; `problems` gets all. */
bool config_load(const struct config_input *in, struct arena *mem, struct config_result *out,
		 struct err *err) MUST_CHECK;

/* Variables of the environment that look like options but are none, a line each. */
void config_strangers(const char *const *env, struct buf *out);

/* Appends docs/reference/configuration.md. */
void config_doc(struct buf *out);

/* The directory of the store, or what people may call one in a cluster. */
const char *store_path(const struct config *config, struct arena *mem);
