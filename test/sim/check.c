/* check.c -- what must hold: while the world runs (removals) and at its end (everything). */
#include <stdio.h>

#include "model/lost_found.h"
#include "planning/wanted.h"
#include "role/worker/pin_name.h"
#include "service/drains.h"
#include "sim.h"
#include "store/derive.h"
#include "store/usage_log.h"

static int cid_index(const struct sim *sim, const char *text)
{
	for (int i = 0; i < SIM_CIDS; i++)
		if (strcmp(sim->texts[i], text) == 0)
			return i;
	return -1;
}

void sim_probe(struct sim *sim, unsigned node, const char *cid)
{
	int i = cid_index(sim, cid);

	if (i >= 0)
		sim->probed_at[i][node] = sim->now;
}

/* The latest time that any clock may have shown. */
static int64_t wall_high(const struct sim *sim)
{
	int64_t now = sim_wall(sim) + sim->fault.skew_us;

	return now > sim->wall_high ? now : sim->wall_high;
}

/* Was it promised before `at`, and is it certain that it still is? */
static bool promised(const struct sim *sim, const struct wish *w, int64_t at)
{
	return w->made == KNOWN_YES && w->made_at < at && w->ended == KNOWN_NO &&
	       w->soonest_expiry > wall_high(sim) + 5 * US_PER_S;
}

/* Would a pin of the CID on the node count for the wish? */
static bool counts(const struct sim *sim, const struct wish *w, unsigned zone, unsigned node,
		   const struct kubo_pin *pin)
{
	if (sim->shape.zoned && zone && node % SIM_ZONES != zone - 1)
		return false;
	return w->direct || !pin || pin->type == KUBO_RECURSIVE;
}

bool sim_lost_after_confirmation(const struct sim *sim, unsigned c, unsigned node)
{
	int64_t probed_at = sim->probed_before_loss[c][node];

	return probed_at > 0 && sim->now - probed_at <= 61 * US_PER_S;
}

/* R11: a copy of a wanted CID may go only if enough others really exist. */
static void removal_for(struct sim *sim, unsigned node, int c, const struct wish *w, bool settled)
{
	int32_t need = w->now.rf_min == REPLICAS_EVERYWHERE || !settled || sim->allowed_fewer[node]
			       ? 1
			       : w->now.rf_min;
	unsigned zone = settled ? w->now.zone : 0; /* else either the old or the new one holds */
	int32_t have = 0, anywhere = 0;

	for (unsigned n = 0; n < SIM_NODES; n++) {
		const struct kubo_pin *pin = fake_kubo_pin(sim->kubos, n, sim->texts[c]);
		const bool anchored = w->direct && fake_kubo_anchor(sim->kubos, n, sim->texts[c]);

		if (n == node)
			continue;
		if (!pin && !anchored && !sim_lost_after_confirmation(sim, (unsigned)c, n))
			continue;
		have += counts(sim, w, zone, n, pin);
		anywhere += counts(sim, w, 0, n, pin);
	}
	/* A copy outside the request's zone may also go if its maximum remains in any zones. */
	if (!counts(sim, w, zone, node, NULL) && w->now.rf_max > 0 && anywhere >= w->now.rf_max)
		have = anywhere;
	if (have < need)
		sim_violated(sim,
			     "node %u: cid %d is unpinned while %d copies are promised by request "
			     "%u and %d are elsewhere",
			     node, c, need, (unsigned)(w - sim->wishes), have);
	sim_check_whole(sim, node, (unsigned)c);
}

/* Two workers of one node (one is replaced by another) may remove at the same moment, and Kubo
 * has no removal of a pin as it was seen: what comes back between the two may go with the second.
 */
static bool has_one_worker(const struct sim *sim, unsigned node)
{
	unsigned n = 0;

	for (unsigned i = SIM_API + SIM_CORES; i < SIM_PROCESSES; i++)
		for (unsigned k = 0; k < sim->processes[i].n_nodes; k++)
			n += sim->processes[i].nodes[k] == node;
	return n == 1;
}

