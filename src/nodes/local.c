#include "nodes/local.h"

#include <assert.h>
#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "kubo/classify.h"
#include "kubo/probes.h"
#include "model/cid.h"
#include "nodes/idle.h"
#include "nodes/nodes_ops.h"

#define BLAME_WAIT_US  (10 * US_PER_S)
#define BLAME_POLL_US  (2 * US_PER_MS)
#define SILENCE_US     (2 * US_PER_S) /* of a call, until the test of its command runs */
#define CLAIM_POLL_US  US_PER_MS
#define GRANT_WAIT_US  (15 * US_PER_S)
#define CANCEL_LOOK_US (100 * US_PER_MS)

struct local_nodes {
	struct nodes base;
	struct worker *worker;
	struct nodes *remote; /* may be NULL */
	struct idle_connections idle;
};

struct local_link {
	struct node_link base;
	struct worker *worker;
	uint32_t peer_no;
	struct worker_loan loan;    /* zeroed unless the node is held */
	struct worker_loan *upload; /* `loan`, or that of the link that it has joined */
	struct kubo_connection *connection;
	struct idle_connections *idle; /* where the connection goes afterwards; NULL: nowhere */
	const char *url;
};

struct local_call {
	struct node_call base;
	struct kubo_exchange *exchange;
	const struct local_link *link;
	struct kubo_objects progress; /* of pin/add; `each` is NULL for other calls */
	uint64_t bytes;
	int64_t silent_us;   /* for which its caller has waited in vain */
	enum self_test test; /* of its command; SELF_TESTS: none */
	struct cid root;     /* that it adds or looks for; empty for other calls */
	bool has_claim, seeks_dag_pin, adds_pin;
};

/* The worker learns the size here, because this code also runs in a remote worker. */
static void take_progress(void *ctx, const json_t *object)
{
	const char *pinned = json_string_value(json_array_get(json_object_get(object, "Pins"), 0));
	json_int_t bytes = json_integer_value(json_object_get(object, "Bytes"));
	struct local_call *call = ctx;
	struct err ignored;
	struct cid cid;

	if (bytes > 0)
		call->bytes = (uint64_t)bytes;
	if (!pinned || !cid_parse(slice_str(pinned), &cid, NULL, &ignored))
		return;
	worker_note_root(call->link->upload, &cid, true);
	worker_note_size(call->link->worker, call->link->peer_no, &cid, call->bytes);
}

/* An upload looks for the pin of its root first, and the answer must hold until it has pinned. */
static struct cid root_of(struct slice command)
{
	const struct slice name = slice_cut(&command, '=');
	struct cid cid;

	if (!slice_eq_str(name, "pin/add?arg") && !slice_eq_str(name, "pin/ls?arg"))
		return (struct cid){ 0 };
	return cid_parse(slice_cut(&command, '&'), &cid, NULL, &(struct err){ 0 })
		       ? cid
		       : (struct cid){ 0 };
}

static bool await_claim(struct local_call *call, int64_t wait_us)
{
	for (int64_t waited_us = 0; call->root.len > 0 && !call->has_claim;
	     waited_us += CLAIM_POLL_US) {
		if (waited_us > wait_us)
			return false;
		call->has_claim = worker_claim_root(call->link->upload, &call->root);
		if (!call->has_claim)
			usleep(CLAIM_POLL_US);
	}
	return true;
}

static struct node_call *open_call(struct node_link *base, const struct kubo_request *request)
{
	const struct local_link *link = CONTAINER_OF(base, struct local_link, base);
	struct local_call *call = xcalloc(1, sizeof(*call));

	call->root = root_of(slice_str(request->command));
	call->seeks_dag_pin = slice_ends_with(slice_str(request->command), "&type=recursive");
	call->exchange = kubo_exchange_open(link->connection, request);
	call->link = link;
	call->test = kubo_is_probe(request->command) ? SELF_TESTS : self_test_of(request->command);
	call->adds_pin = slice_starts_with(slice_str(request->command), "pin/add?");
	if (call->adds_pin)
		call->progress = (struct kubo_objects){ take_progress, call };
	return &call->base;
}

/* A node that does not finish its test in time is at fault too. */
static bool is_node_at_fault(const struct local_call *call)
{
	const struct local_link *link = call->link;
	uint64_t question = 0;

	for (int64_t waited_us = 0;
	     waited_us < BLAME_WAIT_US && !node_link_is_cancelled(&link->base);
	     waited_us += BLAME_POLL_US) {
		const enum node_blame blame =
			worker_blame(link->worker, link->peer_no, call->test, &question);

		if (blame != BLAME_PENDING)
			return blame == BLAME_NODE;
		usleep(BLAME_POLL_US);
	}
	return true;
}

static bool fail_as_faulty(const struct local_call *call, const char *remark, struct err *err)
{
	err_set(err, ERR_UNAVAILABLE, "the Kubo node has a fault and cannot run %s%s",
		self_test_name(call->test), remark);
	return err_because(err, ERR_CAUSE_NODE_FAULT);
}

