/* Concurrent callers' writes to one partition, on the simulated ScyllaDB. */
#include "store/scylla/merged_writes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/fake_scylla.h"

#define CALLERS 6

struct caller {
	struct buf values;
	struct cql_batch_item item;
	struct merged_part part;
	struct merged_writes writes;
};

static struct {
	struct fake_scylla server;
	struct cql *db;
	struct cql_statement *put;
	struct write_merger *merger;
	struct caller callers[CALLERS];
} rig;

static int setup(void **state UNUSED)
{
	const char *host = "127.0.0.1";
	struct err err;

	fake_scylla_start(&rig.server, "--nodes 1 --replicas 1");
	if (!cql_open(
		    &(struct cql_options){ .hosts = &host, .n_hosts = 1, .port = rig.server.port },
		    &rig.db, &err) ||
	    !cql_execute(rig.db,
			 "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', "
			 "'replication_factor': 1}",
			 &err) ||
	    !cql_execute(rig.db, "CREATE TABLE k.t (p text, c int, v int, PRIMARY KEY (p, c))",
			 &err) ||
	    !cql_prepare(rig.db, "INSERT INTO k.t (p, c, v) VALUES (?, ?, ?)", &rig.put, &err))
		fail_msg("%s", err.text);
	rig.merger = write_merger_new(BATCH_MAX, BATCH_BYTES);
	return 0;
}

static int teardown(void **state UNUSED)
{
	cql_close(rig.db);
	write_merger_free(rig.merger);
	fake_scylla_stop(&rig.server);
	return 0;
}

/* Caller `i` writes its number.  With `row` it overwrites that one, at the version `i`. */
static void start(int i, const char *partition, const uint32_t *row)
{
	struct caller *c = &rig.callers[i];

	*c = (struct caller){ 0 };
	cql_put_text(&c->values, slice_str(partition));
	cql_put_int(&c->values, row ? (int32_t)*row : i);
	cql_put_int(&c->values, i);
	c->item = (struct cql_batch_item){ .statement = rig.put,
					   .values = buf_slice(&c->values),
					   .n_values = 3 };
	c->part = (struct merged_part){ .partition = slice_str(partition),
					.items = &c->item,
					.n_items = 1,
					.rows = row,
					.version = i };
	c->writes = (struct merged_writes){
		.db = rig.db, .merger = rig.merger, .parts = &c->part, .n = 1
	};
	merged_writes_start(&c->writes);
}

static enum err_code outcome(int i)
{
	struct err err;
	const bool ok = merged_writes_wait(&rig.callers[i].writes, &err);

	buf_free(&rig.callers[i].values);
	return ok ? ERR_NONE : err.code;
}

/* Caller 0's request stays unanswered until "release". */
static void start_held(const char *partition)
{
	const unsigned held = fake_scylla_count(&rig.server, "held");

	fake_scylla_order(&rig.server, "fault op=EXECUTE of=t do=hold");
	start(0, partition, NULL);
	while (fake_scylla_count(&rig.server, "held") == held)
		usleep(1000);
}

static void release(void)
{
	fake_scylla_order(&rig.server, "release");
	assert_int_equal(outcome(0), ERR_NONE);
}

static unsigned requests(void)
{
	return fake_scylla_count(&rig.server, "write t");
}

/* A bit for each caller whose number the partition has. */
static unsigned stored(const char *partition)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_call call = { 0 };
	struct cql_rows rows;
	struct slice value;
	struct err err;
	unsigned bits = 0;

	assert_true(cql_prepare(rig.db,
				arena_printf(mem, "SELECT v FROM k.t WHERE p = '%s'", partition),
				&call.statement, &err));
	assert_true(cql_run(rig.db, &call, mem, &rows, &err));
	while (cql_next_row(&rows, &value, 1))
		bits |= 1U << value.ptr[3];
	return bits;
}

static void those_that_come_during_a_request_share_the_next(void **state UNUSED)
{
	const unsigned before = requests();

	start_held("shared");
	for (int i = 1; i < CALLERS; i++)
		start(i, "shared", NULL);
	release();
	for (int i = 1; i < CALLERS; i++)
		assert_int_equal(outcome(i), ERR_NONE);
	assert_int_equal(requests() - before, 2);
	assert_int_equal(stored("shared"), (1 << CALLERS) - 1);
}

static void nobody_depends_on_an_answer_that_does_not_come(void **state UNUSED)
{
	start_held("stuck");
	start(1, "stuck", NULL);
	assert_int_equal(outcome(1), ERR_NONE);
	release();
}

static void a_timeout_reaches_the_callers_of_its_request_only(void **state UNUSED)
{
	start_held("timeout");
	fake_scylla_order(&rig.server, "fault op=BATCH do=error code=4352 times=0");
	start(1, "timeout", NULL);
	start(2, "timeout", NULL);
	start(3, "other", NULL);
	assert_int_equal(outcome(3), ERR_NONE);
	release();
	assert_int_equal(outcome(1), ERR_TIMEOUT);
	assert_int_equal(outcome(2), ERR_TIMEOUT);
	fake_scylla_order(&rig.server, "heal");
	assert_int_equal(stored("timeout"), 1);
}

static void an_invalid_write_fails_only_its_own_caller(void **state UNUSED)
{
	unsigned done = 1;

	start_held("invalid");
	fake_scylla_order(&rig.server,
			  "fault of=t do=error code=8704 times=2"); /* the batch, and one part */
	for (int i = 1; i < CALLERS; i++)
		start(i, "invalid", NULL);
	release();
	for (int i = 1; i < CALLERS; i++)
		done |= (unsigned)(outcome(i) == ERR_NONE) << i;
	assert_int_equal(__builtin_popcount(done), CALLERS - 1);
	assert_int_equal(stored("invalid"), done);
}

static void of_the_writes_of_one_row_only_the_newest_is_sent(void **state UNUSED)
{
	static const uint32_t rows[] = { 7, 8 };

	start_held("sums");
	start(3, "sums", &rows[0]);
	start(4, "sums", &rows[0]);
	start(1, "sums", &rows[1]);
	start(2, "sums", &rows[0]);
	release();
	for (int i = 1; i <= 4; i++)
		assert_int_equal(outcome(i), ERR_NONE);
	assert_int_equal(stored("sums"), 1 | 1 << 1 | 1 << 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(those_that_come_during_a_request_share_the_next),
		cmocka_unit_test(nobody_depends_on_an_answer_that_does_not_come),
		cmocka_unit_test(a_timeout_reaches_the_callers_of_its_request_only),
		cmocka_unit_test(an_invalid_write_fails_only_its_own_caller),
		cmocka_unit_test(of_the_writes_of_one_row_only_the_newest_is_sent),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
