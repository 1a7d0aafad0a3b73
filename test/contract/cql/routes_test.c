/* routes_test.c -- which nodes and shards are asked. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <netinet/in.h>

#include <cmocka.h>

#include "rig.h"

/* Where source ports do not choose the shard, the servers do until each has a connection. */
static void shards_are_found_without_their_port(void **state)
{
	static const char *const servers[] = { "--nodes 3 --shards 4 --replicas 2 --nat",
					       "--nodes 3 --shards 4 --replicas 2 --shut" };
	struct rig *rig = *state;

	for (unsigned i = 0; i < ARRAY_LEN(servers); i++) {
		start_others(rig, servers[i], &(struct cql_options){ 0 });
		wait_for_routes(rig);
		assert_in_range(fake_scylla_count(&rig->server, "connections"), 12, 12 * 11);
	}
}

/* Behind a proxy, say, that always lands on the same ones. */
static void shards_that_cannot_be_reached_are_not_searched_for_without_end(void **state)
{
	struct rig *rig = *state;
	unsigned connections;

	start_others(rig, "--nodes 3 --shards 4 --replicas 2 --nat --reach 1",
		     &(struct cql_options){ 0 });
	do { /* until there is a pause */
		connections = fake_scylla_count(&rig->server, "connections");
		must(rig, put(rig, 1, 5, true));
		sleep(1);
	} while (fake_scylla_count(&rig->server, "connections") > connections);
	assert_in_range(connections, 3 * 4 * 10, 3 * 4 * 12);
}

static void wait_for_connections(struct rig *rig, uint64_t n)
{
	struct cql_counters now;

	while (cql_counters(rig->db, &now), now.connections != n)
		usleep(10000);
}

static void calls_do_not_go_where_events_come(void **state)
{
	struct rig *rig = *state;
	unsigned before;

	start_others(rig, "--nodes 1 --shards 2", &(struct cql_options){ 0 });
	wait_for_connections(rig, 3);
	before = fake_scylla_count(&rig->server, "beside events");
	wait_for_routes(rig);
	assert_int_equal(fake_scylla_count(&rig->server, "beside events"), before);
}

static void calls_go_where_events_come_while_no_other_connection_can_be_had(void **state)
{
	struct rig *rig = *state;

	start_others(rig, "--nodes 1", &(struct cql_options){ .timeout_ms = 10000 });
	wait_for_connections(rig, 2);
	fake_scylla_order(&rig->server, "fault op=STARTUP do=close times=0");
	fake_scylla_order(&rig->server, "fault op=QUERY like=host_id do=close");
	fake_scylla_order(&rig->server, "event 1 UP");
	while (fake_scylla_count(&rig->server, "register") < 2)
		usleep(10000);
	must(rig, put(rig, 1, 5, true));
}

static void nodes_with_addresses_of_ipv6_are_found(void **state)
{
	struct rig *rig = *state;
	unsigned queries;

	start_others(rig, "--nodes 3 --shards 4 --replicas 2 --mapped", &(struct cql_options){ 0 });
	wait_for_routes(rig);
	/* Those whose addresses were given go, and the third one tells of the cluster. */
	queries = fake_scylla_count(&rig->server, "query");
	fake_scylla_order(&rig->server, "down 1");
	fake_scylla_order(&rig->server, "down 2");
	while (fake_scylla_count(&rig->server, "query") < queries + 3)
		usleep(10000);
	fake_scylla_order(&rig->server, "up 1");
	fake_scylla_order(&rig->server, "up 2");
	wait_for_routes(rig);
}

static void other_data_centres_are_left_alone(void **state)
{
	struct rig *rig = *state;

	start_others(rig, "--nodes 3 --shards 2 --replicas 3 --dcs 2",
		     &(struct cql_options){ .local_dc = "dc1", .retries = -1, .timeout_ms = 5000 });
	misrouted(rig, 100);
	fake_scylla_order(&rig->server, "down 1");
	misrouted(rig, 100);
	fake_scylla_order(&rig->server, "down 3");
	while (put(rig, 1, 1, false)) /* until the session sees it */
		;
	assert_int_equal(fake_scylla_count(&rig->server, "node 2"), 0);
}

