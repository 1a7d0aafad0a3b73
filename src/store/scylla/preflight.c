#include "store/scylla/preflight.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "store/scylla/advice.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/tables.h"

#define JOIN_POLL_US (500 * US_PER_MS)
#define JOIN_WAIT_US (10 * US_PER_MIN)

bool preflight_durability(struct cql *db, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct advice unsafe = advice_on_durability(db, mem).unsafe;

	if (unsafe.count == 0)
		return true;
	log_error("%s", unsafe.text); /* the list of nodes does not fit into the error */
	return err_set(err, ERR_INVALID,
		       "the database can lose acknowledged pins; %s and restart each node, or set "
		       "store.scylla.accept_lost_writes",
		       advice_sync_remedy(db));
}

static size_t distinct_hosts(const struct preflight *plan)
{
	size_t n = 0;

	for (size_t i = 0; i < plan->n_hosts; i++) {
		size_t first = 0;

		while (strcmp(plan->hosts[first], plan->hosts[i]) != 0)
			first++;
		n += first == i;
	}
	return n;
}

static bool await_hosts(struct cql *db, const struct preflight *plan, struct err *err)
{
	const size_t expected = distinct_hosts(plan);
	struct clock clock;
	int64_t until_us;
	unsigned reported = 0;

	clock_init_system(&clock);
	until_us = clock_mono_us(&clock) + JOIN_WAIT_US;
	for (;;) {
		unsigned joined;

		if (!keyspace_count_nodes(db, &joined, err))
			return false;
		if (joined >= expected)
			return true;
		err_set(err, ERR_UNAVAILABLE,
			"only %u of the %zu nodes in store.scylla.hosts have joined the database "
			"cluster; start the others, or list each node once",
			joined, expected);
		if (clock_mono_us(&clock) > until_us)
			return false;
		if (joined != reported)
			log_warn("waiting to create keyspace %s: %s", plan->keyspace, err->text);
		reported = joined;
		if (plan->stop && plan->stop())
			return err_set(err, ERR_CANCELED,
				       "stopped while waiting for database nodes to join");
		usleep(JOIN_POLL_US);
	}
}

/* Whether the keyspace is yet to get a replication factor that depends on the number of nodes. */
static bool depends_on_nodes(struct cql *db, const struct preflight *plan)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct keyspace found;
	struct err ignored;

	return strcmp(plan->replication, KEYSPACE_REPLICATION) == 0 &&
	       !(keyspace_read(db, plan->keyspace, mem, &found, &ignored) && found.exists);
}

bool preflight_creation(struct cql *db, const struct preflight *plan, struct err *err)
{
	int64_t version;

	if (!tables_version(db, plan->keyspace, &version, err))
		return false;
	if (version != 0)
		return true;
	if (!plan->accepts_lost_writes && !preflight_durability(db, err))
		return false;
	return plan->n_hosts < 2 || !depends_on_nodes(db, plan) || await_hosts(db, plan, err);
}
