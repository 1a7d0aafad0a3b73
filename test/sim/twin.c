/*
 * twin.c -- a copy of the store that runs beside the original, on the same nodes (rule R25).
 *
 * The store is copied at a random moment.  Later one server with its own worker and bus starts on the copy, and nothing
 * tells it that it is one.  In half of these worlds its operator ends restore mode, as in a rehearsal.
 *
 * The twin may pin.  It must not unpin, collect or write a token on a node that the original drives, nor on one whose
 * token it cannot know, unless it was resumed.  Where it may take a node, it is stopped instead: the original would then
 * be the copy, and restore.c covers that.
 */
#include <stdio.h>

#include "base/alloc.h"
#include "bus/local/bus_local.h"
#include "lib/fake_kubo_node.h"
#include "model/root_block.h"
#include "service/recovery.h"
#include "sim.h"

#define COPY_BY_US  (150 * US_PER_S)
#define START_BY_US (90 * US_PER_S) /* after the copy */
#define STEP_US     (250 * US_PER_MS)
/* The twin may have read a claim just before the original's token arrived. */
#define RACE_US (10 * US_PER_S)

struct twin_server {
	struct process process;
	struct worker_site site;
	struct planner *planner;
	struct ttl *ttl;
};

/* ---- what the original does ---- */

static bool has_token(const struct sim *sim, unsigned node)
{
	const char *token = sim->twin.nodes[node].token;

	return token[0] && fake_kubo_pin(sim->kubos, node, token);
}

void sim_twin_note_token(struct sim *sim, unsigned node, const char *cid, int64_t asked_at)
{
	struct sim_twin *twin = &sim->twin;
	struct twin_node *n = &twin->nodes[node];
	const bool had_token = has_token(sim, node);

	if (!had_token || sim->now - n->token_at >= 2 * SIM_CLAIM_US)
		n->driven_since = sim->now;
	if (!had_token)
		n->witnessed_since = 0;
	if (twin->store && asked_at > twin->copied_at && n->witnessed_since == 0)
		n->witnessed_since = sim->now;
	n->token_at = sim->now;
	(void)snprintf(n->token, sizeof(n->token), "%s", cid);
}

/* ---- what the twin may do ---- */

static bool takes_node(const struct kubo_op *op)
{
	struct cid cid;

	if (op->kind == KUBO_PIN_ADD)
		return fake_is_claim(op->cid);
	if (op->kind != KUBO_PIN_RM)
		return op->kind == KUBO_REPO_GC;
	return !cid_parse(slice_str(op->cid), &cid, NULL, &(struct err){ 0 }) ||
	       !root_block_is_anchor(cid_slice(&cid));
}

bool sim_twin_may_call(struct sim *sim, unsigned node, const struct kubo_op *op, struct err *err)
{
	const struct twin_node *n = &sim->twin.nodes[node];
	const bool is_driven =
		sim->now - n->token_at < SIM_CLAIM_US && sim->now - n->driven_since > RACE_US;
	const bool is_witnessed = n->witnessed_since > 0 && sim->now - n->witnessed_since > RACE_US;

	for (unsigned c = 0; c < SIM_CIDS && op->kind == KUBO_PIN_ADD; c++)
		sim->twin.fetched_dag[c][node] |=
			op->type == KUBO_RECURSIVE && strcmp(op->cid, sim->texts[c]) == 0;
	if (!takes_node(op))
		return true;
	if (has_token(sim, node) && is_driven)
		sim_violated(sim, "node %u: a copy of the store takes it from the running original",
			     node);
	if (has_token(sim, node) && is_witnessed && !sim->twin.is_resumed)
		sim_violated(sim, "node %u: a copy of the store takes it despite a later token",
			     node);
	if (has_token(sim, node) && sim->now - sim->twin.started_at < 2 * SIM_CLAIM_US)
		sim_violated(sim, "node %u: a copy of the store takes it without watching", node);
	sim_trace(sim, "the twin would take node %u", node);
	sim->twin.must_stop = true;
	return err_set(err, ERR_CANCELED, "the twin is stopped");
}

/* ---- its server ---- */

