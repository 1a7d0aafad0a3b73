/* faults_test.c -- what servers and networks do wrong, and what a session makes of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "rig.h"

#define CALLS 200

/* A call that asks for row `id`, and what it got. */
struct own_row {
	struct asynchronous last;
	uint8_t id[8];
	int64_t n;
	unsigned *ended,
		place; /* how many have by now, and which of them it was; NULL: never mind */
};

static void note_row(struct cql_call *call, struct cql_rows *rows, const struct err *err)
{
	struct own_row *own = CONTAINER_OF(call, struct own_row, last.call);
	struct slice cell;

	if (!err && cql_next_row(rows, &cell, 1))
		assert_true(cql_get_int(cell, &own->n));
	if (own->ended)
		own->place = ++*own->ended;
	note_end(call, rows, err);
}

static void start_own(struct rig *rig, struct own_row *own, uint8_t id, sem_t *ended,
		      unsigned *n_ended)
{
	*own = (struct own_row){
		.last = { .call = { .statement = rig->get,
				    .values = SLICE_OF(own->id, sizeof(own->id)),
				    .n_values = 1,
				    .done = note_row },
			  .ended = ended },
		.id = { [3] = 4, [7] = id },
		.ended = n_ended,
	};
	cql_start(rig->db, &own->last.call);
}

/* Servers work on all that one connection has asked, and answer what is ready. */
static void answers_in_any_order_find_their_calls(void **state)
{
	static struct own_row calls[CALLS];
	struct rig *rig = *state;
	unsigned n_ended = 0;
	static sem_t ended;
	char order[60];

	start_others(rig, "--nodes 1", &(struct cql_options){ 0 });
	for (int32_t i = 0; i < CALLS; i++)
		must(rig, put(rig, i, 1000 + i, true));
	sem_init(&ended, 0, 0);
	snprintf(order, sizeof(order), "fault op=EXECUTE do=hold times=%u", CALLS / 2);
	fake_scylla_order(&rig->server, order);
	for (unsigned i = 0; i < CALLS; i++)
		start_own(rig, &calls[i], (uint8_t)i, &ended, &n_ended);
	for (unsigned i = 0; i < CALLS / 2; i++) /* the later ones */
		sem_wait(&ended);
	fake_scylla_order(&rig->server, "release");
	for (unsigned i = 0; i < CALLS / 2; i++)
		sem_wait(&ended);
	assert_true(calls[0].place > CALLS / 2); /* it was overtaken */
	for (unsigned i = 0; i < CALLS; i++)
		assert_int_equal(calls[i].n, 1000 + i);
	sem_destroy(&ended);
}

/* Nor would it be if there were a call on its stream again. */
static void an_answer_that_is_late_is_nobody_elses(void **state)
{
	struct rig *rig = *state;
	struct own_row next;
	sem_t ended;

	start_others(rig, "--nodes 1", &(struct cql_options){ 0 });
	must(rig, put(rig, 1, 111, true));
	must(rig, put(rig, 2, 222, true));
	sem_init(&ended, 0, 0);
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=hold times=2");
	rig->timeout_ms = SHORT;
	assert_int_equal(get(rig, 1), -2);
	assert_int_equal(rig->err.code, ERR_TIMEOUT);
	rig->timeout_ms = 0;
	start_own(rig, &next, 2, &ended, NULL);
	while (fake_scylla_count(&rig->server, "held") < 2)
		usleep(1000);
	fake_scylla_order(&rig->server, "release 1");
	assert_int_equal(get(rig, 2), 222); /* the late one has come before */
	assert_int_equal(next.last.times, 0);
	fake_scylla_order(&rig->server, "release");
	sem_wait(&ended);
	assert_int_equal(next.n, 222);
	sem_destroy(&ended);
}

/* It still answers what it has read, and reads no more. */
static void what_a_server_says_of_a_connection_answers_no_call(void **state)
{
	struct rig *rig = *state;
	struct own_row first, next;
	unsigned executed;
	sem_t ended;

	start_others(rig, "--nodes 1", &(struct cql_options){ 0 });
	must(rig, put(rig, 1, 111, true));
	must(rig, put(rig, 2, 222, true));
	sem_init(&ended, 0, 0);
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=quit");
	start_own(rig, &first, 1, &ended, NULL);
	sem_wait(&ended);
	executed = fake_scylla_count(&rig->server, "execute");
	start_own(rig, &next, 2, &ended, NULL);
	while (fake_scylla_count(&rig->server, "execute") == executed)
		usleep(1000);
	fake_scylla_order(&rig->server, "release");
	sem_wait(&ended);
	assert_int_equal(next.n, 222);
	sem_destroy(&ended);
}

