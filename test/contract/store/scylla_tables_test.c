/* What store/scylla/tables.h promises, to a program after this one: lib/tables_next.c. */
#include "store/scylla/tables.h"

#include <inttypes.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>

#include <cmocka.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "lib/fake_scylla.h"
#include "store/rows.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/notes.h"
#include "store/scylla/upgrade.h"

#define REPLICATION "{'class': 'SimpleStrategy', 'replication_factor': 3}"
#define AT_ONCE     4

static struct fake_scylla server;

static struct cql *open_session(void)
{
	const char *host = "127.0.0.1";
	const struct cql_options options = { .hosts = &host, .n_hosts = 1, .port = server.port };
	struct err err = { 0 };
	struct cql *db;

	if (!cql_open(&options, &db, &err))
		fail_msg("%s", err.text);
	return db;
}

static int64_t version(struct cql *db, const char *keyspace)
{
	struct err err = { 0 };
	int64_t out = -1;

	if (!tables_version(db, keyspace, &out, &err))
		fail_msg("%s", err.text);
	return out;
}

static bool upgrade_with(struct cql *db, const char *keyspace, bool assume_stopped, struct err *err)
{
	const struct upgrade_options options = { .keyspace = keyspace,
						 .serial = CQL_SERIAL,
						 .lease_us = 30 * US_PER_S,
						 .assume_stopped = assume_stopped };

	return upgrade_keyspace(db, &options, err);
}

static bool upgrade(struct cql *db, const char *keyspace, struct err *err)
{
	return upgrade_with(db, keyspace, false, err);
}

static void *make(void *ctx)
{
	struct cql *db = open_session();
	struct err *err = ctx;

	if (tables_make(db, "together", REPLICATION, NULL, err))
		err->code = 0;
	cql_close(db);
	return NULL;
}

static void of_several_at_once_one_makes_them(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err errs[AT_ONCE] = { 0 }, err = { 0 };
	unsigned alone = fake_scylla_count(&server, "definitions"), together;
	pthread_t threads[AT_ONCE];

	(void)state;
	assert_int_equal(version(db, "alone"), 0);
	assert_false(tables_find(db, "alone", &err));
	assert_non_null(strstr(err.text, "pinfold schema apply"));
	assert_true(tables_make(db, "alone", REPLICATION, NULL, &err));
	assert_int_equal(version(db, "alone"), tables_newest);
	assert_true(tables_find(db, "alone", &err));
	alone = fake_scylla_count(&server, "definitions") - alone;
	together = fake_scylla_count(&server, "definitions");
	for (int i = 0; i < AT_ONCE; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, make, &errs[i]), 0);
	for (int i = 0; i < AT_ONCE; i++) {
		pthread_join(threads[i], NULL);
		if (errs[i].code)
			fail_msg("%s", errs[i].text);
	}
	assert_int_equal(version(db, "together"), tables_newest);
	/* Each may have made the keyspace and the table that says who makes the others. */
	together = fake_scylla_count(&server, "definitions") - together;
	assert_in_range(together, alone, alone + 2 * (AT_ONCE - 1));
}

/* `verb` KEYSPACE.`rest` */
static void execute(struct cql *db, const char *verb, const char *keyspace, const char *rest)
{
	struct err err = { 0 };
	char text[256];

	snprintf(text, sizeof(text), "%s %s.%s", verb, keyspace, rest);
	if (!cql_execute(db, text, &err))
		fail_msg("%s: %s", text, err.text);
}

static void set_version(struct cql *db, const char *keyspace, int64_t version)
{
	char text[64];

	snprintf(text, sizeof(text), "schema_version SET version = %" PRIi64 " WHERE id = 1",
		 version);
	execute(db, "UPDATE", keyspace, text);
}

static void tables_of_another_version_are_refused(void **state)
{
	const struct {
		int64_t version;
		const char *why;
		bool upgraded;
	} cases[] = {
		{ tables_newest + 1, "from a newer Pinfold", false },
		{ tables_newest - 1, "run `pinfold schema upgrade`", true },
		{ TABLES_OLDEST - 1, "`store import` into a new keyspace", false },
	};
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	(void)state;
	assert_false(upgrade(db, "other", &err));
	assert_non_null(strstr(err.text, "pinfold schema apply"));
	assert_true(tables_make(db, "other", REPLICATION, NULL, &err));
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		set_version(db, "other", cases[i].version);
		assert_true(note_set(db, "other", NOTE_COMPATIBLE_FROM, cases[i].version, &err));
		assert_false(tables_make(db, "other", REPLICATION, NULL, &err));
		assert_non_null(strstr(err.text, cases[i].why));
		assert_false(tables_find(db, "other", &err));
		assert_int_equal(err.code, ERR_INVALID);
		assert_non_null(strstr(err.text, cases[i].why));
		assert_int_equal(upgrade(db, "other", &err), cases[i].upgraded);
		assert_int_equal(version(db, "other"),
				 cases[i].upgraded ? tables_newest : cases[i].version);
	}
}

