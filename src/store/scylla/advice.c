#include "store/scylla/advice.h"

#include "base/log.h"
#include "cql/request.h"
#include "cql/survey.h"
#include "store/scylla/grants.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/raw.h"
#include "store/scylla/tombstone_gc.h"

#define ANSWER_MS   2000
#define HOSTS_NAMED 5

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

struct node_group {
	size_t count;
	const char *hosts;  /* the first few */
	const char *reason; /* of the first */
};

static void group_add(struct node_group *group, const char *host, const char *reason,
		      struct arena *mem)
{
	if (group->count == 0)
		*group = (struct node_group){ .hosts = host,
					      .reason = arena_printf(mem, "%s", reason) };
	else if (group->count < HOSTS_NAMED)
		group->hosts = arena_printf(mem, "%s, %s", group->hosts, host);
	else if (group->count == HOSTS_NAMED)
		group->hosts = arena_printf(mem, "%s and more", group->hosts);
	group->count++;
}

static struct advice advise(struct node_group group, const char *warning)
{
	if (group.count == 0)
		return (struct advice){ .level = ADVICE_FINE };
	return (struct advice){ .level = ADVICE_WARNING, .count = group.count, .text = warning };
}

static struct advice advise_unchecked(struct node_group group, const char *file, struct arena *mem)
{
	return advise(
		group,
		arena_printf(mem,
			     "could not check commitlog_sync on %s, and acknowledged pins can be "
			     "lost unless %s sets it to batch: %s",
			     group.hosts, file, group.reason));
}

const char *advice_sync_remedy(const struct cql *db)
{
	/* Cassandra does not start if it has both settings, and its stock file has the period. */
	return cql_is_scylla(db) ? "set `commitlog_sync: batch` in scylla.yaml"
				 : "set `commitlog_sync: batch` and remove `commitlog_sync_period` "
				   "in cassandra.yaml";
}

static struct advice advise_unsafe(struct node_group group, const char *remedy, struct arena *mem)
{
	return advise(
		group,
		arena_printf(
			mem,
			"on %s, commitlog_sync is %s, so up to 10 s of acknowledged pins are "
			"lost if their replicas crash together; %s and restart each of these nodes",
			group.hosts, group.reason, remedy));
}

/* NULL if the node has not reported it, and answer->err then says why. */
static const char *sync_mode(struct cql_node_answer *answer, struct arena *mem)
{
	struct slice cell;

	if (answer->err.code) {
		grants_explain(&answer->err);
		return NULL;
	}
	if (!cql_next_row(&answer->rows, &cell, 1) || cell.len == 0) {
		err_set(&answer->err, ERR_INVALID, "the node does not report this setting");
		return NULL;
	}
	return arena_printf(mem, "%.*s", SLICE_FMT(cell));
}

struct durability advice_on_durability(struct cql *db, struct arena *mem)
{
	const char *table = cql_is_scylla(db) ? "system.config" : "system_views.settings";
	const char *file = cql_is_scylla(db) ? "scylla.yaml" : "cassandra.yaml";
	const char *select =
		arena_printf(mem, "SELECT value FROM %s WHERE name = 'commitlog_sync'", table);
	const struct node_group none = { .hosts = "", .reason = "" };
	struct node_group unsafe = none, unchecked = none, down = none;
	struct cql_survey survey;
	struct err err;

	if (!cql_survey(db, select, ANSWER_MS, mem, &survey, &err))
		group_add(&unchecked, "any node", err.text, mem);
	for (size_t i = 0; i < survey.n; i++) {
		struct cql_node_answer *answer = &survey.at[i];
		const char *mode = sync_mode(answer, mem);

		if (!mode)
			group_add(answer->connected ? &unchecked : &down, answer->host,
				  answer->err.text, mem);
		else if (!strstr(mode, "batch") && !strstr(mode, "group")) /* ScyllaDB quotes it */
			group_add(&unsafe, answer->host, mode, mem);
	}
	return (struct durability){ .unsafe = advise_unsafe(unsafe, advice_sync_remedy(db), mem),
				    .unchecked = advise_unchecked(unchecked, file, mem),
				    .down = advise_unchecked(down, file, mem) };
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

struct advice advice_on_replicas(struct cql *db, const char *keyspace, struct arena *mem)
{
	struct keyspace found;
	unsigned nodes, replicas;
	struct err err;

	if (!keyspace_read(db, keyspace, mem, &found, &err) ||
	    !keyspace_count_nodes(db, &nodes, &err))
		return (struct advice){ .level = ADVICE_UNKNOWN,
					.text = arena_printf(mem, "%s", err.text) };
	replicas = keyspace_replicas(&found);
	if (replicas == 0 || replicas >= KEYSPACE_REPLICAS || nodes < KEYSPACE_REPLICAS)
		return (struct advice){ .level = ADVICE_FINE,
					.text = "the replication fits the number of nodes" };
	return (struct advice){
		.level = ADVICE_WARNING,
		.count = 1,
		.text = arena_printf(
			mem,
			"keyspace %s has the replication factor %u on %u nodes; raise it to "
			"%d as \"Adding nodes\" in docs/operating/scylladb.md describes",
			keyspace, replicas, nodes, KEYSPACE_REPLICAS),
	};
}

struct advice advice_on_tombstone_gc(struct cql *db, const char *keyspace, struct arena *mem)
{
	struct tombstone_gc_plan plan;
	struct err err;

	if (!tombstone_gc_plan(db, keyspace, &plan, &err))
		return (struct advice){ .level = ADVICE_UNKNOWN,
					.text = arena_printf(mem, "%s", err.text) };
	if (plan.n == 0)
		return (struct advice){ .level = ADVICE_FINE,
					.text = "tombstone_gc fits the replication" };
	return (struct advice){
		.level = ADVICE_WARNING,
		.count = plan.n,
		.text = arena_printf(
			mem,
			"the replication of keyspace %s needs the tombstone_gc mode `%s`, or %s; "
			"`pinfold schema apply` sets it",
			keyspace, plan.mode,
			strcmp(plan.mode, "repair") == 0
				? "a node that missed a deletion can bring the pin back"
				: "tombstones wait for a repair that never runs"),
	};
}

const char *advice_on_tombstones(struct cql *db, const char *keyspace, bool has_tablets,
				 struct arena *mem)
{
	const char *repair = has_tablets         ? "cluster repair"
			     : cql_is_scylla(db) ? "repair -pr"
						 : "repair --full -pr";

	return arena_printf(
		mem,
		"`nodetool %s %s` on %s node, and then `nodetool compact %s TABLE` on every node",
		repair, keyspace, has_tablets ? "one" : "every", keyspace);
}

void advice_log(struct cql *db, const char *keyspace)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct durability durability = advice_on_durability(db, mem);
	const struct advice all[] = { durability.unsafe, durability.unchecked,
				      advice_on_cluster_name(db, mem),
				      advice_on_replicas(db, keyspace, mem),
				      advice_on_tombstone_gc(db, keyspace, mem) };

	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		if (all[i].level == ADVICE_WARNING)
			log_warn("%s", all[i].text);
}
