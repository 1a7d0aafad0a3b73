#include "remote/agent/agent.h"

#include <pthread.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/wakeup.h"
#include "bus/bus_json.h"
#include "bus/local/bus_local.h"
#include "bus/nats/link.h"
#include "remote/agent/order_log.h"
#include "remote/agent/tunnels.h"
#include "remote/outbox.h"
#include "service/job_reports.h"

#define TICK_US     (100 * US_PER_MS)
#define CHANGED_US  (500 * US_PER_MS) /* between two states that differ only in their counts */
#define GOODBYE_US  US_PER_S
#define OVERLOAD_US (500 * US_PER_MS) /* until reports are offered to a full server again */

struct agent {
	struct agent_options options;
	struct nats_link *nats; /* NULL: none */
	struct tunnels *tunnels;
	struct wakeup receiver, sender;
	bool poll_failed; /* the receiver's */

	pthread_mutex_t lock; /* of the next group */
	struct outbox reports;
	struct outbox control; /* states and answers, which must not wait for room for reports */
	struct order_log orders;
	struct buf standby; /* the numbers of the peers that another worker holds */
	uint64_t version;
	struct buf sent_state; /* packed, without its version */
	uint64_t sent_nodes;   /* a hash of the peers and whether they are up */
	bool send_failed;
	int64_t state_at; /* mono; when it was queued */

	/* The sender's. */
	size_t batch_bytes;
	bool overloaded; /* the server had no room for the last reports */
	int64_t tick_at, enlarge_at, reports_at;
};

static int64_t now_us(const struct agent *a)
{
	return clock_mono_us(a->options.clock);
}

static void queue_item(struct agent *a, const PbItem *item)
{
	pthread_mutex_lock(&a->lock);
	outbox_add(&a->control, item);
	pthread_mutex_unlock(&a->lock);
	wakeup_knock(&a->sender);
}

static void queue_message(void *agent, const struct bus_msg *msg)
{
	struct agent *a = agent;

	pthread_mutex_lock(&a->lock);
	outbox_add_message(&a->reports, msg);
	pthread_mutex_unlock(&a->lock);
	wakeup_knock(&a->sender);
}

static void resync(struct agent *a)
{
	struct worker_node node;

	for (unsigned i = 0; worker_node_at(a->options.worker, i, &node); i++)
		if (node.peer_no > 0)
			bus_local_lose(a->options.bus, BUS_PIN_ASSIGN, node.peer_no);
}

/* ---- the worker's state ---- */

static bool stands_by(const struct agent *a, uint32_t peer_no)
{
	for (size_t at = 0; at < a->standby.len; at += sizeof(peer_no))
		if (memcmp(a->standby.ptr + at, &peer_no, sizeof(peer_no)) == 0)
			return true;
	return false;
}

static PbWorkerState *read_state(struct agent *a, uint64_t *nodes_hash, struct arena *mem)
{
	PbWorkerState *state = PB_NEW(worker_state, mem);
	const struct worker_fetch *fetches =
		worker_fetches(a->options.worker, mem, &state->n_fetches);
	struct job_failures failing = jobs_failing(worker_jobs(a->options.worker), mem);
	struct buf peers = { 0 };
	struct worker_node node;
	size_t cap = 0;

	for (unsigned i = 0; worker_node_at(a->options.worker, i, &node); i++) {
		state->nodes = arena_grow(mem, state->nodes, i, &cap, sizeof(PbNodeState *));
		state->nodes[state->n_nodes++] = pb_of_node(&node, mem);
		*nodes_hash = (*nodes_hash * 1000003 + node.peer_no) * 8 + node.state;
		*nodes_hash = *nodes_hash * 3 + node.is_faulty;
		if (node.peer_no > 0 && !stands_by(a, node.peer_no))
			buf_add(&peers, &node.peer_no, sizeof(node.peer_no));
	}
	nats_link_follow(a->nats, BUS_PIN_ASSIGN, (const uint32_t *)(const void *)peers.ptr,
			 peers.len / sizeof(uint32_t));
	buf_free(&peers);
	failing.process = a->options.process ? a->options.process : "worker";
	state->failing_jobs = grpc_text(job_report_text(&failing, mem), mem);
	state->name = grpc_text(slice_str(failing.process), mem);
	state->release = grpc_text(SLICE_LIT(PINFOLD_VERSION), mem);
	state->uses_nats = nats_link_is_up(a->nats);
	state->fetches = arena_new_array(mem, PbFetch *, state->n_fetches);
	for (size_t i = 0; i < state->n_fetches; i++) {
		PbFetch *fetch = state->fetches[i] = PB_NEW(fetch, mem);

		fetch->peer = fetches[i].peer_no;
		fetch->cid = grpc_bytes(cid_slice(&fetches[i].cid));
		fetch->blocks = fetches[i].progress.nodes;
		fetch->bytes = fetches[i].progress.bytes;
	}
	(void)pb_trim_state(state);
	return state;
}