void sim_removal(struct sim *sim, unsigned node, const char *cid)
{
	int c = cid_index(sim, cid);
	const struct kubo_pin *pin;

	if (c < 0 || !(pin = fake_kubo_pin(sim->kubos, node, cid)))
		return;
	sim_trace(sim, "node %u: cid %d is removed", node, c);
	if (!pin_name_is_ours(SIM_PIN_NAME, pin->name) && !sim->shape.take_adopted &&
	    has_one_worker(sim, node))
		sim_violated(sim, "node %u: the user's own pin of cid %d is removed", node, c);
	sim->own[c][node] = false;
	sim_check_restore(sim, node, (unsigned)c, sim->probed_at[c][node]);
	for (unsigned i = 0; i < sim->n_wishes; i++) {
		const struct wish *w = &sim->wishes[i];
		int64_t seen = sim->probed_at[c][node] - US_PER_S;

		/* While a copy is made direct, an anchor holds all that a direct request asks for. */
		if (w->cid == (unsigned)c && promised(sim, w, seen) &&
		    !(w->direct && fake_kubo_anchor(sim->kubos, node, cid)))
			removal_for(sim, node, c, w,
				    !w->unsure && w->running == 0 && w->changed_at < seen);
	}
}

/* ---- the end ---------------------------------------------------------------------- */

struct peers_seen {                     /* by node */
	uint32_t peer_no[SIM_NODES];    /* 0: not known to the store */
	enum peer_wish wish[SIM_NODES]; /* PEER_FORGOTTEN for each that is dead */
	bool allow_fewer[SIM_NODES];
};

static const struct request *find(const struct truth *t, const struct wish *w)
{
	for (size_t i = 0; i < t->n; i++)
		if (ulid_cmp(&t->requests[i].request->create->request_id, &w->id) == 0)
			return t->requests[i].request;
	return NULL;
}

/* 1 + the number of the zone that a request names; 0: any. */
static unsigned zone_of(const struct request *r)
{
	unsigned z = 0;

	while (r->revision->zones.n > 0 && !slice_eq(r->revision->zones.at[0], SIM_ZONE_NAME(z)))
		z++;
	return r->revision->zones.n > 0 ? z + 1 : 0;
}

/* The newest change that was acknowledged is what counts. */
static void check_set(struct sim *sim, const struct request *r, unsigned i)
{
	const struct wish_set *want = &sim->wishes[i].now;
	const struct fact *have = r->revision;
	char tag[16];

	snprintf(tag, sizeof(tag), "tag-%u", want->tag);
	if (have->rf_min != want->rf_min || have->rf_max != want->rf_max ||
	    have->priority != want->priority || zone_of(r) != want->zone || have->tags.n != 1 ||
	    !slice_eq_str(have->tags.at[0], tag))
		sim_violated(sim, "request %u is not what its owner changed it to", i);
}

static void check_wish(struct sim *sim, const struct truth *t, unsigned i)
{
	const struct wish *w = &sim->wishes[i];
	const struct request *r = find(t, w);
	bool live = r && r->life == REQUEST_LIVE;
	int64_t margin = 120 * US_PER_S;

	if (w->made != KNOWN_YES)
		return;
	if (w->ended == KNOWN_YES && live)
		sim_violated(sim, "request %u was ended by its owner and is live", i);
	if (w->ended == KNOWN_NO && w->soonest_expiry > wall_high(sim) + margin && !live)
		sim_violated(sim, "request %u was acknowledged, never ended, and is gone", i);
	if (w->latest_expiry < sim_wall(sim) - margin && live)
		sim_violated(sim, "request %u has expired and is live", i);
	if (live && !w->unsure && w->running == 0)
		check_set(sim, r, i);
	if (live)
		sim_check_settings(sim, w, r);
}

/* Requests come from users: from an answered call, or from one whose outcome is not known,
 * and from that only one. */