static void a_newer_version_is_refused_with_both_numbers(void **state UNUSED)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	assert_true(tables_make(db, "newer", REPLICATION, NULL, &err));
	set_version(db, "newer", tables_newest + 1);
	assert_false(tables_find(db, "newer", &err));
	assert_string_equal(err.text,
			    "keyspace newer has schema version 100 from a newer Pinfold, but this "
			    "one needs version 99; install the newer Pinfold here");
}

static void an_upgrade_creates_a_missing_table_of_the_same_version(void **state UNUSED)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	assert_true(tables_make(db, "same", REPLICATION, NULL, &err));
	execute(db, "DROP TABLE", "same", "event_log_v5");
	assert_true(upgrade(db, "same", &err));
	execute(db, "SELECT body FROM", "same", "event_log_v5");
}

static void the_first_start_works_on_one_node_of_an_old_scylladb(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct fake_scylla shared = server;
	struct err err = { 0 };
	struct keyspace made;
	struct cql *db;

	fake_scylla_start(&server, "--nodes 1 --shards 2 --old --strict");
	db = open_session();
	if (!tables_make(db, "defaults", KEYSPACE_REPLICATION, NULL, &err))
		fail_msg("%s", err.text);
	assert_true(keyspace_read(db, "defaults", mem, &made, &err));
	assert_true(keyspace_has_one_replica(&made));
	assert_false(tables_make(db, "chosen",
				 "{'class': 'NetworkTopologyStrategy', 'dc1': 2} AND tablets = "
				 "{'enabled': true}",
				 NULL, &err));
	assert_non_null(
		strstr(err.text, "`DROP KEYSPACE chosen` and change store.scylla.replication"));
	cql_close(db);
	fake_scylla_stop(&server);
	server = shared;
}

/* As a program before this one has left them: without a table, and one without a column. */
static void make_older(struct cql *db, const char *keyspace)
{
	struct err err = { 0 };

	if (!tables_make(db, keyspace, REPLICATION, NULL, &err))
		fail_msg("%s", err.text);
	execute(db, "DROP TABLE", keyspace, "deny_list_v5");
	execute(db, "DROP TABLE", keyspace, "owner_totals_v5");
	execute(db, "CREATE TABLE", keyspace,
		"owner_totals_v5 (place blob, owner text, writer int, status smallint, pins "
		"bigint, "
		"PRIMARY KEY (place, owner, writer, status))");
	execute(db, "INSERT INTO", keyspace,
		"owner_totals_v5 (place, owner, writer, status, pins) VALUES (0x01, 'ada', 1, 2, "
		"7)");
	set_version(db, keyspace, tables_newest - 1);
}

static void assert_upgraded(struct cql *db, const char *keyspace)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_call call = { 0 };
	struct slice cells[2];
	struct err err = { 0 };
	struct cql_rows rows;
	int64_t pins;

	assert_int_equal(version(db, keyspace), tables_newest);
	execute(db, "SELECT reason FROM", keyspace, "deny_list_v5");
	if (!cql_prepare(db,
			 arena_printf(mem, "SELECT pins, bytes FROM %s.owner_totals_v5", keyspace),
			 &call.statement, &err) ||
	    !cql_run(db, &call, mem, &rows, &err))
		fail_msg("%s", err.text);
	assert_true(cql_next_row(&rows, cells, 2));
	assert_true(cql_get_int(cells[0], &pins));
	assert_int_equal(pins, 7);
	assert_true(cql_is_null(cells[1]));
}

static void an_upgrade_adds_what_is_missing(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };
	unsigned before;

	(void)state;
	make_older(db, "older");
	if (!upgrade(db, "older", &err))
		fail_msg("%s", err.text);
	assert_upgraded(db, "older");
	before = fake_scylla_count(&server, "definitions");
	assert_true(upgrade(db, "older", &err));
	assert_int_equal(fake_scylla_count(&server, "definitions"), before);
}

