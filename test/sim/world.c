/* world.c -- what the world is made of, and what happens to its Kubos and clocks. */
#include <stdio.h>

#include "sim.h"

struct sim_fault sim_some_faults(struct sim *sim)
{
	struct rand *r = &sim->rand.base;
	/* One world in eight is perfect, the others are bad in their own ways. */
	unsigned bad = rand_below(r, 8) ? 1 : 0;
	struct sim_fault fault = { 0 };

	/* One after the other: the draws in an initializer may come in any order. */
	fault.unknown = bad * (unsigned)rand_below(r, 4000);
	fault.late = bad * (unsigned)rand_below(r, 4000);
	fault.lost = bad * (unsigned)rand_below(r, 4000);
	fault.fail = bad * (unsigned)rand_below(r, 4000);
	fault.drop = bad * (unsigned)rand_below(r, 300000);
	fault.repeat = bad * (unsigned)rand_below(r, 200000);
	fault.delay_us = (int64_t)rand_below(r, 5 * US_PER_S);
	fault.skew_us = bad * (int64_t)rand_below(r, US_PER_S);
	fault.kill_us = bad * (10 * US_PER_S + (int64_t)rand_below(r, 150 * US_PER_S));
	fault.kubo_us = bad * (10 * US_PER_S + (int64_t)rand_below(r, 150 * US_PER_S));
	fault.jump_us = bad * (rand_below(r, 5) == 0) * 60 * US_PER_S;
	fault.call = bad * (unsigned)rand_below(r, 100000);
	fault.stall = bad * (unsigned)rand_below(r, 100000);
	return fault;
}

struct sim_shape sim_some_shape(struct sim *sim)
{
	struct rand *r = &sim->rand.base;
	struct sim_shape shape = { 0 };

	shape.serial = rand_below(r, 8) == 0;
	shape.zoned = rand_below(r, 2);
	shape.take_adopted = rand_below(r, 4) == 0;
	shape.guarded = rand_below(r, 4) == 0;
	shape.sharded = rand_below(r, 2);
	shape.restores = sim->seed % 4 == 0;
	shape.unmarked = sim->seed % 8 == 4;
	shape.rots = rand_below(r, 2);
	shape.unnoticed = shape.rots && sim->seed % 2 == 1;
	shape.dies = rand_below(r, 4) == 0;
	shape.limited = sim->seed % 7 < 2;
	shape.copies = sim->seed % 8 == 2 && !shape.limited; /* a twin's fetches are not charged */
	shape.relays = sim->seed % 11 == 6 ||
		       sim->seed % 11 >= 8; /* none of the seeds that have a test of their own */
	shape.combined = sim->seed % 3 != 0;
	return shape;
}

void sim_provide_root(struct sim *sim, unsigned c)
{
	for (unsigned n = 0; n < SIM_NODES; n++) {
		fake_kubo_only_root(sim->kubos, n, sim->texts[c], true);
		fake_kubo_fetch(sim->kubos, n, sim->texts[c], US_PER_S);
	}
}

