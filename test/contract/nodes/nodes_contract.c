/* What nodes/nodes.h promises.  The argument chooses the back end. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "contract/nodes/scripted_kubo.h"
#include "contract/remote/rig.h"
#include "nodes/client.h"
#include "nodes/local.h"
#include "remote/agent/tunnels.h"
#include "remote/hub/orders.h"
#include "remote/hub/remote_nodes.h"

#define PATIENT_US (3 * US_PER_MIN)
#define STEP_US    (100 * US_PER_MS)
#define NO_PEER    99

struct fixture {
	struct scripted_kubo kubo;
	struct rig *rig;
	struct arena *mem;
	struct hub *hub;
	struct nodes *nodes;
	struct nodes *local; /* the same, or NULL for another back end */
	uint32_t peer;
	struct node_link *link;
};

/* `relayed` asks a server that the worker does not poll. */
static int start(void **state)
{
	const char *named = getenv("BACK_END"), *kind = named ? named : "local";
	struct fixture *f = xcalloc(1, sizeof(*f));
	unsigned server = strcmp(kind, "relayed") == 0;

	scripted_kubo_start(&f->kubo);
	f->rig = rig_new(&(struct rig_options){ .servers = server + 1 });
	memcpy(f->rig->nodes[0].url, f->kubo.url, sizeof(f->kubo.url));
	rig_start_worker(f->rig, 0, 0, 1);
	f->peer = rig_await_peer(f->rig, 0);
	f->mem = arena_new();
	f->hub = f->rig->servers[server].hub;
	f->nodes = hub_nodes(f->hub, f->mem);
	if (strcmp(kind, "local") == 0)
		f->nodes = f->local = nodes_local(f->rig->workers[0].worker, f->mem);
	f->link = nodes_link(f->nodes, f->peer, NODE_READ);
	*state = f;
	return f->link == NULL;
}

static int stop(void **state)
{
	struct fixture *f = *state;

	node_link_free(f->link);
	nodes_local_close(f->local);
	rig_free(f->rig);
	scripted_kubo_stop(&f->kubo);
	arena_free(f->mem);
	xfree(f);
	return 0;
}

static struct node_call *open_call(struct fixture *f, const char *command, int64_t idle_us)
{
	const char *type = strncmp(command, "add", 3) == 0 ? "application/octet-stream" : NULL;
	struct node_call *call;
	struct err err;

	rig_check(node_call_open(f->link, &(struct kubo_request){ command, type, idle_us }, &call,
				 &err),
		  &err);
	return call;
}

static struct slice pattern(struct fixture *f, size_t n)
{
	uint8_t *bytes = arena_alloc(f->mem, n);

	for (size_t i = 0; i < n; i++)
		bytes[i] = scripted_byte(i);
	return SLICE_OF(bytes, n);
}

/* Sends the body in parts of `part` bytes, and reads the whole reply. */
static bool run(struct node_call *call, struct slice body, size_t part, struct buf *reply,
		struct err *err)
{
	struct kubo_step step = { .wait_us = STEP_US, .reply = reply };

	while (!step.done) {
		size_t before = reply->len;

		if (step.body.len == 0 && !step.last) {
			step.body = SLICE_OF(body.ptr, body.len < part ? body.len : part);
			body = SLICE_OF(body.ptr + step.body.len, body.len - step.body.len);
			step.last = body.len == 0;
		}
		if (!node_call_step(call, &step, err))
			return false;
		assert_true(reply->len - before <= 3 * KUBO_PIECE_BYTES);
	}
	return true;
}

static bool download(struct fixture *f, const char *command, int64_t idle_us, struct buf *reply,
		     struct err *err)
{
	CLEANUP(node_call_free) struct node_call *call = open_call(f, command, idle_us);

	return run(call, SLICE_LIT(""), 1, reply, err);
}

static void a_binary_reply_arrives_whole(void **state)
{
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct err err;

	assert_true(download(*state, "dag/export?whole", PATIENT_US, &reply, &err));
	assert_true(slice_eq(buf_slice(&reply), pattern(*state, SCRIPTED_BYTES)));
}

