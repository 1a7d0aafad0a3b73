#include "remote/hub/fleet.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "remote/outbox.h"

#define PEER 5

/* The linker sends the fleet's tokens here. */
struct http_token {
	atomic_uint woken, released;
};

void __wrap_http_token_wake(struct http_token *token);
void __wrap_http_token_release(struct http_token *token);

void __wrap_http_token_wake(struct http_token *token)
{
	token->woken++;
}

void __wrap_http_token_release(struct http_token *token)
{
	token->released++;
}

struct fixture {
	struct clock clock;
	_Atomic int64_t now;
	struct fleet *fleet;
	struct arena *mem;
	struct outbox forwarded;
	unsigned forwarded_to;
	bool others_are_dead;
};

static void forward(void *fixture, unsigned member, const PbItem *item)
{
	struct fixture *f = fixture;

	f->forwarded_to = member;
	outbox_add(&f->forwarded, item);
}

static bool reaches(void *fixture, unsigned member UNUSED)
{
	return !((struct fixture *)fixture)->others_are_dead;
}

static int64_t read_clock(struct clock *clock)
{
	return CONTAINER_OF(clock, struct fixture, clock)->now;
}

static int set_up(void **state)
{
	struct fixture *f = *state = xcalloc(1, sizeof(*f));

	f->clock = (struct clock){ read_clock, read_clock };
	f->now = US_PER_H;
	f->fleet = fleet_new(&(struct fleet_options){ &f->clock, 100000, f, forward, reaches });
	f->forwarded.max = 100;
	f->mem = arena_new();
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *f = *state;

	fleet_free(f->fleet);
	outbox_free(&f->forwarded);
	arena_free(f->mem);
	xfree(f);
	return 0;
}

/* A worker's number is also its start time.  Its one node is PEER, and fetches the CID "c". */
static void set_state(struct fixture *f, uint64_t worker, uint64_t version,
		      enum worker_node_state node_state)
{
	PbWorkerState state = PINFOLD__V1__WORKER_STATE__INIT;
	PbNodeState node = PINFOLD__V1__NODE_STATE__INIT, *nodes = &node;
	PbFetch fetch = PINFOLD__V1__FETCH__INIT, *fetches = &fetch;

	node.peer = fetch.peer = PEER;
	node.state = node_state;
	fetch.cid = grpc_bytes(SLICE_LIT("c"));
	fetch.bytes = worker;
	state.worker = worker;
	state.started = (int64_t)worker;
	state.version = version;
	state.nodes = &nodes;
	state.fetches = &fetches;
	state.n_nodes = state.n_fetches = 1;
	fleet_set_state(f->fleet, &state);
}

static uint64_t holder(struct fixture *f)
{
	return fleet_route_of_peer(f->fleet, PEER).worker;
}

static void send_order(struct fixture *f, uint64_t worker, uint64_t id)
{
	PbOrder order = PINFOLD__V1__ORDER__INIT;

	order.id = id;
	fleet_send(f->fleet, worker, ITEM(ORDER, order, &order));
}

static bool must_resync(struct fixture *f, uint64_t worker)
{
	const PbBatch *batch = fleet_take(f->fleet, worker, f->mem);

	return batch && batch->lost;
}

static bool attach(struct fixture *f, uint64_t worker, uint64_t poll, unsigned member)
{
	return fleet_attach(f->fleet, &(PbAttachment){ .worker = worker, .poll = poll }, member);
}

static void attach_here(struct fixture *f, uint64_t worker)
{
	assert_true(attach(f, worker, 1, FLEET_HERE));
	assert_true(must_resync(f, worker));
}

static void the_newest_worker_whose_node_is_up_holds_the_peer(void **state)
{
	struct fixture *f = *state;
	struct kubo_progress progress;
	struct worker_node node;
	bool here;

	assert_int_equal(holder(f), 0);
	assert_false(fleet_node(f->fleet, PEER, &node));
	set_state(f, 1, 1, NODE_UP);
	set_state(f, 2, 1, NODE_DOWN);
	assert_int_equal(holder(f), 1);
	set_state(f, 2, 2, NODE_UP);
	assert_int_equal(holder(f), 2);
	set_state(f, 2, 1, NODE_DOWN); /* an older state that was delayed */
	assert_int_equal(holder(f), 2);

	assert_true(fleet_node_at(f->fleet, 0, &node, &here));
	assert_int_equal(node.peer_no, PEER);
	assert_false(here);
	assert_false(fleet_node_at(f->fleet, 1, &node, &here));
	assert_true(fleet_progress(f->fleet, PEER, SLICE_LIT("c"), &progress));
	assert_int_equal(progress.bytes, 2);
	assert_false(fleet_progress(f->fleet, PEER, SLICE_LIT("d"), &progress));
}

