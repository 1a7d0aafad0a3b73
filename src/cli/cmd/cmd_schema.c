/* cmd_schema.c -- `pinfold schema ...`: the tables of a store in a cluster. */
#include <inttypes.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/cql_session.h"
#include "cli/offline.h"
#include "cli/progress.h"
#include "model/pin.h"
#include "server/scylla/cluster_cql.h"
#include "store/scylla/advice.h"
#include "store/scylla/grants.h"
#include "store/scylla/loading.h"
#include "store/scylla/preflight.h"
#include "store/scylla/tables.h"
#include "store/scylla/tombstone_gc.h"
#include "store/scylla/upgrade.h"
#include "json/json_writer.h"

static enum exit_code schema_failed(struct err *err)
{
	grants_explain(err);
	return offline_failed(err);
}

enum exit_code cmd_schema_print(struct invocation *in)
{
	const char *which = is_given(in, "for") ? given(in, "for") : "scylla";
	const enum tables_dialect dialect = strcmp(which, "scylla") == 0      ? DIALECT_SCYLLA
					    : strcmp(which, "cassandra") == 0 ? DIALECT_CASSANDRA
									      : DIALECT_CASSANDRA_4;
	CLEANUP(buf_free) struct buf out = { 0 };
	struct config_result result;
	struct err err;

	if (!command_config(in, NULL, &result, &err)) {
		schema_failed(&err);
		return EXIT_USAGE;
	}
	tables_print(result.config.store.scylla.keyspace, result.config.store.scylla.replication,
		     dialect, &out);
	printf("%.*s", SLICE_FMT(buf_slice(&out)));
	return EXIT_DONE;
}

enum exit_code cmd_schema_status(struct invocation *in)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);
	CLEANUP(cql_close) struct cql *db = NULL;
	struct config config;
	enum exit_code code = cluster_cql_open(in, &db, &config);
	const char *keyspace;
	int64_t version;
	struct err err;
	bool usable;

	if (code)
		return code;
	keyspace = config.store.scylla.keyspace;
	if (!tables_version(db, keyspace, &version, &err))
		return schema_failed(&err);
	usable = tables_find(db, keyspace, &err) && loading_check_unlocked(db, keyspace, &err);
	if (!usable && err.code != ERR_INVALID)
		return schema_failed(&err);
	json_begin_object(&w);
	json_key_cstr(&w, "keyspace", keyspace);
	json_key_cstr(&w, "server", cql_is_scylla(db) ? "scylla" : "cassandra");
	json_key_i64(&w, "version", version);
	json_key_u64(&w, "known", (uint64_t)tables_newest);
	json_key_bool(&w, "compatible", usable);
	json_end_object(&w);
	if (is_given(in, "json"))
		printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
	else if (version == 0)
		printf("keyspace %s has no tables yet\n", keyspace);
	else if (!usable && version > TABLES_OLDEST)
		printf("%s\n", err.text);
	else
		printf("keyspace %s has schema version %" PRIi64
		       "; this Pinfold requires version %d\n",
		       keyspace, version, tables_newest);
	if (usable)
		advice_log(db, keyspace);
	return usable ? EXIT_DONE : EXIT_FAILED;
}

static enum exit_code print_version(struct cql *db, const char *keyspace)
{
	int64_t version;
	struct err err;

	if (!tables_version(db, keyspace, &version, &err))
		return schema_failed(&err);
	fprintf(stderr, "keyspace %s has schema version %" PRIi64 "\n", keyspace, version);
	return EXIT_DONE;
}

static bool adjust_tombstone_gc(struct cql *db, const char *keyspace, struct err *err)
{
	struct tombstone_gc_plan plan;

	if (!tombstone_gc_plan(db, keyspace, &plan, err) ||
	    !tombstone_gc_apply(db, keyspace, &plan, err))
		return false;
	if (plan.n > 0)
		fprintf(stderr, "set tombstone_gc to `%s` in %zu tables\n", plan.mode, plan.n);
	return true;
}

static bool may_create(struct cql *db, const struct config_scylla *c, struct err *err)
{
	const struct preflight plan = { .keyspace = c->keyspace,
					.replication = c->replication,
					.hosts = c->hosts.items,
					.n_hosts = c->hosts.n,
					.accepts_lost_writes = c->accept_lost_writes };

	return preflight_creation(db, &plan, err);
}

enum exit_code cmd_schema_apply(struct invocation *in)
{
	CLEANUP(cql_close) struct cql *db = NULL;
	struct config config;
	const struct config_scylla *c = &config.store.scylla;
	const bool for_restore = is_given(in, "for-restore");
	enum exit_code code = cluster_cql_open(in, &db, &config);
	struct err err;

