/* A node that keeps its connections open and answers nothing, and nodes that keep forgetting statements. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "cql/value.h"
#include "rig.h"

static struct cql_call open_with_range_read(struct rig *rig, uint32_t speculate_ms)
{
	CLEANUP(buf_free) struct buf values = { 0 };
	struct cql_call call = { .idempotent = true, .n_values = 1, .near = 1 };

	open_another(rig, &(struct cql_options){ .speculate_ms = speculate_ms });
	must(rig, cql_prepare(rig->db, "SELECT n FROM t.t WHERE token(id) > ?", &call.statement,
			      &rig->err));
	cql_put_bigint(&values, 0);
	call.values = arena_copy(rig->mem, buf_slice(&values));
	return call;
}

static void a_range_read_is_tried_until_it_avoids_the_frozen_replica(void **state)
{
	struct rig *rig = *state;
	struct cql_call call = open_with_range_read(rig, 20);
	struct cql_rows rows;

	fake_scylla_order(&rig->server, "freeze 3");
	for (unsigned i = 0; i < 10; i++)
		must(rig, cql_run(rig->db, &call, rig->mem, &rows, &rig->err));
	assert_true(fake_scylla_count(&rig->server, "waited for a frozen replica") >= 10);
}

/* With pauses that only double, these tries would take hours. */
static void a_range_read_outlasts_a_run_of_tries_that_meet_the_frozen_replica(void **state)
{
	struct rig *rig = *state;
	struct cql_call call = open_with_range_read(rig, 20);
	struct cql_rows rows;

	fake_scylla_order(&rig->server, "freeze 3");
	fake_scylla_order(&rig->server, "fault op=EXECUTE like=token do=hold times=20");
	must(rig, cql_run(rig->db, &call, rig->mem, &rows, &rig->err));
	assert_true(fake_scylla_count(&rig->server, "held") >= 20);
}

static void a_range_read_that_lasts_many_pauses_gets_its_answer(void **state)
{
	struct rig *rig = *state;
	struct cql_call call = open_with_range_read(rig, 20);
	struct cql_rows rows;

	fake_scylla_order(&rig->server, "fault op=EXECUTE like=token do=slow ms=200 times=0");
	must(rig, cql_run(rig->db, &call, rig->mem, &rows, &rig->err));
	assert_true(fake_scylla_count(&rig->server, "slow") > 0);
}

static void a_first_prepare_goes_to_another_node_too(void **state)
{
	struct rig *rig = *state;
	struct cql_statement *statement;

	open_another(rig, &(struct cql_options){ .speculate_ms = 20 });
	wait_for_routes(rig);
	fake_scylla_order(&rig->server, "fault op=PREPARE do=drop");
	must(rig,
	     cql_prepare(rig->db, "SELECT n FROM t.t WHERE id = ? LIMIT 7", &statement, &rig->err));
}

#define RANGE_READS 400

static atomic_uint ended;

static void count_end(struct cql_call *call UNUSED, struct cql_rows *rows UNUSED,
		      const struct err *err UNUSED)
{
	ended++;
}

static void range_reads_leave_other_reads_their_second_try(void **state)
{
	struct rig *rig = *state;
	struct cql_call *calls = arena_new_array(rig->mem, struct cql_call, RANGE_READS);
	CLEANUP(buf_free) struct buf values = { 0 };
	struct cql_statement *range;

	open_another(rig, &(struct cql_options){ .speculate_ms = 20 });
	tell_all(rig);
	must(rig, put(rig, 1, 111, true));
	must(rig, cql_prepare(rig->db, "SELECT n FROM t.t WHERE token(id) > ?", &range, &rig->err));
	cql_put_bigint(&values, 0);
	fake_scylla_order(&rig->server, "fault op=EXECUTE like=token do=drop times=100000");
	for (unsigned i = 0; i < RANGE_READS; i++) {
		calls[i] = (struct cql_call){ .statement = range,
					      .values = buf_slice(&values),
					      .n_values = 1,
					      .idempotent = true,
					      .near = 1,
					      .timeout_ms = 2000,
					      .done = count_end };
		cql_start(rig->db, &calls[i]);
	}
	while (ended < RANGE_READS)
		usleep(1000);
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=drop");
	assert_int_equal(get(rig, 1), 111);
}

#define UNLUCKY_READS 100