static void only_what_can_be_repeated_is(void **state)
{
	struct rig *rig = *state;

	fake_scylla_order(&rig->server, "fault op=EXECUTE do=error code=4097"); /* overloaded */
	must(rig, put(rig, 1, 5, true));
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=error code=4097");
	assert_false(put(rig, 1, 6, false));
	assert_int_equal(rig->err.code, ERR_TIMEOUT);
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=after code=4352"); /* write timeout */
	assert_false(put(rig, 1, 7, false));
	assert_int_equal(rig->err.code, ERR_TIMEOUT);
	assert_int_equal(get(rig, 1), 7); /* it had been carried out */
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=close");
	must(rig, put(rig, 1, 8, true));
	assert_int_equal(get(rig, 1), 8);
}

static void a_server_that_has_forgotten_is_told_again(void **state)
{
	struct rig *rig = *state;

	must(rig, put(rig, 1, 5, true));
	forget_all(rig);
	for (unsigned i = 0; i < 20; i++)
		assert_int_equal(get(rig, 1), 5);
}

static struct cql_counters count(const struct rig *rig)
{
	struct cql_counters counters;

	cql_counters(rig->db, &counters);
	return counters;
}

static void suffer(struct rig *rig, const char *fault)
{
	uint64_t before = count(rig).disconnected;
	char order[64];

	snprintf(order, sizeof(order), "fault op=EXECUTE %s", fault);
	fake_scylla_order(&rig->server, order);
	do
		assert_int_equal(get(rig, 1), 5);
	while (count(rig).disconnected == before);
}

static void nonsense_ends_a_connection_and_no_more(void **state)
{
	static const char *const faults[] = { "do=garbage",        "do=cut",  "do=twice",
					      "do=noise",          "flags=1", /* compressed */
					      "do=garbage flags=8" /* with warnings */ };
	struct rig *rig = *state;

	must(rig, put(rig, 1, 5, true));
	for (unsigned i = 0; i < ARRAY_LEN(faults); i++)
		suffer(rig, faults[i]);
	open_another(rig, &(struct cql_options){ .lz4 = true });
	suffer(rig, "flags=1");
}

static void nodes_may_go_and_come(void **state)
{
	struct rig *rig = *state;

	must(rig, put(rig, 1, 5, true));
	for (unsigned i = 1; i <= NODES; i++) {
		char order[16];

		snprintf(order, sizeof(order), "down %u", i);
		fake_scylla_order(&rig->server, order);
		for (unsigned j = 0; j < 20; j++)
			assert_int_equal(get(rig, 1), 5);
		snprintf(order, sizeof(order), "up %u", i);
		fake_scylla_order(&rig->server, order);
		usleep(500000); /* longer than it takes to connect again */
	}
}

static void with_no_node_calls_wait_and_then_fail(void **state)
{
	struct rig *rig = *state;

	must(rig, put(rig, 1, 5, true));
	fake_scylla_order(&rig->server, "down 1");
	fake_scylla_order(&rig->server, "down 2");
	fake_scylla_order(&rig->server, "down 3");
	rig->timeout_ms = SHORT;
	do /* the first ones may be on their way when the session sees that they went */
		assert_int_equal(get(rig, 1), -2);
	while (rig->err.code != ERR_UNAVAILABLE);
	rig->timeout_ms = 0;
	fake_scylla_order(&rig->server, "up 2");
	assert_int_equal(get(rig, 1), 5);
}