static void a_body_is_sent_while_the_reply_is_read(void **state)
{
	static const size_t sizes[][2] = {
		{ 0, 1 }, { 1000, 1 }, { 12 << 20, 65000 }, { 3 << 20, 3 << 20 }
	};

	for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
		CLEANUP(node_call_free)
		struct node_call *call = open_call(*state, "add?echo", PATIENT_US);
		const struct slice body = pattern(*state, sizes[i][0]);
		CLEANUP(buf_free) struct buf reply = { 0 };
		struct err err;

		assert_true(run(call, body, sizes[i][1], &reply, &err));
		assert_true(slice_eq(buf_slice(&reply), body));
	}
}

static void add_bytes(void *sum, const json_t *object)
{
	*(json_int_t *)sum += json_integer_value(json_object_get(object, "Bytes"));
}

static void objects_are_passed_on_up_to_an_error(void **state)
{
	struct fixture *f = *state;
	CLEANUP(node_call_free) struct node_call *call = open_call(f, "add?count", PATIENT_US);
	json_int_t sum = 0;
	struct kubo_objects objects = { add_bytes, &sum };
	struct err err;

	assert_true(node_call_send(call, pattern(f, 1 << 20), false, &objects, &err));
	assert_true(node_call_send(call, SLICE_LIT("x"), true, &objects, &err));
	kubo_objects_free(&objects);
	assert_int_equal(sum, (1 << 20) + 1);

	sum = 0;
	assert_false(node_ask(f->link, "dag/stat?late-error", PATIENT_US, add_bytes, &sum, &err));
	assert_int_equal(sum, 3);
	assert_int_equal(err.code, ERR_INVALID);
	assert_string_equal(err.text, "Kubo: late");
}