static atomic_uint failed;

static void count_result(struct cql_call *call UNUSED, struct cql_rows *rows UNUSED,
			 const struct err *err)
{
	failed += err != NULL;
	ended++;
}

static void tries_on_answering_nodes_go_on_beyond_the_retry_budget(void **state)
{
	struct rig *rig = *state;
	struct cql_call *calls = arena_new_array(rig->mem, struct cql_call, UNLUCKY_READS);
	const struct cql_call range = open_with_range_read(rig, 200);

	tell_all(rig);
	fake_scylla_order(&rig->server, "freeze 3");
	fake_scylla_order(&rig->server, "fault op=EXECUTE like=token do=drop times=1500");
	ended = 0;
	for (unsigned i = 0; i < UNLUCKY_READS; i++) {
		calls[i] = range;
		calls[i].done = count_result;
		cql_start(rig->db, &calls[i]);
	}
	for (int32_t id = 0; ended < UNLUCKY_READS; id++) {
		(void)get(rig, id);
		usleep(20 * 1000);
	}
	assert_int_equal(failed, 0);
}

static void a_condition_does_not_go_to_a_node_that_is_known_to_be_silent(void **state)
{
	struct rig *rig = *state;
	struct cql_statement *plain;

	open_another(rig, &(struct cql_options){ .speculate_ms = 20 });
	wait_for_routes(rig);
	plain = rig->put;
	must(rig, cql_prepare(rig->db, "INSERT INTO t.t (id, n) VALUES (?, ?) IF NOT EXISTS",
			      &rig->put, &rig->err));
	fake_scylla_order(&rig->server, "freeze 3");
	for (int32_t id = 0; id < 60; id++)
		assert_int_not_equal(get(rig, id), -2);
	usleep(100 * 1000);
	for (int32_t id = 0; id < 60; id++)
		must(rig, put(rig, id, 1, false));
	assert_true(fake_scylla_count(&rig->server, "frozen") < 40);
	rig->put = plain;
}

static void a_second_try_does_not_go_to_a_node_that_is_known_to_be_silent(void **state)
{
	struct rig *rig = *state;

	open_another(rig, &(struct cql_options){ .speculate_ms = 20 });
	wait_for_routes(rig);
	tell_all(rig);
	fake_scylla_order(&rig->server, "freeze 3");
	for (int32_t id = 0; id < 60; id++)
		assert_int_not_equal(get(rig, id), -2);
	usleep(100 * 1000);
	for (int32_t id = 0; id < 30; id++) {
		fake_scylla_order(&rig->server, "fault op=EXECUTE do=hold");
		assert_int_not_equal(get(rig, id), -2);
		fake_scylla_order(&rig->server, "release");
	}
}

#define HELD_READS 30

/* A new session in which `put` has a condition.  Returns a range read that every node has prepared. */
static struct cql_call open_with_condition(struct rig *rig)
{
	const struct cql_call range = open_with_range_read(rig, 20);
	struct cql_rows rows;

	wait_for_routes(rig);
	must(rig, cql_prepare(rig->db, "INSERT INTO t.t (id, n) VALUES (?, ?) IF NOT EXISTS",
			      &rig->put, &rig->err));
	for (unsigned i = 0; i < HELD_READS; i++) {
		struct cql_call call = range;

		call.near = 1 + i * (INT64_MAX / HELD_READS);
		must(rig, cql_run(rig->db, &call, rig->mem, &rows, &rig->err));
	}
	return range;
}

/* The healthy nodes owe answers too, because their range reads wait for the frozen one. */
static void freeze_and_silence_all(struct rig *rig, unsigned node, const struct cql_call *range)
{
	struct cql_call *calls = arena_new_array(rig->mem, struct cql_call, HELD_READS);

	fake_scylla_order(&rig->server, arena_printf(rig->mem, "freeze %u always", node));
	ended = 0;
	for (unsigned i = 0; i < HELD_READS; i++) {
		calls[i] = *range;
		calls[i].near = 1 + i * (INT64_MAX / HELD_READS);
		calls[i].timeout_ms = 500;
		calls[i].done = count_end;
		cql_start(rig->db, &calls[i]);
	}
	while (ended < HELD_READS)
		usleep(1000);
}

