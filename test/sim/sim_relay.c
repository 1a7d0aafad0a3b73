/*
 * sim_relay.c -- the relay of each core, with a gateway and an off-site copy that are slow, pause and fail.
 *
 * Two CIDs can be had only through it, unless a node has a pin of them.  The fake Kubos have no real blocks, so the
 * linker replaces the functions that read and write those.  Grants and their answers get lost like other calls.
 */
#include "base/alloc.h"
#include "content/block_stream.h"
#include "nodes/nodes_ops.h"
#include "records/offsite_record.h"
#include "role/relay/gateway_fetch.h"
#include "role/relay/search.h"
#include "sim.h"

#define FETCH_US (3 * US_PER_S) /* from another node */

static const unsigned relayed[] = { 8, SIM_CIDS - 2 };

struct sim_relay {
	struct nodes nodes;
	struct process *process;
	struct relay_options options;
	struct copy_relay *relay;
	struct relay_search *search;
	atomic_bool stopping;
};

struct sim_link {
	struct node_link base;
	struct process *server, *worker;
	unsigned instance; /* of the worker's process */
	uint32_t peer_no;
	unsigned node;
	struct worker_loan loan;
};

/* ---- the nodes ---- */

static struct process *worker_of(struct sim *sim, uint32_t peer_no, struct worker_node *out)
{
	for (struct process *p = sim->processes; p < sim->processes + SIM_PROCESSES; p++)
		if (p->worker && worker_node_of(p->worker, peer_no, out) && out->state == NODE_UP)
			return p;
	return NULL;
}

static bool get_node(struct nodes *nodes, uint32_t peer_no, struct worker_node *out)
{
	return worker_of(CONTAINER_OF(nodes, struct sim_relay, nodes)->process->sim, peer_no,
			 out) != NULL;
}

static struct sim_link *link_of(struct node_link *link)
{
	return CONTAINER_OF(link, struct sim_link, base);
}

static bool is_connected(const struct sim_link *link)
{
	return link->worker->worker && link->worker->instance == link->instance;
}

static bool pause_for(const struct sim_link *link, int64_t us)
{
	struct sim *sim = link->server->sim;
	struct role_fiber *rf = sim->running;

	for (const int64_t until = sim->now + us; sim->now < until;)
		if (!sim_wait(rf, until))
			return false;
	return !link->server->killed;
}

static void free_link(struct node_link *base)
{
	struct sim_link *link = link_of(base);

	if (is_connected(link))
		worker_return(&link->loan);
	xfree(link);
}

static bool deliver(struct node_link *base, const struct delivery_news *news, uint64_t *granted)
{
	struct sim_link *link = link_of(base);
	struct sim *sim = link->server->sim;
	struct grant_question question = { .peer_no = link->peer_no,
					   .loan = &link->loan,
					   .news = *news };

	if (!is_connected(link) || sim_chance(sim, sim->fault.call / 10))
		return false;
	worker_ask_grant(link->worker->worker, &question);
	sim_knock(link->worker, "worker");
	while (!question.is_answered && is_connected(link) && pause_for(link, US_PER_MS))
		continue;
	if (is_connected(link))
		worker_withdraw(link->worker->worker, &question);
	*granted = question.granted;
	return question.is_answered && !sim_chance(sim, sim->fault.call / 10);
}

static struct node_link *open_link(struct nodes *nodes, uint32_t peer_no, enum node_use use,
				   uint64_t upload_bytes UNUSED)
{
	static const struct node_link_ops ops = { .free = free_link, .deliver = deliver };
	struct process *server = CONTAINER_OF(nodes, struct sim_relay, nodes)->process;
	struct worker_node node;
	struct process *worker = worker_of(server->sim, peer_no, &node);
	struct sim_link *link;

	if (!worker)
		return NULL;
	link = xmalloc(sizeof(*link));
	*link = (struct sim_link){ .base.ops = &ops,
				   .server = server,
				   .worker = worker,
				   .instance = worker->instance,
				   .peer_no = peer_no,
				   .node = sim_node_of_peer(slice_str(node.peer_id)) };
	if (use != NODE_HOLD || worker_lend(worker->worker, peer_no, &link->loan))
		return &link->base;
	xfree(link);
	return NULL;
}

