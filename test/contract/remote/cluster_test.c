/* Hubs and agents together.  Tests wait for outcomes and never judge how long they took. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "contract/remote/rig.h"
#include "remote/hub/orders.h"
#include "service/refusals.h"

#define PINS    40 /* of one client */
#define CLIENTS 3

static int stop_rig(void **state)
{
	rig_free(*state);
	return 0;
}

static struct rig *start_rig(void **state, struct rig_options options)
{
	return *state = rig_new(&options);
}

/* Two servers, and two workers that each know only one of them. */
static struct rig *start_pairs(void **state, size_t queue_max, uint32_t peers[2])
{
	struct rig *r = start_rig(state, (struct rig_options){ 2, 2, queue_max });

	for (unsigned i = 0; i < 2; i++)
		rig_start_worker(r, i, i, 1U << i);
	for (unsigned i = 0; i < 2; i++)
		peers[i] = rig_await_peer(r, i);
	return r;
}

/* ---- clients on threads of their own ---- */

struct client {
	struct rig_server *server;
	unsigned first; /* the number of its first CID */
	int copies;
	pthread_t thread;
	struct ulid ids[PINS];
};

static void *pin_all(void *arg)
{
	struct client *c = arg;

	for (unsigned i = 0; i < PINS; i++)
		c->ids[i] = rig_pin(c->server, c->first + i, c->copies);
	return NULL;
}

static void start_client(struct client *c, struct rig_server *server, unsigned number, int copies)
{
	*c = (struct client){ server, number * PINS, copies };
	assert_int_equal(pthread_create(&c->thread, NULL, pin_all, c), 0);
}

static void await_pinned(struct client *c, struct rig_server *server)
{
	assert_int_equal(pthread_join(c->thread, NULL), 0);
	for (unsigned i = 0; i < PINS; i++)
		RIG_AWAIT(rig_is_pinned(server, c->ids[i]));
}

/* Orders an inventory check and reads the fleet, over and over. */
struct operator_loop {
	struct hub *hub;
	uint32_t peer_no;
	pthread_t thread;
	atomic_bool stop;
	atomic_uint answered;
};

static void *operate(void *arg)
{
	struct operator_loop *o = arg;
	struct worker_node node;
	bool here;

	while (!o->stop) {
		o->answered += hub_order_verify(o->hub, o->peer_no, &(struct verify_order){ 0 });
		for (size_t i = 0; fleet_node_at(hub_fleet(o->hub), i, &node, &here); i++)
			continue;
		rig_pause(0, "", __FILE__, __LINE__);
	}
	return NULL;
}

static void start_operator(struct operator_loop *o, struct hub *hub, uint32_t peer_no)
{
	*o = (struct operator_loop){ hub, peer_no };
	assert_int_equal(pthread_create(&o->thread, NULL, operate, o), 0);
}

static void stop_operator(struct operator_loop *o)
{
	RIG_AWAIT(o->answered > 0);
	o->stop = true;
	assert_int_equal(pthread_join(o->thread, NULL), 0);
}

/* ---- one server ---- */

static void workers_join_pin_and_unpin(void **state)
{
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 1, .nodes = 3 });
	struct client clients[CLIENTS];
	unsigned peers = 0;

	for (unsigned i = 0; i < 3; i++)
		rig_start_worker(r, i, i, 1);
	for (unsigned i = 0; i < 3; i++)
		peers |= 1U << rig_await_peer(r, i);
	assert_int_equal(__builtin_popcount(peers), 3);
	for (unsigned i = 0; i < CLIENTS; i++)
		start_client(&clients[i], &r->servers[0], i, 3);
	for (unsigned i = 0; i < CLIENTS; i++)
		await_pinned(&clients[i], &r->servers[0]);
	for (unsigned node = 0; node < 3; node++)
		assert_int_equal(rig_pins_on(r, node), CLIENTS * PINS);
	assert_true(r->servers[0].assigned > 0);
	for (unsigned i = 0; i < PINS; i++)
		rig_unpin(&r->servers[0], clients[0].ids[i]);
	for (unsigned node = 0; node < 3; node++)
		RIG_AWAIT(rig_pins_on(r, node) == (CLIENTS - 1) * PINS);
}