static unsigned count_asked(struct rig *rig, const char *node)
{
	unsigned before = fake_scylla_count(&rig->server, node);

	for (int32_t i = 0; i < 20; i++)
		must(rig, put(rig, i, 1, true));
	return fake_scylla_count(&rig->server, node) - before;
}

/* The same for a statement that names no partition. */
static unsigned count_asked_anything(struct rig *rig, const char *node)
{
	unsigned before = fake_scylla_count(&rig->server, node);
	struct cql_rows rows;

	for (int i = 0; i < 20; i++)
		must(rig, cql_run(rig->db, &(struct cql_call){ .statement = rig->get }, rig->mem,
				  &rows, &rig->err));
	return fake_scylla_count(&rig->server, node) - before;
}

/* Until there is a connection to each shard. */
static void wait_for_all(struct rig *rig)
{
	struct cql_counters now;

	while (cql_counters(rig->db, &now),
	       now.nodes_up == 0 || now.nodes_down > 0 || now.shards_missing > 0)
		usleep(10000);
}

static void other_data_centres_help_out_if_they_may(void **state)
{
	struct rig *rig = *state;

	start_others(rig, "--nodes 3 --shards 2 --replicas 3 --dcs 2",
		     &(struct cql_options){ .local_dc = "dc1", .dc_failover = true });
	assert_int_equal(count_asked(rig, "node 2"), 0);
	fake_scylla_order(&rig->server, "down 1");
	assert_int_equal(count_asked(rig, "node 2"), 0);
	fake_scylla_order(&rig->server, "down 3");
	assert_true(count_asked(rig, "node 2") >= 20); /* one was tried elsewhere before */
	fake_scylla_order(&rig->server, "up 3");
	while (count_asked(rig, "node 2") > 0) /* until the session is back */
		;
	assert_true(count_asked(rig, "node 3") >= 20);
}

/* Reads until they go to this node. */
static void wait_for_node(struct rig *rig, const char *node)
{
	unsigned before = fake_scylla_count(&rig->server, node);

	while (get(rig, 1) == -2 || fake_scylla_count(&rig->server, node) == before)
		;
}

/* It is asked no more once a near node is back, but what it was asked it answers; and it is asked again
 * if that one goes meanwhile. */
static void who_is_left_may_still_answer(void **state)
{
	struct asynchronous calls[3];
	struct rig *rig = *state;
	sem_t ended;

	start_others(
		rig, "--nodes 3 --shards 2 --replicas 3 --dcs 2",
		&(struct cql_options){ .local_dc = "dc1", .dc_failover = true, .retries = -1 });
	fake_scylla_order(&rig->server, "down 1");
	fake_scylla_order(&rig->server, "down 3");
	wait_for_node(rig, "node 2");
	fake_scylla_order(&rig->server, "fault node=2 op=EXECUTE do=hold times=3");
	start_reads(rig, calls, ARRAY_LEN(calls), &ended);
	while (fake_scylla_count(&rig->server, "held") < ARRAY_LEN(calls))
		usleep(1000);
	fake_scylla_order(&rig->server, "up 3");
	wait_for_node(rig, "node 3");
	usleep(300000); /* longer than a tick: it is left */
	fake_scylla_order(&rig->server, "down 3");
	wait_for_node(rig, "node 2");
	fake_scylla_order(&rig->server, "release");
	for (unsigned i = 0; i < ARRAY_LEN(calls); i++)
		sem_wait(&ended);
	for (unsigned i = 0; i < ARRAY_LEN(calls); i++)
		assert_int_equal(calls[i].code, ERR_NONE);
	sem_destroy(&ended);
}

/* Also without a data centre that is near. */
static void all_data_centres_are_asked_alike_if_they_may(void **state)
{
	struct rig *rig = *state;

	start_others(rig, "--nodes 3 --shards 2 --replicas 3 --dcs 2",
		     &(struct cql_options){ .any_dc = true });
	wait_for_all(rig);
	for (unsigned i = 1; i <= NODES; i++) {
		char name[16];

		snprintf(name, sizeof(name), "node %u", i);
		assert_in_range(count_asked(rig, name), 1, 19);
	}
}

