#include "store/scylla/tombstone_gc.h"

#include "store/scylla/keyspace.h"
#include "store/scylla/raw.h"
#include "store/scylla/tables.h"

/* The option is a map in ScyllaDB's own encoding, in which the mode stands as plain text.  A table
 * without the option has the mode `timeout`. */
static bool has_mode(struct slice extensions, const char *mode)
{
	struct cql_items items;
	struct slice name, value;

	if (!cql_get_items(extensions, true, &items))
		return false;
	while (cql_next_item(&items, &name) && cql_next_item(&items, &value))
		if (slice_eq_str(name, "tombstone_gc"))
			return value.len > 0 && memmem(value.ptr, value.len, mode, strlen(mode));
	return strcmp(mode, "timeout") == 0;
}

static bool table_has_mode(struct cql_rows tables, const char *table, const char *mode)
{
	struct slice cells[2];

	while (cql_next_row(&tables, cells, 2))
		if (slice_eq_str(cells[0], table))
			return has_mode(cells[1], mode);
	return false;
}

static const char *name_of(enum table table, struct arena *mem)
{
	return arena_printf(mem, "%s" LAYOUT_SUFFIX, table_schema(table)->name);
}

bool tombstone_gc_plan(struct cql *db, const char *keyspace, struct tombstone_gc_plan *out,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct keyspace found;
	struct cql_rows tables;
	VALUES v = { .n = 1 };
	bool one;

	*out = (struct tombstone_gc_plan){ .mode = "repair" };
	if (!cql_is_scylla(db))
		return true;
	cql_put_text(&v.bytes, slice_str(keyspace));
	if (!keyspace_read(db, keyspace, mem, &found, err) ||
	    !raw_run(db, (struct cql_call){ 0 }, &v, mem, &tables, err,
		     "SELECT table_name, extensions FROM system_schema.tables WHERE keyspace_name "
		     "= ?"))
		return false;
	one = keyspace_has_one_replica(&found);
	out->mode = one ? "timeout" : "repair";
	for (enum table t = 0; t < TABLE_COUNT; t++)
		if (!tables_is_queue(t) &&
		    table_has_mode(tables, name_of(t, mem), one ? "repair" : "timeout"))
			out->tables[out->n++] = t;
	return true;
}

bool tombstone_gc_apply(struct cql *db, const char *keyspace, const struct tombstone_gc_plan *plan,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < plan->n; i++) {
		const char *table = name_of(plan->tables[i], mem);

		if (!cql_execute(
			    db,
			    arena_printf(mem,
					 "ALTER TABLE %s.%s WITH tombstone_gc = {'mode': '%s'}",
					 keyspace, table, plan->mode),
			    err))
			return err_wrap(err, "cannot change tombstone_gc of table %s", table);
	}
	return true;
}