static void a_worker_reconnects_to_a_restarted_server(void **state)
{
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 1, .nodes = 1 });
	struct ulid ids[3][PINS];
	uint32_t peer_no;

	rig_start_worker(r, 0, 0, 1);
	peer_no = rig_await_peer(r, 0);
	for (unsigned round = 0; round < ARRAY_LEN(ids); round++) {
		for (unsigned i = 0; i < PINS; i++)
			ids[round][i] = rig_pin(&r->servers[0], round * PINS + i, 1);
		RIG_AWAIT(rig_pins_on(r, 0) > round * PINS);
		rig_stop_server(r, 0);
		rig_start_server(r, 0);
	}
	assert_int_equal(rig_await_peer(r, 0), peer_no);
	for (unsigned round = 0; round < ARRAY_LEN(ids); round++)
		for (unsigned i = 0; i < PINS; i++)
			RIG_AWAIT(rig_is_pinned(&r->servers[0], ids[round][i]));
	assert_int_equal(rig_pins_on(r, 0), ARRAY_LEN(ids) * PINS);
}

static int64_t frozen_time(struct clock *clock UNUSED)
{
	return US_PER_S;
}

/* A server whose database is away fails a call in the same way as one that is stopped. */
static void a_call_during_a_pause_names_the_failure_that_caused_the_pause(void **state)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 1 });
	struct clock clock = { frozen_time, frozen_time };
	const char *url = arena_printf(mem, "%s", r->servers[0].url);
	const struct uplink_options options = { &url, 1, .clock = &clock, .rand = &r->rand };
	struct err first, second;
	struct uplink *uplink;

	rig_stop_server(r, 0);
	rig_check(uplink_new(&options, &uplink, &first), &first);
	assert_null(uplink_hello(uplink, mem, &first));
	assert_null(uplink_hello(uplink, mem, &second));
	uplink_free(uplink);
	assert_int_equal(second.code, ERR_UNAVAILABLE);
	assert_non_null(strstr(second.text, first.text));
}

/* Calls the first server with the workers' key, and returns the error. */
static struct err refused_call(struct rig *r, const char *method, const ProtobufCMessage *request,
			       const char *header)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(grpc_client_free) struct grpc_client *client = NULL;
	const struct grpc_client_options options = { .url = r->servers[0].url,
						     .token = r->key.text };
	const struct grpc_unary call = { .path = arena_printf(mem, "/pinfold.v1.Workers/%s",
							      method),
					 .request = request,
					 .output = PB_TYPE(nothing),
					 .timeout_us = US_PER_MIN,
					 .header = header ? WORKER_HEADER : NULL,
					 .header_value = header };
	struct err err;

	rig_check(grpc_client_new(&options, &client, &err), &err);
	assert_null(grpc_invoke(client, &call, mem, &err));
	return err;
}

/* On ERR_UNAVAILABLE a worker keeps its reports and waits. */
static void a_worker_of_another_protocol_is_told_to_wait_and_is_recorded(void **state)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 1 });
	const struct documents docs = { .store = r->servers[0].store, .clock = &r->clock };
	const char *id = store_id(docs.store);
	struct err err = refused_call(r, "Hello", PB_NEW(nothing, mem), NULL);
	struct refusals refusals;

	assert_int_equal(err.code, ERR_UNAVAILABLE);
	assert_non_null(strstr(err.text, refusal_text(0, PINFOLD_PROTOCOL, mem)));
	assert_non_null(strstr(err.text, "upgrade the worker"));
	rig_check(refusals_list(&docs, US_PER_H, mem, &refusals, &err), &err);
	assert_int_equal(refusals.n, 1);
	assert_int_equal(refusals.at[0].protocol, 0);

	err = refused_call(r, "Publish", PB_NEW(batch, mem), arena_printf(mem, "%s:1", id));
	assert_int_equal(err.code, ERR_UNAVAILABLE);
	err = refused_call(r, "Poll", PB_NEW(number, mem),
			   arena_printf(mem, "%d:%s:1", PINFOLD_PROTOCOL + 1, id));
	assert_int_equal(err.code, ERR_UNAVAILABLE);
	assert_non_null(strstr(err.text, "upgrade the server"));
}

static void a_call_about_a_peer_needs_a_claim(void **state)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 1, .nodes = 1 });
	const char *header = worker_header_text(store_id(r->servers[0].store), INT64_MAX, mem);
	PbUnpinChecks *checks = PB_NEW(unpin_checks, mem);
	PbNodeReport *report = PB_NEW(node_report, mem);

	rig_start_worker(r, 0, 0, 1);
	checks->peer = report->peer = rig_await_peer(r, 0);
	assert_int_equal(refused_call(r, "CheckUnpins", &checks->base, header).code, ERR_DENIED);
	assert_int_equal(refused_call(r, "Report", &report->base, header).code, ERR_DENIED);
}