/* ---- racks: each node lies in one of its own ----------------------------------------------- */

static void the_own_rack_is_asked_first(void **state)
{
	const struct cql_options options = { .local_rack = "r2" };
	struct rig *rig = *state;

	start_others(rig, "--nodes 2 --shards 2 --replicas 2", &options);
	open_another(rig, &options); /* it knows the table's replicas from the start */
	wait_for_all(rig);
	tell_all(rig);
	assert_int_equal(count_asked(rig, "node 2"), 20);
	must(rig, cql_prepare(rig->db, "SELECT n FROM t.t", &rig->get, &rig->err));
	assert_int_equal(count_asked_anything(rig, "node 2"), 20);
	fake_scylla_order(&rig->server, "down 2");
	assert_true(count_asked(rig, "node 1") > 0);
	fake_scylla_order(&rig->server, "up 2");
	while (count_asked(rig, "node 2") < 20)
		;
}

static void a_rack_without_the_partition_is_not_asked(void **state)
{
	struct rig *rig = *state;

	open_another(rig, &(struct cql_options){ .local_rack = "r2" });
	wait_for_all(rig);
	assert_int_equal(misrouted(rig, 500), 0);
}

static void odd_nodes_are_passed_over(void **state)
{
	struct rig *rig = *state;

	start_others(rig, "--nodes 3 --shards 2 --replicas 2 --odd", &(struct cql_options){ 0 });
	wait_for_routes(rig);
	assert_int_equal(fake_scylla_count(&rig->server, "node 3"), 0);
}

#define CALLS 200

/* How many nodes calls for one partition go to; `last` is one of them. */
static unsigned count_nodes(struct rig *rig, unsigned *last)
{
	struct asynchronous calls[CALLS];
	unsigned nodes = 0, before[NODES];
	char name[16];
	sem_t ended;

	for (unsigned i = 0; i < NODES; i++) {
		snprintf(name, sizeof(name), "node %u", i + 1);
		before[i] = fake_scylla_count(&rig->server, name);
	}
	start_reads(rig, calls, CALLS, &ended);
	for (unsigned i = 0; i < CALLS; i++)
		sem_wait(&ended);
	sem_destroy(&ended);
	for (unsigned i = 0; i < NODES; i++) {
		snprintf(name, sizeof(name), "node %u", i + 1);
		if (fake_scylla_count(&rig->server, name) > before[i]) {
			nodes++;
			*last = i;
		}
	}
	return nodes;
}

static void who_sets_a_condition_asks_the_same_node_as_all_others(void **state)
{
	static const char *const racks[] = { NULL, "r1", "r2", "r3" };
	unsigned node, nodes[ARRAY_LEN(racks)];
	struct rig *rig = *state;

	wait_for_routes(rig);
	assert_int_equal(count_nodes(rig, &node), 2); /* its replicas */
	for (unsigned i = 0; i < ARRAY_LEN(racks); i++) {
		open_another(rig, &(struct cql_options){ .local_rack = racks[i] });
		wait_for_all(rig);
		must(rig,
		     cql_prepare(rig->db, "INSERT INTO t.t (id, n) VALUES (?, 1) IF NOT EXISTS",
				 &rig->get, &rig->err));
		assert_int_equal(count_nodes(rig, &nodes[i]), 1);
		assert_int_equal(nodes[i], nodes[0]);
	}
}

static void a_server_may_tell_that_a_statement_is_conditional(void **state)
{
	struct rig *rig = *state;
	unsigned node;

	wait_for_routes(rig);
	fake_scylla_order(&rig->server, "mark");
	must(rig, cql_prepare(rig->db, "SELECT id FROM t.t WHERE id = ?", &rig->get, &rig->err));
	assert_int_equal(count_nodes(rig, &node), 1);
}

