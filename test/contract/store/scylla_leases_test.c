/* The leases of a schema change, when the wall clocks of their users differ. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/fake_scylla.h"
#include "store/scylla/raw.h"
#include "store/scylla/tables.h"
#include "store/scylla/upgrade_lease.h"

#define REPLICATION     "{'class': 'SimpleStrategy', 'replication_factor': 1}"
#define START_US        (20000 * US_PER_DAY)
#define SCHEMA_STEP_US  (100 * US_PER_S) /* the schema lease lasts 120 s */
#define SERVER_STEP_US  (5 * US_PER_S)
#define SERVER_LEASE_US (30 * US_PER_S)

static struct fake_scylla server;
static struct cql *db;
static int64_t elapsed_us; /* simulated time since the test began */

static int64_t mono_us(struct clock *clock UNUSED)
{
	return US_PER_H + elapsed_us;
}

static int64_t correct_wall_us(struct clock *clock UNUSED)
{
	return START_US + elapsed_us;
}

static int64_t ahead_wall_us(struct clock *clock)
{
	return correct_wall_us(clock) + US_PER_DAY;
}

static void execute(const char *text)
{
	struct err err = { 0 };

	if (!cql_execute(db, text, &err))
		fail_msg("%s: %s", text, err.text);
}

/* ---- the schema lease ---- */

static _Thread_local bool simulates_time;

/* tables.c creates its own clocks, so the linker redirects it here. */
void __real_clock_init_system(struct clock *clock);
void __wrap_clock_init_system(struct clock *clock);

void __wrap_clock_init_system(struct clock *clock)
{
	if (simulates_time)
		*clock = (struct clock){ correct_wall_us, mono_us };
	else
		__real_clock_init_system(clock);
}

static void write_schema_lease(void)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	execute(arena_printf(mem,
			     "UPDATE ks.schema_version SET version = null, holder = 7, until = "
			     "%" PRIi64 " WHERE id = 1",
			     ahead_wall_us(NULL) + 2 * US_PER_MIN));
}

static bool is_still_held(void)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct slice cell;
	struct err err;
	int64_t holder = 0;

	assert_true(raw_run(db, (struct cql_call){ 0 }, NULL, mem, &rows, &err,
			    "SELECT holder FROM ks.schema_version WHERE id = 1"));
	assert_true(cql_next_row(&rows, &cell, 1) && cql_get_int(cell, &holder));
	return holder == 7;
}

/* tables_make() also calls it between two tables, when it has taken the lease. */
static bool pass_time(void)
{
	if (is_still_held())
		elapsed_us += SCHEMA_STEP_US;
	return false;
}

static bool pass_time_and_renew(void)
{
	elapsed_us += SCHEMA_STEP_US;
	write_schema_lease();
	return false;
}

/* Calls `on_wait` whenever it waits for the holder. */
static bool make_tables_after_holder(bool (*on_wait)(void), struct err *err)
{
	bool ok;

	write_schema_lease();
	simulates_time = true;
	ok = tables_make(db, "ks", REPLICATION, on_wait, err);
	simulates_time = false;
	return ok;
}

static void an_abandoned_schema_lease_is_taken_after_one_period(void **state UNUSED)
{
	struct err err = { 0 };

	if (!make_tables_after_holder(pass_time, &err))
		fail_msg("%s", err.text);
	assert_int_equal(elapsed_us, 2 * SCHEMA_STEP_US);
	assert_true(tables_find(db, "ks", &err));
}

static void a_schema_lease_that_is_renewed_is_not_taken(void **state UNUSED)
{
	struct err err = { 0 };

	assert_false(make_tables_after_holder(pass_time_and_renew, &err));
	assert_non_null(strstr(err.text, "timed out waiting for another process"));
}

/* ---- the `server` lease of an upgrade from version 4 ---- */

struct upgrader {
	struct clock clock; /* first, so that its functions can find the rest */
	struct upgrade_options options;
	struct upgrade_lease lease;
	struct upgrader *live_holder; /* works while this one waits; may be NULL */
};

/* A waiter reads the wall clock once for each read of the lease. */
static int64_t waiter_wall_us(struct clock *clock)
{
	struct upgrader *holder = ((struct upgrader *)clock)->live_holder;
	struct err err = { 0 };

	elapsed_us += SERVER_STEP_US;
	if (elapsed_us > 4 * SERVER_LEASE_US)
		fail_msg("still waiting after four lease periods");
	if (holder && !upgrade_lease_keep(&holder->lease, &err))
		fail_msg("%s", err.text);
	return correct_wall_us(clock);
}

static void init_upgrader(struct upgrader *u, int64_t (*wall_us)(struct clock *), int64_t lease_us)
{
	*u = (struct upgrader){
		.clock = { wall_us, mono_us },
		.options = { .keyspace = "ks", .serial = CQL_SERIAL, .lease_us = lease_us },
		.lease = { .db = db,
			   .options = &u->options,
			   .clock = &u->clock,
			   .table = "leases" },
	};
}