/* Others may have more time, and wait on. */
static void who_waits_for_a_node_can_be_cancelled(void **state)
{
	struct asynchronous calls[3];
	struct rig *rig = *state;
	sem_t ended;

	for (unsigned i = 1; i <= NODES; i++) {
		char order[16];

		snprintf(order, sizeof(order), "down %u", i);
		fake_scylla_order(&rig->server, order);
	}
	rig->timeout_ms = SHORT;
	while (get(rig, 1) != -2 || rig->err.code != ERR_UNAVAILABLE)
		;
	rig->timeout_ms = 0;
	start_reads(rig, calls, ARRAY_LEN(calls), &ended);
	rig->timeout_ms = SHORT;
	assert_int_equal(get(rig, 1), -2);
	cql_close(rig->db);
	rig->db = NULL;
	for (unsigned i = 0; i < ARRAY_LEN(calls); i++) {
		assert_int_equal(calls[i].times, 1);
		assert_int_equal(calls[i].code, ERR_CANCELED);
	}
	sem_destroy(&ended);
}

static void too_many_do_not_wait_for_a_node(void **state)
{
	struct asynchronous calls[5];
	struct rig *rig = *state;
	unsigned refused = 0;
	sem_t ended;

	start_others(rig, "--nodes 1", &(struct cql_options){ .waiting_max = 2 });
	fake_scylla_order(&rig->server, "down 1");
	rig->timeout_ms = SHORT;
	while (get(rig, 1) != -2 || rig->err.code != ERR_UNAVAILABLE)
		;
	rig->timeout_ms = 0;
	start_reads(rig, calls, ARRAY_LEN(calls), &ended);
	for (unsigned i = 0; i < 3; i++)
		sem_wait(&ended);
	for (unsigned i = 0; i < ARRAY_LEN(calls); i++)
		refused += calls[i].times == 1 && calls[i].code == ERR_UNAVAILABLE;
	assert_int_equal(refused, 3);
	cql_cancel(rig->db, &calls[0].call);
	sem_wait(&ended);
	assert_int_equal(calls[0].code, ERR_CANCELED);
	fake_scylla_order(&rig->server, "up 1");
	sem_wait(&ended);
	assert_int_equal(calls[1].code, ERR_NONE);
	sem_destroy(&ended);
}

/* A session that asks a node that has been silent for half of `patience_ms` whether it lives. */
static void open_impatient(struct rig *rig, const char *host, uint32_t patience_ms)
{
	const struct cql_options options = { .hosts = &host,
					     .n_hosts = 1,
					     .port = rig->server.port,
					     .timeout_ms = 60000,
					     .connect_ms = patience_ms };

	cql_close(rig->db);
	must(rig, cql_open(&options, &rig->db, &rig->err));
	must(rig, cql_prepare(rig->db, "SELECT n FROM t.t WHERE id = ?", &rig->get, &rig->err));
}

static void a_node_that_is_silent_is_left(void **state)
{
	struct rig *rig = *state;

	open_impatient(rig, "127.0.0.2", 1000);
	while (count(rig).connections < NODES * 4 + 1)
		usleep(10000);
	fake_scylla_order(&rig->server, "fault node=1 do=drop times=0");
	/* Those that it was sent come back from others once it is known to be gone. */
	for (int32_t i = 0; i < 50; i++)
		assert_int_equal(get(rig, i), -1);
}

/* Nothing is owed on that connection, so by itself it would be looked at after half a minute. */
static void events_are_not_expected_of_a_node_that_has_fallen_silent(void **state)
{
	struct rig *rig = *state;
	uint64_t disconnected;
	unsigned registered;

	open_impatient(rig, "127.0.0.1", 1000);
	while (count(rig).connections < NODES * 4 + 1)
		usleep(10000);
	disconnected = count(rig).disconnected;
	registered = fake_scylla_count(&rig->server, "register");
	fake_scylla_order(&rig->server, "fault node=1 do=drop times=0");
	for (int32_t i = 0; count(rig).disconnected == disconnected; i++)
		assert_int_equal(get(rig, i), -1);
	for (unsigned i = 0; fake_scylla_count(&rig->server, "register") == registered; i++) {
		assert_true(i < 200);
		usleep(100000);
	}
}

/* It has lost one answer, and gives others. */
static void a_node_that_still_answers_is_kept(void **state)
{
	struct rig *rig = *state;
	unsigned asked;

	start_others(rig, "--nodes 1", &(struct cql_options){ 0 });
	open_impatient(rig, "127.0.0.1", 4000);
	asked = fake_scylla_count(&rig->server, "options");
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=drop");
	rig->timeout_ms = SHORT;
	assert_int_equal(get(rig, 1), -2);
	while (fake_scylla_count(&rig->server, "options") < asked + 2) /* twice, as it owes one */
		usleep(10000);
	rig->timeout_ms = 0;
	assert_int_equal(get(rig, 1), -1);
	assert_int_equal(count(rig).disconnected, 0);
}

