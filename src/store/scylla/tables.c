#include "store/scylla/tables.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "cql/request.h"
#include "cql/token.h"
#include "store/lease_watch.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/loading.h"
#include "store/scylla/notes.h"
#include "store/scylla/raw.h"
#include "store/scylla/stripe_table.h"

#define GRACE_S     (10 * 24 * 3600) /* of deleted rows; that of queues: TABLES_QUEUE_GRACE_S */
#define LEASE_US    (2 * US_PER_MIN) /* to make all tables; then another may go on */
#define WAIT_US     (500 * US_PER_MS)
#define TRIES       3  /* to make a table */
#define UNKNOWN_MAX 10 /* answers that there are no such tables */

/* ---- what they are made with --------------------------------------------------------------- */

struct compaction {
	const char *options; /* NULL: none are named */
	const char *why;
	const char *before_unified; /* the options for Cassandra 4 */
};

struct care {
	struct compaction cassandra, scylla;
	const char *stays; /* why rows have no TTL */
	bool short_grace;
};

struct target { /* the database that tables are made for */
	bool scylla;
	bool cassandra_4; /* it has no UnifiedCompactionStrategy */
	bool one_replica;
	bool tablet_options; /* it accepts them */
};

#define UNIFIED(scaling) \
	"{'class': 'UnifiedCompactionStrategy', 'scaling_parameters': '" scaling "'}"
#define LEVELED     "{'class': 'LeveledCompactionStrategy'}"
#define LEVELS(why) { UNIFIED("L10"), why, LEVELED }
#define TIERS(why)  { UNIFIED("T4"), why, "{'class': 'SizeTieredCompactionStrategy'}" }
#define KEPT        "acknowledged data stays until it is deleted"
#define SCYLLA_TIERS \
	{ NULL, "the database's default, which is incremental where that is available" }

static const struct care by_key = {
	.cassandra = LEVELS("random writes and point reads, so keep each key in few SSTables"),
	.scylla = SCYLLA_TIERS,
	.stays = KEPT,
};
static const struct care in_pages = {
	.cassandra = TIERS("random writes and paged reads"),
	.scylla = SCYLLA_TIERS,
	.stays = KEPT,
};
static const struct care claims = {
	.cassandra = LEVELS("random writes and point reads, so keep each key in few SSTables"),
	.scylla = SCYLLA_TIERS,
	.stays = "each row holds its own expiry and is removed by compare-and-set, so no node's "
		 "clock can end it early",
};
static const struct care appended = {
	.cassandra = TIERS("rows are written once and read in pages"),
	.scylla = SCYLLA_TIERS,
	.stays = "each stream has its own retention, which drops old partitions whole",
};
#define FEW_MARKS "a queue, so merge rows with their tombstones soon"
static const struct care queue = {
	.cassandra = LEVELS(FEW_MARKS),
	.scylla = { LEVELED, FEW_MARKS },
	.stays = "a row is deleted when its work is done, however late",
	.short_grace = true,
};

static const struct care *const cares[TABLE_COUNT] = {
	[TABLE_PINS_BY_CID] = &by_key,    [TABLE_PLACEMENTS_BY_CID] = &by_key,
	[TABLE_PINS_BY_PEER] = &in_pages, [TABLE_OWNER_PINS] = &in_pages,
	[TABLE_TAGS_INDEX] = &in_pages,   [TABLE_OWNER_PARTS] = &by_key,
	[TABLE_OWNER_TOTALS] = &by_key,   [TABLE_OWNERS] = &by_key,
	[TABLE_PIN_TTL_QUEUE] = &queue,   [TABLE_WAKE] = &queue,
	[TABLE_PEER_OPEN] = &queue,       [TABLE_OP_DEDUP] = &claims,
	[TABLE_PEERS] = &by_key,          [TABLE_LEASES] = &by_key,
	[TABLE_JOB_CURSOR] = &by_key,     [TABLE_API_KEYS] = &by_key,
	[TABLE_DENY_LIST] = &by_key,      [TABLE_SETTINGS] = &by_key,
	[TABLE_EVENT_LOG] = &appended,    [TABLE_DOCUMENTS] = &claims,
};

