/* from_outside.c -- a delivery of content that no node has, from the off-site copy or from gateways. */
#include "base/log.h"
#include "content/root_pin.h"
#include "role/relay/gateway_fetch.h"
#include "service/offsite_folder.h"
#include "service/offsite_state.h"
#include "service/origin_status.h"

struct sources {
	struct relay_demand demand;
	const struct gateway *configured;
	size_t n_configured;
	bool has_archive;
	struct err archive_error;
};

/* A copy whose node can fetch from another node needs no delivery. */
static bool needs_delivery(const struct delivery *d, const struct cid_view *view,
			   const struct copy *copy, struct arena *mem)
{
	struct relay_plan plan = relay_plan(view, copy->peer_no, mem);

	(void)delivery_is_possible(d->options->nodes, copy->peer_no, &plan);
	return plan.copy && (plan.n_sources == 0 || copy->failure == FAILURE_INVALID);
}

static bool has_root(const struct delivery *d, uint32_t peer)
{
	CLEANUP(node_link_free)
	struct node_link *link = nodes_link(d->options->nodes, peer, NODE_READ);
	bool has;

	return link && root_has_block(link, &d->cid, &has, &(struct err){ 0 }) && has;
}

/* It prefers a node that has a part already.  Each attempt starts with another node, in case one is at fault. */
static const struct copy *choose_target(const struct delivery *d, const struct copy **waiting,
					size_t n)
{
	const struct copy *first = NULL;

	for (size_t i = 0; i < n; i++) {
		const struct copy *copy = waiting[(d->attempt + i) % n];

		if (!delivery_takes_blocks(d->options->nodes, copy->peer_no))
			continue;
		if (n == 1 || has_root(d, copy->peer_no))
			return copy;
		first = first ? first : copy;
	}
	return first;
}

/* Content that one owner has removed does not come back for another (rule R15). */
static bool find_sources(const struct delivery *d, const struct cid_view *view, struct arena *mem,
			 struct sources *out, struct err *err)
{
	const struct relay_options *o = d->options;
	struct offsite_record record;

	*out = (struct sources){ .demand = relay_demand_of(view, mem) };
	if (out->demand.has_tenant)
		out->configured = gateways_configured(o->gateways, &out->n_configured);
	if (!o->offsite)
		return true;
	if (!offsite_record_read(&o->docs, &d->cid, mem, &record, err))
		return false;
	out->has_archive = out->demand.has_entry;
	for (size_t i = 0; i < out->demand.owners.n; i++)
		out->has_archive |= offsite_record_serves(&record, out->demand.owners.at[i]);
	return true;
}

static bool read_archive(struct intake *in, struct err *why)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct delivery *d = in->delivery;
	struct offsite_folder folder;
	struct err err;

	if (!offsite_folder_read(&d->options->docs, mem, &folder, why))
		return false;
	if (archive_read(
		    (struct archive){ .objects = d->options->offsite, .store_id = folder.name },
		    &d->cid, in->mode, (struct block_sink){ .put = intake_put, .ctx = in }, &err))
		return true;
	if (in->failure.code != ERR_NONE || err.code == ERR_INVALID)
		return false;
	*why = err;
	if (why->code == ERR_CORRUPT && d->attempt == 0 &&
	    !offsite_order(&d->options->docs, ORDER_CHECK, &d->cid, &err))
		log_err(LOG_WARN, &err, "cannot order a check of the off-site copy");
	return err_wrap(why, "from the off-site copy");
}

static void note_status(const struct delivery *d, const struct gateway *gateway, const char *text)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct documents *docs = &d->options->docs;
	const struct origin_status status = { .text = text, .at = clock_wall_us(docs->clock) };
	struct err err;

	if (!documents_put_record(docs,
				  origin_status_name(&d->cid, gateway->owner, gateway->url, mem),
				  &status, status.at + ORIGIN_STATUS_KEEP_US, &err))
		log_err(LOG_WARN, &err, "cannot store the status of an origin");
}

static bool read_owners_gateway(const struct gateway *gateway, struct intake *in,
				struct gateway_turn *turn)
{
	const char *text = "sent the content";
	struct err why;
	bool ok;

	if (in->delivery->attempt == 0)
		note_status(in->delivery, gateway, "fetching");
	ok = gateway_fetch(gateway, in, turn, &why);
	if (!ok)
		text = why.text;
	if (!ok && in->has_yielded)
		return false;
	if (!ok && in->failure.code != ERR_NONE && why.code != ERR_EXHAUSTED &&
	    !in->met_denied_block) /* Kubo's words are for admins */
		text = why.code == ERR_CANCELED ? "stopped" : "the node did not take the blocks";
	note_status(in->delivery, gateway, text);
	return ok;
}