/* A server may drop that question too. */
static void other_answers_tell_that_a_node_lives(void **state)
{
	struct rig *rig = *state;
	unsigned asked;

	start_others(rig, "--nodes 1", &(struct cql_options){ 0 });
	open_impatient(rig, "127.0.0.1", 4000);
	asked = fake_scylla_count(&rig->server, "options");
	fake_scylla_order(&rig->server, "fault op=OPTIONS do=drop");
	fake_scylla_order(&rig->server, "fault op=EXECUTE do=drop");
	rig->timeout_ms = SHORT;
	assert_int_equal(get(rig, 1), -2);
	rig->timeout_ms = 0;
	while (fake_scylla_count(&rig->server, "options") == asked)
		usleep(10000);
	while (count(rig).given_up < 2 && count(rig).disconnected == 0)
		assert_int_equal(get(rig, 1), -1);
	assert_int_equal(count(rig).disconnected, 0);
}

#define MANY    1100 /* answers, more than a connection may have lost */
#define LOOK_MS 1000 /* between two checks for lost answers */

/* While this is not 0, it is the time that sessions see.  Their timers still tick. */
static _Atomic uint64_t stopped_ms;

uint64_t __real_uv_now(const uv_loop_t *loop);
uint64_t __wrap_uv_now(const uv_loop_t *loop);
uint64_t __wrap_uv_now(const uv_loop_t *loop)
{
	const uint64_t stopped = stopped_ms;

	return stopped ? stopped : __real_uv_now(loop);
}

static int restart_clock_and_tear_down(void **state)
{
	stopped_ms = 0; /* closing a session takes time */
	return tear_down(state);
}

/* The counter is updated by the tick that also checks for lost answers. */
static void await_tick(struct rig *rig, unsigned given_up)
{
	while (count(rig).given_up != given_up && count(rig).disconnected == 0)
		usleep(10000);
	assert_int_equal(count(rig).disconnected, 0);
}

static void cancel_reads(struct rig *rig, struct asynchronous *calls, unsigned n)
{
	for (unsigned i = 0; i < n; i++)
		cql_cancel(rig->db, &calls[i].call);
	for (unsigned i = 0; i < n; i++)
		sem_wait(calls[i].ended);
}

/* Their answers are not lost yet at the first check after the cancellation. */
static void many_can_be_cancelled_at_once(void **state)
{
	static struct asynchronous calls[MANY + 1];
	struct rig *rig = *state;
	char order[60];
	sem_t ended;

	start_others(rig, "--nodes 1", &(struct cql_options){ 0 });
	open_impatient(rig, "127.0.0.1", 60000); /* no attempt to reach an absent host is counted */
	stopped_ms = uv_hrtime() / 1000000;
	snprintf(order, sizeof(order), "fault op=EXECUTE do=hold times=%u", MANY + 1);
	fake_scylla_order(&rig->server, order);
	start_reads(rig, calls, MANY + 1, &ended);
	while (count(rig).in_flight < MANY + 1 ||
	       fake_scylla_count(&rig->server, "held") < MANY + 1)
		usleep(10000);
	cancel_reads(rig, calls, MANY);
	await_tick(rig, MANY);
	stopped_ms += LOOK_MS;
	cancel_reads(rig, calls + MANY, 1);
	await_tick(rig, MANY + 1);
	fake_scylla_order(&rig->server, "release");
	await_tick(rig, 0);
	assert_int_equal(get(rig, 1), -1);
	assert_int_equal(count(rig).disconnected, 0);
	sem_destroy(&ended);
}

/* It says that it lives, and nothing of the nodes. */
static void order_mute(struct rig *rig, unsigned node)
{
	char order[80];

	snprintf(order, sizeof(order), "fault node=%u op=QUERY like=host_id do=drop times=0", node);
	fake_scylla_order(&rig->server, "heal");
	fake_scylla_order(&rig->server, order);
}

