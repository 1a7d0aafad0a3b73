/*
 * rig.h -- a session with a cluster that does as it is told, for tests of cql.h.
 *
 * What is expected to go well fails the test if it does not.
 */
#pragma once

#include <semaphore.h>

#include "cql/cql.h"
#include "lib/fake_scylla.h"

#define NODES 3
#define SHORT \
	300 /* ms: of calls that are not to succeed; the others may take as long as a busy machine \
	       needs */

struct rig {
	struct fake_scylla server;
	struct cql *db;
	struct cql_statement *put, *get;
	struct arena *mem;
	uint32_t timeout_ms; /* of get() */
	struct err err;      /* of the last call */
};

/* With three nodes of four shards each, and t.t (id int, n bigint), of which two hold a row. */
int set_up(void **state);
int tear_down(void **state);
#define WITH_CLUSTER(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

/* False: rig->err says why. */
bool open_session(struct rig *rig, const struct cql_options *more);
void must(struct rig *rig, bool ok);
/* Another session in the place of the one that set_up() has opened. */
void open_another(struct rig *rig, const struct cql_options *options);
/* The same with other servers: `arguments` are fakescylla's. */
void start_others(struct rig *rig, const char *arguments, const struct cql_options *options);

/* ---- rows of t.t ------------------------------------------------------------------------- */

bool put(struct rig *rig, int32_t id, int64_t n, bool idempotent);
/* What is stored under `id`; -1: nothing, -2: it cannot be read. */
int64_t get(struct rig *rig, int32_t id);

/* How many of `n` writes went to another node or shard than that of their partition. */
unsigned misrouted(struct rig *rig, int32_t n);
/* Until the session has heard of the keyspace, and has a connection to each shard. */
void wait_for_routes(struct rig *rig);

void forget_all(struct rig *rig); /* the nodes: what was prepared */
void tell_all(struct rig *rig);   /* of `put` and `get` */

/* A call whose `done` is note_end(): it posts `ended`. */
struct asynchronous {
	struct cql_call call;
	sem_t *ended;
	enum err_code code;
	unsigned times; /* that it has ended */
};

void note_end(struct cql_call *call, struct cql_rows *rows, const struct err *err);
/* Reads of row 1.  Initialises `ended`. */
void start_reads(struct rig *rig, struct asynchronous *calls, unsigned n, sem_t *ended);
void send_much(struct rig *rig); /* 300,000 bytes, there and back */

/* What the program says on stderr from now on goes to a file of `dir`; returns what release_log()
 * wants. */
int catch_log(const char *dir);
void release_log(int before);
/* How often the log has said this. */
unsigned count_logged(const char *dir, const char *what);
void wait_for_logged(const char *dir, const char *what, unsigned times);
/* Until `n` more connections have failed. */
void wait_for_failures(struct rig *rig, unsigned n);
