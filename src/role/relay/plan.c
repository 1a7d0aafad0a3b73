#include "role/relay/plan.h"

#include "base/backoff.h"
#include "model/lost_found.h"
#include "model/origin_url.h"

static bool waits_for_blocks(const struct copy *c, const struct cid_view *view, struct arena *mem)
{
	if (!c->desired || copy_settled(c))
		return false;
	/* Its worker reports nothing between deleting a corrupt block and fetching it again. */
	if (copy_is_damaged(c) && c->failure == FAILURE_OTHER)
		return true;
	/* A worker does not fetch for an entry of lost+found, and no quota applies to one. */
	if (c->failure == FAILURE_INVALID || c->failure == FAILURE_QUOTA)
		return relay_demand_of(view, mem).has_entry;
	/* A retry keeps the failure of the previous attempt. */
	if (copy_status(c).progress == PROGRESS_FETCHING)
		return true;
	return c->failure == FAILURE_NONE || c->failure == FAILURE_STALLED;
}

struct relay_plan relay_plan(const struct cid_view *view, uint32_t target, struct arena *mem)
{
	struct relay_plan plan = { .sources = arena_new_array(mem, uint32_t, view->n_copies + 1) };
	const struct copy *wanted = NULL;
	struct copy_need need;

	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].peer_no == target)
			wanted = &view->copies[i];
	if (!wanted || !waits_for_blocks(wanted, view, mem))
		return plan;
	need = copy_need(wanted->mode, view->cid);
	/* Until its worker reports on the new generation, the node may have all that it needs. */
	if (copy_use(wanted, need).is_source)
		return plan;
	plan.copy = wanted;
	for (const struct copy *c = view->copies; c < view->copies + view->n_copies; c++)
		if (c != wanted && copy_use(c, need).is_source)
			plan.sources[plan.n_sources++] = c->peer_no;
	return plan;
}

static void add_gateway(struct relay_demand *demand, struct gateway gateway)
{
	size_t n_own = 0;

	for (size_t i = 0; i < demand->n_gateways; i++) {
		if (!slice_eq(demand->gateways[i].owner, gateway.owner))
			continue;
		if (strcmp(demand->gateways[i].url, gateway.url) == 0 || ++n_own == PIN_ORIGINS_MAX)
			return;
	}
	if (demand->n_gateways < RELAY_GATEWAYS_MAX)
		demand->gateways[demand->n_gateways++] = gateway;
}

void relay_demand_add(struct relay_demand *demand, const struct request *request, size_t n_requests,
		      struct arena *mem)
{
	const struct slice_list origins = request_origins(request);
	const struct slice owner = request->create->owner;
	struct slice_list *owners = &demand->owners;

	if (!request_is_open(request) || request_only_keeps(request))
		return;
	if (owners->n == 0)
		owners->at = arena_new_array(mem, struct slice, n_requests);
	if (owners->n == 0 || !slice_eq(owners->at[owners->n - 1], owner))
		owners->at[owners->n++] = owner;
	demand->has_entry |= request_is_entry(request);
	demand->has_tenant |= !request_is_entry(request);
	if (request->last_rev > demand->last_rev)
		demand->last_rev = request->last_rev;
	for (size_t i = 0; i < origins.n; i++) {
		const char *url = origin_gateway(origins.at[i], mem);

		if (url)
			add_gateway(demand, (struct gateway){ .url = url, .owner = owner });
	}
}

struct relay_demand relay_demand_of(const struct cid_view *view, struct arena *mem)
{
	struct relay_demand demand = { 0 };
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, mem, &requests);

	for (size_t i = 0; i < n; i++)
		relay_demand_add(&demand, &requests[i], n, mem);
	return demand;
}

bool relay_same_gateways(const struct relay_demand *a, const struct relay_demand *b)
{
	bool same = a->n_gateways == b->n_gateways;

	for (size_t i = 0; same && i < a->n_gateways; i++)
		same = strcmp(a->gateways[i].url, b->gateways[i].url) == 0;
	return same;
}

/* Also after a success the copy stays open for a moment, until its worker has reported it.  The first attempt of a
 * fetch leaves the off-site copy its turn, so progress leads back to the second. */
struct relay_retry relay_retry_after(struct relay_retry before, struct delivery_result result)
{
	const struct backoff delays = { .first = RELAY_DELAY_MIN_US,
					.max = result.outcome == DELIVERY_LATER ? US_PER_H
										: US_PER_DAY,
					.factor = 2 };
	struct relay_retry next = { .attempts = before.attempts, .yields = before.yields };

	if (result.has_progress && result.outcome != DELIVERY_DONE &&
	    result.outcome != DELIVERY_HOPELESS)
		next = (struct relay_retry){ .attempts = before.attempts > 0 };
	if (result.outcome == DELIVERY_YIELDED) {
		next.yields += !result.has_progress;
	} else if (result.outcome == DELIVERY_PAUSED) {
		next.delay_us = result.pause_us;
	} else if (result.outcome == DELIVERY_INTERRUPTED) { /* sooner than a stall */
		next = (struct relay_retry){ .attempts = 1, .delay_us = US_PER_S };
	} else {
		next.delay_us = backoff_delay(delays, next.attempts++);
		/* The gateways that lack the content are asked again too. */
		if (result.pause_us > 0 && result.pause_us < next.delay_us)
			next.delay_us =
				result.pause_us > delays.first ? result.pause_us : delays.first;
	}
	return next;
}