/* A row whose conditional writes go to this node. */
static int32_t row_on(struct rig *rig, unsigned node)
{
	const char *counter = arena_printf(rig->mem, "node %u", node);
	const unsigned before = fake_scylla_count(&rig->server, counter);
	int32_t id = 0;

	while (fake_scylla_count(&rig->server, counter) == before)
		must(rig, put(rig, ++id, 1, false));
	return id;
}

static void a_condition_goes_to_the_node_that_answered_last_if_all_are_silent(void **state)
{
	struct rig *rig = *state;
	const struct cql_call range = open_with_condition(rig);

	freeze_and_silence_all(rig, 3, &range);
	for (int32_t id = 0; id < 60; id++)
		assert_int_not_equal(get(rig, id), -2);
	for (int32_t id = 0; id < 20; id++) {
		usleep(40 * 1000);
		must(rig, put(rig, id, 1, false));
	}
}

/* In one of the two rounds, the row's next replica has been silent for longer than the frozen node. */
static void the_node_that_answered_last_need_not_be_the_next_replica(void **state)
{
	struct rig *rig = *state;

	for (unsigned last = 1; last <= 2; last++) {
		const struct cql_call range = open_with_condition(rig);
		const int32_t frozen = row_on(rig, 3), healthy = row_on(rig, last);

		usleep(5 * 1000);
		must(rig, put(rig, frozen, 1, false));
		usleep(5 * 1000);
		must(rig, put(rig, healthy, 1, false));
		freeze_and_silence_all(rig, 3, &range);
		must(rig, put(rig, frozen, 1, false));
		fake_scylla_order(&rig->server, "thaw 3");
	}
}

static void a_condition_does_not_time_out_twice_on_the_node_that_answered_last(void **state)
{
	struct rig *rig = *state;
	const struct cql_call range = open_with_condition(rig);
	const int32_t id = row_on(rig, 3);
	CLEANUP(buf_free) struct buf values = { 0 };
	struct cql_call first = { .statement = rig->put, .n_values = 2, .timeout_ms = 100 };
	struct cql_rows rows;

	cql_put_int(&values, id);
	cql_put_bigint(&values, 1);
	first.values = buf_slice(&values);
	freeze_and_silence_all(rig, 3, &range);
	if (!cql_run(rig->db, &first, rig->mem, &rows, &rig->err))
		assert_int_equal(rig->err.code, ERR_TIMEOUT);
	must(rig, put(rig, id, 1, false));
}

static void a_repeatable_statement_outlasts_nodes_that_forget_it(void **state)
{
	struct rig *rig = *state;

	open_another(rig, &(struct cql_options){ .retry_min_ms = 1, .retry_max_ms = 2 });
	tell_all(rig);
	must(rig, put(rig, 1, 111, true));
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=error code=9472 extra=0000 times=30");
	assert_int_equal(get(rig, 1), 111);
	/* Any other has its usual tries, and two new prepares on each node. */
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=error code=9472 extra=0000 times=8");
	must(rig, put(rig, 1, 222, false));
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=error code=9472 extra=0000 times=30");
	assert_false(put(rig, 1, 333, false));
	assert_int_equal(rig->err.code, ERR_UNAVAILABLE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_CLUSTER(a_range_read_is_tried_until_it_avoids_the_frozen_replica),
		WITH_CLUSTER(a_range_read_outlasts_a_run_of_tries_that_meet_the_frozen_replica),
		WITH_CLUSTER(a_range_read_that_lasts_many_pauses_gets_its_answer),
		WITH_CLUSTER(a_first_prepare_goes_to_another_node_too),
		WITH_CLUSTER(range_reads_leave_other_reads_their_second_try),
		WITH_CLUSTER(tries_on_answering_nodes_go_on_beyond_the_retry_budget),
		WITH_CLUSTER(a_condition_does_not_go_to_a_node_that_is_known_to_be_silent),
		WITH_CLUSTER(a_second_try_does_not_go_to_a_node_that_is_known_to_be_silent),
		WITH_CLUSTER(a_condition_goes_to_the_node_that_answered_last_if_all_are_silent),
		WITH_CLUSTER(the_node_that_answered_last_need_not_be_the_next_replica),
		WITH_CLUSTER(a_condition_does_not_time_out_twice_on_the_node_that_answered_last),
		WITH_CLUSTER(a_repeatable_statement_outlasts_nodes_that_forget_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