static void an_abandoned_server_lease_is_taken_after_one_period(void **state UNUSED)
{
	struct upgrader holder, waiter;
	struct err err = { 0 };
	int64_t free_at;

	init_upgrader(&holder, ahead_wall_us, SERVER_LEASE_US);
	init_upgrader(&waiter, waiter_wall_us, SERVER_LEASE_US);
	assert_true(upgrade_lease_take(&holder.lease, &err));
	assert_true(upgrade_lease_is_free(&waiter.lease, &err));
	free_at = elapsed_us;
	assert_in_range(free_at, SERVER_LEASE_US, SERVER_LEASE_US + 2 * SERVER_STEP_US);

	/* Taking it does not wait again, and fences a holder that was only suspended. */
	assert_true(upgrade_lease_take(&waiter.lease, &err));
	assert_true(elapsed_us - free_at < SERVER_LEASE_US);
	assert_false(upgrade_lease_keep(&holder.lease, &err));
	assert_non_null(strstr(err.text, "taken over"));
}

static void assert_live_holder_stays(int64_t holder_lease_us, int64_t waiter_lease_us)
{
	struct upgrader holder, waiter;
	struct err err = { 0 };

	init_upgrader(&holder, ahead_wall_us, holder_lease_us);
	init_upgrader(&waiter, waiter_wall_us, waiter_lease_us);
	waiter.live_holder = &holder;
	assert_true(upgrade_lease_take(&holder.lease, &err));
	assert_false(upgrade_lease_take(&waiter.lease, &err));
	assert_non_null(strstr(err.text, "another `pinfold schema upgrade` is running"));
	assert_true(upgrade_lease_confirm(&holder.lease, &err));
}

static void a_server_lease_that_is_renewed_is_not_taken(void **state UNUSED)
{
	assert_live_holder_stays(SERVER_LEASE_US, SERVER_LEASE_US);
}

static void a_holder_with_a_longer_lease_than_the_waiter_keeps_it(void **state UNUSED)
{
	assert_live_holder_stays(US_PER_H, SERVER_LEASE_US);
}

static void a_waiter_with_a_very_short_lease_displaces_no_live_holder(void **state UNUSED)
{
	assert_live_holder_stays(US_PER_H, 2 * US_PER_S);
}

/* ---- the leases of an old server whose clock is behind, so that they look expired ---- */

static const char *renewed_lease; /* by a live server, while the upgrade waits; may be NULL */

static void write_old_lease(const char *name, int64_t until)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	execute(arena_printf(mem,
			     "UPDATE ks.leases SET holder = 'old', epoch = 1, until = %" PRIi64
			     " WHERE place = 0x01 AND name = '%s'",
			     until, name));
}

static int64_t wall_us_beside_old_server(struct clock *clock)
{
	if (renewed_lease && elapsed_us % (SERVER_LEASE_US / 3) == 0)
		write_old_lease(renewed_lease, correct_wall_us(clock) - 2 * US_PER_MIN);
	return waiter_wall_us(clock);
}

static void assert_live_server_stays(const char *name)
{
	struct upgrader waiter;
	struct err err = { 0 };

	init_upgrader(&waiter, wall_us_beside_old_server, SERVER_LEASE_US);
	write_old_lease(name, START_US - 3 * US_PER_MIN);
	renewed_lease = name;
	assert_false(upgrade_lease_take(&waiter.lease, &err));
	assert_int_equal(err.code, ERR_UNAVAILABLE);
	assert_non_null(strstr(err.text, "a server is using the keyspace"));
}

static void a_live_leader_whose_lease_looks_expired_is_not_displaced(void **state UNUSED)
{
	assert_live_server_stays("server");
}

static void a_live_member_whose_lease_looks_expired_is_not_displaced(void **state UNUSED)
{
	assert_live_server_stays("07/member");
}

static void the_lease_of_a_killed_server_is_watched_for_one_period(void **state UNUSED)
{
	struct upgrader waiter;
	struct err err = { 0 };

	init_upgrader(&waiter, waiter_wall_us, SERVER_LEASE_US);
	write_old_lease("server", START_US - US_PER_MIN);
	assert_true(upgrade_lease_is_free(&waiter.lease, &err));
	assert_in_range(elapsed_us, SERVER_LEASE_US, SERVER_LEASE_US + 2 * SERVER_STEP_US);
	assert_true(upgrade_lease_is_free(&waiter.lease, &err));
	assert_true(elapsed_us < 2 * SERVER_LEASE_US);
}