void sim_make_content(struct sim *sim)
{
	for (unsigned i = 0; i < SIM_CIDS; i++) {
		struct cid *cid = &sim->cids[i];

		/* CIDv1 raw, SHA-256; every third as the v0 of some other digest. */
		cid->len = i % 3 == 2 ? 34 : 36;
		memcpy(cid->bytes, i % 3 == 2 ? "\x12\x20" : "\x01\x55\x12\x20",
		       i % 3 == 2 ? 2 : 4);
		rand_fill(&sim->rand.base, cid->bytes + cid->len - 32, 32);
		cid_text(cid, 0, sim->texts[i]);
		sim->unfetchable[i] = i >= SIM_CIDS - 3;
		for (unsigned n = 0; n < SIM_NODES; n++)
			fake_kubo_fetch(sim->kubos, n, sim->texts[i],
					sim->unfetchable[i] ? FAKE_KUBO_NEVER
							    : (int64_t)rand_below(&sim->rand.base,
										  8 * US_PER_S));
	}
	for (unsigned n = 0; n < SIM_NODES; n++) {
		sim->own[n][n] = sim->own[n + SIM_NODES][n] = true;
		fake_kubo_put_pin(sim->kubos, n, sim->texts[n], KUBO_RECURSIVE, "my holiday");
		fake_kubo_put_pin(sim->kubos, n, sim->texts[n + SIM_NODES], KUBO_DIRECT,
				  "my block");
	}
	if (!sim->scenario && sim->seed % 5 >= 3)
		sim_provide_root(sim, SIM_CIDS - 1);
	if (sim->shape.limited)
		sim_make_limits(sim);
	else if (!sim->scenario && sim->seed % 13 >= 10) /* the nodes differ in size */
		for (unsigned n = 0; n < SIM_NODES; n++)
			fake_kubo_knobs(sim->kubos, n)->storage_max = UINT64_C(1) << (40 + n);
	if (sim->shape.relays)
		sim_make_relayed(sim);
}

/* Which worker has which node: one each, or as it falls; some nodes twice, at one worker
 * or two. */
void sim_give_nodes(struct sim *sim)
{
	struct process *workers = &sim->processes[SIM_API + SIM_CORES];
	bool plain = rand_below(&sim->rand.base, 2) || sim->scenario;

	for (unsigned n = 0; n < SIM_NODES; n++) {
		struct process *w =
			&workers[plain ? n : (unsigned)rand_below(&sim->rand.base, SIM_WORKERS)];

		w->nodes[w->n_nodes++] = n;
		if (!plain && rand_below(&sim->rand.base, 3) == 0) {
			w = &workers[rand_below(&sim->rand.base, SIM_WORKERS)];
			w->nodes[w->n_nodes++] = n;
		}
	}
	for (unsigned i = 0; i < SIM_WORKERS; i++)
		if (workers[i].n_nodes == 0)
			workers[i].start_at = INT64_MAX;
	/* One may join late. */
	if (workers[0].n_nodes > 0 && rand_below(&sim->rand.base, 3) == 0)
		workers[0].start_at =
			sim->now + (int64_t)rand_below(&sim->rand.base, 200 * US_PER_S);
}

/* ---- Kubos ----------------------------------------------------------------------------------- */

unsigned sim_cid_of(const struct sim *sim, struct slice cid)
{
	unsigned c = 0;

	while (c < SIM_CIDS && !slice_eq(cid_slice(&sim->cids[c]), cid))
		c++;
	return c;
}

unsigned sim_node_of_peer(struct slice peer_id)
{
	for (unsigned n = 0; n < SIM_NODES; n++)
		if (slice_eq_str(peer_id, fake_kubo_peer_id(n, false).text))
			return n;
	return SIM_NODES;
}

void sim_lose_pin(struct sim *sim, unsigned node, unsigned c)
{
	sim_trace(sim, "kubo %u loses cid %u", node, c);
	fake_kubo_lose_pin(sim->kubos, node, sim->texts[c]);
	sim->probed_before_loss[c][node] = sim->probed_at[c][node];
}

/* All pins and blocks of a node are gone. */
static void lose_repository(struct sim *sim, unsigned n)
{
	sim_trace(sim, "kubo %u loses its repository", n);
	for (unsigned c = 0; c < SIM_CIDS; c++) {
		sim->own[c][n] = false;
		if (fake_kubo_pin(sim->kubos, n, sim->texts[c]))
			sim_lose_pin(sim, n, c);
	}
	fake_kubo_lose_repo(sim->kubos, n);
	sim->restore.is_witnessed[n] = false;
}