bool tables_is_queue(enum table table)
{
	return cares[table]->short_grace;
}

/* By default each table gets ten tablets per shard, and all tables together should have 100.  These
 * are lower limits: ScyllaDB still splits the tablets of a table that grows. */
#define ONE_TABLET       "tablets = {'min_tablet_count': 1}"
#define TABLET_PER_SHARD "tablets = {'min_per_shard_tablet_count': 1}" /* small, but busy */

static const char *const tablet_options[TABLE_COUNT] = {
	[TABLE_PEERS] = ONE_TABLET,
	[TABLE_LEASES] = ONE_TABLET,
	[TABLE_JOB_CURSOR] = ONE_TABLET,
	[TABLE_SETTINGS] = ONE_TABLET,
	[TABLE_OWNER_PARTS] = TABLET_PER_SHARD,
	[TABLE_OWNER_TOTALS] = TABLET_PER_SHARD,
	[TABLE_OWNERS] = TABLET_PER_SHARD,
	[TABLE_PIN_TTL_QUEUE] = TABLET_PER_SHARD,
	[TABLE_WAKE] = TABLET_PER_SHARD,
	[TABLE_PEER_OPEN] = TABLET_PER_SHARD,
	[TABLE_OP_DEDUP] = TABLET_PER_SHARD,
	[TABLE_API_KEYS] = TABLET_PER_SHARD,
	[TABLE_DENY_LIST] = TABLET_PER_SHARD,
	[TABLE_DOCUMENTS] = TABLET_PER_SHARD,
};

/* Cassandra would give a table an id of its own each time: one that two make at once, or that is made
 * again because a node died meanwhile, would be two.  In each keyspace it must be another. */
static void put_id(const char *keyspace, const char *table, struct buf *out)
{
	char name[80];
	uint64_t a, b;

	snprintf(name, sizeof(name), "%s.%s", keyspace, table);
	a = (uint64_t)cql_token(slice_str(name));
	b = a * 0x9e3779b97f4a7c15;
	buf_printf(out, "ID = %08x-%04x-4%03x-8%03x-%012" PRIx64, (unsigned)(a >> 32),
		   (unsigned)(a >> 16 & 0xffff), (unsigned)(a & 0xfff), (unsigned)(b >> 52),
		   b & 0xffffffffffff);
}

/* Older versions refuse mode 'repair' for a single replica, which needs no repair either. */
static bool gc_by_timeout(const struct care *care, struct target target)
{
	return care->short_grace || target.one_replica;
}

static void put_table(enum table table, const char *keyspace, struct target target, struct buf *out)
{
	const struct care *care = cares[table];
	const char *compaction = target.scylla        ? care->scylla.options
				 : target.cassandra_4 ? care->cassandra.before_unified
						      : care->cassandra.options;
	char name[64];

	layout_create(table, keyspace, out);
	if (compaction)
		buf_printf(out, " AND compaction = %s", compaction);
	buf_printf(out, " AND gc_grace_seconds = %d AND ",
		   care->short_grace ? TABLES_QUEUE_GRACE_S : GRACE_S);
	snprintf(name, sizeof(name), "%s" LAYOUT_SUFFIX, table_schema(table)->name);
	if (target.scylla)
		buf_printf(out, "tombstone_gc = {'mode': '%s'}",
			   gc_by_timeout(care, target) ? "timeout" : "repair");
	else
		put_id(keyspace, name, out);
	if (target.tablet_options && tablet_options[table])
		buf_printf(out, " AND %s", tablet_options[table]);
}

