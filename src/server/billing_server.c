#include "server/billing_server.h"

#include "base/alloc.h"
#include "base/log.h"
#include "bus/local/bus_local.h"
#include "server/billing_threads.h"
#include "server/job_watch.h"
#include "server/scylla/cluster_store.h"

struct billing_server {
	struct arena *mem;
	struct clock clock;
	struct rand rand;
	struct cluster_store *cluster;
	struct readiness readiness;
	struct bus *bus; /* nobody reads it: planners learn of an unpin from its wake row */
	struct pins *pins;
	struct metrics *metrics; /* nobody reads them */
	struct identity identity;
	struct job_watch *job_watch;
	struct billing_threads *threads;
};

static bool watch_jobs(struct billing_server *s, const struct config *config, struct err *err)
{
	const struct job_watch_options options = { .config = config,
						   .kind = PROCESS_BILLING,
						   .jobs = store_jobs(cluster_store_of(s->cluster)),
						   .shared = cluster_store_of(s->cluster),
						   .clock = &s->clock,
						   .rand = &s->rand };

	return job_watch_start(&options, &s->job_watch, err);
}

bool billing_server_start(const struct config *config, struct billing_server **out, struct err *err)
{
	CLEANUP(billing_server_free) struct billing_server *s = xcalloc(1, sizeof(*s));
	const struct cluster_use use = { .create = true,
					 .expiring_us = config->ttl.scan_us,
					 .readiness = &s->readiness };
	struct store *store;

	s->mem = arena_new();
	clock_init_system(&s->clock);
	rand_init_system(&s->rand);
	if (!cluster_store_open(config, &use, &s->clock, &s->rand, &s->cluster, err))
		return false;
	store = cluster_store_of(s->cluster);
	s->bus = bus_local_new(&(struct bus_local_options){ .queue_max = 1 });
	s->pins = pins_new(&(struct pins_options){ .store = store,
						   .bus = s->bus,
						   .clock = &s->clock,
						   .instance = cluster_store_instance(s->cluster),
						   .expiring_us = config->ttl.scan_us,
						   .shared = true });
	s->metrics = metrics_new();
	if (!identity_start(&s->identity,
			    &(struct identity_options){ config, store, &s->clock, &s->rand,
							s->metrics, .no_callers = true },
			    err) ||
	    !billing_threads_start(
		    &(struct billing_threads_options){
			    config, { store, &s->clock }, s->pins, true, &s->identity },
		    &s->threads, err) ||
	    !watch_jobs(s, config, err))
		return false;
	log_info("running billing and webhooks");
	*out = TAKE(s);
	return true;
}

void billing_server_free(struct billing_server *server)
{
	if (!server)
		return;
	if (server->threads)
		cluster_store_stopping(server->cluster);
	billing_threads_free(server->threads);
	pins_free(server->pins);
	identity_stop(&server->identity);
	job_watch_free(server->job_watch);
	metrics_free(server->metrics);
	cluster_store_close(server->cluster);
	bus_close(server->bus);
	arena_free(server->mem);
	xfree(server);
}