static void hold_lease(struct cql *db, const char *keyspace, const char *name)
{
	char text[160];

	snprintf(text, sizeof(text),
		 "leases_v5 SET holder = 'a process', epoch = 7, until = %" PRIi64
		 ", turn = 1 WHERE place = 0x01 AND name = '%s'",
		 ((int64_t)time(NULL) + 3600) * US_PER_S, name);
	execute(db, "UPDATE", keyspace, text);
}

static int64_t read_number(struct cql *db, const char *query)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_call call = { 0 };
	struct err err = { 0 };
	struct cql_rows rows;
	struct slice cell;
	int64_t number;

	if (!cql_prepare(db, query, &call.statement, &err) || !cql_run(db, &call, mem, &rows, &err))
		fail_msg("%s", err.text);
	assert_true(cql_next_row(&rows, &cell, 1));
	assert_true(cql_get_int(cell, &number));
	return number;
}

static void an_upgrade_is_refused_while_a_process_holds_a_lease(void **state UNUSED)
{
	static const char *const names[] = { "server", "07/member", "instance/3" };
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	make_older(db, "held");
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		const bool is_instance = i == 2;

		execute(db, "TRUNCATE", "held", "leases_v5");
		hold_lease(db, "held", names[i]);
		assert_false(upgrade_with(db, "held", !is_instance, &err));
		assert_int_equal(err.code, ERR_UNAVAILABLE);
		assert_non_null(strstr(err.text, names[i]));
		assert_int_equal(version(db, "held"), tables_newest - 1);
	}
	/* A holder that was only suspended finds another epoch at its next renewal. */
	assert_true(upgrade_with(db, "held", true, &err));
	assert_upgraded(db, "held");
	assert_int_equal(read_number(db, "SELECT epoch FROM held.leases_v5"), 8);
	assert_int_equal(read_number(db, "SELECT until FROM held.leases_v5"), 0);
	/* With nothing to upgrade, servers may run. */
	hold_lease(db, "held", "server");
	assert_true(upgrade(db, "held", &err));
}

/* In a process of its own, which lives until it has added the column: one table is missing yet. */
static void upgrade_and_die(const char *keyspace)
{
	unsigned before = fake_scylla_count(&server, "definitions");
	pid_t pid = fork();
	int status;

	assert_true(pid >= 0);
	if (pid == 0) {
		struct cql *db = open_session();
		struct err err = { 0 };

		_exit(!upgrade(db, keyspace, &err));
	}
	while (fake_scylla_count(&server, "definitions") <= before + TABLE_OWNER_TOTALS + 1)
		usleep(1000);
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFSIGNALED(status));
}

static void an_upgrade_that_was_killed_is_gone_on_with(void **state)
{
	struct err err = { 0 };
	struct cql *db;

	(void)state;
	db = open_session();
	make_older(db, "killed");
	cql_close(db);
	upgrade_and_die("killed"); /* no thread may run while it forks */
	db = open_session();
	assert_int_equal(version(db, "killed"), tables_newest - 1);
	/* As if minutes had gone by: who is alive has them to himself. */
	assert_true(
		cql_execute(db, "UPDATE killed.schema_version SET until = 1 WHERE id = 1", &err));
	if (!upgrade(db, "killed", &err))
		fail_msg("%s", err.text);
	assert_upgraded(db, "killed");
	cql_close(db);
}

/* As somebody has left it who began and has until then. */
static void begin_tables(struct cql *db, const char *keyspace, int64_t until_us)
{
	struct err err = { 0 };
	char text[100];

	if (!tables_make(db, keyspace, REPLICATION, NULL, &err))
		fail_msg("%s", err.text);
	snprintf(text, sizeof(text),
		 "schema_version SET version = null, holder = 7, until = %" PRIi64 " WHERE id = 1",
		 until_us);
	execute(db, "UPDATE", keyspace, text);
}

/* The database acknowledges a write that loses to a later timestamp. */
static void an_upgrade_overwrites_a_note_from_a_clock_that_was_ahead(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };
	char text[128];
	int64_t stored;

	(void)state;
	assert_true(tables_make(db, "ahead", REPLICATION, NULL, &err));
	snprintf(text, sizeof(text),
		 "schema_version USING TIMESTAMP %" PRIi64 " SET version = %d WHERE id = %d",
		 ((int64_t)time(NULL) + 3600) * 1000000, 5, NOTE_COMPATIBLE_FROM);
	execute(db, "UPDATE", "ahead", text);
	set_version(db, "ahead", 5);
	assert_true(upgrade(db, "ahead", &err));
	assert_true(note_get(db, "ahead", NOTE_COMPATIBLE_FROM, &stored, &err));
	assert_int_equal(stored, tables_newest);
}

