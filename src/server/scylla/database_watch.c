#include "server/scylla/database_watch.h"

#include <ctype.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "cql/survey.h"
#include "server/runtime/role_thread.h"
#include "store/scylla/advice.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/layout.h"
#include "store/scylla/store_scylla.h"
#include "store/scylla/tables.h"

#define ANSWER_MS     2000
#define USUAL_US      US_PER_MIN
#define WARNED_US     (10 * US_PER_S) /* so that a remedy shows soon */
#define TOMBSTONES_US US_PER_H        /* for which a read that met too many counts */

struct database_watch {
	const struct store_backend *backend;
	const char *keyspace;
	bool accepts_lost_writes;
	struct clock *clock;
	struct role_thread *thread;
	atomic_bool has_tablets;
	pthread_mutex_t lock;      /* guards the next member */
	struct findings *settings; /* of the last round */
};

static void add(struct findings *found, enum attention_code code, struct advice advice,
		struct arena *mem)
{
	if (advice.count == 0)
		return;
	findings_add(found, (struct attention_finding){
				    .code = code,
				    .count = advice.count,
				    .detail = arena_printf(mem, "%c%s.",
							   toupper((unsigned char)advice.text[0]),
							   advice.text + 1) });
}

static bool step(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct database_watch *watch = ctx;
	struct cql *db = store_scylla_session(watch->backend);
	const struct durability durability = watch->accepts_lost_writes
						     ? (struct durability){ 0 }
						     : advice_on_durability(db, mem);
	const struct advice replicas = advice_on_replicas(db, watch->keyspace, mem);
	const struct advice gc = advice_on_tombstone_gc(db, watch->keyspace, mem);
	const size_t warnings =
		durability.unsafe.count + durability.unchecked.count + replicas.count + gc.count;
	struct findings *found, *old;
	bool has_tablets;

	*due_us = clock_mono_us(watch->clock) + (warnings > 0 ? WARNED_US : USUAL_US);
	/* An outage is reported elsewhere, and must not end the items. */
	if (gc.level == ADVICE_UNKNOWN || replicas.level == ADVICE_UNKNOWN ||
	    !keyspace_has_tablets(db, watch->keyspace, &has_tablets, err)) {
		*due_us = clock_mono_us(watch->clock) + WARNED_US;
		return true;
	}
	found = findings_new();
	watch->has_tablets = has_tablets;
	add(found, ATTENTION_DATABASE_NOT_DURABLE, durability.unsafe, mem);
	add(found, ATTENTION_DATABASE_UNCHECKED, durability.unchecked, mem);
	add(found, ATTENTION_DATABASE_FEW_REPLICAS, replicas, mem);
	add(found, ATTENTION_DATABASE_TOMBSTONE_GC, gc, mem);
	pthread_mutex_lock(&watch->lock);
	old = watch->settings;
	watch->settings = found;
	pthread_mutex_unlock(&watch->lock);
	findings_free(old);
	return true;
}

/* The tombstones of a queue expire by themselves within an hour. */
static void report_tombstones(const struct database_watch *watch, struct findings *found)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t now_us = clock_wall_us(watch->clock);
	struct advice advice = { .text = "" };

	for (enum table t = 0; t < TABLE_COUNT; t++) {
		const int64_t met_us = store_scylla_met_tombstones(watch->backend, t);

		if (tables_is_queue(t) || met_us == 0 || llabs(now_us - met_us) >= TOMBSTONES_US)
			continue;
		advice.text = arena_printf(mem, "%s%s%s" LAYOUT_SUFFIX, advice.text,
					   advice.count++ > 0 ? ", " : "", table_schema(t)->name);
	}
	advice.text =
		arena_printf(mem, "reads of %s met them within the last hour; run %s", advice.text,
			     advice_on_tombstones(store_scylla_session(watch->backend),
						  watch->keyspace, watch->has_tablets, mem));
	add(found, ATTENTION_DATABASE_TOMBSTONES, advice, mem);
}

void database_watch_report(struct database_watch *watch, struct findings *found)
{
	struct cql_counters counters;

	cql_counters(store_scylla_session(watch->backend), &counters);
	findings_add(found, (struct attention_finding){ .code = ATTENTION_DATABASE_NODES_DOWN,
							.count = counters.nodes_down });
	pthread_mutex_lock(&watch->lock);
	findings_merge(found, watch->settings, false);
	pthread_mutex_unlock(&watch->lock);
	report_tombstones(watch, found);
}

bool database_watch_start(const struct store_backend *backend, const struct config_scylla *config,
			  struct clock *clock, struct database_watch **out, struct err *err)
{
	struct database_watch *watch = xcalloc(1, sizeof(*watch));
	const struct role_thread_options thread = {
		.name = "database", .role = watch, .step = step, .clock = clock
	};

	watch->backend = backend;
	watch->keyspace = config->keyspace;
	watch->accepts_lost_writes = config->accept_lost_writes;
	watch->clock = clock;
	watch->settings = findings_new();
	pthread_mutex_init(&watch->lock, NULL);
	if (!role_thread_start(&thread, &watch->thread, err)) {
		database_watch_free(watch);
		return false;
	}
	*out = watch;
	return true;
}

void database_watch_free(struct database_watch *watch)
{
	if (!watch)
		return;
	role_thread_stop(watch->thread);
	findings_free(watch->settings);
	pthread_mutex_destroy(&watch->lock);
	xfree(watch);
}

/* A node that refuses the query, for lack of a grant, has still answered. */
static struct database_node_view describe_node(struct cql_node_answer *answer, struct arena *mem)
{
	const enum err_code code = answer->err.code;
	struct database_node_view node = { .address = answer->host,
					   .version = "",
					   .answers = answer->connected && code != ERR_TIMEOUT &&
						      code != ERR_UNAVAILABLE };
	struct slice cell;

	if (code == ERR_NONE && cql_next_row(&answer->rows, &cell, 1) && cell.len > 0)
		node.version = arena_printf(mem, "%.*s", SLICE_FMT(cell));
	return node;
}

/* The release_version of ScyllaDB is that of the Cassandra it imitates. */
void database_describe(struct cql *db, struct system_view *view, struct arena *mem)
{
	const char *select = cql_is_scylla(db) ? "SELECT version FROM system.versions"
					       : "SELECT release_version FROM system.local";
	struct cql_survey survey;
	struct err ignored;

	view->database = cql_is_scylla(db) ? "ScyllaDB" : "Cassandra";
	if (!cql_survey(db, select, ANSWER_MS, mem, &survey, &ignored))
		return;
	view->database_nodes = arena_new_array(mem, struct database_node_view, survey.n);
	view->n_database_nodes = survey.n;
	for (size_t i = 0; i < survey.n; i++)
		view->database_nodes[i] = describe_node(&survey.at[i], mem);
}