/* Why it has these options. */
static void put_reasons(enum table table, struct target target, struct buf *out)
{
	const struct care *care = cares[table];

	buf_printf(out, "\n-- %s\n-- compaction: %s\n-- no TTL: %s\n-- gc_grace_seconds: %s\n",
		   table_schema(table)->name,
		   (target.scylla ? &care->scylla : &care->cassandra)->why, care->stays,
		   care->short_grace
			   ? "readers must skip tombstones, and a resurrected queue row is harmless"
			   : "a replica that is down for longer than this would resurrect deleted "
			     "rows");
	if (target.scylla)
		buf_printf(out, "-- tombstone_gc: %s\n",
			   gc_by_timeout(care, target)
				   ? "by timeout; otherwise tombstones could stay until the next "
				     "repair"
				   : "tombstones stay until a repair has run, so deleted rows "
				     "cannot return");
	if (target.tablet_options && tablet_options[table])
		buf_add_str(out, "-- tablets: it is usually small, so start with few\n");
}

/* The options of the two tables that layout.h does not describe. */
static void put_small_options(const char *keyspace, const char *table, struct target target,
			      struct buf *out)
{
	if (target.tablet_options)
		buf_add_str(out, " WITH " ONE_TABLET);
	if (!target.scylla) {
		buf_add_str(out, " WITH ");
		put_id(keyspace, table, out);
	}
}

static void put_stripes(const char *keyspace, struct target target, struct buf *out)
{
	buf_printf(out,
		   "CREATE TABLE IF NOT EXISTS %s." STRIPE_TABLE
		   " (id int, owner text, stripes int, "
		   "from_ms bigint, PRIMARY KEY (id, owner, stripes))",
		   keyspace);
	put_small_options(keyspace, STRIPE_TABLE, target, out);
}

static void put_keyspace(const char *keyspace, const char *replication, struct buf *out)
{
	buf_printf(out, "CREATE KEYSPACE IF NOT EXISTS %s WITH replication = %s", keyspace,
		   replication);
}

/* Made without anybody's leave. */
static void put_versions(const char *keyspace, struct target target, struct buf *out)
{
	buf_printf(out,
		   "CREATE TABLE IF NOT EXISTS %s.schema_version (id int PRIMARY KEY, version "
		   "bigint, holder bigint, until bigint)",
		   keyspace);
	put_small_options(keyspace, "schema_version", target, out);
}

void tables_print(const char *keyspace, const char *replication, enum tables_dialect dialect,
		  struct buf *out)
{
	const bool scylla = dialect == DIALECT_SCYLLA;
	const struct target target = {
		.scylla = scylla,
		.cassandra_4 = dialect == DIALECT_CASSANDRA_4,
		.one_replica = keyspace_text_has_one_replica(replication),
		.tablet_options = scylla && keyspace_text_has_tablets(replication),
	};

	if (scylla && !strstr(replication, "tablets"))
		buf_add_str(out,
			    "-- ScyllaDB 6.0 to 2025.3 has no lightweight transactions on "
			    "tablets. There, end this statement with:\n--" KEYSPACE_NO_TABLETS
			    "\n-- From 2025.4 on, end store.scylla.replication with AND tablets = "
			    "{'enabled': true}\n-- and print this again, so that small tables get "
			    "few tablets.\n");
	if (scylla && !target.one_replica)
		buf_add_str(
			out,
			"-- Repair weekly: `nodetool cluster repair` on one node with tablets,\n"
			"-- and `nodetool repair -pr` on every node without them.\n");
	buf_add_str(out, "-- If a statement fails or times out, `pinfold schema apply` finishes "
			 "the keyspace.\n");
	put_keyspace(keyspace, replication, out);
	buf_add_str(out, ";\n\n-- the schema version, and the lease of the process that changes "
			 "the schema\n");
	put_versions(keyspace, target, out);
	buf_add_str(out, ";\n-- over how many token ranges the pins of large owners are spread\n");
	put_stripes(keyspace, target, out);
	buf_add_str(out, ";\n");
	for (unsigned t = 0; t < TABLE_COUNT; t++) {
		put_reasons(t, target, out);
		put_table(t, keyspace, target, out);
		buf_add_str(out, ";\n");
	}
	buf_printf(out,
		   "\n-- the oldest version that can use these tables, and their own\n"
		   "UPDATE %s.schema_version SET version = %d WHERE id = %d IF version = null;\n"
		   "UPDATE %s.schema_version SET version = %d WHERE id = 1 IF version = null;\n",
		   keyspace, tables_newest, NOTE_COMPATIBLE_FROM, keyspace, tables_newest);
}