/* It is a round of Paxos as well. */
static void a_serial_read_goes_the_way_of_conditions(void **state)
{
	static const enum cql_consistency serial[] = { CQL_SERIAL, CQL_LOCAL_SERIAL };
	struct rig *rig = *state;
	struct cql_counters before, after;
	unsigned node;

	for (unsigned i = 0; i < ARRAY_LEN(serial); i++) {
		open_another(rig,
			     &(struct cql_options){ .consistency = serial[i], .speculate_ms = 10 });
		wait_for_all(rig);
		cql_counters(rig->db, &before); /* a slow PREPARE is sent twice */
		assert_int_equal(count_nodes(rig, &node), 1);
		fake_scylla_order(&rig->server, "fault op=EXECUTE do=delay ms=100");
		assert_int_not_equal(get(rig, 1), -2);
		cql_counters(rig->db, &after);
		assert_int_equal(after.speculated, before.speculated);
	}
}

static void partitions_do_not_matter_if_any_node_will_do(void **state)
{
	struct rig *rig = *state;

	open_another(rig, &(struct cql_options){ .any_node = true });
	wait_for_all(rig);
	assert_in_range(misrouted(rig, 500), 100, 500);
}

/* Its values name no partition. */
static void a_range_of_tokens_is_asked_of_who_has_it(void **state)
{
	struct rig *rig = *state;
	struct cql_statement *range;

	wait_for_routes(rig);
	must(rig, cql_prepare(rig->db, "SELECT id FROM t.t WHERE token(id) > ? AND token(id) <= ?",
			      &range, &rig->err));
	for (int64_t i = -50; i < 50; i++) {
		const int64_t last = i * (INT64_MAX / 50) + 1;
		CLEANUP(buf_free) struct buf values = { 0 };
		struct cql_rows rows;

		cql_put_bigint(&values, last - 1);
		cql_put_bigint(&values, last);
		must(rig, cql_run(rig->db,
				  &(struct cql_call){ .statement = range,
						      .values = buf_slice(&values),
						      .n_values = 2,
						      .near = last },
				  rig->mem, &rows, &rig->err));
	}
	assert_int_equal(fake_scylla_count(&rig->server, "near ranges"), 100);
	assert_int_equal(fake_scylla_count(&rig->server, "far ranges"), 0);
}

#define TABLETS 12 /* of each table, in a cluster of three */

/* The session has a connection to each shard. */
static void use_a_table_in_tablets(struct rig *rig)
{
	must(rig,
	     cql_execute(rig->db,
			 "CREATE KEYSPACE tab WITH replication = {'class': "
			 "'NetworkTopologyStrategy', 'dc1': 2} AND tablets = {'enabled': true}",
			 &rig->err));
	must(rig,
	     cql_execute(rig->db, "CREATE TABLE tab.t (id int PRIMARY KEY, n bigint)", &rig->err));
	wait_for_routes(rig);
	must(rig,
	     cql_prepare(rig->db, "INSERT INTO tab.t (id, n) VALUES (?, ?)", &rig->put, &rig->err));
}

static void calls_follow_the_tablets(void **state)
{
	struct rig *rig = *state;

	use_a_table_in_tablets(rig);
	assert_in_range(misrouted(rig, 500), 1, TABLETS); /* each is told of once */
	assert_int_equal(misrouted(rig, 500), 0);
	fake_scylla_order(&rig->server, "tablets split");
	assert_int_equal(misrouted(rig, 500), 0); /* they are where they were */
	fake_scylla_order(&rig->server, "tablets move");
	assert_in_range(misrouted(rig, 500), 1, 2 * TABLETS);
	assert_int_equal(misrouted(rig, 500), 0);
	/* A table of the same name is another one. */
	must(rig, cql_execute(rig->db, "DROP TABLE tab.t", &rig->err));
	must(rig,
	     cql_execute(rig->db, "CREATE TABLE tab.t (id int PRIMARY KEY, n bigint)", &rig->err));
	misrouted(rig, 500);
	assert_int_equal(misrouted(rig, 500), 0);
}

static void tablets_can_be_left_to_the_servers(void **state)
{
	struct rig *rig = *state;

	cql_close(rig->db);
	must(rig, open_session(rig, &(struct cql_options){ .without = { .tablets = true } }));
	must(rig,
	     cql_prepare(rig->db, "INSERT INTO t.t (id, n) VALUES (?, ?)", &rig->put, &rig->err));
	use_a_table_in_tablets(rig);
	misrouted(rig, 500);
	assert_in_range(misrouted(rig, 500), 2 * TABLETS + 1, 500);
}

