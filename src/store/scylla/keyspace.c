#include "store/scylla/keyspace.h"

#include <stdlib.h>

#include "base/log.h"
#include "cql/request.h"
#include "cql/text.h"
#include "store/scylla/raw.h"

bool keyspace_count_nodes(struct cql *db, unsigned *nodes, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows others;

	if (!raw_run(db, (struct cql_call){ .consistency = CQL_ONE }, NULL, mem, &others, err,
		     CQL_OTHERS_SCHEMAS))
		return false;
	*nodes = others.n + 1;
	return true;
}

/* ",A,B,": what this ScyllaDB node supports.  If it does not say, creating the tables will. */
static const char *read_features(struct cql *db, struct arena *mem)
{
	struct cql_rows rows;
	struct slice cell;
	struct err err;

	if (!cql_is_scylla(db) ||
	    !raw_run(db, (struct cql_call){ .consistency = CQL_ONE }, NULL, mem, &rows, &err,
		     "SELECT supported_features FROM " CQL_OWN_ROW) ||
	    !cql_next_row(&rows, &cell, 1) || cell.len == 0)
		return "";
	return arena_printf(mem, ",%.*s,", SLICE_FMT(cell));
}

/* NULL if they can stay on. */
static const char *why_no_tablets(const char *features, const char *replication)
{
	if (!strstr(features, ",TABLETS,") || strstr(replication, "tablets"))
		return NULL;
	if (!strstr(features, ",LWT_WITH_TABLETS,"))
		return "this ScyllaDB has no lightweight transactions on tablets";
	return strstr(replication, "SimpleStrategy") ? "SimpleStrategy does not support them"
						     : NULL;
}

bool keyspace_choose_replication(struct cql *db, const char *wanted, struct buf *out,
				 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *why = why_no_tablets(read_features(db, mem), wanted);
	unsigned nodes = KEYSPACE_REPLICAS;

	if (strcmp(wanted, KEYSPACE_REPLICATION) == 0 && !keyspace_count_nodes(db, &nodes, err))
		return false;
	if (nodes < KEYSPACE_REPLICAS) {
		buf_printf(out, "{'class': 'NetworkTopologyStrategy', 'replication_factor': %u}",
			   nodes);
		log_warn("the replication factor was lowered from %d to %u, the number of database "
			 "nodes; after adding nodes, raise it as \"Adding nodes\" in "
			 "docs/operating/scylladb.md describes",
			 KEYSPACE_REPLICAS, nodes);
	} else {
		buf_add_str(out, wanted);
	}
	if (why) {
		buf_add_str(out, KEYSPACE_NO_TABLETS);
		log_info("creating the keyspace without tablets, because %s", why);
	}
	return true;
}

bool keyspace_lacks_racks(const struct err *refusal)
{
	return refusal->code == ERR_INVALID &&
	       (strstr(refusal->text, "number of racks") || strstr(refusal->text, "RF-rack-valid"));
}

bool keyspace_read(struct cql *db, const char *name, struct arena *mem, struct keyspace *out,
		   struct err *err)
{
	CLEANUP(buf_free) struct buf shown = { 0 };
	struct cql_call call = { .n_values = 1, .idempotent = true };
	struct cql_columns columns;
	struct cql_column column;
	struct cql_rows rows;
	struct slice cell;
	VALUES v = { 0 };

	*out = (struct keyspace){ .shown = "" };
	cql_put_text(&v.bytes, slice_str(name));
	call.values = buf_slice(&v.bytes);
	if (!cql_prepare(db,
			 "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?",
			 &call.statement, err) ||
	    !cql_run(db, &call, mem, &rows, err))
		return false;
	out->exists = cql_next_row(&rows, &cell, 1);
	if (!out->exists)
		return true;
	cql_replication_read(cell, mem, &out->replication);
	columns = *cql_statement_columns(call.statement);
	cql_next_column(&columns, &column);
	cql_put_cell_text(&column, cell, &shown);
	out->shown = arena_printf(mem, "%.*s", SLICE_FMT(buf_slice(&shown)));
	return true;
}

bool keyspace_has_tablets(struct cql *db, const char *name, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct slice initial;
	VALUES v = { .n = 1 };

	*out = false;
	if (!cql_is_scylla(db))
		return true;
	cql_put_text(&v.bytes, slice_str(name));
	if (!raw_run(db, (struct cql_call){ 0 }, &v, mem, &rows, err,
		     "SELECT initial_tablets FROM system_schema.scylla_keyspaces WHERE "
		     "keyspace_name = ?"))
		return err->code == ERR_INVALID; /* a version without tablets has no such column */
	*out = cql_next_row(&rows, &initial, 1) && !cql_is_null(initial);
	return true;
}

bool keyspace_takes_tablet_options(struct cql *db, const char *name, bool *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (!keyspace_has_tablets(db, name, out, err))
		return false;
	*out = *out && strstr(read_features(db, mem), ",TABLET_OPTIONS,");
	return true;
}

bool keyspace_text_has_tablets(const char *replication)
{
	const char *end = strchr(replication, '}');
	const char *clause = end ? strcasestr(end, "tablets") : NULL;
	const char *off = clause ? strcasestr(clause, "false") : NULL;

	return clause && !(off && off < clause + strcspn(clause, "}"));
}

unsigned keyspace_replicas(const struct keyspace *keyspace)
{
	unsigned replicas = keyspace->replication.simple;

	for (size_t i = 0; i < keyspace->replication.n_dcs; i++)
		replicas += keyspace->replication.dcs[i].n;
	return replicas;
}

bool keyspace_has_one_replica(const struct keyspace *keyspace)
{
	return keyspace_replicas(keyspace) == 1;
}

/* A number, or a list of racks. */
static unsigned long count_replicas(const char *value)
{
	unsigned long quotes = 0;

	if (*value != '[')
		return strtoul(value, NULL, 10);
	for (; *value && *value != ']'; value++)
		quotes += *value == '\'';
	return quotes / 2;
}

bool keyspace_text_has_one_replica(const char *replication)
{
	unsigned long replicas = 0;

	for (const char *at = replication; *at && *at != '}'; at++)
		if (*at == ':')
			replicas += count_replicas(at + 1 + strspn(at + 1, " '"));
	return replicas == 1;
}