/* ---- who makes them ------------------------------------------------------------------------ */

struct versions { /* the row of schema_version; what is null is 0 */
	int64_t version, holder, until;
	bool has_until;
};

/* A node may die while it makes a table: another one leaves it as it is, or makes it.  One that has
 * come back just now does not know of the keyspace, and the others may tell it after more than a
 * minute. */
static bool execute(struct cql *db, struct buf *text, struct err *err)
{
	int tries = memcmp(text->ptr, "CREATE ", 7) == 0 ? TRIES : 1;

	buf_add_byte(text, '\0');
	while (!cql_execute(db, (const char *)text->ptr, err))
		if (--tries == 0 || err->code == ERR_DENIED)
			return false;
	return true;
}

static bool run(struct cql *db, const char *text, const struct buf *values, uint16_t n,
		struct arena *mem, struct cql_rows *rows, struct err *err)
{
	struct cql_call call = { .values = values ? buf_slice(values) : SLICE_LIT(""),
				 .n_values = n,
				 .idempotent = true }; /* or has an IF, which counts more */

	return cql_prepare(db, text, &call.statement, err) && cql_run(db, &call, mem, rows, err);
}

static bool read_versions(struct cql *db, const char *keyspace, struct versions *out,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice cells[3];
	struct cql_rows rows;

	*out = (struct versions){ 0 };
	if (!run(db,
		 arena_printf(mem,
			      "SELECT version, holder, until FROM %s.schema_version WHERE id = 1",
			      keyspace),
		 NULL, 0, mem, &rows, err))
		return false;
	if (!cql_next_row(&rows, cells, 3))
		return true;
	out->has_until = !cql_is_null(cells[2]);
	return (cql_get_int(cells[0], &out->version) && cql_get_int(cells[1], &out->holder) &&
		cql_get_int(cells[2], &out->until)) ||
	       err_set(err, ERR_CORRUPT, "%s.schema_version is malformed", keyspace);
}

bool tables_version(struct cql *db, const char *keyspace, int64_t *version, struct err *err)
{
	struct versions now;

	if (!read_versions(db, keyspace, &now, err) && err->code != ERR_INVALID)
		return false;
	*version = now.version; /* ERR_INVALID: not even that table is there */
	return true;
}

/* Compare and set.  Whether it came about the row tells, also when nobody knows. */
static bool change(struct cql *db, const char *text, const struct buf *values, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;

	return run(db, text, values, 3, mem, &rows, err) || err->code == ERR_TIMEOUT;
}

/* Becomes the one who makes them if the row is still as it was read. */
static bool take(struct cql *db, const char *keyspace, const struct versions *was, int64_t holder,
		 int64_t now_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf values = { 0 };

	cql_put_bigint(&values, holder);
	cql_put_bigint(&values, now_us + LEASE_US);
	if (was->has_until)
		cql_put_bigint(&values, was->until);
	else
		cql_put_null(&values);
	return change(
		db,
		arena_printf(mem,
			     "UPDATE %s.schema_version SET holder = ?, until = ? WHERE id = 1 "
			     "IF until = ?",
			     keyspace),
		&values, err);
}

static bool finish(struct cql *db, const char *keyspace, int64_t holder, int64_t version,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf values = { 0 };

	cql_put_bigint(&values, version);
	cql_put_bigint(&values, 0);
	cql_put_bigint(&values, holder);
	return change(
		db,
		arena_printf(mem,
			     "UPDATE %s.schema_version SET version = ?, until = ? WHERE id = 1 "
			     "IF holder = ?",
			     keyspace),
		&values, err);
}

/* A statement that makes something, and whether one may go on: it may take a minute until all nodes
 * know of it, and somebody else has taken over meanwhile. */
