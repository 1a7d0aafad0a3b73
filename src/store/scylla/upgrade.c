#include "store/scylla/upgrade.h"

#include "base/log.h"
#include "store/scylla/notes.h"
#include "store/scylla/preflight.h"
#include "store/scylla/raw.h"
#include "store/scylla/stripe_table.h"
#include "store/scylla/tables.h"
#include "store/scylla/upgrade_copy.h"
#include "store/scylla/upgrade_lease.h"

#define OLD_TABLES (TABLE_SETTINGS + 1) /* version 4 has the tables up to this one */
#define COPIED_ALL INT64_MAX

/* The time of the database.  Every process that holds a lease has checked its clock against it. */
struct database_clock {
	struct clock clock, system;
	int64_t offset_us; /* from the monotonic clock */
};

static int64_t database_mono_us(struct clock *clock)
{
	return clock_mono_us(&CONTAINER_OF(clock, struct database_clock, clock)->system);
}

static int64_t database_wall_us(struct clock *clock)
{
	return database_mono_us(clock) +
	       CONTAINER_OF(clock, struct database_clock, clock)->offset_us;
}

static bool database_clock_init(struct database_clock *c, struct cql *db, struct err *err)
{
	int64_t now;

	if (!raw_time(db, &now, err))
		return false;
	c->clock = (struct clock){ database_wall_us, database_mono_us };
	clock_init_system(&c->system);
	c->offset_us = now - clock_mono_us(&c->system);
	return true;
}

struct upgrade {
	struct cql *db;
	const struct upgrade_options *options;
	struct database_clock time;
	struct upgrade_lease lease;
	struct stripe_table stripes;
	struct upgrade_progress progress;
};

static struct table_scan scan_of(struct upgrade *u, enum table table)
{
	return (struct table_scan){ .db = u->db,
				    .keyspace = u->options->keyspace,
				    .table = table,
				    .stripes = u->stripes.stripes,
				    .after = INT64_MIN };
}

/* ---- before the copy --------------------------------------------------------------------- */

static bool take_cluster_key(void *ctx, const void *row, struct err *err UNUSED)
{
	const struct setting *setting = row;

	if (slice_eq_str(setting->name, "cluster_key") && setting->value.len == SIPHASH_KEY_LEN)
		stripes_set_key(ctx, setting->value.ptr);
	return true;
}

struct owner_size { /* the totals of an owner are adjacent */
	struct upgrade *upgrade;
	struct buf owner;
	int64_t pins;
};

static bool stripe_owner(struct owner_size *size, struct err *err)
{
	struct upgrade *u = size->upgrade;
	unsigned count =
		stripes_for(size->pins > 0 ? (uint64_t)size->pins : 0, u->options->stripe_pins);

	return count == 1 || stripe_table_add(&u->stripes, buf_slice(&size->owner),
					      (struct stripe_step){ count, 0 }, err);
}

static bool add_total(void *ctx, const void *row, struct err *err)
{
	const struct owner_total *total = row;
	struct owner_size *size = ctx;

	if (!slice_eq(total->owner, buf_slice(&size->owner))) {
		if (!stripe_owner(size, err))
			return false;
		size->owner.len = 0;
		size->pins = 0;
		buf_add_slice(&size->owner, total->owner);
	}
	size->pins += total->pins;
	return true;
}

static bool stripe_owners(struct upgrade *u, struct err *err)
{
	struct table_scan scan = scan_of(u, TABLE_OWNER_TOTALS);
	struct owner_size size = { .upgrade = u };
	bool ok;

	scan.row = add_total;
	scan.ctx = &size;
	ok = table_scan(&scan, err) && stripe_owner(&size, err);
	buf_free(&size.owner);
	return ok;
}

/* TRUNCATE cannot be conditional, so the lease is renewed just before it. */
static bool truncate_table(struct upgrade *u, const char *name, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return upgrade_lease_confirm(&u->lease, err) &&
	       cql_execute(u->db, arena_printf(mem, "TRUNCATE %s.%s", u->options->keyspace, name),
			   err) &&
	       upgrade_lease_keep(&u->lease, err);
}

/* The copy is complete and verified.  No checksum of leases is even, so once the old program can
 * have run again, as after a rollback, an upgrade copies everything again. */
#define SOURCE_USED 2