/* Reads it under the lock, so that a later version never has an older state. */
static void queue_state(struct agent *a, bool at_once)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	uint64_t nodes = 0;
	PbWorkerState *state;
	struct slice packed;
	int64_t age;
	bool is_due;

	pthread_mutex_lock(&a->lock);
	state = read_state(a, &nodes, mem);
	packed = grpc_pack(&state->base, mem);
	age = now_us(a) - a->state_at;
	is_due = nodes != a->sent_nodes || age >= STATE_PERIOD_US ||
		 (age >= CHANGED_US && !slice_eq(packed, buf_slice(&a->sent_state)));
	if (at_once || (is_due && !a->send_failed)) { /* states do not pile up during an outage */
		a->sent_state.len = 0;
		buf_add_slice(&a->sent_state, packed);
		a->sent_nodes = nodes;
		a->state_at = now_us(a);
		state->version = ++a->version;
		outbox_add(&a->control, ITEM(STATE, state, state));
	}
	pthread_mutex_unlock(&a->lock);
}

static void queue_answer(void *agent, PbAnswer *answer)
{
	struct agent *a = agent;

	if (answer->error && *answer->error) /* a retry must find the node's fault in its state */
		queue_state(a, false);
	pthread_mutex_lock(&a->lock);
	order_log_answer(&a->orders, answer);
	pthread_mutex_unlock(&a->lock);
	queue_item(a, ITEM(ANSWER, answer, answer));
}

/* ---- receiving ---- */

static bool is_repeated(struct agent *a, const PbOrder *order)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbAnswer *answer;
	bool is_new;

	pthread_mutex_lock(&a->lock);
	is_new = order_log_take(&a->orders, order, now_us(a), mem, &answer);
	pthread_mutex_unlock(&a->lock);
	if (answer)
		queue_item(a, ITEM(ANSWER, answer, answer));
	return !is_new;
}

/* The state goes first, so that the API shows the effect as soon as it has the answer. */
static void take_order(struct agent *a, const PbOrder *order)
{
	PbAnswer answer = PINFOLD__V1__ANSWER__INIT;

	if (is_repeated(a, order))
		return;
	if (order->kind == ORDER_KIND(COLLECT)) {
		answer.result = worker_order_gc(a->options.worker, order->peer, order->force);
	} else if (order->kind == ORDER_KIND(VERIFY)) {
		answer.result = worker_order_verify(
			a->options.worker, order->peer,
			&(struct verify_order){ order->deep, grpc_slice(order->cid),
						slice_str(order->owner) });
	} else {
		tunnels_order(a->tunnels, order);
		return;
	}
	answer.id = order->id;
	answer.origin = order->origin;
	queue_state(a, true);
	queue_answer(a, &answer);
}

static bool deliver(void *agent, const struct bus_msg *msg, struct err *err)
{
	struct agent *a = agent;

	if (!bus_topic_per_peer(msg->topic))
		return err_set(err, ERR_INVALID, "a worker cannot handle a bus message of type %s",
			       bus_topic_name(msg->topic));
	message_continue_trace(msg, a->options.tracer);
	bus_local_deliver(a->options.bus, msg, 1);
	return true;
}