/* The words of a node's own fault may name its files.  Operators find them in the attention list. */
static void assign_blame(const struct local_call *call, struct err *err)
{
	const enum kubo_outcome outcome = kubo_classify(500, exchange_error_text(err));

	if (outcome == KUBO_DISK_FULL)
		worker_note_disk_full(call->link->worker, call->link->peer_no);
	if (outcome == KUBO_CORRUPT && call->progress.each)
		worker_note_corrupt(call->link->upload);
	if (call->test == SELF_TESTS || !self_test_doubts(outcome, err->text))
		return;
	if (is_node_at_fault(call)) {
		fail_as_faulty(
			call, outcome == KUBO_DISK_FULL ? ", as its disk is or was full" : "", err);
	} else if (kubo_is_file_error(err->text)) { /* the test has used other files */
		log_warn("node %u cannot use one of its files: %s", call->link->peer_no, err->text);
		err_set(err, ERR_UNAVAILABLE, "the Kubo node cannot use one of its files");
	}
}

/* A call ends early only if the node also fails with Pinfold's own input. */
static bool bears_silence(struct local_call *call, int64_t waited_us, struct err *err)
{
	call->silent_us += waited_us;
	if (call->test == SELF_TESTS || call->silent_us < SILENCE_US)
		return true;
	return !worker_note_silence(call->link->worker, call->link->peer_no, call->test) ||
	       fail_as_faulty(call, "", err);
}

static bool step_call(struct node_call *base, struct kubo_step *step, struct err *err)
{
	struct local_call *call = CONTAINER_OF(base, struct local_call, base);
	const struct buf *reply = step->reply;
	const size_t before = reply->len, unsent = step->body.len;
	struct err ignored; /* the caller reads the same reply */
	struct clock clock;
	int64_t began_at;
	bool ok;

	if (!await_claim(call, step->wait_us))
		return true;
	clock_init_system(&clock);
	began_at = clock_mono_us(&clock);
	ok = kubo_exchange_step(call->exchange, step, err);
	if (ok && step->body.len < unsent &&
	    !worker_note_sent(call->link->upload, unsent - step->body.len)) {
		err_set(err, ERR_UNAVAILABLE,
			"the Kubo node has no room for the rest of the upload");
		return err_because(err, ERR_CAUSE_NODE_FAULT);
	}
	if (step->done || reply->len > before || step->body.len < unsent)
		call->silent_us = 0;
	else if (ok)
		ok = bears_silence(call, clock_mono_us(&clock) - began_at, err);
	if (ok && step->done && call->seeks_dag_pin &&
	    call->has_claim) /* it is pinned, so no pin/add follows */
		worker_release_root(call->link->upload, &call->root);
	if (!ok && err->code == ERR_INVALID)
		assign_blame(call, err);
	if (call->progress.each && reply->len > before &&
	    !kubo_objects_feed(&call->progress, SLICE_OF(reply->ptr + before, reply->len - before),
			       false, &ignored))
		call->progress.each = NULL;
	return ok;
}

static void close_call(struct node_call *base)
{
	struct local_call *call = CONTAINER_OF(base, struct local_call, base);

	kubo_exchange_free(call->exchange);
	if (call->adds_pin && call->has_claim)
		worker_release_root(call->link->upload, &call->root);
	kubo_objects_free(&call->progress);
	xfree(call);
}

static bool deliver(struct node_link *base, const struct delivery_news *news, uint64_t *granted)
{
	const struct local_link *link = CONTAINER_OF(base, struct local_link, base);
	struct wakeup answered;
	struct grant_question question = {
		.peer_no = link->peer_no, .loan = link->upload, .news = *news, .answered = &answered
	};
	struct clock clock;

	clock_init_system(&clock);
	wakeup_init(&answered);
	worker_ask_grant(link->worker, &question);
	for (int64_t waited_us = 0; waited_us < GRANT_WAIT_US; waited_us += CANCEL_LOOK_US) {
		if (question.is_answered || node_link_is_cancelled(base))
			break;
		wakeup_wait(&answered, clock_mono_us(&clock) + CANCEL_LOOK_US);
	}
	worker_withdraw(link->worker, &question);
	wakeup_deinit(&answered);
	*granted = question.granted;
	return question.is_answered;
}

static void free_link(struct node_link *base)
{
	struct local_link *link = CONTAINER_OF(base, struct local_link, base);

	if (link->idle && link->connection)
		idle_put(link->idle, link->url, link->connection);
	else
		kubo_connection_free(link->connection);
	worker_return(&link->loan);
	xfree(link);
}

static bool borrow(struct local_link *link, uint64_t upload_bytes)
{
	return worker_lend(link->worker, link->peer_no, &link->loan) &&
	       (upload_bytes == 0 || worker_charge_upload(&link->loan, upload_bytes));
}

