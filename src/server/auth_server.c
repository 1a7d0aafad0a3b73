#include "server/auth_server.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "config/listen_address.h"
#include "server/identity.h"
#include "server/job_watch.h"
#include "server/scylla/cluster_store.h"

#define WORKERS 64 /* most of a call's time is spent waiting for the store */

struct auth_server {
	struct config config;
	struct arena *mem;
	struct clock clock;
	struct rand rand;
	struct metrics *metrics;
	struct cluster_store *cluster;
	struct identity identity;
	struct job_watch *job_watch;
	struct readiness readiness;
	struct grpc_server grpc;
	struct http_server *http;
};

static bool listen_grpc(struct auth_server *s, struct err *err)
{
	const struct config *c = &s->config;
	struct http_server_options o = {
		.loops = (unsigned)c->http.loops,
		.workers = c->http.workers > 0 ? (unsigned)c->http.workers : WORKERS,
		.tls_cert = *c->tls.cert_file ? c->tls.cert_file : NULL,
		.tls_key = *c->tls.key_file ? c->tls.key_file : NULL,
	};

	grpc_server_init(&s->grpc, NULL);
	s->grpc.readiness = &s->readiness;
	grpc_server_add(&s->grpc, auth_service_methods(&s->identity.service));
	o.app = grpc_server_app(&s->grpc);
	if (!listen_address(c->listen, s->mem, &o.host, &o.port, err) ||
	    !http_server_start(&o, &s->http, err))
		return err_wrap(err, "cannot listen on %s (choose another address with --listen)",
				c->listen);
	log_info("serving the Auth service on %s port %u", o.host, http_server_port(s->http));
	return true;
}

static bool watch_jobs(struct auth_server *s, struct err *err)
{
	const struct job_watch_options options = { .config = &s->config,
						   .kind = PROCESS_AUTH,
						   .jobs = store_jobs(cluster_store_of(s->cluster)),
						   .shared = cluster_store_of(s->cluster),
						   .clock = &s->clock,
						   .rand = &s->rand };

	return job_watch_start(&options, &s->job_watch, err);
}

bool auth_server_start(const struct config *config, struct auth_server **out, struct err *err)
{
	CLEANUP(auth_server_free) struct auth_server *s = xcalloc(1, sizeof(*s));
	const struct cluster_use use = { .create = true,
					 .expiring_us = config->ttl.scan_us,
					 .readiness = &s->readiness };

	s->config = *config;
	s->config.auth.server = ""; /* it may share a configuration file with its clients */
	s->mem = arena_new();
	s->metrics = metrics_new();
	clock_init_system(&s->clock);
	rand_init_system(&s->rand);
	if (!cluster_store_open(&s->config, &use, &s->clock, &s->rand, &s->cluster, err) ||
	    !identity_start(&s->identity,
			    &(struct identity_options){ &s->config, cluster_store_of(s->cluster),
							&s->clock, &s->rand, s->metrics,
							.auth_only = true },
			    err) ||
	    !listen_grpc(s, err))
		return false;
	if (!watch_jobs(s, err))
		return false;
	*out = TAKE(s);
	return true;
}

bool auth_server_reload(struct auth_server *server, struct err *err)
{
	if (*server->config.tls.cert_file && !http_server_reload_tls(server->http, err))
		return false;
	job_watch_reloaded(server->job_watch);
	return true;
}

void auth_server_free(struct auth_server *server)
{
	if (!server)
		return;
	if (server->http) {
		server->readiness.stopping = true;
		usleep((useconds_t)server->config.http.drain_delay_us);
		http_server_drain(server->http,
				  (unsigned)(server->config.http.drain_us / US_PER_MS));
		cluster_store_stopping(server->cluster);
	}
	http_server_free(server->http);
	identity_stop(&server->identity);
	job_watch_free(server->job_watch);
	cluster_store_close(server->cluster);
	metrics_free(server->metrics);
	arena_free(server->mem);
	xfree(server);
}