bool agent_receive(void *agent, int64_t until_us, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct agent *a = agent;
	const PbBatch *batch;

	wakeup_wait(&a->receiver, until_us);
	*due_us = 0;
	batch = uplink_poll(a->options.uplink, mem, err);
	if (!batch) {
		a->poll_failed = true;
		return err->code == ERR_CANCELED;
	}
	if (a->poll_failed)
		log_info("connected to a server again");
	pthread_mutex_lock(&a->lock);
	a->standby.len = 0;
	if (batch->n_standby > 0)
		buf_add(&a->standby, batch->standby, batch->n_standby * sizeof(*batch->standby));
	pthread_mutex_unlock(&a->lock);
	if (batch->lost || a->poll_failed) {
		resync(a);
		queue_state(a, true); /* the server may be new */
		wakeup_knock(&a->sender);
	}
	a->poll_failed = false;
	for (size_t i = 0; i < batch->n_items; i++) {
		const PbItem *item = batch->items[i];
		struct bus_msg msg;

		if (item->kind_case == ITEM_KIND(ORDER))
			take_order(a, item->order);
		else if (item->kind_case == ITEM_KIND(MESSAGE) &&
			 !(bus_json_read(grpc_slice(item->message), mem, &msg, err) &&
			   deliver(a, &msg, err)))
			log_err(LOG_WARN, err, "ignoring a message from the server");
	}
	return true;
}

void agent_stop_receiving(void *agent)
{
	struct agent *a = agent;

	uplink_cancel_polls(a->options.uplink);
	wakeup_knock(&a->receiver);
}

/* ---- sending ---- */

static bool divert(void *agent, const struct bus_msg *msg)
{
	struct agent *a = agent;
	uint32_t bucket = cid_bucket(a->options.welcome->shard_key.data, msg->cid);
	char trace[TRACEPARENT_LEN + 1];
	const struct bus_msg traced = message_with_trace(msg, a->options.tracer, trace);

	if (!nats_link_send(a->nats, &traced, bucket_shard(bucket)))
		queue_message(a, &traced);
	return true;
}

static size_t status_room(void *agent)
{
	struct agent *a = agent;
	size_t room;

	pthread_mutex_lock(&a->lock);
	room = a->reports.n < a->reports.max ? a->reports.max - a->reports.n : 0;
	pthread_mutex_unlock(&a->lock);
	return room;
}

/* Sends a batch of `box`, and removes it unless it must be sent again. */
static bool publish(struct agent *a, struct outbox *box, const PbBatch *batch, int64_t timeout_us,
		    struct arena *mem, struct err *err)
{
	bool sent;

	if (batch->n_items == 0 && !batch->lost)
		return true;
	for (size_t i = 0; i < batch->n_items; i++)
		if (batch->items[i]->kind_case == ITEM_KIND(STATE))
			batch->items[i]->state->time = clock_wall_us(a->options.clock);
	sent = uplink_call(a->options.uplink, "Publish", &batch->base, PB_TYPE(nothing), timeout_us,
			   mem, err);
	if (!sent && grpc_was_too_large(err) && batch->n_items > 1) {
		a->batch_bytes = protobuf_c_message_get_packed_size(&batch->base) / 2;
		log_warn("%s. Sending at most %zu bytes at a time", err->text, a->batch_bytes);
		return true;
	}
	if (!sent && err->code != ERR_INVALID && err->code != ERR_DENIED)
		return false;
	pthread_mutex_lock(&a->lock);
	outbox_drop(box, batch);
	pthread_mutex_unlock(&a->lock);
	if (batch->lost)
		resync(a);
	return sent;
}

static bool publish_reports(struct agent *a, const PbBatch *batch, int64_t timeout_us,
			    struct arena *mem, struct err *err)
{
	const bool was_overloaded = a->overloaded;
	bool sent = publish(a, &a->reports, batch, timeout_us, mem, err);

	a->overloaded = !sent && err->code == ERR_EXHAUSTED;
	if (a->overloaded)
		a->reports_at = now_us(a) + OVERLOAD_US;
	if (a->overloaded && !was_overloaded)
		log_err(LOG_WARN, err, "holding back status reports");
	if (!sent && (err->code == ERR_INVALID || err->code == ERR_DENIED)) {
		log_err(LOG_WARN, err, "a status report was refused");
		return true;
	}
	return sent || a->overloaded;
}

