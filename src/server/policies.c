#include "server/policies.h"

static struct health_policy health_policy(const struct config *c)
{
	return (struct health_policy){ .suspect_us = c->peer.suspect_us,
				       .down_us = c->peer.down_us,
				       .grace_us = c->peer.grace_us };
}

static struct replan_policy replan_policy(const struct config *c)
{
	return (struct replan_policy){
		.reconcile = { .keep_free_bytes = c->planner.keep_free,
			       .republish_us = c->planner.republish_us,
			       .forget_us = c->planner.forget_us,
			       .recheck_us = c->planner.recheck_us },
		.peers_refresh_us = c->planner.peers_refresh_us,
		.guard = { .permille = (unsigned)c->planner.guard_permille,
			   .least = (unsigned)c->planner.guard_min,
			   .window_us = c->planner.guard_window_us },
	};
}

static struct worker_policy worker_policy(const struct config *c)
{
	return (struct worker_policy){
		.max_fetches = (unsigned)c->worker.max_fetches,
		.max_patient = (unsigned)c->worker.max_patient,
		.max_owner_fetches = (unsigned)c->owner.concurrent_fetches,
		.max_dials = WORKER_MAX_DIALS,
		.patience_us = c->worker.patience_us,
		.stall_us = c->worker.stall_us,
		.retry = { .min_us = c->worker.retry_min_us, .max_us = c->worker.retry_max_us },
		.unpin_grace_us = c->worker.unpin_grace_us,
		.heartbeat_us = c->worker.heartbeat_us,
		.heartbeat_timeout_us = c->worker.heartbeat_timeout_us,
		.report_us = c->worker.report_us,
		.compare_us = c->worker.compare_us,
		.claim_us = c->worker.claim_us,
		.scrub_us = c->scrub.interval_us,
		.scrub_rate = c->scrub.rate,
		.journal_max = (size_t)c->worker.journal_max,
		.gc_permille = (unsigned)(10 * c->worker.gc_percent),
		.gc_is_default = c->worker.gc_percent_is_default,
		.gc_pause_us = c->worker.gc_pause_us,
		.take_adopted = c->worker.adopted_pins == ADOPTED_TAKE,
	};
}

static bool read_origin_nets(const struct config *c, struct arena *mem, struct worker_policy *out,
			     struct err *err)
{
	const struct texts *allow = &c->origins.allow;
	struct ip_net *nets = arena_new_array(mem, struct ip_net, allow->n);

	for (size_t i = 0; i < allow->n; i++)
		if (!ip_net_parse(slice_str(allow->items[i]), &nets[i], err))
			return err_wrap(err, "origins.allow");
	out->origin_nets = nets;
	out->n_origin_nets = allow->n;
	return true;
}

bool policies_read(const struct config *config, struct arena *mem, struct policies *out,
		   struct err *err)
{
	*out = (struct policies){
		.health = health_policy(config),
		.replan = replan_policy(config),
		.worker = worker_policy(config),
	};
	return read_origin_nets(config, mem, &out->worker, err);
}

struct worker_node_options *policies_nodes(const struct config *c, struct arena *mem)
{
	struct worker_node_options *nodes =
		arena_new_array(mem, struct worker_node_options, c->n_kubo);

	for (size_t i = 0; i < c->n_kubo; i++) {
		const struct config_kubo *k = &c->kubo[i];
		struct slice *tags = arena_new_array(mem, struct slice, k->tags.n);

		for (size_t t = 0; t < k->tags.n; t++)
			tags[t] = slice_str(k->tags.items[t]);
		nodes[i] = (struct worker_node_options){
			.kubo = { .url = k->url,
				  .auth = k->auth,
				  .secret = k->secret,
				  .ca_file = k->ca_file,
				  .gateway_url = k->gateway_url },
			.zone = slice_str(k->zone ? k->zone : ""),
			.tags = { .at = tags, .n = k->tags.n },
			.is_found = k->is_found,
		};
	}
	return nodes;
}