static bool define(struct cql *db, struct buf *text, const char *keyspace, int64_t holder,
		   struct err *err)
{
	struct versions now;
	struct clock clock;

	clock_init_system(&clock);
	return execute(db, text, err) && read_versions(db, keyspace, &now, err) &&
	       (now.holder == holder ||
		err_set(err, ERR_UNAVAILABLE,
			"another process has taken over the schema change")) &&
	       take(db, keyspace, &now, holder, clock_wall_us(&clock), err);
}

bool tables_columns(struct cql *db, const char *keyspace, const char *table, struct arena *mem,
		    struct cql_rows *names, struct err *err)
{
	CLEANUP(buf_free) struct buf values = { 0 };

	cql_put_bytes(&values, slice_str(keyspace));
	cql_put_bytes(&values, slice_str(table));
	return run(db,
		   "SELECT column_name FROM system_schema.columns WHERE keyspace_name = ? AND "
		   "table_name = ?",
		   &values, 2, mem, names, err);
}

bool tables_has_column(struct cql_rows names, const char *column)
{
	struct slice name;

	while (cql_next_row(&names, &name, 1))
		if (slice_eq_str(name, column))
			return true;
	return false;
}

static bool read_columns(struct cql *db, enum table table, const char *keyspace, struct arena *mem,
			 struct cql_rows *names, struct err *err)
{
	return tables_columns(db, keyspace,
			      arena_printf(mem, "%s" LAYOUT_SUFFIX, table_schema(table)->name), mem,
			      names, err);
}

/* Whether all tables exist with all their columns. */
static bool are_complete(struct cql *db, const char *keyspace, bool *complete, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows there;

	if (!tables_columns(db, keyspace, STRIPE_TABLE, mem, &there, err))
		return false;
	*complete = there.n > 0;
	for (unsigned t = 0; *complete && t < TABLE_COUNT; t++) {
		const struct table_schema *schema = table_schema(t);

		if (!read_columns(db, t, keyspace, mem, &there, err))
			return false;
		for (unsigned i = 0; i < schema->n_columns; i++)
			*complete &= tables_has_column(there, schema->columns[i].name);
	}
	return true;
}

/* What a table of an older version has not yet. */
static bool add_columns(struct cql *db, enum table table, const char *keyspace, int64_t holder,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct table_schema *schema = table_schema(table);
	struct cql_rows there;

	if (!read_columns(db, table, keyspace, mem, &there, err))
		return false;
	for (unsigned i = schema->n_key; i < schema->n_columns; i++) {
		CLEANUP(buf_free) struct buf text = { 0 };

		if (tables_has_column(there, schema->columns[i].name))
			continue;
		layout_add(table, &schema->columns[i], keyspace, &text);
		if (!define(db, &text, keyspace, holder, err))
			return false;
	}
	return true;
}

/* On tablets ScyllaDB creates a table's Paxos state at its first transaction, which is slow.  This
 * read only takes that cost early, so its failure does not matter. */
static void warm_up(struct cql *db, enum table table, const char *keyspace)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err;

	if (cql_is_scylla(db) && layout_has_turn(table) &&
	    !raw_run(db, (struct cql_call){ .consistency = CQL_LOCAL_SERIAL }, NULL, mem, NULL,
		     &err, "SELECT turn FROM %s.%s" LAYOUT_SUFFIX " WHERE place = 0x00", keyspace,
		     table_schema(table)->name))
		log_err(LOG_DEBUG, &err, "cannot prepare a table for transactions");
}

static bool make_table(struct cql *db, enum table table, const char *keyspace, struct target target,
		       int64_t holder, struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	put_table(table, keyspace, target, &text);
	if (!define(db, &text, keyspace, holder, err) ||
	    !add_columns(db, table, keyspace, holder, err))
		return false;
	warm_up(db, table, keyspace);
	return true;
}