static void check_origin(struct sim *sim, const struct truth *t, unsigned c)
{
	int unknown[SIM_OWNERS] = { 0 };

	for (unsigned i = 0; i < sim->n_wishes; i++)
		if (sim->wishes[i].cid == c && sim->wishes[i].made == KNOWN_MAYBE)
			unknown[sim->wishes[i].owner]++;
	for (size_t i = 0; i < t->n; i++) {
		const struct request *r = t->requests[i].request;
		bool known = false;

		for (unsigned k = 0; k < sim->n_wishes; k++)
			known |= sim->wishes[k].made == KNOWN_YES &&
				 ulid_cmp(&sim->wishes[k].id, &r->create->request_id) == 0;
		/* One that was made and taken back at once is nobody's concern. */
		if (known || r->life != REQUEST_LIVE)
			continue;
		for (unsigned o = 0; o < SIM_OWNERS; o++)
			if (slice_eq(r->create->owner, SIM_OWNER_NAME(o)) && unknown[o]-- == 0)
				sim_violated(sim, "cid %u has a request that nobody made", c);
	}
}

static void tell_copies(struct sim *sim, const struct truth *t, unsigned c,
			const struct peers_seen *peers)
{
	for (size_t i = 0; i < t->n; i++) {
		const struct request *r = t->requests[i].request;

		sim_trace(sim, "cid %u: request rf %d-%d%s zone %.*s, %s", c, r->revision->rf_min,
			  r->revision->rf_max, r->create->mode == PIN_DIRECT ? " direct" : "",
			  SLICE_FMT(r->revision->zones.n ? r->revision->zones.at[0]
							 : SLICE_LIT("any")),
			  t->requests[i].wanted ? "wanted" : "not wanted");
	}
	for (size_t i = 0; i < t->view.n_copies; i++) {
		const struct copy *copy = &t->view.copies[i];

		for (unsigned n = 0; n < SIM_NODES; n++)
			if (peers->peer_no[n] == copy->peer_no)
				sim_trace(sim,
					  "cid %u: copy on node %u: %s (%s) gen %llu, %s of gen "
					  "%llu stamp %llu%s, %s; %s, %llu bytes%s %.*s",
					  c, n, copy->desired ? "desired" : "not desired",
					  copy_reason_name((enum copy_reason)copy->reason),
					  (unsigned long long)copy->gen,
					  copy_state_name((enum copy_state)copy->state),
					  (unsigned long long)copy->state_gen,
					  (unsigned long long)copy->stamp,
					  copy->adopted ? ", adopted" : "",
					  fake_kubo_pin(sim->kubos, n, sim->texts[c])
						  ? "pinned"
						  : "not pinned",
					  copy->mode == PIN_DIRECT ? "direct" : "recursive",
					  (unsigned long long)copy->size,
					  copy->is_estimate ? " estimated" : "",
					  SLICE_FMT(copy->error));
	}
}

static unsigned node_of(const struct peers_seen *peers, uint32_t peer_no)
{
	unsigned n = 0;

	while (n < SIM_NODES && peers->peer_no[n] != peer_no)
		n++;
	return n;
}

static bool in_zone(unsigned node, unsigned zone)
{
	return zone == 0 || node % SIM_ZONES == zone - 1;
}

static int32_t active_in(const struct peers_seen *peers, unsigned zone)
{
	int32_t n = 0;

	for (unsigned i = 0; i < SIM_NODES; i++)
		n += peers->peer_no[i] && peers->wish[i] == PEER_ACTIVE && in_zone(i, zone);
	return n;
}

/* What a request may have at most in its zone and must have there at least. */
static int32_t target(const struct request *r, int32_t available)
{
	int32_t rf = r->revision->rf_max;

	return rf == REPLICAS_EVERYWHERE || rf > available ? available : rf;
}

/* Requests of one zone share their copies; of several each may have its own. */
static int32_t most_copies(const struct truth *t)
{
	int32_t most[SIM_ZONES + 1] = { 0 }, sum = 0;

	for (size_t i = 0; i < t->n; i++) {
		const struct request *r = t->requests[i].request;
		int32_t want = t->requests[i].wanted ? target(r, SIM_NODES) : 0;

		if (request_is_entry(r))
			sum += want;
		else if (want > most[zone_of(r)])
			most[zone_of(r)] = want;
	}
	for (unsigned z = 0; z <= SIM_ZONES; z++)
		sum += most[z];
	return sum;
}

