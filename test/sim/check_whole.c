/* check_whole.c -- the last whole copy of a wanted CID is never unpinned (rule R11). */
#include "role/worker/read_queue.h"
#include "role/worker/scrub.h"
#include "sim.h"

/* From the start of a read to the pin/rm that relies on it: its validity, and a confirmation. */
#define VOUCHES_US (READ_WHOLE_US + 5 * US_PER_MIN)

void sim_read(struct sim *sim, unsigned node, const struct kubo_op *op, uint64_t id)
{
	for (unsigned c = 0; c < SIM_CIDS; c++) {
		const struct cid_string root = scrub_target(&sim->cids[c], PIN_DIRECT);

		if (strcmp(op->cid, sim->texts[c]) != 0 && strcmp(op->cid, root.text) != 0)
			continue;
		if (fake_kubo_has(sim->kubos, node, sim->texts[c]))
			sim->read_whole_at[c][node] = sim->now;
		else if (op->online)
			sim->repair_op[c][node] = id;
	}
}

/* An export that fetches the missing blocks has read the copy whole when it succeeds. */
void sim_read_done(struct sim *sim, unsigned node, uint64_t id)
{
	for (unsigned c = 0; c < SIM_CIDS; c++) {
		if (sim->repair_op[c][node] != id)
			continue;
		sim->repair_op[c][node] = 0;
		sim->read_whole_at[c][node] = sim->now;
	}
}

static bool is_pinned(struct sim *sim, unsigned node, unsigned c)
{
	return fake_kubo_pin(sim->kubos, node, sim->texts[c]) ||
	       fake_kubo_anchor(sim->kubos, node, sim->texts[c]);
}

/* No worker can know of damage or a loss that came after such a read. */
static bool was_read_whole(const struct sim *sim, unsigned node, unsigned c)
{
	const int64_t at = sim->read_whole_at[c][node];

	return at > 0 && sim->now - at <= VOUCHES_US;
}

/* Two remaining copies are not read, so it takes unnoticed damage of both to lose the content. */
void sim_check_whole(struct sim *sim, unsigned node, unsigned c)
{
	unsigned others = 0;

	if (!fake_kubo_has(sim->kubos, node, sim->texts[c]))
		return;
	for (unsigned n = 0; n < SIM_NODES; n++) {
		if (n == node)
			continue;
		if (is_pinned(sim, n, c) && fake_kubo_has(sim->kubos, n, sim->texts[c]))
			return;
		if (was_read_whole(sim, n, c))
			return;
		others += is_pinned(sim, n, c) || sim_lost_after_confirmation(sim, c, n);
	}
	if (others < 2)
		sim_violated(sim, "node %u: the last whole copy of cid %u is unpinned", node, c);
}