static bool is_cassandra_4(struct cql *db, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct slice version;

	*out = false;
	if (cql_is_scylla(db))
		return true;
	if (!raw_run(db, (struct cql_call){ .consistency = CQL_ONE }, NULL, mem, &rows, err,
		     "SELECT release_version FROM " CQL_OWN_ROW))
		return false;
	*out = cql_next_row(&rows, &version, 1) && slice_starts_with(version, "4.");
	return true;
}

static bool make_all(struct cql *db, const char *keyspace, int64_t holder, bool (*stop)(void),
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf text = { 0 };
	struct keyspace found;
	struct target target;

	if (!keyspace_read(db, keyspace, mem, &found, err))
		return false;
	target = (struct target){ .scylla = cql_is_scylla(db),
				  .one_replica = keyspace_has_one_replica(&found) };
	if (!is_cassandra_4(db, &target.cassandra_4, err) ||
	    !keyspace_takes_tablet_options(db, keyspace, &target.tablet_options, err))
		return false;
	for (unsigned t = 0; t < TABLE_COUNT; t++) {
		if (stop && stop())
			return err_set(
				err, ERR_CANCELED,
				"stopped while creating the tables; the next start continues");
		if (!make_table(db, t, keyspace, target, holder, err))
			return false;
	}
	put_stripes(keyspace, target, &text);
	return define(db, &text, keyspace, holder, err);
}

static bool make_keyspace(struct cql *db, const char *keyspace, const char *replication,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf chosen = { 0 }, text = { 0 };
	struct keyspace found;
	struct err ignored;

	if (!keyspace_choose_replication(db, replication, &chosen, err))
		return false;
	buf_add_byte(&chosen, '\0');
	put_keyspace(keyspace, (const char *)chosen.ptr, &text);
	if (execute(db, &text, err))
		return true;
	/* A user of an existing keyspace need not be allowed to create one. */
	if (err->code == ERR_DENIED)
		return keyspace_read(db, keyspace, mem, &found, &ignored) && found.exists;
	if (keyspace_lacks_racks(err))
		return err_wrap(err,
				"the database requires one rack for each replica; add racks, or "
				"change store.scylla.replication");
	return err_wrap(err, "cannot create keyspace %s; check store.scylla.replication", keyspace);
}

/* With tablets ScyllaDB accepts a keyspace that has too many replicas and refuses its tables.
 * Changing the option alone does not help then. */
static bool explain_refusal(struct cql *db, const char *keyspace, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct keyspace found;
	struct err ignored;

	if (err->code != ERR_INVALID || !keyspace_read(db, keyspace, mem, &found, &ignored) ||
	    !found.exists)
		return false;
	log_error("the database may have too few nodes or racks for keyspace %s, whose replication "
		  "is %s",
		  keyspace, found.shown);
	return err_wrap(err,
			"if the keyspace has more replicas than nodes or racks, run `DROP KEYSPACE "
			"%s` and change store.scylla.replication",
			keyspace);
}

static bool make_versions(struct cql *db, const char *keyspace, const char *replication,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf text = { 0 };
	struct target target = { .scylla = cql_is_scylla(db) };
	struct keyspace found;

	if (!(keyspace_read(db, keyspace, mem, &found, err) && found.exists) &&
	    !make_keyspace(db, keyspace, replication, err))
		return false;
	if (!keyspace_takes_tablet_options(db, keyspace, &target.tablet_options, err))
		return false;
	put_versions(keyspace, target, &text);
	return execute(db, &text, err) || explain_refusal(db, keyspace, err);
}

/* A missing table may have been lost with its rows, so only an operator's command creates it. */
static bool check_none_missing(struct cql *db, const char *keyspace, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows names;
	VALUES v = { .n = 1 };

	cql_put_text(&v.bytes, slice_str(keyspace));
	if (!raw_run(db, (struct cql_call){ 0 }, &v, mem, &names, err,
		     "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?"))
		return false;
	for (unsigned t = 0; t <= TABLE_COUNT; t++) {
		const char *name = t == TABLE_COUNT ? STRIPE_TABLE
						    : arena_printf(mem, "%s" LAYOUT_SUFFIX,
								   table_schema(t)->name);

		if (!tables_has_column(names, name))
			return err_set(
				err, ERR_INVALID,
				"table %s is missing from keyspace %s; if it never held data, "
				"create it with `pinfold schema apply`, or else restore a backup",
				name, keyspace);
	}
	return true;
}