/* ---- the blocks ---- */

static const char *text_of(const struct sim_link *link, const struct cid *cid)
{
	return link->server->sim->texts[sim_cid_of(link->server->sim, cid_slice(cid))];
}

/* One block after the other, from the first that the node lacks. */
static bool send_blocks(struct intake *in, const struct cid *cid, struct err *err)
{
	const struct sim_link *link = link_of(in->import.link);
	struct sim *sim = link->server->sim;
	const int64_t gap_us =
		(int64_t)rand_below(&sim->rand.base, sim->quiet ? 2 : 100) * US_PER_MS;
	const char *text = text_of(link, cid);
	uint64_t bytes;

	/* Like gateway_fetch(), a direct pin counts no block that an earlier recursive fetch has left. */
	in->dag_bytes = in->mode == PIN_DIRECT ? 0 : fake_kubo_bytes(sim->kubos, link->node, text);
	do {
		bytes = fake_kubo_next_block(sim->kubos, link->node, text);
		if (!pause_for(link, gap_us) || (!sim->quiet && sim_chance(sim, 5000)))
			return err_set(err, ERR_UNAVAILABLE, "the source has broken off");
		if (!intake_put(in, &(struct car_block){ .cid = *cid, .data.len = bytes }, err))
			return false;
	} while (bytes > 0 && in->mode == PIN_RECURSIVE);
	return true;
}

static bool is_in_archive(const struct sim *sim, const struct cid *cid)
{
	return sim->seed % 2 == 1 && cid_eq(cid, &sim->cids[relayed[1]]);
}

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
typeof(gateway_fetch) __wrap_gateway_fetch;
typeof(gateways_configured) __wrap_gateways_configured;
typeof(archive_read) __wrap_archive_read;
typeof(offsite_record_serves) __wrap_offsite_record_serves;
typeof(node_import_put) __wrap_node_import_put;
typeof(block_read) __wrap_block_read;
bool __wrap_root_has_block(struct node_link *link, const struct cid *cid, bool *has,
			   struct err *err);

bool __wrap_gateway_fetch(const struct gateway *gateway UNUSED, struct intake *in,
			  struct gateway_turn *turn, struct err *err)
{
	struct sim *sim = link_of(in->import.link)->server->sim;
	const struct cid *cid = &in->delivery->cid;
	const unsigned c = sim_cid_of(sim, cid_slice(cid));

	if (!sim->quiet && sim_chance(sim, 50000))
		sim->gateway_paused_until =
			sim->now + (int64_t)rand_below(&sim->rand.base, US_PER_MIN);
	turn->pause_us =
		sim->gateway_paused_until > sim->now ? sim->gateway_paused_until - sim->now : 0;
	if (turn->pause_us > 0 || (c != relayed[0] && c != relayed[1]) || is_in_archive(sim, cid))
		return err_set(err, ERR_UNAVAILABLE, "the gateway does not send it");
	return send_blocks(in, cid, err);
}

const struct gateway *__wrap_gateways_configured(const struct gateways *all UNUSED, size_t *n)
{
	static const struct gateway gateway = { .url = "https://gateway.example" };

	*n = 1;
	return &gateway;
}

bool __wrap_archive_read(struct archive a UNUSED, const struct cid *cid, enum pin_mode mode UNUSED,
			 struct block_sink sink, struct err *err)
{
	struct intake *in = sink.ctx;

	if (!is_in_archive(link_of(in->import.link)->server->sim, cid))
		return err_set(err, ERR_INVALID, "it has no files");
	return send_blocks(in, cid, err);
}

bool __wrap_offsite_record_serves(const struct offsite_record *record UNUSED,
				  struct slice owner UNUSED)
{
	return true;
}