static void a_failure_never_looks_like_an_end(void **state)
{
	static const struct {
		const char *command;
		int64_t idle_us;
		const char *text;
		enum err_code code;
		bool has_bytes;
	} cases[] = {
		{ "dag/export?trailer", PATIENT_US, "block was not found", ERR_INVALID, true },
		{ "dag/export?cut", PATIENT_US, "Kubo: ", ERR_UNAVAILABLE, true },
		{ "dag/export?proxy", PATIENT_US, "502", ERR_UNAVAILABLE, false },
		{ "dag/export?silent", STEP_US * 3, "in time", ERR_UNAVAILABLE, false },
		{ "resolve?arg=x", PATIENT_US, "refused by the script", ERR_INVALID, false },
		{ "add?refuse", PATIENT_US, "refused by the script", ERR_INVALID, false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		CLEANUP(buf_free) struct buf reply = { 0 };
		struct err err;

		print_message("%s\n", cases[i].command);
		assert_false(download(*state, cases[i].command, cases[i].idle_us, &reply, &err));
		assert_int_equal(err.code, cases[i].code);
		assert_non_null(strstr(err.text, cases[i].text));
		assert_int_equal(reply.len > 0, cases[i].has_bytes);
		assert_true(slice_eq(buf_slice(&reply), pattern(*state, reply.len)));
	}
}

static void a_reader_that_pauses_stops_the_node_and_can_abort(void **state)
{
	struct fixture *f = *state;
	struct node_call *call = open_call(f, "dag/export?endless", PATIENT_US);
	CLEANUP(buf_free) struct buf reply = { 0 };
	struct kubo_step step = { .last = true, .wait_us = STEP_US, .reply = &reply };
	size_t start = f->kubo.exported, seen;
	struct err err;

	while (reply.len == 0)
		assert_true(node_call_step(call, &step, &err));
	do {
		seen = f->kubo.exported;
		assert_true(seen - start < (size_t)64 << 20); /* more than all socket buffers */
		usleep(3 * STEP_US);
	} while (f->kubo.exported != seen);
	node_call_free(call);
	RIG_AWAIT(f->kubo.streams == 0);
}

static void an_aborted_upload_is_cut_at_the_node(void **state)
{
	struct fixture *f = *state;
	struct node_call *call = open_call(f, "add?count", PATIENT_US);
	struct kubo_objects objects = { 0 };
	struct err err;

	RIG_AWAIT(f->kubo.streams == 0);
	assert_true(node_call_send(call, pattern(f, 2 << 20), false, &objects, &err));
	RIG_AWAIT(f->kubo.streams == 1);
	node_call_free(call);
	RIG_AWAIT(f->kubo.streams == 0);
}

struct canceller {
	struct fixture *f;
	struct node_link *link;
	struct nodes *nodes; /* NULL: only the link is cancelled */
};

static void *cancel_once_the_node_is_called(void *arg)
{
	const struct canceller *c = arg;

	RIG_AWAIT(c->f->kubo.streams == 1);
	if (c->nodes)
		nodes_cancel_calls(c->nodes);
	else
		node_link_cancel(c->link);
	return NULL;
}

/* Cancelling all calls is permanent, so this uses its own view of the nodes. */
static void assert_cancel_ends_call(struct fixture *f, bool cancels_all, const char *text)
{
	struct nodes *nodes = f->local ? nodes_local(f->rig->workers[0].worker, f->mem)
				       : hub_nodes(f->hub, f->mem);
	CLEANUP(node_link_free) struct node_link *link = nodes_link(nodes, f->peer, NODE_READ);
	CLEANUP(node_call_free) struct node_call *call = NULL;
	CLEANUP(buf_free) struct buf reply = { 0 };
	const struct kubo_request request = { .command = "dag/export?silent",
					      .idle_us = PATIENT_US };
	struct kubo_step step = { .last = true, .wait_us = US_PER_S, .reply = &reply };
	struct canceller canceller = { .f = f, .link = link, .nodes = cancels_all ? nodes : NULL };
	pthread_t thread;
	struct err err;

	RIG_AWAIT(f->kubo.streams == 0);
	assert_true(node_call_open(link, &request, &call, &err));
	assert_int_equal(pthread_create(&thread, NULL, cancel_once_the_node_is_called, &canceller),
			 0);
	while (node_call_step(call, &step, &err))
		continue;
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(err.code, ERR_CANCELED);
	assert_string_equal(err.text, text);
}

static void a_call_that_is_cancelled_during_a_step_blames_nobody(void **state)
{
	assert_cancel_ends_call(*state, false, "the call was cancelled");
	assert_cancel_ends_call(*state, true, "the server is stopping");
}

static void commands_that_control_the_node_are_refused(void **state)
{
	static const char *const commands[] = { "pin/rm?arg=x", "repo/gc?", "config?arg=x",
						"shutdown",     "add",      "add/../shutdown?" };
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
		struct err err;

		assert_false(node_ask(f->link, commands[i], PATIENT_US, NULL, NULL, &err));
		assert_non_null(strstr(err.text, "may not run"));
	}
}

static bool is_in(struct fixture *f, enum node_gc gc)
{
	struct worker_node node;

	return nodes_get(f->nodes, f->peer, &node) && node.gc == gc;
}

static void a_held_node_is_not_collected(void **state)
{
	struct fixture *f = *state;
	struct node_link *held = nodes_link(f->nodes, f->peer, NODE_HOLD);

	assert_non_null(held);
	assert_true(slice_starts_with(slice_str(node_link_pin_name(held)), "pinfold/"));
	assert_int_equal(nodes_collect(f->nodes, f->peer, false), WORKER_GC_ORDERED);
	RIG_AWAIT(!is_in(f, GC_NONE));
	assert_null(nodes_link(f->nodes, f->peer, NODE_HOLD));
	usleep(10 * STEP_US);
	assert_int_equal(f->kubo.collections, 0);
	node_link_free(held);
	RIG_AWAIT(f->kubo.collections == 1 && is_in(f, GC_NONE));
}

struct holder { /* a server that gives its orders directly, on a clock of its own */
	struct clock clock;
	_Atomic int64_t now_us;
	struct tunnels *tunnels;
	atomic_uint refusals;
};