/* Reports go first, so that a state shows no work as done whose reports are still here. */
static bool send_batches(struct agent *a, int64_t timeout_us, bool *more, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const PbBatch *reports = NULL, *control;
	bool ok;

	pthread_mutex_lock(&a->lock);
	if (now_us(a) >= a->reports_at)
		reports = outbox_peek(&a->reports, a->batch_bytes, mem);
	control = outbox_peek(&a->control, a->batch_bytes, mem);
	pthread_mutex_unlock(&a->lock);
	ok = (!reports || publish_reports(a, reports, timeout_us, mem, err)) &&
	     publish(a, &a->control, control, timeout_us, mem, err);
	pthread_mutex_lock(&a->lock);
	a->send_failed = !ok && a->control.n > 0;
	*more = outbox_has_news(&a->control) || (!a->overloaded && outbox_has_news(&a->reports));
	pthread_mutex_unlock(&a->lock);
	return ok;
}

bool agent_send(void *agent, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct agent *a = agent;
	bool more;

	wakeup_wait(&a->sender, until_us);
	if (now_us(a) >= a->tick_at) {
		a->tick_at = now_us(a) + TICK_US;
		tunnels_tick(a->tunnels);
		pthread_mutex_lock(&a->lock);
		order_log_expire(&a->orders, now_us(a));
		pthread_mutex_unlock(&a->lock);
		queue_state(a, false);
	}
	if (now_us(a) >= a->enlarge_at) {
		a->enlarge_at = now_us(a) + a->options.enlarge_us;
		a->batch_bytes = BATCH_BYTES; /* a proxy's limit may have been raised */
	}
	if (!send_batches(a, POLL_WAIT_US, &more, err))
		return false;
	*due_us = more ? 0 : a->tick_at;
	return true;
}

void agent_knock_sender(void *agent)
{
	wakeup_knock(&((struct agent *)agent)->sender);
}

/* ---- the agent ---- */

struct nats_link *agent_nats(struct agent *a)
{
	return a->nats;
}

static void lost_in_nats(void *agent, enum bus_topic topic, uint32_t peer_no)
{
	bus_local_lose(((struct agent *)agent)->options.bus, topic, peer_no);
}

static size_t room_for_nats(void *agent, enum bus_topic topic, uint32_t peer_no)
{
	return bus_room(((struct agent *)agent)->options.bus, topic, peer_no);
}

static void release(struct agent *a)
{
	nats_link_free(a->nats);
	outbox_free(&a->reports);
	outbox_free(&a->control);
	order_log_free(&a->orders);
	buf_free(&a->standby);
	buf_free(&a->sent_state);
	wakeup_deinit(&a->receiver);
	wakeup_deinit(&a->sender);
	pthread_mutex_destroy(&a->lock);
	xfree(a);
}

bool agent_new(const struct agent_options *options, struct agent **out, struct err *err)
{
	struct agent *a = xcalloc(1, sizeof(*a));
	const struct nats_link_options nats = { .target = options->nats,
						.store_id = options->welcome->store_id,
						.jobs = worker_jobs(options->worker),
						.ctx = a,
						.deliver = deliver,
						.undelivered = queue_message,
						.lost = lost_in_nats,
						.room = room_for_nats };

	a->options = *options;
	a->reports.max = options->queue_max;
	a->control.max = options->queue_max + TUNNELS_MAX;
	a->batch_bytes = BATCH_BYTES;
	wakeup_init(&a->receiver);
	wakeup_init(&a->sender);
	pthread_mutex_init(&a->lock, NULL);
	if (nats.target.n_urls > 0 && !nats_link_start(&nats, &a->nats, err)) {
		release(a);
		return false;
	}
	a->tunnels = tunnels_new(options->worker, options->clock, queue_answer, a);
	bus_local_route(options->bus, (struct bus_router){ a, divert, status_room });
	*out = a;
	return true;
}

void agent_free(struct agent *a)
{
	PbWorkerState gone = PINFOLD__V1__WORKER_STATE__INIT;
	struct err ignored;
	bool more = true;

	if (!a)
		return;
	nats_link_stop(a->nats);
	tunnels_free(a->tunnels);
	gone.version = ++a->version;
	queue_item(a, ITEM(STATE, state, &gone));
	while (more && send_batches(a, GOODBYE_US, &more, &ignored))
		continue;
	release(a);
}