static bool discard_copy(struct upgrade *u, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *keyspace = u->options->keyspace;

	log_info("the tables that an earlier upgrade attempt copied are out of date; copying them "
		 "again");
	for (unsigned t = 0; t < OLD_TABLES; t++)
		if (!upgrade_lease_keep(&u->lease, err) ||
		    !note_set(u->db, keyspace, NOTE_UPGRADE_COPIED + t, 0, err) ||
		    !note_set(u->db, keyspace, NOTE_UPGRADE_VERIFIED + t, 0, err))
			return false;
	/* After a rollback the tables that version 4 does not have hold rows too. */
	for (unsigned t = 0; t < TABLE_COUNT; t++)
		if (!truncate_table(u, arena_printf(mem, "%s" LAYOUT_SUFFIX, table_schema(t)->name),
				    err))
			return false;
	return true;
}

/* Resumes an earlier copy if no process has opened the old tables since. */
static bool begin(struct upgrade *u, struct err *err)
{
	struct table_scan settings = scan_of(u, TABLE_SETTINGS);
	const char *keyspace = u->options->keyspace;
	int64_t source;

	settings.row = take_cluster_key;
	settings.ctx = u->stripes.stripes;
	if (!table_scan(&settings, err) || !stripe_table_load(&u->stripes, err) ||
	    !note_get(u->db, keyspace, NOTE_UPGRADE_SOURCE, &source, err))
		return false;
	if (source == u->lease.others) {
		log_info("resuming an interrupted upgrade");
		return true;
	}
	return (source == 0 || discard_copy(u, err)) && stripe_owners(u, err) &&
	       note_set(u->db, keyspace, NOTE_UPGRADE_SOURCE, u->lease.others, err);
}

/* ---- the copy ---------------------------------------------------------------------------- */

static void report(struct upgrade *u, const struct table_scan *scan, bool done)
{
	u->progress.table = table_schema(scan->table)->name;
	u->progress.rows = scan->rows;
	u->progress.share = (double)scan->after / 0x1p64 + 0.5;
	u->progress.done = done;
	u->options->progress(u->options->ctx, &u->progress);
}

static bool after_page(void *ctx, const struct table_scan *scan, struct err *err)
{
	struct upgrade *u = ctx;

	report(u, scan, false);
	return upgrade_lease_keep(&u->lease, err) &&
	       (!scan->copies || note_set(u->db, u->options->keyspace,
					  NOTE_UPGRADE_COPIED + scan->table, scan->after, err));
}

static bool copy_table(struct upgrade *u, enum table table, struct err *err)
{
	struct table_scan scan = scan_of(u, table);
	int64_t copied;

	if (!note_get(u->db, u->options->keyspace, NOTE_UPGRADE_COPIED + table, &copied, err))
		return false;
	if (copied == COPIED_ALL)
		return true;
	scan.after = copied != 0 ? copied : INT64_MIN;
	scan.copies = true;
	scan.page = after_page;
	scan.ctx = u;
	if (!table_scan(&scan, err))
		return false;
	report(u, &scan, true);
	return true;
}

static bool verify_table(struct upgrade *u, enum table table, struct err *err)
{
	const char *keyspace = u->options->keyspace;
	struct table_scan old = scan_of(u, table), new;
	int64_t verified;

	if (!note_get(u->db, keyspace, NOTE_UPGRADE_VERIFIED + table, &verified, err))
		return false;
	if (verified)
		return true;
	old.page = after_page;
	old.ctx = u;
	new = old;
	new.of_new_table = true;
	if (!table_scan(&old, err) || !table_scan(&new, err))
		return false;
	if (old.rows != new.rows || old.checksum != new.checksum)
		return note_set(u->db, keyspace, NOTE_UPGRADE_SOURCE, ~u->lease.others | 1, err) &&
		       err_set(err, ERR_CORRUPT,
			       "the copy of table %s differs from the original (%llu rows, "
			       "expected "
			       "%llu); the keyspace still has version 4, and the next run copies "
			       "it "
			       "again",
			       table_schema(table)->name, (unsigned long long)new.rows,
			       (unsigned long long)old.rows);
	report(u, &new, true);
	return (table != TABLE_DENY_LIST || new.rows == 0 ||
		note_set(u->db, keyspace, NOTE_DENY_LIST_USED, 1, err)) &&
	       note_set(u->db, keyspace, NOTE_UPGRADE_VERIFIED + table, 1, err);
}

/* Leases are not copied: nobody holds one. */
static bool copy_and_verify(struct upgrade *u, struct err *err)
{
	for (unsigned t = 0; t < OLD_TABLES; t++)
		if (t != TABLE_LEASES && !copy_table(u, t, err))
			return false;
	u->progress.verifying = true;
	for (unsigned t = 0; t < OLD_TABLES; t++)
		if (t != TABLE_LEASES && !verify_table(u, t, err))
			return false;
	return true;
}