static bool start(struct sim *sim, struct err *err)
{
	struct twin_server *server = sim->twin.server = xcalloc(1, sizeof(*server));
	struct process *p = &server->process;

	sim_trace(sim, "the twin starts");
	sim->twin.started_at = sim->now;
	*p = (struct process){ .sim = sim, .kind = "twin", .is_twin = true, .n_nodes = SIM_NODES };
	for (unsigned n = 0; n < SIM_NODES; n++)
		p->nodes[n] = n;
	sim_process_prepare(sim, p);
	p->bus = bus_local_new(&(struct bus_local_options){ .queue_max = 1024 });
	if (!sim_open_server(p, err))
		return false;
	p->views = node_views_new();
	p->reconciler =
		reconciler_new(&(struct reconciler_options){ .replan = sim_replan_options(p),
							     .peers_us = 5 * US_PER_S,
							     .sweep_us = SIM_SWEEP_US,
							     .pace_us = US_PER_S,
							     .batch_max = 4 });
	server->planner = planner_new(&(struct planner_options){
		.replan = sim_replan_options(p), .poll_us = 5 * US_PER_S, .batch_max = 4 });
	server->ttl = ttl_new(&(struct ttl_options){
		.replan = sim_replan_options(p), .scan_us = SIM_EXPIRING_US, .batch_max = 8 });
	p->worker = sim_worker_new(p, p->cluster, &server->site);
	return true;
}

static bool resume(struct sim *sim, struct process *p, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds;

	if (sim->twin.is_resumed || sim->seed / 8 % 2 == 0)
		return true;
	if (!recovery_read(&(struct documents){ p->store, &p->clock }, mem, &holds, err))
		return false;
	if (holds.restored_at == 0)
		return true;
	sim_trace(sim, "the twin is resumed");
	sim->twin.is_resumed = true;
	return reconciler_order_sweep(p->reconciler, false, true, err);
}

static bool step(struct sim *sim, struct twin_server *server, struct err *err)
{
	struct process *p = &server->process;
	int64_t due;

	if (rand_below(&p->rand.base, 40) == 0)
		worker_order_gc(p->worker, 1 + (uint32_t)rand_below(&p->rand.base, SIM_NODES),
				false);
	return resume(sim, p, err) && planner_step(server->planner, &due, err) &&
	       reconciler_step(p->reconciler, &due, err) &&
	       reconciler_lane_step(p->reconciler, 0, &due, err) &&
	       ttl_step(server->ttl, &due, err) && worker_step(p->worker, sim->now, &due, err);
}

void sim_twin_stop(struct sim *sim)
{
	struct twin_server *server = TAKE(sim->twin.server);

	if (server) {
		sim_trace(sim, "the twin stops");
		sim->frozen = true;
		worker_free(server->process.worker);
		planner_free(server->planner);
		ttl_free(server->ttl);
		reconciler_free(server->process.reconciler);
		node_views_free(server->process.views);
		sim_close_server(&server->process);
		bus_close(server->process.bus);
		xfree(server);
		sim->frozen = false;
	}
	store_mem_free(TAKE(sim->twin.store));
	sim->twin.next_at = INT64_MAX;
}

void sim_twin_plan(struct sim *sim)
{
	sim->twin.next_at = sim->shape.copies
				    ? sim->now + (int64_t)rand_below(&sim->rand.base, COPY_BY_US)
				    : INT64_MAX;
}

void sim_twin_step(struct sim *sim)
{
	struct sim_twin *twin = &sim->twin;
	struct err err;

	if (sim->now < twin->next_at)
		return;
	if (!twin->store) {
		sim_trace(sim, "the store is copied");
		twin->store = store_mem_snapshot(sim->mem);
		twin->copied_at = sim->now;
		twin->next_at = sim->now + (int64_t)rand_below(&sim->rand.base, START_BY_US);
		return;
	}
	sim->frozen = true;
	if (!(twin->server ? step(sim, twin->server, &err) : start(sim, &err)) && !twin->must_stop)
		sim_violated(sim, "the twin has failed: %s", err.text);
	sim->frozen = false;
	twin->next_at = sim->now + STEP_US;
	if (twin->must_stop)
		sim_twin_stop(sim);
}