static void a_standby_may_not_serve(void **state)
{
	struct fixture *f = *state;

	assert_true(fleet_may_serve(f->fleet, 1, 1, PEER));
	set_state(f, 2, 1, NODE_UP);
	assert_true(fleet_may_serve(f->fleet, 2, 2, PEER));
	assert_false(fleet_may_serve(f->fleet, 1, 1, PEER));
	assert_true(fleet_may_serve(f->fleet, 3, 3, PEER)); /* newer, and has sent no state yet */
	set_state(f, 3, 1, NODE_DOWN);
	assert_false(fleet_may_serve(f->fleet, 3, 3, PEER));
	set_state(f, 2, 2, NODE_DOWN);
	assert_true(fleet_may_serve(f->fleet, 1, 1, PEER));
}

static void a_silent_holder_is_replaced_and_its_successor_resynchronises(void **state)
{
	struct fixture *f = *state;
	struct http_token poll = { 0 };

	set_state(f, 1, 1, NODE_UP);
	set_state(f, 2, 1, NODE_UP);
	attach_here(f, 1);
	fleet_wait(f->fleet, 2, &poll);
	f->now += FLEET_EXPIRY_US;
	set_state(f, 1, 2, NODE_UP);
	fleet_tick(f->fleet);
	assert_int_equal(holder(f), 2);
	assert_true(must_resync(f, 1)); /* the repetition after attaching */
	f->now++;
	fleet_tick(f->fleet);
	assert_int_equal(holder(f), 1);
	assert_true(must_resync(f, 1));
	assert_int_equal(poll.woken, 1);
	assert_int_equal(fleet_route_of_worker(f->fleet, 2).member, FLEET_NOWHERE);
}

static void a_resync_is_repeated_once(void **state)
{
	struct fixture *f = *state;

	attach_here(f, 1);
	fleet_tick(f->fleet);
	assert_false(must_resync(f, 1));
	for (int i = 0; i < 2; i++) {
		f->now += 4 * US_PER_S;
		fleet_tick(f->fleet);
		assert_int_equal(must_resync(f, 1), i == 0);
	}
}

static void the_latest_poll_decides_where_a_worker_is(void **state)
{
	struct fixture *f = *state;

	attach_here(f, 1);
	assert_false(attach(f, 1, 2, FLEET_HERE));
	f->now += 2 * US_PER_S;
	assert_true(attach(f, 1, 3, FLEET_HERE));
	assert_false(attach(f, 1, 2, 7));
	assert_int_equal(fleet_route_of_worker(f->fleet, 1).member, FLEET_HERE);
	assert_true(fleet_is_polled(f->fleet));
	assert_true(attach(f, 1, 4, 7));
	assert_int_equal(fleet_route_of_worker(f->fleet, 1).member, 7);
	assert_false(fleet_is_polled(f->fleet));
}

static void items_follow_a_worker_to_the_server_of_its_next_poll(void **state)
{
	struct fixture *f = *state;
	const PbBatch *batch;

	attach_here(f, 1);
	send_order(f, 1, 1);
	assert_true(attach(f, 1, 2, 7));
	send_order(f, 1, 2);
	fleet_resync(f->fleet);
	assert_null(fleet_take(f->fleet, 1, f->mem));
	batch = outbox_take(&f->forwarded, f->mem);
	assert_int_equal(f->forwarded_to, 7);
	assert_int_equal(batch->n_items, 3);
	assert_int_equal(batch->items[0]->order->id, 1);
	assert_int_equal(batch->items[1]->order->id, 2);
	assert_int_equal(batch->items[2]->resync, 1);

	fleet_send(f->fleet, 1, batch->items[0]); /* back from a server that knows no later poll */
	assert_false(outbox_has_news(&f->forwarded));
	assert_true(attach(f, 1, 3, FLEET_HERE));
	assert_false(must_resync(f, 1));
	fleet_send(f->fleet, 1, batch->items[2]);
	assert_true(must_resync(f, 1));
}

static void a_worker_resynchronises_if_its_items_may_not_follow(void **state)
{
	struct fixture *f = *state;

	attach_here(f, 1);
	assert_true(attach(f, 1, 4, 7));
	assert_true(attach(f, 1, 4, FLEET_HERE)); /* repeated by a load balancer */
	assert_true(must_resync(f, 1));
	assert_true(attach(f, 1, 5, 7));
	f->others_are_dead = true;
	assert_true(attach(f, 1, 6, FLEET_HERE));
	assert_true(must_resync(f, 1));
}

static void a_worker_that_polls_is_not_forgotten(void **state)
{
	struct fixture *f = *state;

	set_state(f, 1, 1, NODE_UP);
	for (uint64_t poll = 1; poll < 10; poll++) {
		f->now += POLL_WAIT_US;
		(void)attach(f, 1, poll, poll % 2 ? FLEET_HERE : 7);
		fleet_tick(f->fleet);
		assert_int_equal(holder(f), 1);
	}
}

