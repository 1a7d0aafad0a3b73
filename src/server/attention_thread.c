/* Connects the attention list to the other parts of a server. */
#include "base/log.h"
#include "config/config_gateway.h"
#include "server/process.h"

static unsigned count_servers(void *server)
{
	return ((struct server *)server)->counting.servers;
}

static void report_database(void *server, struct findings *found)
{
	cluster_store_report(((struct server *)server)->cluster_store, found);
}

static void list_worker_jobs(void *server, job_report_fn *each, void *ctx)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct server *s = server;
	const struct job_failures own =
		jobs_failing(s->worker ? worker_jobs(s->worker) : NULL, mem);

	each(ctx, &own);
	fleet_failing_jobs(hub_fleet(s->hub), each, ctx);
}

void attention_offer(struct server *s, const struct owner_bounds *bounds, struct api_options *api)
{
	s->attention = attention_new(&(struct attention_options){
		.store = s->store,
		.clock = &s->clock,
		.metrics = s->metrics,
		.nodes = api->nodes,
		.peer_watch = s->watch,
		.leftovers = s->leftovers,
		.peer_up_us = api->peer_up_us,
		.keep_free_bytes = s->policies.replan.reconcile.keep_free_bytes,
		.bounds = *bounds,
		.rf_min = (int32_t)s->config->owner.rf_min,
		.max_traffic = (int64_t)s->config->owner.max_traffic,
		.has_own_worker = s->worker != NULL,
		.has_offsite = api_has_offsite(api),
		.has_backup_key = api->has_backup_key,
		.store_dir = api->store_dir,
		.gateway_url_problem = config_gateway_url_problem(s->config, s->mem),
		.gateway_serves_stored = *s->config->gateway.listen && api->gateway.serves_stored,
		.held_back = api->orders.held_back,
		.copies = summaries_copies,
		.unplaced = api->orders.unplaced,
		.objectives = summaries_objectives,
		.servers = s->clustered ? count_servers : NULL,
		.database = s->cluster_store ? report_database : NULL,
		.report_id = s->cluster_store ? job_watch_id(s->job_watch) : NULL,
		.worker_jobs = list_worker_jobs,
		.ctx = s,
	});
	api->attention = s->attention;
}

static bool step(void *server, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	struct server *s = server;

	/* The next step repeats it, and the checks report a store that fails. */
	if (!membership_store_loss(s, err))
		log_err(LOG_DEBUG, err, "cannot update the record of a lost server");
	*due_us = attention_step(s->attention);
	return true;
}

bool attention_thread_start(struct server *s, struct err *err)
{
	const struct role_thread_options options = {
		.name = "attention", .role = s, .step = step, .clock = &s->clock
	};

	return role_thread_start(&options, &s->attention_thread, err);
}