static void check_request(struct sim *sim, const struct truth *t, const struct request *r,
			  unsigned c, const struct peers_seen *peers)
{
	int32_t need = target(r, active_in(peers, zone_of(r))), have = 0;

	for (size_t i = 0; i < t->view.n_copies; i++) {
		const struct copy *copy = &t->view.copies[i];
		unsigned node = node_of(peers, copy->peer_no);

		have += copy->desired && node < SIM_NODES && in_zone(node, zone_of(r)) &&
			peers->wish[node] != PEER_DRAINING && !sim->dead[node] &&
			(r->create->mode == PIN_DIRECT || copy->mode == PIN_RECURSIVE);
	}
	if (have < need)
		sim_violated(sim, "cid %u: a request has %d copies and asks for %d", c, have, need);
}

/* May a peer that is drained keep a copy?  Only if a request has nowhere else to go. */
static bool may_stay(const struct truth *t, unsigned node, const struct peers_seen *peers)
{
	for (size_t i = 0; i < t->n; i++) {
		const struct request *r = t->requests[i].request;
		int32_t min = r->revision->rf_min == REPLICAS_EVERYWHERE || peers->allow_fewer[node]
				      ? 1
				      : r->revision->rf_min;

		if (t->requests[i].wanted && active_in(peers, zone_of(r)) < min)
			return true;
	}
	return false;
}

/* Does a request ask for more than its zone can give? */
static bool short_of_peers(const struct truth *t, const struct peers_seen *peers)
{
	for (size_t i = 0; i < t->n; i++)
		if (t->requests[i].wanted &&
		    t->requests[i].request->revision->rf_max >
			    active_in(peers, zone_of(t->requests[i].request)))
			return true;
	return false;
}

/* Its repair waits for the operator, because another corrupt block of its node has no source. */
static bool asks_for_a_drop(const struct copy *copy)
{
	const char *command = "ipfs repo verify --drop";

	return copy_is_damaged(copy) &&
	       memmem(copy->error.ptr, copy->error.len, command, strlen(command));
}

static void check_copies(struct sim *sim, const struct truth *t, unsigned c,
			 const struct peers_seen *peers)
{
	const bool fetched = !sim->unfetchable[c] && !sim_is_only_kept(t);
	int32_t desired = 0, most = most_copies(t);

	for (size_t i = 0; i < t->view.n_copies; i++) {
		const struct copy *copy = &t->view.copies[i];
		unsigned node = node_of(peers, copy->peer_no);

		if (!copy->desired || (node < SIM_NODES && sim->dead[node]))
			continue;
		desired++;
		if (fetched && node < SIM_NODES && asks_for_a_drop(copy))
			sim->drop_asked[node] = true;
		if (fetched && copy_state(copy) != COPY_PINNED)
			sim_violated(sim, "cid %u on node %u: the store says %s", c, node,
				     copy_state_name(copy_state(copy)));
		if (node < SIM_NODES && peers->wish[node] == PEER_DRAINING && fetched &&
		    !may_stay(t, node, peers))
			sim_violated(sim, "cid %u is to stay on node %u, which is drained", c,
				     node);
	}
	for (size_t i = 0; i < t->n; i++)
		if (t->requests[i].wanted && !request_is_entry(t->requests[i].request))
			check_request(sim, t, t->requests[i].request, c, peers);
	/* What nobody has may be looked for in more places than it is wanted in; and as long as
	 * a request has less than it asks for, no copy is given up (reconcile.h). */
	if (fetched && desired > most && !short_of_peers(t, peers))
		sim_violated(sim, "cid %u: %d copies are desired, the requests ask for %d", c,
			     desired, most);
}

/* A pin that its worker told of when the store knew of no copy there any more stays as others do
 * that have no place: until every request has what it asks for (reconcile.h). */
static bool is_held(const struct truth *t, bool unfetchable, uint32_t peer_no,
		    const struct peers_seen *peers)
{
	for (size_t i = 0; i < t->view.n_copies; i++) {
		const struct copy *copy = &t->view.copies[i];

		if (copy->peer_no == peer_no && copy->state_gen > copy->gen &&
		    copy->state == COPY_PINNED)
			return short_of_peers(t, peers) ||
			       (unfetchable && peers->wish[node_of(peers, peer_no)] != PEER_ACTIVE);
	}
	return false;
}