static void an_event_has_the_cluster_read_again(void **state)
{
	struct rig *rig = *state;
	unsigned before = fake_scylla_count(&rig->server, "query");

	sleep(2); /* what the tables of set_up() have caused is over */
	before = fake_scylla_count(&rig->server, "query");
	fake_scylla_order(&rig->server, "event 2 UP");
	while (fake_scylla_count(&rig->server, "query") < before + 3)
		usleep(10000);
}

static void a_node_is_found_although_no_event_tells_of_it(void **state)
{
	struct rig *rig = *state;
	unsigned before;

	fake_scylla_order(&rig->server, "leave 3");
	open_another(rig, &(struct cql_options){ .refresh_ms = 100 });
	before = fake_scylla_count(&rig->server, "node 3");
	fake_scylla_order(&rig->server, "join 3");
	while (fake_scylla_count(&rig->server, "node 3") == before)
		misrouted(rig, 10);
	wait_for_routes(rig);
}

/* Servers say so before they listen.  After some failures a node is left alone for many seconds. */
static void a_node_that_is_said_to_be_up_is_tried_soon(void **state)
{
	struct rig *rig = *state;
	unsigned tries, queries;

	wait_for_routes(rig);
	tries = fake_scylla_count(&rig->server, "connections");
	fake_scylla_order(&rig->server, "fault node=3 op=OPTIONS do=close times=0");
	fake_scylla_order(&rig->server, "down 3");
	fake_scylla_order(&rig->server, "up 3");
	while (fake_scylla_count(&rig->server, "connections") < tries + 6)
		usleep(10000);
	tries = fake_scylla_count(&rig->server, "connections");
	queries = fake_scylla_count(&rig->server, "query");
	fake_scylla_order(&rig->server, "event 3 UP");
	while (fake_scylla_count(&rig->server, "query") < queries + 3) /* a second later */
		usleep(10000);
	assert_true(fake_scylla_count(&rig->server, "connections") >= tries + 2);
	fake_scylla_order(&rig->server, "heal");
	wait_for_routes(rig);
}

/* All its connections went to the port that is shut when it is back. */
static void a_node_whose_shard_port_was_shut_meanwhile_is_found(void **state)
{
	struct rig *rig = *state;
	struct cql_counters now;

	wait_for_all(rig);
	fake_scylla_order(&rig->server, "shut");
	fake_scylla_order(&rig->server, "down 3");
	while (cql_counters(rig->db, &now), now.nodes_down == 0)
		usleep(10000);
	fake_scylla_order(&rig->server, "up 3");
	wait_for_all(rig);
}

/* Such as one that takes no more connections from one address, or wants another password. */
static void a_node_that_refuses_connections_is_asked_ever_more_rarely(void **state)
{
	struct rig *rig = *state;
	unsigned connections, first;

	wait_for_all(rig);
	first = fake_scylla_count(&rig->server, "connections");
	fake_scylla_order(&rig->server, "fault node=3 op=OPTIONS do=close times=0");
	fake_scylla_order(&rig->server, "fault node=3 op=EXECUTE do=close times=3");
	do { /* until there is a pause */
		connections = fake_scylla_count(&rig->server, "connections");
		misrouted(rig, 100);
		sleep(1);
	} while (fake_scylla_count(&rig->server, "connections") > connections &&
		 connections < first + 100);
	assert_in_range(connections - first, 3, 30);
	fake_scylla_order(&rig->server, "heal");
	wait_for_all(rig);
}

#define SHARDS    64
#define TAKEN     4 /* of them: three of four source ports that lead there */
#define FIRST_OUT 49152

static void take_source_ports(int taken[], unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		unsigned shard = 10 + i % TAKEN, port = FIRST_OUT + i / TAKEN * SHARDS + shard;
		const struct sockaddr_in any = { .sin_family = AF_INET,
						 .sin_port = htons((uint16_t)port) };

		taken[i] = socket(AF_INET, SOCK_STREAM, 0);
		assert_true(taken[i] >= 0);
		(void)bind(taken[i], (const struct sockaddr *)&any,
			   sizeof(any)); /* or others have it */
	}
}