static struct node_link *link_to(struct local_nodes *l, uint32_t peer_no, enum node_use use,
				 uint64_t upload_bytes)
{
	static const struct node_link_ops ops = { free_link, open_call, step_call, close_call,
						  deliver };
	struct local_link *link = xcalloc(1, sizeof(*link));
	struct worker *worker = l->worker;
	struct kubo_node node;
	struct err err;

	link->base.ops = &ops;
	link->worker = worker;
	link->peer_no = peer_no;
	link->upload = &link->loan;
	if (use == NODE_HOLD ? borrow(link, upload_bytes)
			     : worker_kubo_of(worker, peer_no, &node)) {
		if (use == NODE_HOLD) {
			node = link->loan.kubo;
			snprintf(link->base.pin_name, sizeof(link->base.pin_name), "%s",
				 link->loan.pin_name);
		}
		if (use != NODE_READ) {
			link->idle = &l->idle;
			link->url = node.url;
			link->connection = idle_take(&l->idle, node.url);
		}
		if (link->connection || kubo_connection_new(&node, &link->connection, &err)) {
			kubo_connection_set_route(link->connection, &node.route);
			if (link->idle)
				kubo_connection_share_gateway(link->connection,
							      idle_gateway_of(link->idle, node.url,
									      &node.route));
			return &link->base;
		}
		log_err(LOG_WARN, &err, "cannot use the address of a Kubo node");
	}
	free_link(&link->base);
	return NULL;
}

static struct local_nodes *downcast(struct nodes *nodes)
{
	return CONTAINER_OF(nodes, struct local_nodes, base);
}

/* A node that is down here may be up for a remote worker. */
static bool is_remote(const struct local_nodes *l, uint32_t peer_no)
{
	struct worker_node node;

	return l->remote && (!worker_node_of(l->worker, peer_no, &node) ||
			     (node.state != NODE_UP && nodes_get(l->remote, peer_no, &node)));
}

static bool get(struct nodes *nodes, uint32_t peer_no, struct worker_node *out)
{
	const struct local_nodes *l = downcast(nodes);

	return is_remote(l, peer_no) ? nodes_get(l->remote, peer_no, out)
				     : worker_node_of(l->worker, peer_no, out);
}

static bool at(struct nodes *nodes, unsigned i, struct worker_node *out)
{
	const struct local_nodes *l = downcast(nodes);
	unsigned n_local = worker_node_count(l->worker);

	return i < n_local ? worker_node_at(l->worker, i, out)
			   : nodes_at(l->remote, i - n_local, out);
}

static bool progress(struct nodes *nodes, uint32_t peer_no, struct slice cid,
		     struct kubo_progress *out)
{
	const struct local_nodes *l = downcast(nodes);

	return is_remote(l, peer_no) ? nodes_progress(l->remote, peer_no, cid, out)
				     : worker_progress(l->worker, peer_no, cid, out);
}

static enum worker_gc collect(struct nodes *nodes, uint32_t peer_no, bool force)
{
	const struct local_nodes *l = downcast(nodes);

	return is_remote(l, peer_no) ? nodes_collect(l->remote, peer_no, force)
				     : worker_order_gc(l->worker, peer_no, force);
}

static bool verify(struct nodes *nodes, uint32_t peer_no, const struct verify_order *order)
{
	const struct local_nodes *l = downcast(nodes);

	return is_remote(l, peer_no) ? nodes_verify(l->remote, peer_no, order)
				     : worker_order_verify(l->worker, peer_no, order);
}

static struct node_link *open_link(struct nodes *nodes, uint32_t peer_no, enum node_use use,
				   uint64_t upload_bytes)
{
	struct local_nodes *l = downcast(nodes);

	return is_remote(l, peer_no) ? nodes_open_link(l->remote, peer_no, use, upload_bytes)
				     : link_to(l, peer_no, use, upload_bytes);
}

struct nodes *nodes_local_and(struct worker *worker, struct nodes *remote, struct arena *mem)
{
	static const struct nodes_ops ops = { get, at, progress, collect, verify, open_link };
	struct local_nodes *l = arena_new_of(mem, struct local_nodes);

	*l = (struct local_nodes){ { &ops }, worker, remote, IDLE_CONNECTIONS_INIT };
	return &l->base;
}

void nodes_local_join_loan(struct node_link *link, struct node_link *held)
{
	assert(link->ops == held->ops && link->n_calls == 0);
	CONTAINER_OF(link, struct local_link, base)->upload =
		&CONTAINER_OF(held, struct local_link, base)->loan;
}

void nodes_local_close(struct nodes *nodes)
{
	if (nodes)
		idle_close_all(&downcast(nodes)->idle);
}

struct nodes *nodes_local(struct worker *worker, struct arena *mem)
{
	return nodes_local_and(worker, NULL, mem);
}