/* R11 forbids any removal while a live request has fewer than its minimum number of copies.  That
 * excuses only a copy that its worker has confirmed, and that cannot be desired again for the request. */
static bool is_kept_for_minimum(const struct sim *sim, const struct truth *t, unsigned node,
				const struct peers_seen *peers)
{
	const struct copy *kept = NULL;

	for (size_t k = 0; k < t->view.n_copies; k++)
		if (t->view.copies[k].peer_no == peers->peer_no[node])
			kept = &t->view.copies[k];
	for (size_t i = 0;
	     i < t->n && kept && kept->state == COPY_PINNED && kept->state_gen >= kept->gen; i++) {
		const struct request *r = t->requests[i].request;
		int32_t have = 0;

		if (!t->requests[i].wanted || (peers->wish[node] == PEER_ACTIVE &&
					       in_zone(node, zone_of(r)) && !copy_is_damaged(kept)))
			continue;
		for (size_t k = 0; k < t->view.n_copies; k++) {
			const struct copy *copy = &t->view.copies[k];
			const unsigned n = node_of(peers, copy->peer_no);

			have += copy->desired && copy_state(copy) == COPY_PINNED &&
				copy->mode >= r->create->mode && n < SIM_NODES && !sim->dead[n] &&
				in_zone(n, zone_of(r));
		}
		if (have < 1 || have < r->revision->rf_min)
			return true;
	}
	return false;
}

static struct peer_zones zones_of(const struct sim *sim, const struct truth *t,
				  const struct peers_seen *peers, struct peer_zone zones[SIM_NODES])
{
	size_t n_zones = 0;

	for (size_t i = 0; i < t->view.n_copies; i++) {
		const uint32_t peer_no = t->view.copies[i].peer_no;
		const unsigned n = node_of(peers, peer_no);

		if (n < SIM_NODES && sim->shape.zoned)
			zones[n_zones++] =
				(struct peer_zone){ peer_no, SIM_ZONE_NAME(n % SIM_ZONES) };
	}
	return (struct peer_zones){ zones, n_zones };
}

static bool wants_dag(const struct truth *t)
{
	for (size_t i = 0; i < t->n; i++)
		if (t->requests[i].wanted && t->requests[i].request->create->mode == PIN_RECURSIVE)
			return true;
	return false;
}

/* The pin keeps one block of a DAG, and every request wants the whole DAG. */
static bool is_only_root(const struct sim *sim, const struct truth *t, unsigned c,
			 const struct kubo_pin *pin)
{
	for (size_t i = 0; i < t->n; i++)
		if (t->requests[i].wanted && t->requests[i].request->create->mode == PIN_DIRECT)
			return false;
	return pin->type == KUBO_DIRECT && cid_codec(&sim->cids[c]) != CODEC_RAW && wants_dag(t);
}

/* R14: whole content that we keep on a node is charged to a request.  Other checks show that the rows
 * follow from the records, and the usage events from the rows. */
static void check_charged(struct sim *sim, const struct truth *t, unsigned c,
			  const struct peers_seen *peers, struct arena *mem)
{
	const struct folded_view folded = view_fold(&t->view, 0, mem);
	struct peer_zone zones[SIM_NODES];
	const struct derive_now now = { .zones = zones_of(sim, t, peers, zones),
					.now_us = sim_wall(sim) };

	for (size_t i = 0; i < folded.n_requests; i++) {
		struct owner_pin row;

		if (!request_has_row(&folded.requests[i]))
			continue;
		row = derive_owner_pin(&folded, &folded.requests[i], &now, NULL);
		if (usage_level_of(&row).bytes > 0)
			return;
	}
	for (unsigned n = 0; n < SIM_NODES; n++) {
		const struct kubo_pin *pin = fake_kubo_pin(sim->kubos, n, sim->texts[c]);

		if (!pin || sim->dead[n] || !pin_name_is_ours(SIM_PIN_NAME, pin->name))
			continue;
		if (is_only_root(sim, t, c, pin))
			continue;
		if (fake_kubo_has(sim->kubos, n, sim->texts[c]))
			sim_violated(sim, "node %u: cid %u stays pinned, and nobody is charged", n,
				     c);
	}
}