static void a_displaced_holder_learns_that_it_stands_by(void **state)
{
	struct fixture *f = *state;
	PbBatch old = { 0 }, new = { 0 };

	set_state(f, 1, 1, NODE_UP);
	attach_here(f, 1);
	set_state(f, 2, 1, NODE_UP);
	assert_non_null(fleet_take(f->fleet, 1, f->mem));
	fleet_list_standby(f->fleet, 1, &old, f->mem);
	fleet_list_standby(f->fleet, 2, &new, f->mem);
	assert_int_equal(old.n_standby, 1);
	assert_int_equal(old.standby[0], PEER);
	assert_int_equal(new.n_standby, 0);
}

static void count_item(void *counts, const PbItem *item)
{
	((unsigned *)counts)[item->kind_case]++;
}

static void only_workers_that_poll_here_are_announced(void **state)
{
	unsigned counts[ITEM_KIND(KEYS_CHANGED) + 1] = { 0 };
	struct fixture *f = *state;

	attach_here(f, 1);
	attach_here(f, 2);
	set_state(f, 2, 1, NODE_UP);
	set_state(f, 3, 1, NODE_UP);
	assert_true(attach(f, 3, 1, 7));
	fleet_announce(f->fleet, count_item, counts);
	assert_int_equal(counts[ITEM_KIND(ATTACHMENT)], 2);
	assert_int_equal(counts[ITEM_KIND(STATE)], 1);
}

static void every_token_is_given_back_once(void **state)
{
	struct http_token idle = { 0 }, replaced = { 0 }, waiting = { 0 }, late = { 0 };
	struct fixture *f = *state;

	attach_here(f, 1);
	fleet_wait(f->fleet, 1, &idle);
	fleet_end_wait(f->fleet, 1, &idle);
	fleet_wait(f->fleet, 1, &replaced);
	fleet_wait(f->fleet, 1, &waiting);
	fleet_end_wait(f->fleet, 1, &replaced);
	assert_int_equal(waiting.woken + waiting.released, 0);
	send_order(f, 1, 1);
	send_order(f, 1, 2);
	fleet_end_wait(f->fleet, 1, &waiting);
	fleet_wait(f->fleet, 1, &late);
	assert_true(idle.woken == 0 && idle.released == 1);
	assert_true(replaced.woken == 1 && replaced.released == 0);
	assert_true(waiting.woken == 1 && waiting.released == 0);
	assert_true(late.woken == 1 && late.released == 0);
}

#define SENDERS 3
#define ORDERS  1000 /* of each */

struct sender {
	struct fixture *f;
	uint64_t number;
	pthread_t thread;
};

static void *send_orders(void *arg)
{
	const struct sender *s = arg;

	for (uint64_t i = 0; i < ORDERS; i++) {
		send_order(s->f, 1, s->number * ORDERS + i);
		set_state(s->f, 2 + s->number, i, i % 2 ? NODE_UP : NODE_DOWN);
		fleet_tick(s->f->fleet);
	}
	return NULL;
}

static void concurrent_senders_lose_and_reorder_nothing(void **state)
{
	struct sender senders[SENDERS];
	uint64_t next[SENDERS] = { 0 };
	struct fixture *f = *state;

	attach_here(f, 1);
	for (unsigned i = 0; i < SENDERS; i++) {
		senders[i] = (struct sender){ f, i };
		assert_int_equal(pthread_create(&senders[i].thread, NULL, send_orders, &senders[i]),
				 0);
	}
	for (unsigned taken = 0; taken < SENDERS * ORDERS; sched_yield()) {
		struct http_token poll = { 0 };
		const PbBatch *batch;

		fleet_wait(f->fleet, 1, &poll);
		fleet_end_wait(f->fleet, 1, &poll);
		assert_int_equal(poll.woken + poll.released, 1);
		batch = fleet_take(f->fleet, 1, f->mem);
		for (size_t i = 0; batch && i < batch->n_items; i++, taken++) {
			uint64_t id = batch->items[i]->order->id;

			assert_int_equal(id % ORDERS, next[id / ORDERS]++);
		}
	}
	for (unsigned i = 0; i < SENDERS; i++)
		assert_int_equal(pthread_join(senders[i].thread, NULL), 0);
	assert_int_equal(holder(f), 1 + SENDERS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(the_newest_worker_whose_node_is_up_holds_the_peer),
		TEST(a_standby_may_not_serve),
		TEST(a_silent_holder_is_replaced_and_its_successor_resynchronises),
		TEST(a_resync_is_repeated_once),
		TEST(the_latest_poll_decides_where_a_worker_is),
		TEST(items_follow_a_worker_to_the_server_of_its_next_poll),
		TEST(a_worker_resynchronises_if_its_items_may_not_follow),
		TEST(a_worker_that_polls_is_not_forgotten),
		TEST(a_displaced_holder_learns_that_it_stands_by),
		TEST(only_workers_that_poll_here_are_announced),
		TEST(every_token_is_given_back_once),
		TEST(concurrent_senders_lose_and_reorder_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