static void a_note_that_loses_to_a_later_deletion_is_an_error(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };
	char text[128];

	(void)state;
	assert_true(tables_make(db, "deleted", REPLICATION, NULL, &err));
	snprintf(text, sizeof(text), "schema_version USING TIMESTAMP %" PRIi64 " WHERE id = %d",
		 ((int64_t)time(NULL) + 3600) * 1000000, NOTE_DENY_LIST_USED);
	execute(db, "DELETE FROM", "deleted", text);
	assert_false(note_set(db, "deleted", NOTE_DENY_LIST_USED, 1, &err));
	assert_non_null(strstr(err.text, "timestamp in the future"));
}

/* Whoever made them has died: the row says when another may go on. */
static void a_half_made_keyspace_is_finished_by_the_next(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	(void)state;
	begin_tables(db, "half", 1);
	assert_true(cql_execute(db, "DROP TABLE half.wake_v5", &err));
	assert_int_equal(version(db, "half"), 0);
	assert_true(tables_make(db, "half", REPLICATION, NULL, &err));
	assert_int_equal(version(db, "half"), tables_newest);
	assert_true(cql_execute(db, "SELECT cid FROM half.wake_v5", &err));
}

/* One has made it and cannot say so any more; one has come back and does not know of the keyspace. */
static void nodes_that_die_and_come_back_do_not_keep_tables_from_being_made(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	(void)state;
	fake_scylla_order(&server, "fault op=QUERY like=CREATE do=cut");
	fake_scylla_order(&server, "fault op=EXECUTE do=cut times=2");
	fake_scylla_order(&server, "fault op=QUERY like=CREATE do=error code=8704"); /* invalid */
	fake_scylla_order(&server, "fault op=EXECUTE do=error code=8704");
	if (!tables_make(db, "cut_off", REPLICATION, NULL, &err))
		fail_msg("%s", err.text);
	assert_int_equal(version(db, "cut_off"), tables_newest);
}

static void who_fails_keeps_nobody_waiting(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	(void)state;
	begin_tables(db, "failed", 1);
	fake_scylla_order(&server, "fault op=QUERY do=error code=8704 times=0"); /* invalid */
	assert_false(tables_make(db, "failed", REPLICATION, NULL, &err));
	assert_int_equal(err.code, ERR_INVALID);
	fake_scylla_order(&server, "heal");
	assert_true(tables_make(db, "failed", REPLICATION, NULL, &err));
}

static bool at_the_second_look(void)
{
	static unsigned looks;

	return ++looks == 2;
}

static void who_waits_for_others_can_be_stopped(void **state)
{
	CLEANUP(cql_close) struct cql *db = open_session();
	struct err err = { 0 };

	(void)state;
	begin_tables(db, "taken", INT64_MAX);
	assert_false(tables_make(db, "taken", REPLICATION, at_the_second_look, &err));
	assert_int_equal(err.code, ERR_CANCELED);
}

static int start(void **state)
{
	(void)state;
	fake_scylla_start(&server, "--nodes 3 --shards 2 --replicas 3");
	return 0;
}

static int stop(void **state)
{
	(void)state;
	fake_scylla_stop(&server);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(of_several_at_once_one_makes_them),
		cmocka_unit_test(tables_of_another_version_are_refused),
		cmocka_unit_test(a_newer_version_is_refused_with_both_numbers),
		cmocka_unit_test(an_upgrade_creates_a_missing_table_of_the_same_version),
		cmocka_unit_test(the_first_start_works_on_one_node_of_an_old_scylladb),
		cmocka_unit_test(an_upgrade_adds_what_is_missing),
		cmocka_unit_test(an_upgrade_is_refused_while_a_process_holds_a_lease),
		cmocka_unit_test(an_upgrade_that_was_killed_is_gone_on_with),
		cmocka_unit_test(an_upgrade_overwrites_a_note_from_a_clock_that_was_ahead),
		cmocka_unit_test(a_note_that_loses_to_a_later_deletion_is_an_error),
		cmocka_unit_test(a_half_made_keyspace_is_finished_by_the_next),
		cmocka_unit_test(nodes_that_die_and_come_back_do_not_keep_tables_from_being_made),
		cmocka_unit_test(who_fails_keeps_nobody_waiting),
		cmocka_unit_test(who_waits_for_others_can_be_stopped),
	};
	return cmocka_run_group_tests_name("store/scylla_tables", tests, start, stop);
}