/* R14: a request that is shown as pinned has enough whole copies on nodes that are alive. */
static void check_whole(struct sim *sim, const struct truth *t, const struct request *r, unsigned c,
			const struct peers_seen *peers)
{
	struct peer_zone zones[SIM_NODES];
	const struct request_copies count = request_copies(
		r, t->view.copies, t->view.n_copies, zones_of(sim, t, peers, zones), sim_wall(sim));
	const bool one_block =
		r->create->mode == PIN_DIRECT || cid_codec(&sim->cids[c]) == CODEC_RAW;
	int32_t whole = 0;

	for (unsigned n = 0; n < SIM_NODES; n++) {
		const struct kubo_pin *pin = fake_kubo_pin(sim->kubos, n, sim->texts[c]);

		if (!fake_kubo_holder(sim->kubos, n, sim->texts[c]) &&
		    (!pin || (pin->type != KUBO_RECURSIVE && !one_block)))
			continue;
		whole += in_zone(n, zone_of(r)) && fake_kubo_has(sim->kubos, n, sim->texts[c]);
	}
	if ((int32_t)count.pinned > whole)
		sim_violated(sim, "cid %u: a request counts %u copies as pinned, and %d are whole",
			     c, count.pinned, whole);
	if (request_copies_status(r, count, sim_wall(sim), 0) == STATUS_PINNED &&
	    (whole == 0 || whole < r->revision->rf_min))
		sim_violated(sim, "cid %u: a request is pinned with %d whole copies", c, whole);
}

/* R15: every whole root block that is kept for a direct request counts, whatever becomes of the DAG. */
static void check_roots(struct sim *sim, const struct truth *t, const struct request *r, unsigned c,
			const struct peers_seen *peers)
{
	if (r->create->mode != PIN_DIRECT)
		return;
	for (size_t i = 0; i < t->view.n_copies; i++) {
		const struct copy *copy = &t->view.copies[i];
		const unsigned n = node_of(peers, copy->peer_no);

		if (!copy->desired || n == SIM_NODES || sim->dead[n])
			continue;
		if (!fake_kubo_pin(sim->kubos, n, sim->texts[c]) ||
		    !fake_kubo_has(sim->kubos, n, sim->texts[c]))
			continue;
		if (!request_use(r, copy).counts && !copy_is_damaged(copy))
			sim_violated(sim,
				     "node %u: the root of cid %u does not count for a direct pin",
				     n, c);
	}
}

/* NULL if no request or several want the CID. */
static const struct request *only_request(const struct truth *t)
{
	const struct request *only = NULL;

	for (size_t i = 0; i < t->n; i++) {
		if (!t->requests[i].wanted)
			continue;
		if (only)
			return NULL;
		only = t->requests[i].request;
	}
	return only;
}

/* R11 holds back a removal on a paused or draining node.  That copy cannot be desired again, so it vouches for no
 * other removal either. */
static bool is_held_back(const struct truth *t, const struct peers_seen *peers)
{
	for (size_t i = 0; i < t->view.n_copies; i++) {
		const unsigned n = node_of(peers, t->view.copies[i].peer_no);

		if (n < SIM_NODES && peers->wish[n] != PEER_ACTIVE &&
		    copy_is_survivor(&t->view.copies[i]))
			return true;
	}
	return false;
}