/* ---- the switch -------------------------------------------------------------------------- */

/* *found: it existed. */
static bool old_table(struct cql *db, const char *keyspace, enum table table, bool drop,
		      bool *found, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *name = table_schema(table)->name;
	struct cql_rows columns;

	if (!tables_columns(db, keyspace, name, mem, &columns, err))
		return false;
	*found = columns.n > 0;
	return !*found || !drop ||
	       cql_execute(db, arena_printf(mem, "DROP TABLE IF EXISTS %s.%s", keyspace, name),
			   err);
}

/* Ends by dropping the old leases.  An old standby reads the version only when it starts, so
 * nothing else keeps it from serving the old tables. */
static bool move_rows(struct cql *db, const struct upgrade_options *options, struct err *err)
{
	CLEANUP(stripes_free) struct stripes *stripes = stripes_new();
	struct upgrade u = { .db = db, .options = options };
	bool found;

	if (!database_clock_init(&u.time, db, err))
		return false;
	u.lease = (struct upgrade_lease){
		.db = db, .options = options, .clock = &u.time.clock, .table = "leases"
	};
	u.stripes = (struct stripe_table){ .db = db,
					   .keyspace = options->keyspace,
					   .serial = options->serial,
					   .clock = &u.time.clock,
					   .stripes = stripes };
	/* Creating tables can take longer than the lease lasts. */
	if (!upgrade_lease_is_free(&u.lease, err) ||
	    !tables_stage(db, options->keyspace, TABLES_OLDEST, err) ||
	    !upgrade_lease_take(&u.lease, err))
		return false;
	if (begin(&u, err) && copy_and_verify(&u, err) &&
	    note_set(db, options->keyspace, NOTE_UPGRADE_SOURCE, SOURCE_USED, err) &&
	    upgrade_lease_confirm(&u.lease, err) &&
	    old_table(db, options->keyspace, TABLE_LEASES, true, &found, err))
		return true;
	upgrade_lease_release(&u.lease);
	return false;
}

/* Whether an earlier run finished move_rows().  The old program cannot have run since, because it
 * needs the table of leases. */
static bool are_rows_moved(struct cql *db, const char *keyspace, bool *moved, struct err *err)
{
	int64_t source;
	bool has_leases;

	if (!old_table(db, keyspace, TABLE_LEASES, false, &has_leases, err) ||
	    !note_get(db, keyspace, NOTE_UPGRADE_SOURCE, &source, err))
		return false;
	*moved = !has_leases && source == SOURCE_USED;
	return true;
}

/* It takes no lease.  A standby would wait for that lease, and would go unnoticed. */
static bool add_tables(struct cql *db, const struct upgrade_options *options, int64_t version,
		       struct err *err)
{
	struct database_clock time;
	struct upgrade_lease lease = {
		.db = db, .options = options, .clock = &time.clock, .table = "leases" LAYOUT_SUFFIX
	};

	return database_clock_init(&time, db, err) && upgrade_lease_is_free(&lease, err) &&
	       tables_stage(db, options->keyspace, version, err) &&
	       upgrade_lease_revoke_all(&lease, err);
}

bool upgrade_keyspace(struct cql *db, const struct upgrade_options *options, struct err *err)
{
	const char *keyspace = options->keyspace;
	int64_t version;
	bool moved;

	if (!tables_version(db, keyspace, &version, err))
		return false;
	if (version == tables_newest)
		return tables_stage(db, keyspace, version, err);
	if (version < TABLES_OLDEST || version > tables_newest)
		return tables_find(db, keyspace, err); /* which names the remedy */
	if (!options->accepts_lost_writes && !preflight_durability(db, err))
		return false;
	if (version > TABLES_OLDEST)
		return add_tables(db, options, version, err) &&
		       tables_switch(db, keyspace, version, err);
	return are_rows_moved(db, keyspace, &moved, err) &&
	       (moved || move_rows(db, options, err)) && tables_switch(db, keyspace, version, err);
}

bool upgrade_old_tables(struct cql *db, const char *keyspace, bool drop, unsigned *n,
			struct err *err)
{
	*n = 0;
	for (unsigned t = 0; t < OLD_TABLES; t++) {
		bool found;

		if (!old_table(db, keyspace, t, drop, &found, err))
			return false;
		*n += found;
	}
	return true;
}