/* Whichever of the two is asked first. */
static void a_mute_node_does_not_keep_a_session_from_opening(void **state)
{
	const char *const hosts[] = { "127.0.0.1", "127.0.0.2" };
	struct rig *rig = *state;
	struct cql_options options = {
		.hosts = hosts, .n_hosts = 2, .port = rig->server.port, .connect_ms = 4000
	};

	for (unsigned node = 1; node <= 2; node++) {
		order_mute(rig, node);
		cql_close(rig->db);
		rig->db = NULL;
		rig->err = (struct err){ 0 };
		must(rig, cql_open(&options, &rig->db, &rig->err));
		assert_int_equal(rig->err.code, ERR_NONE);
	}
	order_mute(rig, 0);
	cql_close(rig->db);
	rig->db = NULL;
	options.connect_ms = 1000;
	assert_false(cql_open(&options, &rig->db, &rig->err));
	if (!strstr(rig->err.text, "cluster topology; last 1 try (127.0.0."))
		fail_msg("%s", rig->err.text);
}

/* The last one is the last to be reached, too. */
static void two_mute_nodes_do_not_hide_the_third(void **state)
{
	const char *const hosts[] = { "127.0.0.1", "127.0.0.2", "127.0.0.3" };
	struct rig *rig = *state;

	cql_close(rig->db);
	rig->db = NULL;
	order_mute(rig, 1);
	fake_scylla_order(&rig->server, "fault node=2 op=QUERY like=host_id do=drop times=0");
	fake_scylla_order(&rig->server, "fault node=3 op=OPTIONS do=delay ms=500");
	must(rig, cql_open(&(struct cql_options){ .hosts = hosts,
						  .n_hosts = ARRAY_LEN(hosts),
						  .port = rig->server.port,
						  .connect_ms = 3000 },
			   &rig->db, &rig->err));
}

/* Who tells of the nodes says which cluster it is, not who is reached first. */
static void a_host_of_another_cluster_does_not_speak_for_it(void **state)
{
	const char *const hosts[] = { "127.0.0.2", "127.0.0.1" };
	struct rig *rig = *state;

	cql_close(rig->db);
	rig->db = NULL;
	order_mute(rig, 2);
	fake_scylla_order(&rig->server, "adopt 2 staging");
	must(rig, cql_open(&(struct cql_options){ .hosts = hosts,
						  .n_hosts = ARRAY_LEN(hosts),
						  .port = rig->server.port,
						  .connect_ms = 3000 },
			   &rig->db, &rig->err));
	while (count(rig).nodes_up != 2 || count(rig).nodes_down != 1)
		usleep(10000);
	fake_scylla_order(&rig->server, "adopt 2 fake");
	while (count(rig).nodes_up != 3)
		usleep(10000);
}

static void wait_for_nodes(struct rig *rig, unsigned n)
{
	while (count(rig).nodes_up != n || count(rig).nodes_down > 0)
		usleep(10000);
}

/* The session hears of the others from one that answers. */
static void a_mute_node_hides_no_change_of_the_others(void **state)
{
	struct rig *rig = *state;
	const char *const hosts[] = { "127.0.0.1", "127.0.0.2" };

	cql_close(rig->db);
	must(rig, cql_open(&(struct cql_options){ .hosts = hosts,
						  .n_hosts = 2,
						  .port = rig->server.port,
						  .connect_ms = 2000,
						  .refresh_ms = 100 },
			   &rig->db, &rig->err));
	wait_for_nodes(rig, 3);
	order_mute(rig, 1);
	fake_scylla_order(&rig->server, "leave 3");
	wait_for_nodes(rig, 2);
	order_mute(rig, 2);
	fake_scylla_order(&rig->server, "join 3");
	wait_for_nodes(rig, 3);
}

#define LONG_CALLS 30

/* Of a MiB each: more than sockets take while the node does not read. */
static void start_long_calls(struct rig *rig, const char *fault,
			     struct asynchronous calls[LONG_CALLS], sem_t *ended)
{
	static uint8_t value[4 + (1 << 20)] = { 0, 0x10 }; /* its length, then zeros */