/* What nobody could give can be had from now on. */
void sim_provide(struct sim *sim, unsigned c)
{
	if (!sim->unfetchable[c])
		return;
	sim_trace(sim, "cid %u can be fetched", c);
	sim->unfetchable[c] = false;
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_fetch(sim->kubos, n, sim->texts[c],
				(int64_t)rand_below(&sim->rand.base, 8 * US_PER_S));
}

void sim_withdraw(struct sim *sim, unsigned c)
{
	sim_trace(sim, "cid %u can no longer be fetched", c);
	sim->unfetchable[c] = true;
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_withdraw(sim->kubos, n, sim->texts[c]);
}

void sim_node_dies(struct sim *sim, unsigned node)
{
	sim_trace(sim, "kubo %u dies for good", node);
	sim->dead[node] = true;
	lose_repository(sim, node);
	fake_kubo_restart(sim->kubos, node, 10000 * US_PER_DAY);
}

/* A third of the node's pinned copies. */
static void rot(struct sim *sim, unsigned node)
{
	for (unsigned c = 0; c < SIM_CIDS; c++) {
		const unsigned luck = (unsigned)rand_below(&sim->rand.base, 6);

		if (luck > 1 || !fake_kubo_pin(sim->kubos, node, sim->texts[c]))
			continue;
		sim_trace(sim, "kubo %u: a block of cid %u is %s", node, c,
			  luck ? "missing" : "corrupt");
		fake_kubo_damage(sim->kubos, node, sim->texts[c],
				 luck ? FAKE_MISSING : FAKE_CORRUPT);
	}
}

void sim_trouble_a_kubo(struct sim *sim)
{
	unsigned n = (unsigned)rand_below(&sim->rand.base, SIM_NODES);
	unsigned c = (unsigned)rand_below(&sim->rand.base, SIM_CIDS);
	struct fake_kubo_knobs *knobs = fake_kubo_knobs(sim->kubos, n);

	if (sim->dead[n])
		return;
	if (sim->shape.rots)
		rot(sim, n);
	switch (rand_below(&sim->rand.base, 9)) {
	case 0:
	case 1:
		sim_trace(sim, "kubo %u restarts", n);
		fake_kubo_restart(sim->kubos, n,
				  (int64_t)rand_below(&sim->rand.base, 120 * US_PER_S));
		break;
	case 2:
	case 3:
		if (!sim->own[c][n] && fake_kubo_pin(sim->kubos, n, sim->texts[c])) {
			sim_lose_pin(sim, n, c);
		}
		break;
	case 4:
		knobs->disk_full = !knobs->disk_full;
		break;
	case 5:
		knobs->hang = !knobs->hang;
		break;
	case 6:
		knobs->break_ppm = knobs->break_ppm ? 0 : 50000;
		break;
	case 7:
		lose_repository(sim, n);
		break;
	default:
		knobs->latency_us = (int64_t)rand_below(&sim->rand.base, 500000);
		break;
	}
}

void sim_calm_kubos(struct sim *sim)
{
	for (unsigned n = 0; n < SIM_NODES; n++)
		*fake_kubo_knobs(sim->kubos, n) = (struct fake_kubo_knobs){ .latency_us = 1000 };
}

/* ---- clocks ---- */

/* The world's clock, or that of one machine. */
void sim_jump(struct sim *sim)
{
	int64_t by = rand_below(&sim->rand.base, 2) ? US_PER_DAY : -US_PER_DAY;
	struct process *p = &sim->processes[rand_below(&sim->rand.base, SIM_PROCESSES)];

	if (rand_below(&sim->rand.base, 2)) {
		sim->wall_off = sim->wall_off ? 0 : by;
		sim_trace(sim, "all clocks are %+lld s off", (long long)(sim->wall_off / US_PER_S));
		return;
	}
	p->skew = p->skew > US_PER_H || p->skew < -US_PER_H ? 0 : by;
	sim_trace(sim, "the clock of %s %u is %+lld s off", p->kind, p->number,
		  (long long)(p->skew / US_PER_S));
}