bool __wrap_node_import_put(struct node_import *import, const struct car_block *block,
			    struct err *err)
{
	const struct sim_link *link = link_of(import->link);
	const struct intake *in = CONTAINER_OF(import, struct intake, import);
	struct sim *sim = link->server->sim;

	if (!in->is_repair &&
	    in->dag_bytes <= fake_kubo_bytes(sim->kubos, link->node, text_of(link, &block->cid)))
		return true; /* another server has brought the same block */
	if (!is_connected(link) ||
	    !fake_kubo_import(sim->kubos, link->node, text_of(link, &block->cid)))
		return err_set(err, ERR_UNAVAILABLE, "the node does not take the block");
	sim_check_room(sim, link->node);
	sim_check_delivery(sim, link->node, sim_cid_of(sim, cid_slice(&block->cid)));
	return true;
}

/* The root block of a repair counts as missing, because the fake nodes never overwrite a corrupt one. */
bool __wrap_block_read(struct node_link *link UNUSED, const struct cid *cid UNUSED,
		       struct buf *out UNUSED, struct err *err)
{
	return err_set(err, ERR_INVALID, "block was not found locally (offline)");
}

bool __wrap_root_has_block(struct node_link *base, const struct cid *cid, bool *has,
			   struct err *err UNUSED)
{
	const struct sim_link *link = link_of(base);

	*has = fake_kubo_bytes(link->server->sim->kubos, link->node, text_of(link, cid)) > 0;
	return true;
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

/* ---- the roles ---- */

static void offer_between_nodes(struct sim *sim, unsigned c)
{
	bool is_pinned = false;

	for (unsigned n = 0; n < SIM_NODES; n++)
		is_pinned |= fake_kubo_pin(sim->kubos, n, sim->texts[c]) &&
			     fake_kubo_has(sim->kubos, n, sim->texts[c]);
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_offer(sim->kubos, n, sim->texts[c],
				is_pinned ? sim_fetch_time(sim, c, FETCH_US) : FAKE_KUBO_NEVER);
}

void sim_make_relayed(struct sim *sim)
{
	for (size_t i = 0; i < ARRAY_LEN(relayed); i++) {
		sim->unfetchable[relayed[i]] = false;
		offer_between_nodes(sim, relayed[i]);
	}
}

static void wake(void *process)
{
	sim_knock(process, "relay");
}

struct sim_relay *sim_relay_new(struct process *p, struct shard_source shards)
{
	static const struct nodes_ops ops = { .get = get_node, .link = open_link };
	struct sim_relay *r = xcalloc(1, sizeof(*r));

	r->nodes.ops = &ops;
	r->process = p;
	r->options = (struct relay_options){
		.nodes = &r->nodes,
		.docs = { .store = p->store, .clock = &p->clock },
		.bus = p->bus,
		.shards = shards,
		.offsite = p->sim->seed % 2 == 1 ? (struct objects *)r
						 : NULL, /* only the fake above is given it */
		.stopping = &r->stopping,
		.wake = wake,
		.wake_ctx = p
	};
	r->relay = copy_relay_new(&r->options);
	r->search = relay_search_new(&r->options, r->relay);
	return r;
}

void sim_relay_free(struct sim_relay *r)
{
	if (!r)
		return;
	relay_search_free(r->search);
	copy_relay_free(r->relay);
	xfree(r);
}

void sim_relay_hint(void *process, struct slice cid, const struct wanted_request *requests,
		    size_t n)
{
	copy_relay_hint(((struct process *)process)->relay->relay, cid, requests, n);
}

bool sim_relay_step(struct sim_relay *r, int64_t *due_us)
{
	copy_relay_step(r->relay, due_us);
	sim_yield(r->process->sim);
	return true;
}

bool sim_relay_search(struct sim_relay *r, int64_t *due_us, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(relayed); i++)
		offer_between_nodes(r->process->sim, relayed[i]);
	return relay_search_step(r->search, due_us, err);
}