/* Can this program work with such tables?  If not, what helps. */
static bool is_known(struct cql *db, int64_t version, const char *keyspace, struct err *err)
{
	if (version == tables_newest)
		return check_none_missing(db, keyspace, err);
	if (version == 0)
		return err_set(err, ERR_INVALID,
			       "keyspace %s has no tables; create them with `pinfold schema apply`",
			       keyspace);
	if (version > tables_newest)
		return err_set(err, ERR_INVALID,
			       "keyspace %s has schema version %" PRIi64
			       " from a newer Pinfold, but this one needs version %d; install the "
			       "newer Pinfold here",
			       keyspace, version, tables_newest);
	if (version < TABLES_OLDEST)
		return err_set(err, ERR_INVALID,
			       "keyspace %s has schema version %" PRIi64
			       ", which cannot be upgraded; run `pinfold store export` with the "
			       "old version and `store import` into a new keyspace",
			       keyspace, version);
	return err_set(err, ERR_INVALID,
		       "keyspace %s has schema version %" PRIi64
		       ", but version %d is required; stop all processes that use it, and run "
		       "`pinfold schema upgrade`",
		       keyspace, version, tables_newest);
}

bool tables_find(struct cql *db, const char *keyspace, struct err *err)
{
	int64_t version;

	return tables_version(db, keyspace, &version, err) && is_known(db, version, keyspace, err);
}

/* Others need not wait until the time is over. */
static void give_up(struct cql *db, const char *keyspace, int64_t holder)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf values = { 0 };
	struct err err;

	cql_put_bigint(&values, 0);
	cql_put_bigint(&values, 0);
	cql_put_bigint(&values, holder);
	if (!change(db,
		    arena_printf(mem,
				 "UPDATE %s.schema_version SET holder = ?, until = ? WHERE id = 1 "
				 "IF holder = ?",
				 keyspace),
		    &values, &err))
		log_err(LOG_WARN, &err,
			"cannot release the schema lease; the next schema change must wait for it "
			"to expire");
}

/* Somebody else is at it.  False: that takes too long, or it is to end. */
static bool wait_for_others(const char *keyspace, int64_t since_us, bool *told, bool (*stop)(void),
			    struct err *err)
{
	struct clock clock;

	clock_init_system(&clock);
	if (stop && stop())
		return err_set(err, ERR_CANCELED,
			       "stopped while waiting for another process to create the tables");
	if (clock_mono_us(&clock) - since_us > 2 * LEASE_US)
		return err_set(
			err, ERR_UNAVAILABLE,
			"timed out waiting for another process to create the tables of keyspace %s",
			keyspace);
	if (!*told)
		log_info("waiting for another process to create the tables of keyspace %s",
			 keyspace);
	*told = true;
	usleep(WAIT_US);
	return true;
}

struct step {
	int64_t from;    /* the version that it applies to */
	bool creates;    /* what is missing */
	int64_t version; /* that it sets */
};

static bool make_as_holder(struct cql *db, const char *keyspace, struct step step, int64_t holder,
			   bool (*stop)(void), struct err *err)
{
	const bool is_newest = step.version == tables_newest;

	if ((!step.creates || make_all(db, keyspace, holder, stop, err)) &&
	    (!is_newest || note_set(db, keyspace, NOTE_COMPATIBLE_FROM, tables_newest, err)) &&
	    finish(db, keyspace, holder, step.version, err))
		return true;
	give_up(db, keyspace, holder);
	return false;
}

static bool is_free(const struct versions *lease, struct lease_watch *watch, struct clock *clock)
{
	return lease->until < clock_wall_us(clock) ||
	       lease_watch_expired(watch, (uint64_t)lease->holder, lease->until, LEASE_US, clock);
}