static int64_t holder_now(struct clock *clock)
{
	return CONTAINER_OF(clock, struct holder, clock)->now_us;
}

static void count_refusal(void *holder, PbAnswer *answer)
{
	((struct holder *)holder)->refusals +=
		strstr(answer->error, "cannot make this call") != NULL;
}

static void order_after(struct holder *h, int64_t us, PbOrder order)
{
	h->now_us += us;
	tunnels_order(h->tunnels, &order);
	tunnels_tick(h->tunnels);
}

static void a_hold_ends_with_its_holder_whatever_others_do(void **state)
{
	struct fixture *f = *state;
	struct holder h = { .clock.mono_us = holder_now, .now_us = 1 };
	const unsigned collections = f->kubo.collections;
	PbOrder lend = PINFOLD__V1__ORDER__INIT, renew, call;

	h.tunnels = tunnels_new(f->rig->workers[0].worker, &h.clock, count_refusal, &h);
	lend.peer = f->peer;
	lend.idle_us = 30 * US_PER_S;
	renew = call = lend;
	lend.kind = ORDER_KIND(LEND);
	lend.handle = renew.loan = call.loan = 1;
	renew.kind = ORDER_KIND(RENEW);
	call.kind = ORDER_KIND(CALL);
	call.handle = 2;
	call.command = grpc_cstr("add?count");
	call.content_type = grpc_cstr("application/octet-stream");
	order_after(&h, 0, lend);
	order_after(&h, 0, call); /* its body never ends */
	assert_int_equal(nodes_collect(f->nodes, f->peer, false), WORKER_GC_ORDERED);
	for (int i = 0; i < 5; i++)
		order_after(&h, 20 * US_PER_S, renew);
	usleep(5 * STEP_US);
	assert_int_equal(f->kubo.collections, collections);
	call.loan = 0;
	for (call.handle = 3; call.handle < 5; call.handle++)
		order_after(&h, 20 * US_PER_S, call);
	RIG_AWAIT(f->kubo.collections > collections && is_in(f, GC_NONE));
	assert_int_equal(h.refusals, 0);
	call.loan = 1; /* its holder is back, too late */
	order_after(&h, 0, call);
	assert_int_equal(h.refusals, 1);
	tunnels_free(h.tunnels);
}

static void the_worker_answers_the_news_of_a_delivery(void **state)
{
	struct fixture *f = *state;
	struct delivery_news news = { .cid = { .len = 36, .bytes = "\x01\x55\x12\x20" },
				      .asks = true };
	uint64_t granted = 1;
	struct err err;

	rig_check(node_link_deliver(f->link, &news, &granted, &err), &err);
	assert_int_equal(granted, 0); /* nobody wants it */
}

static void state_and_orders_are_by_peer(void **state)
{
	struct fixture *f = *state;
	struct kubo_progress progress;
	struct worker_node node;

	assert_true(nodes_at(f->nodes, 0, &node));
	assert_int_equal(node.peer_no, f->peer);
	assert_false(nodes_at(f->nodes, 1, &node));
	assert_true(nodes_verify(f->nodes, f->peer, &(struct verify_order){ 0 }));
	RIG_AWAIT(nodes_get(f->nodes, f->peer, &node) && node.verification.state == VERIFY_DONE);
	assert_false(nodes_progress(f->nodes, f->peer, SLICE_LIT("none"), &progress));

	assert_false(nodes_get(f->nodes, NO_PEER, &node));
	assert_false(nodes_verify(f->nodes, NO_PEER, &(struct verify_order){ 0 }));
	assert_int_equal(nodes_collect(f->nodes, NO_PEER, false), WORKER_GC_NO_PEER);
	assert_null(nodes_link(f->nodes, NO_PEER, NODE_READ));
	assert_null(nodes_link(f->nodes, NO_PEER, NODE_HOLD));
}

static struct kubo_done await(struct fixture *f, struct kubo *kubo)
{
	struct kubo_done done;