static bool read_configured_gateway(const struct gateway *gateway, struct intake *in,
				    struct gateway_turn *turn)
{
	const struct job_run run = { .job = "fetch from",
				     .subject = slice_str(gateway->url),
				     .keep_us = 2 * US_PER_H };
	struct err why;
	const bool ok = gateway_fetch(gateway, in, turn, &why);

	if (in->failure.code == ERR_NONE)
		(void)jobs_report(store_jobs(in->delivery->options->docs.store), run,
				  !turn->is_unusable, &why);
	if (!ok)
		log_debug("cannot fetch from %s: %s", gateway->url, why.text);
	return ok;
}

/* The owners' gateways come first, and each attempt begins with another one of them. */
static bool read_gateway(const struct sources *s, size_t i, struct intake *in,
			 struct gateway_turn *turn)
{
	const size_t n_named = s->demand.n_gateways;

	if (n_named == 0 || i >= n_named)
		return read_configured_gateway(&s->configured[i - n_named], in, turn);
	return read_owners_gateway(&s->demand.gateways[(in->delivery->attempt + i) % n_named], in,
				   turn);
}

/* Each gateway adds what the earlier ones have left missing.  A slow one gives way, and goes on in a second round. */
static bool read_gateways(const struct sources *s, struct intake *in,
			  struct delivery_result *result)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const size_t n = s->demand.n_gateways + s->n_configured;
	struct gateway_turn *turns = arena_new_array(mem, struct gateway_turn, n);

	in->fetched_for = &s->demand;
	for (size_t k = 0; k < 2 * n; k++) {
		const size_t i = k < n ? k : k - n;

		if (k >= n && !turns[i].gave_way)
			continue;
		if (!intake_flush(in, false, &(struct err){ 0 }) || in->failure.code != ERR_NONE)
			return false;
		in->dag_bytes = 0;
		turns[i] = (struct gateway_turn){ .may_give_way = k < n && n > 1 };
		if (read_gateway(s, i, in, &turns[i]))
			return true;
	}
	result->outcome = DELIVERY_PAUSED;
	for (const struct gateway_turn *turn = turns; turn < turns + n; turn++) {
		if (turn->pause_us == 0)
			result->outcome = DELIVERY_LATER;
		else if (result->pause_us == 0 || turn->pause_us < result->pause_us)
			result->pause_us = turn->pause_us;
	}
	in->pause_us = result->pause_us;
	return false;
}

static bool read_sources(struct delivery *d, struct sources *sources, struct intake *in)
{
	if (in->failure.code != ERR_NONE ||
	    !store_deny_list_used(d->options->docs.store, &in->screens_blocks, &in->failure))
		return false;
	return d->uses_gateways ? read_gateways(sources, in, &d->result)
				: read_archive(in, &sources->archive_error);
}

static bool deliver(struct delivery *d, const struct copy *copy, struct sources *sources,
		    struct err *err)
{
	bool is_whole, is_interrupted;
	struct intake in;

	d->target = copy->peer_no;
	if (!delivery_begin(d, copy, &in, err))
		return false;
	is_whole = read_sources(d, sources, &in);
	is_interrupted = d->uses_gateways && in.failure.code == ERR_CANCELED;
	if (is_interrupted)
		d->result.outcome = in.has_yielded ? DELIVERY_YIELDED : DELIVERY_INTERRUPTED;
	if (!delivery_end(d, &in, is_whole, err))
		return is_interrupted;
	*err = sources->archive_error;
	if (err->code == ERR_CORRUPT)
		d->result.outcome = DELIVERY_HOPELESS;
	return is_whole || err->code == ERR_NONE;
}

bool delivery_from_outside(struct delivery *d, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct copy **waiting, *copy;
	struct sources sources = { 0 };
	struct cid_view view;
	size_t n = 0;

	if (!delivery_view(d, mem, &view, err))
		return false;
	waiting = arena_new_array(mem, const struct copy *, view.n_copies);
	for (size_t i = 0; i < view.n_copies; i++)
		if (needs_delivery(d, &view, &view.copies[i], mem))
			waiting[n++] = &view.copies[i];
	if (n > 0 && !find_sources(d, &view, mem, &sources, err))
		return false;
	if (d->uses_gateways ? sources.demand.n_gateways + sources.n_configured == 0
			     : !sources.has_archive) {
		d->result.outcome = DELIVERY_UNNEEDED;
		return true;
	}
	if (d->uses_gateways && sources.has_archive && d->attempt == 0)
		return true; /* the off-site copy comes first */
	copy = choose_target(d, waiting, n);
	return !copy || deliver(d, copy, &sources, err);
}
