/*
 * check_found.c -- rule R17: what no record explains is kept in lost+found, and nothing else is.
 *
 * When the store goes back, a pin that it has neither a request nor an open order for is an orphan.  It
 * must stay until somebody asks for its CID again, or an operator releases the entries.
 */
#include "model/lost_found.h"
#include "planning/wanted.h"
#include "role/worker/pin_name.h"
#include "sim.h"

static bool has_open_order(const struct cid_view *view, const struct peer_row *peers, size_t n,
			   unsigned node)
{
	for (const struct copy *c = view->copies; c && c < view->copies + view->n_copies; c++) {
		if (!c->desired && copy_settled(c) && c->size > 0)
			continue;
		for (size_t i = 0; i < n; i++)
			if (peers[i].peer_no == c->peer_no &&
			    sim_node_of_peer(peers[i].peer_id) == node)
				return true;
	}
	return false;
}

/* An end whose clock was ahead counts as later than the report of the pin. */
static bool is_requested(const struct sim *sim, const struct cid_view *view, struct arena *mem)
{
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);

	for (size_t i = 0; i < n; i++)
		if (requests[i].life != REQUEST_ENDED || sim->fault.jump_us ||
		    (int64_t)requests[i].last_rev + sim->fault.skew_us > sim_wall(sim))
			return true;
	return false;
}

bool sim_note_orphans(struct sim *sim, struct store *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct peer_row *peers;
	size_t n_peers;

	if (!store_peers(store, mem, &peers, &n_peers, err))
		return false;
	for (unsigned c = 0; c < SIM_CIDS; c++) {
		struct cid_view view;

		if (!store_view(store, cid_slice(&sim->cids[c]), mem, &view, err))
			return false;
		for (unsigned n = 0; n < SIM_NODES && !is_requested(sim, &view, mem); n++) {
			const struct kubo_pin *pin = fake_kubo_pin(sim->kubos, n, sim->texts[c]);

			if (pin && pin_name_is_ours(SIM_PIN_NAME, pin->name))
				sim->restore.orphan[c][n] =
					!has_open_order(&view, peers, n_peers, n);
		}
	}
	return true;
}

void sim_note_request(struct sim *sim, unsigned c)
{
	memset(sim->restore.orphan[c], 0, sizeof(sim->restore.orphan[c]));
}

void sim_check_orphan(struct sim *sim, unsigned node, unsigned c)
{
	if (!sim->restore.orphan[c][node] || sim->restore.listed)
		return;
	for (unsigned n = 0; n < SIM_NODES; n++)
		if (n != node && fake_kubo_pin(sim->kubos, n, sim->texts[c]))
			return;
	sim_violated(sim, "node %u: the last copy of cid %u is unpinned without a record", node, c);
}

bool sim_is_only_kept(const struct truth *t)
{
	bool kept = false;

	for (size_t i = 0; i < t->n; i++) {
		if (!t->requests[i].wanted)
			continue;
		if (!request_is_entry(t->requests[i].request))
			return false;
		kept = true;
	}
	return kept;
}

/* Whether an old order has left a pin behind a removal.  Two workers of one node report these in either order. */
static bool shows_late_pin(struct sim_removal *removal, const struct copy *copy, bool is_pinned)
{
	if (copy->desired) {
		if (copy->state != COPY_PINNED || copy->state_gen >= removal->begun_gen)
			return false;
		removal->is_raced = true;
		return copy->state_gen < removal->done_gen;
	}
	if (copy->state_gen == copy->gen && copy->gen > removal->begun_gen) {
		removal->begun_gen = copy->gen;
		removal->is_raced = removal->is_undone = false;
	}
	if (!copy_settled(copy) || copy->gen <= removal->done_gen)
		return false;
	removal->done_gen = copy->gen;
	return removal->is_raced && is_pinned;
}

void sim_note_report(struct sim *sim, const struct bus_msg *report)
{
	const unsigned c = sim_cid_of(sim, report->cid), node = sim_node_of_peer(report->sender_id);
	bool is_pinned;

	if (c == SIM_CIDS || report->peer_no < 1 || report->peer_no > SIM_NODES)
		return;
	sim_check_limit_report(sim, report);
	is_pinned = node < SIM_NODES && fake_kubo_pin(sim->kubos, node, sim->texts[c]);
	if (shows_late_pin(&sim->removals[c][report->peer_no - 1], &report->copy, is_pinned))
		sim->pinned_late[c] = sim->removals[c][report->peer_no - 1].is_undone = true;
}

void sim_note_lost_report(struct sim *sim)
{
	for (unsigned c = 0; c < SIM_CIDS; c++)
		for (unsigned n = 0; n < SIM_NODES; n++)
			sim->late_pin_unheard[c] |= sim->removals[c][n].is_undone;
}

/* A delayed order can pin a copy again after its removal.  The record of that removal explains the pin,
 * unless a jump of the clock has aged it beyond planner.forget, or no planner hears of the old order.  R17 then
 * requires an entry. */
void sim_check_entries(struct sim *sim, const struct truth *t, unsigned c)
{
	if (sim->late_pin_unheard[c] || (sim->pinned_late[c] && sim->wall_high))
		return;
	for (size_t i = 0; i < t->n && !sim_has_other_history(sim); i++)
		if (request_is_entry(t->requests[i].request))
			sim_violated(sim, "cid %u is in lost+found although nothing went back", c);
}
