/*
 * limits.c -- worlds with content that exceeds the nodes and a quota, or lacks a block (rule R20).
 *
 * The first owner has the quota.  The nodes get room when the faults stop.  The quota goes once it is seen to stop
 * neither another owner's pin nor the repair of complete content, and then the usual checks apply.
 */
#include "planning/wanted.h"
#include "sim.h"

#define MB          UINT64_C(1000000)
#define STORAGE_MAX (60 * MB)
#define REPORT      MB /* that a fetch brings between two reports */
#define LAG_REPORTS 4  /* a measurement may wait for another, and each may take a second */

static const struct {
	unsigned cid;
	uint64_t bytes;
	enum fake_gap gap;
} large[] = {
	{ .cid = 8, .bytes = 20 * MB },
	{ .cid = SIM_CIDS - 2, .bytes = 100 * MB },
	{ .cid = SIM_CIDS - 1, .bytes = 10 * MB, .gap = FAKE_GAP_MISSING },
};

static void free_other_owners(struct sim *sim)
{
	CLEANUP(store_close) struct store *store = NULL;
	CLEANUP(owners_free) struct owners *owners = NULL;
	struct err err = { 0 };
	bool done = false;

	if (!store_open(store_mem_attach(sim->mem, &sim->clock, 0, NULL),
			&(struct store_options){ .clock = &sim->clock, .rand = &sim->rand.base },
			&store, &err)) {
		sim_violated(sim, "the store cannot be opened: %s", err.text);
		return;
	}
	owners = owners_new(store, &sim->clock, &(struct owner_bounds){ 0 });
	for (unsigned o = 1; o < SIM_OWNERS; o++) {
		const struct owner_row row = { .owner = SIM_OWNER_NAME(o),
					       .max_bytes = OWNER_UNBOUND };

		if (!owners_set(owners, NULL, &row, &done, &err) || !done)
			sim_violated(sim, "an owner cannot be stored: %s", err.text);
	}
}

void sim_make_limits(struct sim *sim)
{
	sim->cids[SIM_CIDS - 2].bytes[1] = CODEC_DAG_PB;
	sim->cids[SIM_CIDS - 2].bytes[4] ^= 1; /* the nodes know the old digest as a raw block */
	cid_text(&sim->cids[SIM_CIDS - 2], 0, sim->texts[SIM_CIDS - 2]);
	for (size_t i = 0; i < ARRAY_LEN(large); i++) {
		const char *text = sim->texts[large[i].cid];

		sim->unfetchable[large[i].cid] = large[i].gap != FAKE_NO_GAP;
		fake_kubo_large(sim->kubos, text, large[i].bytes, large[i].bytes / REPORT * 4);
		fake_kubo_gap(sim->kubos, text, large[i].gap);
		for (unsigned n = 0; n < SIM_NODES; n++) {
			fake_kubo_only_root(sim->kubos, n, text, false);
			fake_kubo_fetch(sim->kubos, n, text,
					(int64_t)(large[i].bytes / REPORT) * FAKE_KUBO_REPORT_US);
		}
	}
	for (unsigned n = 0; n < SIM_NODES; n++)
		fake_kubo_knobs(sim->kubos, n)->storage_max = STORAGE_MAX;
	sim->quota = MB;
	free_other_owners(sim);
}

void sim_check_room(struct sim *sim, unsigned node)
{
	const uint64_t most = STORAGE_MAX + STORAGE_MAX / 10 + (1 + LAG_REPORTS) * REPORT;

	if (sim->shape.limited && !sim->quiet && fake_kubo_bytes(sim->kubos, node, NULL) > most)
		sim_violated(sim, "node %u has %llu bytes, which is over its limit", node,
			     (unsigned long long)fake_kubo_bytes(sim->kubos, node, NULL));
}

int64_t sim_fetch_time(const struct sim *sim, unsigned c, int64_t us)
{
	for (size_t i = 0; i < ARRAY_LEN(large) && sim->shape.limited; i++)
		if (large[i].cid == c)
			return (int64_t)(large[i].bytes / REPORT) * FAKE_KUBO_REPORT_US;
	return us;
}

/* Only the first owner has ever asked for it, no node has had it, and no restore has made it an entry of lost+found. */
void sim_check_delivery(struct sim *sim, unsigned node, unsigned c)
{
	const uint64_t bytes = fake_kubo_bytes(sim->kubos, node, sim->texts[c]);

	if (sim->quota == 0 || sim->shape.restores || bytes <= 6 * MB)
		return;
	for (const struct wish *w = sim->wishes; w < sim->wishes + sim->n_wishes; w++)
		if (w->cid == c && w->owner != 0)
			return;
	sim_violated(sim, "node %u: a delivery has brought %llu bytes of cid %u past a quota", node,
		     (unsigned long long)bytes, c);
}

void sim_check_limit_report(struct sim *sim, const struct bus_msg *report)
{
	const unsigned c = sim_cid_of(sim, report->cid), node = sim_node_of_peer(report->sender_id);
	const struct copy *copy = &report->copy;

	if (c == SIM_CIDS || node == SIM_NODES || copy->partial.limit == FETCH_LIMIT_NONE)
		return;
	if (copy->size == 0 || copy->held == HOLDS_ROOT || copy->attempts != 1)
		return;
	if (!fake_kubo_pin(sim->kubos, node, sim->texts[c]) &&
	    fake_kubo_has(sim->kubos, node, sim->texts[c]))
		sim_violated(sim, "node %u: a limit keeps the whole copy of cid %u unpinned", node,
			     c);
}

static bool is_free_of_quota(const struct truth *t)
{
	for (size_t i = 0; i < t->n; i++) {
		const struct fact *create = t->requests[i].request->create;

		if (!t->requests[i].wanted || create->mode != PIN_RECURSIVE)
			continue;
		if (slice_eq(create->owner, SIM_OWNER_NAME(1)) ||
		    slice_eq(create->owner, SIM_OWNER_NAME(2)))
			return true;
	}
	for (size_t i = 0; i < t->view.n_copies; i++) {
		const struct copy *copy = &t->view.copies[i];

		/* The DAG has been complete.  The fake Kubo gives a root block the size of its DAG. */
		if (copy->size > 4 * MB && copy->held != HOLDS_ROOT)
			return true;
	}
	return false;
}

void sim_check_quota(struct sim *sim, const struct truth *truths,
		     const uint32_t peer_nos[SIM_NODES])
{
	for (unsigned c = 0; c < SIM_CIDS; c++) {
		for (size_t i = 0; i < truths[c].view.n_copies && is_free_of_quota(&truths[c]);
		     i++) {
			const struct copy *copy = &truths[c].view.copies[i];

			if (!copy->desired || copy->partial.limit != FETCH_LIMIT_QUOTA)
				continue;
			for (unsigned n = 0; n < SIM_NODES; n++)
				if (peer_nos[n] == copy->peer_no && !sim->dead[n])
					sim_violated(
						sim,
						"node %u: a quota that does not apply stops cid %u",
						n, c);
		}
	}
	if (sim->violation[0])
		return;
	sim->quota = 0;
	for (unsigned i = 0; i < SIM_PROCESSES; i++)
		if (sim->processes[i].cluster)
			cluster_set_default_quota(sim->processes[i].cluster, 0);
}
