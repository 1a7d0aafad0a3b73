/* from_nodes.c -- a delivery between nodes that cannot connect. */
#include <inttypes.h>

#include "nodes/gaps.h"
#include "role/relay/intake.h"

static bool has_gap(const struct node_findings *findings, uint32_t peer)
{
	for (size_t i = 0; i < findings->n_gaps; i++)
		if (findings->gaps[i].peer == peer)
			return true;
	return false;
}

/* The periodic check tries only a node's neighbours, so the other sources are dialled now. */
static bool is_cut_off(const struct delivery *d, const struct relay_plan *plan, struct arena *mem,
		       bool *cut_off, struct err *err)
{
	const struct batch_options batch = { .nodes = d->options->nodes,
					     .clock = d->options->docs.clock,
					     .stopping = d->options->stopping };
	const struct peer_row **untried =
		arena_new_array(mem, const struct peer_row *, plan->n_sources);
	const struct peer_row *target = NULL;
	struct peer_row *rows;
	struct node_findings known = { 0 }, *all;
	struct gaps gaps;
	size_t n_rows, n = 0;

	if (!node_findings_list(&d->options->docs, mem, &all, &n_rows, err))
		return false;
	for (size_t i = 0; i < n_rows; i++)
		if (all[i].peer == d->target)
			known = all[i];
	*cut_off = true;
	for (size_t i = 0; i < plan->n_sources; i++)
		*cut_off &= has_gap(&known, plan->sources[i]);
	if (*cut_off)
		return true;
	if (!store_peers(d->options->docs.store, mem, &rows, &n_rows, err))
		return false;
	for (const struct peer_row *row = rows; row < rows + n_rows; row++) {
		if (row->peer_no == d->target)
			target = row;
		for (size_t i = 0; i < plan->n_sources; i++)
			if (plan->sources[i] == row->peer_no && !has_gap(&known, row->peer_no))
				untried[n++] = row;
	}
	if (!target)
		return true;
	if (!gaps_find(&batch, target, untried, n, mem, &gaps, err))
		return false;
	*cut_off = gaps.n == n;
	return true;
}

/* A source that cannot export its copy gets it checked (rule R18). */
static bool copy_from(const struct delivery *d, uint32_t source, struct intake *in, struct err *err)
{
	CLEANUP(node_link_free)
	struct node_link *link = nodes_link(d->options->nodes, source, NODE_READ);

	if (!link)
		return err_set(err, ERR_UNAVAILABLE, "no worker manages node %" PRIu32, source);
	if (node_export(link, &d->cid, in->mode,
			(struct block_sink){ .put = intake_put, .ctx = in }, err))
		return true;
	if (in->failure.code == ERR_NONE && node_export_shows_damage(err))
		(void)nodes_verify(d->options->nodes, source,
				   &(struct verify_order){ .cid = cid_slice(&d->cid) });
	return err_wrap(err, "from node %" PRIu32, source);
}

bool delivery_from_nodes(struct delivery *d, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool cut_off, is_whole = false;
	struct relay_plan plan;
	struct cid_view view;
	struct err why = { 0 };
	struct intake in;

	if (!delivery_view(d, mem, &view, err))
		return false;
	plan = relay_plan(&view, d->target, mem);
	if (!delivery_is_possible(d->options->nodes, d->target, &plan)) {
		d->result.outcome = DELIVERY_UNNEEDED;
		return true;
	}
	if (!is_cut_off(d, &plan, mem, &cut_off, err))
		return false;
	if (!cut_off)
		return true;
	if (!delivery_begin(d, plan.copy, &in, err))
		return false;
	for (size_t i = 0; i < plan.n_sources && !is_whole && in.failure.code == ERR_NONE; i++) {
		in.dag_bytes = 0;
		is_whole = copy_from(d, plan.sources[i], &in, &why);
	}
	if (!delivery_end(d, &in, is_whole, err))
		return false;
	*err = why;
	return is_whole || in.failure.code == ERR_EXHAUSTED;
}