	while (!kubo_next(kubo, clock_mono_us(&f->rig->clock) + STEP_US, &done))
		continue;
	return done;
}

static void the_client_gives_results_in_order(void **state)
{
	static const struct kubo_op ops[] = {
		{ KUBO_PIN_LIST, .type = KUBO_RECURSIVE },
		{ KUBO_PIN_LS, .cid = "held", .type = KUBO_RECURSIVE },
		{ KUBO_PIN_LS, .cid = "other", .type = KUBO_RECURSIVE },
		{ KUBO_BLOCK_STAT, .cid = "held" },
		{ KUBO_PIN_LIST, .type = KUBO_DIRECT },
	};
	struct fixture *f = *state;
	CLEANUP(kubo_free) struct kubo *kubo = nodes_client(f->nodes, f->peer, &f->rig->clock);
	struct kubo_done done;
	unsigned listed = 0;
	struct err err;
	uint64_t id;

	for (size_t i = 0; i < ARRAY_LEN(ops); i++)
		assert_true(kubo_start(kubo, &ops[i], &id, &err));
	kubo_cancel(kubo, id);
	do {
		done = await(f, kubo);
		assert_int_equal(done.outcome, KUBO_OK);
		assert_true(done.list.n <= KUBO_LIST_MAX);
		for (unsigned i = 0; i < done.list.n; i++)
			assert_int_equal(strtoul(done.list.pins[i].name, NULL, 10), listed++);
	} while (done.more);
	assert_int_equal(listed, SCRIPTED_PINS);
	assert_string_equal(await(f, kubo).pin.name, "mine");
	assert_int_equal(await(f, kubo).outcome, KUBO_NOT_PINNED);
	assert_int_equal(await(f, kubo).size_bytes, 7);
	assert_int_equal(await(f, kubo).outcome, KUBO_CANCELED);
	assert_false(kubo_start(kubo, &(struct kubo_op){ KUBO_PIN_RM, .cid = "held" }, &id, &err));
}

/* Sends an order without the server's own check of the command. */
static const PbAnswer *ask_directly(struct fixture *f, const char *command, uint64_t handle)
{
	struct hub *hub = f->rig->servers[0].hub;
	PbOrder order = hub_order_for(hub, ORDER_KIND(CALL), f->peer);
	const PbAnswer *answer;

	order.handle = handle;
	order.command = grpc_cstr(command);
	order.idle_us = PATIENT_US;
	order.last = true;
	order.wait_ms = 100;
	answer = hub_ask(hub, &order, f->mem);
	assert_non_null(answer);
	return answer;
}

static void a_worker_checks_the_command_itself(void **state)
{
	struct fixture *f = *state;
	unsigned before = f->kubo.collections;

	assert_non_null(strstr(ask_directly(f, "repo/gc?", 6)->error, "cannot make"));
	assert_int_equal(f->kubo.collections, before);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_binary_reply_arrives_whole),
		cmocka_unit_test(a_body_is_sent_while_the_reply_is_read),
		cmocka_unit_test(objects_are_passed_on_up_to_an_error),
		cmocka_unit_test(a_failure_never_looks_like_an_end),
		cmocka_unit_test(a_reader_that_pauses_stops_the_node_and_can_abort),
		cmocka_unit_test(an_aborted_upload_is_cut_at_the_node),
		cmocka_unit_test(a_call_that_is_cancelled_during_a_step_blames_nobody),
		cmocka_unit_test(commands_that_control_the_node_are_refused),
		cmocka_unit_test(a_held_node_is_not_collected),
		cmocka_unit_test(a_hold_ends_with_its_holder_whatever_others_do),
		cmocka_unit_test(the_worker_answers_the_news_of_a_delivery),
		cmocka_unit_test(state_and_orders_are_by_peer),
		cmocka_unit_test(the_client_gives_results_in_order),
		cmocka_unit_test(a_worker_checks_the_command_itself),
	};

	if (argc > 1)
		setenv("BACK_END", argv[1], 1);
	return cmocka_run_group_tests(tests, start, stop);
}