static void a_source_port_that_is_taken_is_left_for_another(void **state)
{
	int taken[TAKEN * (UINT16_MAX + 1 - FIRST_OUT) / SHARDS * 3 / 4];
	struct rig *rig = *state;
	struct cql_counters now;

	take_source_ports(taken, ARRAY_LEN(taken));
	start_others(rig, "--nodes 2 --shards 64", &(struct cql_options){ 0 });
	do {
		usleep(10000);
		cql_counters(rig->db, &now);
	} while (now.connections < 2 * SHARDS + 1); /* one is for events */
	for (unsigned i = 0; i < ARRAY_LEN(taken); i++)
		close(taken[i]);
	/* All but the first one of each node, which had to tell how many shards there are. */
	assert_int_equal(fake_scylla_count(&rig->server, "by source port"), 2 * SHARDS - 1);
	assert_int_equal(now.disconnected, 0); /* nothing is wrong with the database */
}

static void nodes_that_come_back_in_another_order_are_found(void **state)
{
	struct rig *rig = *state;

	wait_for_routes(rig);
	fake_scylla_order(&rig->server, "swap 1 2");
	wait_for_routes(rig);
}

static void a_new_table_is_there_when_all_nodes_have_it(void **state)
{
	struct rig *rig = *state;

	fake_scylla_order(&rig->server, "behind 2 5");
	must(rig, cql_execute(rig->db, "CREATE TABLE t.u (id int PRIMARY KEY)", &rig->err));
	assert_int_equal(fake_scylla_count(&rig->server, "behind"), 5);
}

struct maker { /* of a table */
	struct rig *rig;
	bool ended, ok; /* the former is atomic */
};

static void *make_table(void *ctx)
{
	struct maker *m = ctx;

	m->ok = cql_execute(m->rig->db, "CREATE TABLE t.u (id int PRIMARY KEY)", &m->rig->err);
	__atomic_store_n(&m->ended, true, __ATOMIC_RELEASE);
	return NULL;
}

/* Makes a table, which must not end until the nodes have been asked some times, and then `order` was
 * given. */
static void make_table_that_waits(struct rig *rig, const char *order)
{
	unsigned asked = fake_scylla_count(&rig->server, "query");
	struct maker maker = { .rig = rig };
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, make_table, &maker), 0);
	while (fake_scylla_count(&rig->server, "query") < asked + 20 &&
	       !__atomic_load_n(&maker.ended, __ATOMIC_ACQUIRE))
		usleep(1000);
	assert_false(__atomic_load_n(&maker.ended, __ATOMIC_ACQUIRE));
	fake_scylla_order(&rig->server, order);
	pthread_join(thread, NULL);
	must(rig, maker.ok);
}

static void a_node_without_a_connection_yet_has_to_have_a_new_table_too(void **state)
{
	struct rig *rig = *state;

	fake_scylla_order(&rig->server, "fault node=3 op=OPTIONS do=drop times=0");
	open_another(rig, &(struct cql_options){ 0 });
	fake_scylla_order(&rig->server, "behind 3 1");
	make_table_that_waits(rig, "behind 3 0");
}

/* The others go on telling its old version, as they do of one that has died. */
static void a_node_that_answers_no_more_is_not_waited_for(void **state)
{
	struct rig *rig = *state;

	fake_scylla_order(&rig->server, "behind 3 1000000");
	make_table_that_waits(rig, "fault node=3 op=QUERY do=drop times=0");
}

static void that_no_node_answers_does_not_mean_that_all_have_a_table(void **state)
{
	struct rig *rig = *state;

	fake_scylla_order(&rig->server, "fault op=QUERY like=CREATE do=delay ms=1");
	fake_scylla_order(&rig->server,
			  "fault op=QUERY like=schema_version do=error code=4097 times=0");
	make_table_that_waits(rig, "heal");
}

