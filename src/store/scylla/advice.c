#include "store/scylla/advice.h"

#include "base/log.h"
#include "cql/request.h"
#include "store/scylla/raw.h"

/* The first cell of a system table as text; NULL if it cannot be read. */
static const char *read_text(struct cql *db, const char *select, struct arena *mem)
{
	struct cql_rows rows;
	struct slice cell;
	struct err err;

	if (!raw_run(db, (struct cql_call){ .consistency = CQL_ONE }, NULL, mem, &rows, &err, "%s",
		     select) ||
	    !cql_next_row(&rows, &cell, 1))
		return NULL;
	return cell.len > 0 ? arena_printf(mem, "%.*s", SLICE_FMT(cell)) : "";
}

struct advice advice_on_durability(struct cql *db, struct arena *mem)
{
	const char *table = cql_is_scylla(db) ? "system.config" : "system_views.settings";
	const char *file = cql_is_scylla(db) ? "scylla.yaml" : "cassandra.yaml";
	const char *mode = read_text(
		db, arena_printf(mem, "SELECT value FROM %s WHERE name = 'commitlog_sync'", table),
		mem);

	if (!mode)
		return (struct advice){ ADVICE_UNKNOWN,
					arena_printf(mem,
						     "cannot read %s; check that %s has "
						     "`commitlog_sync: batch`",
						     table, file) };
	/* ScyllaDB puts the value in quotes. */
	if (strstr(mode, "batch") || strstr(mode, "group"))
		return (struct advice){ ADVICE_FINE,
					"writes are on disk before they are acknowledged" };
	return (struct advice){
		ADVICE_WARNING,
		arena_printf(mem,
			     "commitlog_sync is %s, so up to 10 s of acknowledged pins are lost if "
			     "their replicas crash together; set `commitlog_sync: batch` in %s on "
			     "every node",
			     mode, file)
	};
}

struct advice advice_on_cluster_name(struct cql *db, struct arena *mem)
{
	const char *name = read_text(db, "SELECT cluster_name FROM " CQL_OWN_ROW, mem);

	if (!name)
		return (struct advice){ ADVICE_UNKNOWN, "cannot read system.local" };
	if (*name)
		return (struct advice){ ADVICE_FINE, arena_printf(mem, "it is \"%s\"", name) };
	return (struct advice){
		ADVICE_WARNING,
		"the database cluster has no name, so a node of another unnamed cluster at a "
		"reused "
		"address is not recognised; set cluster_name before a cluster's first start"
	};
}

void advice_log(struct cql *db)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct advice all[] = { advice_on_durability(db, mem),
				      advice_on_cluster_name(db, mem) };

	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		if (all[i].level == ADVICE_WARNING)
			log_warn("%s", all[i].text);
}