static void a_standby_takes_over_from_a_worker_that_stops(void **state)
{
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 1, .nodes = 1 });
	struct fleet *fleet = hub_fleet(r->servers[0].hub);
	struct client client;
	uint64_t first = 0, holder;
	uint32_t peer_no;

	rig_start_worker(r, 0, 0, 1);
	peer_no = rig_await_peer(r, 0);
	RIG_AWAIT(first = fleet_route_of_peer(fleet, peer_no).worker);
	rig_start_worker(r, 1, 0, 1);
	RIG_AWAIT((holder = fleet_route_of_peer(fleet, peer_no).worker) && holder != first);
	start_client(&client, &r->servers[0], 0, 1);
	RIG_AWAIT(rig_pins_on(r, 0) > 0);
	rig_stop_worker(r, 1);
	await_pinned(&client, &r->servers[0]);
	RIG_AWAIT(fleet_route_of_peer(fleet, peer_no).worker == first);
	assert_int_equal(rig_pins_on(r, 0), PINS);
}

static void *stop_first_worker(void *rig)
{
	rig_stop_worker(rig, 0);
	return NULL;
}

/* The order may wait for an hour, and a CLOSE has no answer, so only the stop can end the wait. */
static void orders_fail_when_their_worker_stops(void **state)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 2, .nodes = 1 });
	pthread_t stopper;
	PbOrder order;

	rig_start_worker(r, 0, 0, 1);
	order = hub_order_for(r->servers[1].hub, ORDER_KIND(CLOSE), rig_await_peer(r, 0));
	order.wait_ms = US_PER_H / US_PER_MS;
	assert_int_equal(pthread_create(&stopper, NULL, stop_first_worker, r), 0);
	assert_null(hub_ask(r->servers[1].hub, &order, mem));
	assert_int_equal(pthread_join(stopper, NULL), 0);
	assert_null(hub_ask(r->servers[0].hub, &order, mem));
}

/* ---- two servers ---- */

static void pins_and_confirmations_cross_between_servers(void **state)
{
	struct client clients[2];
	uint32_t peers[2];
	struct rig *r = start_pairs(state, 0, peers);

	for (unsigned i = 0; i < 2; i++)
		start_client(&clients[i], &r->servers[i], i, 2);
	for (unsigned i = 0; i < 2; i++)
		await_pinned(&clients[i], &r->servers[!i]);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(rig_pins_on(r, i), 2 * PINS);
		RIG_AWAIT(r->servers[i].changed > 0);
	}
	/* Each removal needs the other worker to confirm its copy (R11), through both servers. */
	for (unsigned i = 0; i < PINS; i++)
		rig_set_copies(&r->servers[i % 2], clients[0].ids[i], 1);
	RIG_AWAIT(rig_pins_on(r, 0) + rig_pins_on(r, 1) == 3 * PINS);
}

static void full_outboxes_lose_no_pin(void **state)
{
	struct client clients[2];
	uint32_t peers[2];
	struct rig *r = start_pairs(state, 8, peers);

	for (unsigned i = 0; i < 2; i++)
		start_client(&clients[i], &r->servers[i], i, 2);
	for (unsigned i = 0; i < 2; i++)
		await_pinned(&clients[i], &r->servers[i]);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(rig_pins_on(r, i), 2 * PINS);
}

static void orders_reach_a_worker_from_either_server(void **state)
{
	struct operator_loop operators[4];
	struct worker_node node;
	uint32_t peers[2];
	struct rig *r = start_pairs(state, 0, peers);
	struct hub *far = r->servers[1].hub;

	for (unsigned i = 0; i < ARRAY_LEN(operators); i++)
		start_operator(&operators[i], r->servers[i / 2].hub, peers[i % 2]);
	for (unsigned i = 0; i < ARRAY_LEN(operators); i++)
		stop_operator(&operators[i]);
	RIG_AWAIT(fleet_node(hub_fleet(far), peers[0], &node) &&
		  node.verification.state == VERIFY_DONE);
	RIG_AWAIT(hub_order_gc(far, peers[0], false) == WORKER_GC_ORDERED);
	RIG_AWAIT(fleet_node(hub_fleet(far), peers[0], &node) && node.gc_at > 0);
	assert_int_equal(hub_order_gc(far, 99, false), WORKER_GC_NO_PEER);
	assert_false(hub_order_verify(far, 99, &(struct verify_order){ 0 }));
}

static void no_order_is_lost_while_each_poll_goes_to_another_server(void **state)
{
	struct rig *r = start_rig(state, (struct rig_options){ 3, 1 });
	struct client client;
	uint32_t peer_no;

	rig_start_worker(r, 0, 0, RIG_BALANCER);
	peer_no = rig_await_peer(r, 0);
	start_client(&client, &r->servers[0], 0, 1);
	for (unsigned i = 0; i < 60; i++)
		assert_true(hub_order_verify(r->servers[i % 3].hub, peer_no,
					     &(struct verify_order){ 0 }));
	await_pinned(&client, &r->servers[1]);
	r->publications_to_lose = 2; /* with the answer, or with a state before it */
	assert_true(hub_order_verify(r->servers[0].hub, peer_no, &(struct verify_order){ 0 }));
}

