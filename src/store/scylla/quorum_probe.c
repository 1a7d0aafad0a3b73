#include "store/scylla/quorum_probe.h"

#include <stdatomic.h>
#include <unistd.h>

#include "base/alloc.h"
#include "cql/value.h"
#include "store/scylla/notes.h"

#define PARTITIONS   64
#define TIMEOUT_MS   ((QUORUM_PROBE_TICKS - 1) * QUORUM_PROBE_TICK_US / US_PER_MS)
#define FREE_STEP_US 1000

struct probe_read {
	struct cql_call call;
	struct quorum_probe *probe;
	struct buf key;
	atomic_bool running;
};

struct quorum_probe {
	struct cql *db;
	struct cql_statement *statement;
	unsigned ticks;
	atomic_uint silent_ticks; /* since the last answer */
	struct probe_read reads[QUORUM_PROBE_TICKS];
};

bool quorum_probe_new(struct cql *db, const char *keyspace, struct quorum_probe **out,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_statement *statement;

	if (!cql_prepare(db, arena_printf(mem, NOTE_SELECT, keyspace), &statement, err))
		return false;
	*out = xcalloc(1, sizeof(**out));
	(*out)->db = db;
	(*out)->statement = statement;
	return true;
}

void quorum_probe_free(struct quorum_probe *probe)
{
	for (size_t i = 0; probe && i < ARRAY_LEN(probe->reads); i++) {
		struct probe_read *read = &probe->reads[i];

		if (read->running)
			cql_cancel(probe->db, &read->call);
		while (read->running)
			usleep(FREE_STEP_US);
		buf_free(&read->key);
	}
	xfree(probe);
}

/* Any other error is an answer, and requests report it better than a failed health check. */
static void read_done(struct cql_call *call, struct cql_rows *rows UNUSED, const struct err *err)
{
	struct probe_read *read = CONTAINER_OF(call, struct probe_read, call);

	if (!err || (err->code != ERR_UNAVAILABLE && err->code != ERR_TIMEOUT))
		read->probe->silent_ticks = 0;
	read->running = false;
}

void quorum_probe_tick(struct quorum_probe *probe)
{
	struct probe_read *read = &probe->reads[++probe->ticks % ARRAY_LEN(probe->reads)];

	probe->silent_ticks++;
	if (read->running)
		return;
	read->probe = probe;
	read->key.len = 0;
	cql_put_int(&read->key, (int32_t)(NOTE_PROBED + probe->ticks % PARTITIONS));
	read->call = (struct cql_call){ .statement = probe->statement,
					.values = buf_slice(&read->key),
					.n_values = 1,
					.idempotent = true,
					.timeout_ms = TIMEOUT_MS,
					.done = read_done };
	read->running = true;
	cql_start(probe->db, &read->call);
}

bool quorum_probe_is_lost(const struct quorum_probe *probe)
{
	return probe->silent_ticks >= QUORUM_PROBE_TICKS;
}