	if (code)
		return code;
	if (!may_create(db, c, &err) ||
	    !(for_restore ? tables_apply_locked : tables_apply)(db, c->keyspace, c->replication,
								&err) ||
	    !adjust_tombstone_gc(db, c->keyspace, &err))
		return schema_failed(&err);
	if (for_restore)
		fputs("the keyspace is locked; load the snapshots, and then run `pinfold store "
		      "mark-restored`\n",
		      stderr);
	return print_version(db, c->keyspace);
}

static void show_upgrade(void *ctx, const struct upgrade_progress *now)
{
	struct progress *bar = ctx;

	if (!now->done) {
		progress_show(bar, now->rows, 0, now->share);
		return;
	}
	progress_clear(bar);
	fprintf(stderr, "%s %s: %" PRIu64 " rows in %.1f s\n",
		now->verifying ? "verified" : "copied", now->table, now->rows,
		progress_seconds(bar));
	progress_start(bar);
}

static bool upgrade(struct invocation *in, struct cql *db, const struct config *config,
		    struct err *err)
{
	const struct config_scylla *c = &config->store.scylla;
	struct progress bar;
	const struct upgrade_options options = { .keyspace = c->keyspace,
						 .serial = cluster_serial(config),
						 .lease_us = c->lease_us,
						 .stripe_pins = (uint64_t)c->stripe_pins,
						 .assume_stopped = is_given(in, "assume-stopped"),
						 .accepts_lost_writes = c->accept_lost_writes,
						 .progress = show_upgrade,
						 .ctx = &bar };
	bool ok;

	progress_start(&bar);
	ok = upgrade_keyspace(db, &options, err);
	progress_clear(&bar);
	return ok;
}

enum exit_code cmd_schema_upgrade(struct invocation *in)
{
	CLEANUP(cql_close) struct cql *db = NULL;
	struct config config;
	enum exit_code code = cluster_cql_open(in, &db, &config);
	bool drop = is_given(in, "drop-old");
	unsigned old;
	struct err err;

	if (code)
		return code;
	if (!upgrade(in, db, &config, &err) ||
	    !upgrade_old_tables(db, config.store.scylla.keyspace, drop, &old, &err))
		return schema_failed(&err);
	if (drop)
		fprintf(stderr, "dropped %u tables that were left from before the schema upgrade\n",
			old);
	else if (old > 0)
		fprintf(stderr,
			"%u old tables are kept; free their space with `pinfold schema upgrade "
			"--drop-old`\n",
			old);
	return print_version(db, config.store.scylla.keyspace);
}

static void print_stripes(struct invocation *in, struct owner_stripes stripes, int64_t now_us)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);
	int64_t wait_s = stripes.from_us > now_us ? (stripes.from_us - now_us) / US_PER_S : 0;

	json_begin_object(&w);
	json_key_cstr(&w, "owner", in->args[0]);
	json_key_u64(&w, "stripes", stripes.count);
	json_key_i64(&w, "applies_in_seconds", wait_s);
	json_end_object(&w);
	if (is_given(in, "json"))
		printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
	else if (wait_s > 0)
		printf("owner %s will have %u stripes in %" PRIi64 " minutes\n", in->args[0],
		       stripes.count, wait_s / 60 + 1);
	else
		printf("owner %s has %u stripe%s\n", in->args[0], stripes.count,
		       stripes.count == 1 ? "" : "s");
}

enum exit_code cmd_schema_stripes(struct invocation *in)
{
	const char *text = is_given(in, "pins") ? given(in, "pins") : "0";
	struct slice owner = slice_str(in->args[0]);
	struct owner_stripes stripes;
	struct config config;
	CLEANUP(offline_close) struct offline o = { .cluster = &config };
	enum exit_code code;
	struct err err;
	char *end;
	double pins = strtod(text, &end);

	if (end == text || text[strspn(text, "0123456789.e")] || *end || pins > 1e15)
		return usage_error(in, "--pins: invalid value \"%s\"; expected a number up to 1e15",
				   text);
	if (!owner_valid(owner))
		return usage_error(in, "\"%s\" is not a valid owner name", in->args[0]);
	code = cluster_cql_config(in, (struct texts){ 0 }, &config);
	if (code)
		return code;
	if (!offline_open(NULL, OFFLINE_CHANGE, &o, &err) ||
	    !store_expect_pins(o.store, owner, (uint64_t)pins, &stripes, &err))
		return schema_failed(&err);
	print_stripes(in, stripes, clock_wall_us(&o.clock));
	return EXIT_DONE;
}