/* R14: while all nodes are up, a settled CID with one request keeps no more whole copies than are charged. */
static void check_each_copy_charged(struct sim *sim, const struct truth *t, unsigned c,
				    const struct peers_seen *peers, struct arena *mem)
{
	const struct folded_view folded = view_fold(&t->view, 0, mem);
	const struct request *r = only_request(t);
	struct peer_zone zones[SIM_NODES];
	const struct derive_now now = { .zones = zones_of(sim, t, peers, zones),
					.now_us = sim_wall(sim) };
	struct owner_pin row;
	unsigned kept = 0;

	if (!r || !request_has_row(r) || request_is_entry(r)) /* an entry is never charged */
		return;
	for (unsigned n = 0; n < SIM_NODES; n++) {
		const struct kubo_pin *pin = fake_kubo_pin(sim->kubos, n, sim->texts[c]);

		if (sim->dead[n])
			return;
		if (pin && pin_name_is_ours(SIM_PIN_NAME, pin->name) &&
		    !is_only_root(sim, t, c, pin))
			kept += fake_kubo_has(sim->kubos, n, sim->texts[c]);
	}
	row = derive_owner_pin(&folded, r, &now, NULL);
	if (kept > usage_level_of(&row).copies && !is_held_back(t, peers))
		sim_violated(sim, "cid %u: %u copies are kept, and %u are charged", c, kept,
			     usage_level_of(&row).copies);
}

static void check_holder(struct sim *sim, const struct truth *t, unsigned c, unsigned n,
			 const struct copy *desired, const struct peers_seen *peers)
{
	const bool has_holder = fake_kubo_holder(sim->kubos, n, sim->texts[c]) != NULL;
	const struct kubo_pin *pin = fake_kubo_pin(sim->kubos, n, sim->texts[c]);
	const bool is_users = pin && !pin_name_is_ours(SIM_PIN_NAME, pin->name);

	if (desired && is_users && desired->mode == PIN_RECURSIVE && copy_settled(desired) &&
	    !has_holder && !sim->shape.take_adopted)
		sim_violated(sim, "node %u: only the user's pin keeps cid %u", n, c);
	if (!desired && has_holder && !is_held(t, sim->unfetchable[c], peers->peer_no[n], peers) &&
	    !is_kept_for_minimum(sim, t, n, peers))
		sim_violated(sim, "node %u: the holder of cid %u is left", n, c);
}

/* What the Kubos hold, asked of them and not of the store. */
static void check_kubos(struct sim *sim, const struct truth *t, unsigned c,
			const struct peers_seen *peers)
{
	const bool fetched = !sim->unfetchable[c] && !sim_is_only_kept(t);

	for (unsigned n = 0; n < SIM_NODES; n++) {
		const struct kubo_pin *pin = fake_kubo_pin(sim->kubos, n, sim->texts[c]);
		const struct copy *copy = NULL;

		if (sim->dead[n])
			continue;
		for (size_t i = 0; i < t->view.n_copies; i++)
			if (t->view.copies[i].desired &&
			    t->view.copies[i].peer_no == peers->peer_no[n])
				copy = &t->view.copies[i];
		if (sim->own[c][n] && !pin)
			sim_violated(sim, "node %u: the user's own pin of cid %u is gone", n, c);
		if (copy && !pin && fetched)
			sim_violated(sim, "node %u: cid %u is desired and not pinned", n, c);
		if (copy && pin && copy->mode == PIN_RECURSIVE && pin->type != KUBO_RECURSIVE &&
		    fetched)
			sim_violated(sim, "node %u: only the block of cid %u is pinned", n, c);
		if (copy && pin && fetched && !fake_kubo_has(sim->kubos, n, sim->texts[c]))
			sim_violated(sim, "node %u: cid %u is not repaired", n, c);
		/* It may belong to a request that a restore has lost, or that only the twin has (R13). */
		if (copy && pin && copy->mode == PIN_DIRECT && pin->type == KUBO_RECURSIVE &&
		    !sim->shape.restores && !sim->twin.fetched_dag[c][n] && !wants_dag(t) &&
		    cid_codec(&sim->cids[c]) != CODEC_RAW &&
		    pin_name_is_ours(SIM_PIN_NAME, pin->name))
			sim_violated(sim,
				     "node %u: the whole DAG of cid %u is kept for a direct pin", n,
				     c);
		check_holder(sim, t, c, n, copy, peers);
		if (fake_kubo_anchor(sim->kubos, n, sim->texts[c]) && !sim->unfetchable[c])
			sim_violated(sim, "node %u: the anchor of cid %u is left", n, c);
		if (!copy && pin && pin_name_is_ours(SIM_PIN_NAME, pin->name) &&
		    !is_held(t, sim->unfetchable[c], peers->peer_no[n], peers) &&
		    !is_kept_for_minimum(sim, t, n, peers))
			sim_violated(sim, "node %u: cid %u is pinned and not desired", n, c);
	}
}