/* Of the next table of its name no server would tell that they are wrong. */
static void the_tablets_of_a_table_that_is_dropped_are_forgotten(void **state)
{
	static const char *const anew[] = {
		"DROP TABLE tab.t",
		"DROP KEYSPACE tab",
		("CREATE KEYSPACE tab WITH replication = {'class': 'SimpleStrategy', "
		 "'replication_factor': 2}"),
		"CREATE TABLE tab.t (id int PRIMARY KEY, n bigint)",
	};
	struct rig *rig = *state;

	use_a_table_in_tablets(rig);
	misrouted(rig, 500);
	for (size_t i = 0; i < ARRAY_LEN(anew); i++)
		must(rig, cql_execute(rig->db, anew[i], &rig->err));
	for (unsigned looks = 0; misrouted(rig, 100) > 0; usleep(100000))
		assert_true(++looks < 300);
}

static void more_replicas_are_asked_when_a_keyspace_gets_them(void **state)
{
	struct rig *rig = *state;
	unsigned node;

	wait_for_routes(rig);
	assert_int_equal(count_nodes(rig, &node), 2);
	must(rig, cql_execute(rig->db,
			      "ALTER KEYSPACE t WITH replication = {'class': 'SimpleStrategy', "
			      "'replication_factor': 3}",
			      &rig->err));
	for (unsigned looks = 0; count_nodes(rig, &node) < 3; usleep(100000))
		assert_true(++looks < 300);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_CLUSTER(shards_are_found_without_their_port),
		WITH_CLUSTER(shards_that_cannot_be_reached_are_not_searched_for_without_end),
		WITH_CLUSTER(calls_do_not_go_where_events_come),
		WITH_CLUSTER(calls_go_where_events_come_while_no_other_connection_can_be_had),
		WITH_CLUSTER(nodes_with_addresses_of_ipv6_are_found),
		WITH_CLUSTER(other_data_centres_are_left_alone),
		WITH_CLUSTER(other_data_centres_help_out_if_they_may),
		WITH_CLUSTER(who_is_left_may_still_answer),
		WITH_CLUSTER(all_data_centres_are_asked_alike_if_they_may),
		WITH_CLUSTER(the_own_rack_is_asked_first),
		WITH_CLUSTER(a_rack_without_the_partition_is_not_asked),
		WITH_CLUSTER(odd_nodes_are_passed_over),
		WITH_CLUSTER(who_sets_a_condition_asks_the_same_node_as_all_others),
		WITH_CLUSTER(a_server_may_tell_that_a_statement_is_conditional),
		WITH_CLUSTER(a_serial_read_goes_the_way_of_conditions),
		WITH_CLUSTER(partitions_do_not_matter_if_any_node_will_do),
		WITH_CLUSTER(a_range_of_tokens_is_asked_of_who_has_it),
		WITH_CLUSTER(calls_follow_the_tablets),
		WITH_CLUSTER(the_tablets_of_a_table_that_is_dropped_are_forgotten),
		WITH_CLUSTER(more_replicas_are_asked_when_a_keyspace_gets_them),
		WITH_CLUSTER(tablets_can_be_left_to_the_servers),
		WITH_CLUSTER(an_event_has_the_cluster_read_again),
		WITH_CLUSTER(a_node_is_found_although_no_event_tells_of_it),
		WITH_CLUSTER(a_node_that_is_said_to_be_up_is_tried_soon),
		WITH_CLUSTER(a_node_whose_shard_port_was_shut_meanwhile_is_found),
		WITH_CLUSTER(a_node_that_refuses_connections_is_asked_ever_more_rarely),
		WITH_CLUSTER(a_source_port_that_is_taken_is_left_for_another),
		WITH_CLUSTER(nodes_that_come_back_in_another_order_are_found),
		WITH_CLUSTER(a_new_table_is_there_when_all_nodes_have_it),
		WITH_CLUSTER(a_node_without_a_connection_yet_has_to_have_a_new_table_too),
		WITH_CLUSTER(a_node_that_answers_no_more_is_not_waited_for),
		WITH_CLUSTER(that_no_node_answers_does_not_mean_that_all_have_a_table),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