/* Takes a step under the schema lease, unless the version is one that it does not apply to. */
static bool make_from(struct cql *db, const char *keyspace, struct step step, bool (*stop)(void),
		      struct err *err)
{
	struct lease_watch watch = { 0 };
	struct versions now;
	struct clock clock;
	struct rand rand;
	int64_t holder, since_us;
	int unknown = 0;
	bool told = false, ok;

	clock_init_system(&clock);
	rand_init_system(&rand);
	holder = (int64_t)(rand_u64(&rand) >> 1) | 1;
	since_us = clock_mono_us(&clock);
	for (;;) {
		int64_t now_us = clock_wall_us(&clock);

		ok = read_versions(db, keyspace, &now, err);
		if (ok && now.holder == holder && now.until == 0) /* finished */
			return true;
		if (ok && now.version != step.from)
			return is_known(db, now.version, keyspace, err);
		ok = ok &&
		     (now.holder == holder ? make_as_holder(db, keyspace, step, holder, stop, err)
		      : is_free(&now, &watch, &clock)
			      ? take(db, keyspace, &now, holder, now_us, err)
			      : wait_for_others(keyspace, since_us, &told, stop, err));
		if (ok)
			continue;
		if (err->code == ERR_INVALID && strstr(err->text, "supported with tablets"))
			return err_set(
				err, ERR_INVALID,
				"ScyllaDB before 2025.4 has no LWT on tablets. Run `DROP "
				"KEYSPACE %s` if it holds no data, and add \"" KEYSPACE_NO_TABLETS
				"\" to store.scylla.replication",
				keyspace);
		/* A node that has come back just now does not know yet what is there. */
		if (err->code != ERR_INVALID || ++unknown == UNKNOWN_MAX)
			return false;
		usleep(WAIT_US);
	}
}

/* Reads the row of schema_version, after creating that table if it is missing. */
static bool have_versions(struct cql *db, const char *keyspace, const char *replication,
			  struct versions *out, struct err *err)
{
	return read_versions(db, keyspace, out, err) ||
	       (err->code == ERR_INVALID && make_versions(db, keyspace, replication, err));
}

bool tables_make(struct cql *db, const char *keyspace, const char *replication, bool (*stop)(void),
		 struct err *err)
{
	struct versions now;

	return have_versions(db, keyspace, replication, &now, err) &&
	       make_from(db, keyspace, (struct step){ .creates = true, .version = tables_newest },
			 stop, err);
}

bool tables_apply(struct cql *db, const char *keyspace, const char *replication, struct err *err)
{
	int64_t version;

	if (!tables_version(db, keyspace, &version, err))
		return false;
	if (version == tables_newest)
		return tables_stage(db, keyspace, version, err);
	return tables_make(db, keyspace, replication, NULL, err);
}

bool tables_apply_locked(struct cql *db, const char *keyspace, const char *replication,
			 struct err *err)
{
	struct versions now;
	bool locked;

	if (!have_versions(db, keyspace, replication, &now, err) ||
	    !loading_get(db, keyspace, &locked, err))
		return false;
	if (now.version != 0 && !locked)
		return err_set(
			err, ERR_INVALID,
			"keyspace %s already has tables; name a new one with --scylla-keyspace",
			keyspace);
	return loading_set(db, keyspace, true, err) && tables_apply(db, keyspace, replication, err);
}

bool tables_stage(struct cql *db, const char *keyspace, int64_t version, struct err *err)
{
	const struct step step = { .from = version, .creates = true, .version = version };
	bool complete;

	return are_complete(db, keyspace, &complete, err) &&
	       (complete || make_from(db, keyspace, step, NULL, err));
}

bool tables_switch(struct cql *db, const char *keyspace, int64_t version, struct err *err)
{
	const struct step step = { .from = version, .version = tables_newest };

	return make_from(db, keyspace, step, NULL, err);
}