static bool accepts_key(struct rig *r, unsigned server, struct key_identity *who)
{
	struct err err;
	bool good;

	rig_check(keys_verify(r->servers[server].keys, slice_str(r->key.text), who, &good, &err),
		  &err);
	return good;
}

static void a_revoked_key_is_refused_by_the_other_server(void **state)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 2, .nodes = 1 });
	struct key_identity who;
	struct err err;
	uint64_t n;
	bool found;

	rig_start_worker(r, 0, 0, 2);
	rig_await_peer(r, 0);
	assert_true(accepts_key(r, 1, &who));
	assert_true(keys_revoke(r->servers[0].keys, SLICE_LIT(KEYS_ADMIN), slice_str(who.key_id),
				mem, &found, &err));
	RIG_AWAIT(!cluster_deny_changes(r->workers[0].cluster, &n, &err) && err.code == ERR_DENIED);
}

struct summary_loop {
	struct rig *rig;
	atomic_bool stop;
	atomic_uint answers, wrong;
};

static void *summarize(void *arg)
{
	const PbSummaryQuery query = PINFOLD__V1__SUMMARY_QUERY__INIT;
	struct summary_loop *loop = arg;

	while (!loop->stop) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const PbSummary *all[MEMBERS_MAX];
		bool complete;
		size_t n = mesh_summarize(hub_mesh(loop->rig->servers[0].hub), &query, mem, all,
					  &complete);

		loop->answers += (unsigned)n;
		loop->wrong += n > 1 || (n == 1 && all[0]->unplaced != loop->rig->servers[1].port);
		rig_pause(0, "", __FILE__, __LINE__);
	}
	return NULL;
}

static void summaries_survive_a_member_that_comes_and_goes(void **state)
{
	struct summary_loop loop = { start_rig(state, (struct rig_options){ .servers = 2 }) };
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, summarize, &loop), 0);
	for (unsigned round = 0; round < 5; round++) {
		unsigned before = loop.answers;

		RIG_AWAIT(loop.answers > before);
		rig_stop_server(loop.rig, 1);
		rig_start_server(loop.rig, 1);
	}
	loop.stop = true;
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(loop.wrong, 0);
}

static void workers_fail_over_while_servers_and_workers_stop_under_load(void **state)
{
	struct rig *r = start_rig(state, (struct rig_options){ .servers = 2, .nodes = 2 });
	uint32_t peers[2];

	for (unsigned i = 0; i < 2; i++)
		rig_start_worker(r, i, i, 3);
	for (unsigned i = 0; i < 2; i++)
		peers[i] = rig_await_peer(r, i);
	for (unsigned round = 0; round < 4; round++) {
		unsigned stays = round % 2, worker = round / 2;
		struct operator_loop orders;
		struct client client;

		start_operator(&orders, r->servers[stays].hub, peers[!worker]);
		start_client(&client, &r->servers[stays], round, 2);
		RIG_AWAIT(rig_pins_on(r, worker) > round * PINS);
		rig_stop_server(r, !stays);
		rig_stop_worker(r, worker);
		rig_start_worker(r, worker, worker, 3);
		await_pinned(&client, &r->servers[stays]);
		stop_operator(&orders);
		rig_start_server(r, !stays);
		for (unsigned node = 0; node < 2; node++)
			assert_int_equal(rig_pins_on(r, node), (round + 1) * PINS);
	}
}

/* An argument selects tests by a pattern. */
int main(int argc, char **argv)
{
#define TEST(name) cmocka_unit_test_teardown(name, stop_rig)
	const struct CMUnitTest tests[] = {
		TEST(workers_join_pin_and_unpin),
		TEST(a_worker_reconnects_to_a_restarted_server),
		TEST(a_call_during_a_pause_names_the_failure_that_caused_the_pause),
		TEST(a_standby_takes_over_from_a_worker_that_stops),
		TEST(a_worker_of_another_protocol_is_told_to_wait_and_is_recorded),
		TEST(a_call_about_a_peer_needs_a_claim),
		TEST(orders_fail_when_their_worker_stops),
		TEST(pins_and_confirmations_cross_between_servers),
		TEST(full_outboxes_lose_no_pin),
		TEST(orders_reach_a_worker_from_either_server),
		TEST(no_order_is_lost_while_each_poll_goes_to_another_server),
		TEST(a_revoked_key_is_refused_by_the_other_server),
		TEST(summaries_survive_a_member_that_comes_and_goes),
		TEST(workers_fail_over_while_servers_and_workers_stop_under_load),
	};

	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