	fake_scylla_order(&rig->server, fault);
	sem_init(ended, 0, 0);
	for (unsigned i = 0; i < LONG_CALLS; i++) {
		calls[i] =
			(struct asynchronous){ .call = { .statement = rig->put,
							 .values = SLICE_OF(value, sizeof(value)),
							 .n_values = 1,
							 .done = note_end },
					       .ended = ended };
		cql_start(rig->db, &calls[i].call);
	}
}

static void a_full_node_of_the_own_rack_is_passed_over(void **state)
{
	struct asynchronous calls[LONG_CALLS];
	struct rig *rig = *state;
	unsigned others;
	sem_t ended;

	start_others(rig, "--nodes 2 --replicas 2", &(struct cql_options){ .local_rack = "r2" });
	must(rig,
	     cql_execute(rig->db, "CREATE TABLE t.big (id int PRIMARY KEY, v blob)", &rig->err));
	must(rig,
	     cql_prepare(rig->db, "INSERT INTO t.big (id, v) VALUES (1, ?)", &rig->put, &rig->err));
	others = fake_scylla_count(&rig->server, "node 1");
	start_long_calls(rig, "fault node=2 op=EXECUTE do=delay ms=60000", calls, &ended);
	sem_wait(&ended);
	assert_true(fake_scylla_count(&rig->server, "node 1") > others);
	cql_close(rig->db);
	rig->db = NULL;
	sem_destroy(&ended);
}

static void calls_wait_for_room(void **state)
{
	struct asynchronous calls[LONG_CALLS];
	struct rig *rig = *state;
	sem_t ended;

	start_others(rig, "--nodes 1", &(struct cql_options){ 0 });
	must(rig,
	     cql_execute(rig->db, "CREATE TABLE t.big (id int PRIMARY KEY, v blob)", &rig->err));
	must(rig,
	     cql_prepare(rig->db, "INSERT INTO t.big (id, v) VALUES (1, ?)", &rig->put, &rig->err));
	start_long_calls(rig, "fault op=EXECUTE do=delay ms=1000", calls, &ended);
	for (unsigned i = 0; i < LONG_CALLS; i++)
		sem_wait(&ended);
	for (unsigned i = 0; i < LONG_CALLS; i++)
		assert_int_equal(calls[i].code, ERR_NONE);
	sem_destroy(&ended);
	/* The session may be closed while it writes. */
	start_long_calls(rig, "fault op=EXECUTE do=delay ms=60000", calls, &ended);
	usleep(200000);
	cql_close(rig->db);
	rig->db = NULL;
	for (unsigned i = 0; i < LONG_CALLS; i++)
		assert_int_equal(calls[i].code, ERR_CANCELED);
	sem_destroy(&ended);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_CLUSTER(answers_in_any_order_find_their_calls),
		WITH_CLUSTER(an_answer_that_is_late_is_nobody_elses),
		WITH_CLUSTER(what_a_server_says_of_a_connection_answers_no_call),
		WITH_CLUSTER(only_what_can_be_repeated_is),
		WITH_CLUSTER(a_server_that_has_forgotten_is_told_again),
		WITH_CLUSTER(nonsense_ends_a_connection_and_no_more),
		WITH_CLUSTER(nodes_may_go_and_come),
		WITH_CLUSTER(with_no_node_calls_wait_and_then_fail),
		WITH_CLUSTER(too_many_do_not_wait_for_a_node),
		WITH_CLUSTER(who_waits_for_a_node_can_be_cancelled),
		WITH_CLUSTER(a_node_that_is_silent_is_left),
		WITH_CLUSTER(events_are_not_expected_of_a_node_that_has_fallen_silent),
		WITH_CLUSTER(a_node_that_still_answers_is_kept),
		WITH_CLUSTER(other_answers_tell_that_a_node_lives),
		cmocka_unit_test_setup_teardown(many_can_be_cancelled_at_once, set_up,
						restart_clock_and_tear_down),
		WITH_CLUSTER(a_mute_node_does_not_keep_a_session_from_opening),
		WITH_CLUSTER(two_mute_nodes_do_not_hide_the_third),
		WITH_CLUSTER(a_mute_node_hides_no_change_of_the_others),
		WITH_CLUSTER(a_host_of_another_cluster_does_not_speak_for_it),
		WITH_CLUSTER(a_full_node_of_the_own_rack_is_passed_over),
		WITH_CLUSTER(calls_wait_for_room),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