static void a_released_lease_causes_no_wait(void **state UNUSED)
{
	struct upgrader waiter;
	struct err err = { 0 };

	init_upgrader(&waiter, waiter_wall_us, SERVER_LEASE_US);
	write_old_lease("server", 0);
	assert_true(upgrade_lease_is_free(&waiter.lease, &err));
	assert_int_equal(elapsed_us, SERVER_STEP_US);
}

static void a_killed_server_and_a_killed_upgrade_share_one_period(void **state UNUSED)
{
	struct upgrader holder, waiter;
	struct err err = { 0 };

	init_upgrader(&holder, ahead_wall_us, SERVER_LEASE_US);
	init_upgrader(&waiter, waiter_wall_us, SERVER_LEASE_US);
	assert_true(upgrade_lease_take(&holder.lease, &err));
	write_old_lease("07/member", START_US - US_PER_MIN);
	assert_true(upgrade_lease_is_free(&waiter.lease, &err));
	assert_in_range(elapsed_us, SERVER_LEASE_US, SERVER_LEASE_US + 2 * SERVER_STEP_US);
}

static int64_t wall_us_beside_another_upgrade(struct clock *clock)
{
	if (elapsed_us == 2 * SERVER_STEP_US)
		execute("UPDATE ks.leases SET holder = 'schema upgrade', turn = 5, "
			"until = 9000000000000000 WHERE place = 0x01 AND name = 'server'");
	return waiter_wall_us(clock);
}

static void an_upgrade_that_overtakes_the_watch_is_not_called_a_server(void **state UNUSED)
{
	struct upgrader waiter;
	struct err err = { 0 };

	init_upgrader(&waiter, wall_us_beside_another_upgrade, SERVER_LEASE_US);
	write_old_lease("server", START_US - US_PER_MIN);
	write_old_lease("07/member", START_US - US_PER_MIN);
	assert_false(upgrade_lease_is_free(&waiter.lease, &err));
	assert_string_equal(err.text, "another `pinfold schema upgrade` is running");
}

static void a_missing_lease_table_is_explained(void **state UNUSED)
{
	struct upgrader waiter;
	struct err err = { 0 };

	execute("CREATE KEYSPACE finished WITH replication = " REPLICATION);
	init_upgrader(&waiter, waiter_wall_us, SERVER_LEASE_US);
	waiter.options.keyspace = "finished";
	assert_false(upgrade_lease_is_free(&waiter.lease, &err));
	assert_non_null(strstr(err.text, "another upgrade may have finished"));
}

static int reset(void **state UNUSED)
{
	elapsed_us = 0;
	renewed_lease = NULL;
	execute("TRUNCATE ks.leases");
	return 0;
}

static int start(void **state UNUSED)
{
	const char *host = "127.0.0.1";
	struct cql_options options = { .hosts = &host, .n_hosts = 1 };
	struct err err = { 0 };

	fake_scylla_start(&server, "--nodes 1 --replicas 1");
	options.port = server.port;
	if (!cql_open(&options, &db, &err) || !tables_make(db, "ks", REPLICATION, NULL, &err))
		fail_msg("%s", err.text);
	execute("CREATE TABLE ks.leases (place blob, name text, holder text, epoch bigint, "
		"until bigint, turn bigint, PRIMARY KEY (place, name))");
	return 0;
}

static int stop(void **state UNUSED)
{
	cql_close(db);
	fake_scylla_stop(&server);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(an_abandoned_schema_lease_is_taken_after_one_period, reset),
		cmocka_unit_test_setup(a_schema_lease_that_is_renewed_is_not_taken, reset),
		cmocka_unit_test_setup(an_abandoned_server_lease_is_taken_after_one_period, reset),
		cmocka_unit_test_setup(a_server_lease_that_is_renewed_is_not_taken, reset),
		cmocka_unit_test_setup(a_holder_with_a_longer_lease_than_the_waiter_keeps_it,
				       reset),
		cmocka_unit_test_setup(a_waiter_with_a_very_short_lease_displaces_no_live_holder,
				       reset),
		cmocka_unit_test_setup(a_live_leader_whose_lease_looks_expired_is_not_displaced,
				       reset),
		cmocka_unit_test_setup(a_live_member_whose_lease_looks_expired_is_not_displaced,
				       reset),
		cmocka_unit_test_setup(the_lease_of_a_killed_server_is_watched_for_one_period,
				       reset),
		cmocka_unit_test_setup(a_released_lease_causes_no_wait, reset),
		cmocka_unit_test_setup(a_killed_server_and_a_killed_upgrade_share_one_period,
				       reset),
		cmocka_unit_test_setup(an_upgrade_that_overtakes_the_watch_is_not_called_a_server,
				       reset),
		cmocka_unit_test_setup(a_missing_lease_table_is_explained, reset),
	};
	return cmocka_run_group_tests_name("store/scylla_leases", tests, start, stop);
}