static bool see_peers(struct sim *sim, struct store *store, struct arena *mem,
		      struct peers_seen *out, struct err *err)
{
	struct peer_row *rows;
	size_t n;

	*out = (struct peers_seen){ 0 };
	if (!store_peers(store, mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		struct place_peer peer = { .peer_no = rows[i].peer_no, .wish = PLACE_DRAINING };
		unsigned node = sim_node_of_peer(rows[i].peer_id);

		if (node == SIM_NODES)
			continue;
		out->peer_no[node] = rows[i].peer_no;
		out->wish[node] = sim->dead[node] ? PEER_FORGOTTEN : (enum peer_wish)rows[i].wish;
		if (!drains_load(&(struct documents){ store, &sim->clock }, &peer, 1, err))
			return false;
		out->allow_fewer[node] = peer.allow_fewer;
	}
	return true;
}

static bool read_truth(struct sim *sim, struct store *store, unsigned cid, struct arena *mem,
		       struct truth *out, struct err *err)
{
	return store_view(store, cid_slice(&sim->cids[cid]), mem, &out->view, err) &&
	       wanted_requests(store, &out->view, sim_wall(sim), mem, &out->requests, &out->n, NULL,
			       err);
}

static bool check_cid(struct sim *sim, struct store *store, const struct peers_seen *peers,
		      unsigned c, struct arena *mem, struct truth *t, struct err *err)
{
	struct slice cid = cid_slice(&sim->cids[c]);
	size_t wrong;

	if (!read_truth(sim, store, c, mem, t, err))
		return false;
	for (unsigned i = 0; i < sim->n_wishes; i++)
		if (sim->wishes[i].cid == c)
			check_wish(sim, t, i);
	tell_copies(sim, t, c, peers);
	check_origin(sim, t, c);
	sim_check_entries(sim, t, c);
	check_copies(sim, t, c, peers);
	check_kubos(sim, t, c, peers);
	check_charged(sim, t, c, peers, mem);
	check_each_copy_charged(sim, t, c, peers, mem);
	for (size_t i = 0; i < t->n; i++) {
		if (t->requests[i].request->life != REQUEST_LIVE)
			continue;
		check_whole(sim, t, t->requests[i].request, c, peers);
		check_roots(sim, t, t->requests[i].request, c, peers);
	}
	if (!store_repair(store, &cid, 1, true, &wrong, err))
		return false;
	if (wrong > 0)
		sim_violated(sim, "cid %u: %zu derived rows are wrong", c, wrong);
	return true;
}

static bool check_store(struct sim *sim, struct store *store, struct arena *mem, struct err *err)
{
	struct truth truths[SIM_CIDS];
	struct peers_seen peers;

	if (!sim_check_alarms(sim, store, mem, err) || !see_peers(sim, store, mem, &peers, err))
		return false;
	for (unsigned c = 0; sim->quota > 0 && c < SIM_CIDS; c++)
		if (!read_truth(sim, store, c, mem, &truths[c], err))
			return false;
	if (sim->quota > 0)
		sim_check_quota(sim, truths, peers.peer_no);
	for (unsigned c = 0; c < SIM_CIDS; c++)
		if (!check_cid(sim, store, &peers, c, mem, &truths[c], err))
			return false;
	return sim->violation[0] || (sim_check_lists(sim, store, truths, mem, err) &&
				     sim_check_usage(sim, store, mem, err));
}

void sim_check(struct sim *sim)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(store_close) struct store *store = NULL;
	struct err err = { 0 };

	if (!store_open(store_mem_attach(sim->mem, &sim->clock, 0, NULL),
			&(struct store_options){ .clock = &sim->clock,
						 .rand = &sim->rand.base,
						 .expiring_us = SIM_EXPIRING_US },
			&store, &err) ||
	    !check_store(sim, store, mem, &err))
		sim_violated(sim, "the store cannot be read: %s", err.text);
}
