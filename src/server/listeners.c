/* The HTTP listeners of a server: the API, the two of ipfs-cluster, and the gateway. */
#include <stdio.h>

#include "base/log.h"
#include "config/config_gateway.h"
#include "config/listen_address.h"
#include "nodes/pool.h"
#include "role/api/grpc/gateway.h"
#include "server/process.h"
#include "server/server.h"

#define CLUSTER_THREADS 96

/* As many as can run, and some for those who wait for the disk; more only take turns.  On a cluster
 * nearly all of a handler's time is waiting. */
static unsigned handler_threads(const struct server *s)
{
	const unsigned n = s->processors + 2;
	const unsigned least = s->config->store.kind == STORE_SCYLLA ? CLUSTER_THREADS : 4;

	if (s->config->http.workers > 0)
		return (unsigned)s->config->http.workers;
	/* A path lookup waits for its node. */
	return (n > least ? n : least) +
	       (s->config->store.kind == STORE_SCYLLA ? 0 : NODE_LOOKUPS_MAX);
}

/* A third of the threads stays free for reads and for other owners. */
unsigned listeners_calls_per_owner(const struct server *s)
{
	return store_is_atomic(s->store) ? 0 : handler_threads(s) - handler_threads(s) / 3;
}

static bool listen_side(struct server *s, struct http_server_options o, enum side_listener which,
			const char *option, const char *address, const char *what, struct err *err)
{
	if (!*address)
		return true;
	if (!listen_address(address, s->mem, &o.host, &o.port, err) ||
	    !http_server_start(&o, &s->side_http[which], err))
		return err_wrap(err, "%s %s", option, address);
	log_info("serving %s on %s port %u", what, o.host, http_server_port(s->side_http[which]));
	return true;
}

/* With the limits and the certificate of the main listener, whose options `o` holds. */
static bool listen_ipfs_cluster(struct server *s, struct http_server_options o, struct err *err)
{
	const struct config *c = s->config;

	if (*c->ipfs_cluster.anonymous_owner && !*c->ipfs_cluster.listen &&
	    !*c->ipfs_cluster.proxy_listen)
		return err_set(err, ERR_INVALID,
			       "ipfs_cluster.anonymous_owner needs ipfs_cluster.listen or "
			       "ipfs_cluster.proxy_listen");
	api_ipfs_cluster_app(s->api, &o.app);
	if (!listen_side(s, o, SIDE_IPFS_CLUSTER, "ipfs_cluster.listen", c->ipfs_cluster.listen,
			 "the ipfs-cluster API", err))
		return false;
	api_ipfs_proxy_app(s->api, &o.app);
	return listen_side(s, o, SIDE_IPFS_PROXY, "ipfs_cluster.proxy_listen",
			   c->ipfs_cluster.proxy_listen, "the IPFS proxy", err);
}

#define GATEWAY_SPARE_THREADS 16 /* for requests that are refused */

/* A site must never have the origin of the API, whatever address either listens on. */
static bool is_api_port(const struct server *s, uint16_t port)
{
	for (size_t i = SIDE_IPFS_CLUSTER; i <= SIDE_IPFS_PROXY; i++)
		if (s->side_http[i] && port == http_server_port(s->side_http[i]))
			return true;
	return port == http_server_port(s->http);
}

/* Like listen_ipfs_cluster().  Behind a proxy all connections have the proxy's address. */
static bool listen_gateway(struct server *s, struct http_server_options o, struct err *err)
{
	const struct config *c = s->config;

	if (!*c->gateway.listen)
		return !*c->gateway.domain ||
		       err_set(err, ERR_INVALID, "gateway.domain needs gateway.listen");
	api_gateway_app(s->api, &o.app);
	o.workers = 1;
	o.stream_workers = (unsigned)c->gateway.max_concurrent + GATEWAY_SPARE_THREADS;
	o.at_work = NULL;
	o.tls_client_ca = NULL;
	if (!config_gateway_has_tls(c))
		o.tls_cert = o.tls_key = NULL;
	o.max_body = 1024; /* no request needs one */
	o.max_per_address = c->auth.trusted_proxies.n ? 0 : (unsigned)c->gateway.max_per_client;
	o.spare_loopback = false;
	o.per_address_advice = "add it to auth.trusted_proxies";
	if (!listen_address(c->gateway.listen, s->mem, &o.host, &o.port, err))
		return false;
	if (is_api_port(s, o.port))
		return err_set(err, ERR_INVALID,
			       "gateway.listen %s: the gateway must not share a port with an API",
			       c->gateway.listen);
	return listen_side(s, o, SIDE_GATEWAY, "gateway.listen", c->gateway.listen,
			   "the IPFS gateway", err);
}

static bool is_ready(void *ctx)
{
	struct store_counters counters;

	store_counters(((struct server *)ctx)->store, &counters);
	return !counters.read_only;
}

static struct http_app main_app(struct server *s)
{
	struct http_app rest;

	api_app(s->api, &rest);
	grpc_server_init(&s->grpc, &rest);
	s->grpc.ready = is_ready;
	s->grpc.ready_ctx = s;
	s->grpc.readiness = &s->readiness;
	gateway_add_services(&s->grpc);
	grpc_server_add(&s->grpc, auth_service_methods(&s->identity.service));
	hub_add_services(s->hub, &s->grpc);
	return grpc_server_app(&s->grpc);
}

bool listeners_start(struct server *s, struct err *err)
{
	const struct config *c = s->config;
	struct http_server_options o = {
		.loops = (unsigned)c->http.loops,
		.workers = handler_threads(s),
		.stream_workers = handler_threads(s) + (unsigned)c->upload.max_concurrent +
				  (unsigned)c->download.max_concurrent,
		.at_work = &s->at_work,
		.backlog = (unsigned)c->http.backlog,
		.tls_cert = *c->tls.cert_file ? c->tls.cert_file : NULL,
		.tls_key = *c->tls.key_file ? c->tls.key_file : NULL,
		.tls_client_ca = *c->tls.client_ca_file ? c->tls.client_ca_file : NULL,
		.max_head = (uint32_t)c->http.max_head,
		.max_body = c->http.max_body,
		.max_buffered = c->http.max_buffered,
		.max_unsent = c->http.max_unsent,
		.max_pipelined = c->http.max_pipelined,
		.max_connections = (unsigned)c->http.max_connections,
		.max_per_address = (unsigned)c->http.max_per_address,
		.spare_loopback = true,
		.max_queued = (unsigned)c->http.max_queued,
		.head_ms = (unsigned)(c->http.head_us / US_PER_MS),
		.body_ms = (unsigned)(c->http.body_us / US_PER_MS),
		.idle_ms = (unsigned)(c->http.idle_us / US_PER_MS),
		.write_ms = (unsigned)(c->http.write_us / US_PER_MS),
		.queue_ms = (unsigned)(c->http.queue_us / US_PER_MS),
		.min_rate = (uint32_t)c->http.min_rate,
	};

	if (!listen_address(c->listen, s->mem, &o.host, &o.port, err))
		return false;
	o.app = main_app(s);
	if (!http_server_start(&o, &s->http, err))
		return err_wrap(err, "cannot listen on %s (choose another address with --listen)",
				c->listen);
	atomic_store(&s->counting.http, s->http);
	(void)snprintf(s->url, sizeof(s->url), strchr(o.host, ':') ? "%s://[%s]:%u" : "%s://%s:%u",
		       o.tls_cert ? "https" : "http", o.host, http_server_port(s->http));
	return listen_ipfs_cluster(s, o, err) && listen_gateway(s, o, err);
}

bool server_reload(struct server *server, struct err *err)
{
	if (!*server->config->tls.cert_file)
		return true;
	if (!http_server_reload_tls(server->http, err))
		return false;
	for (size_t i = 0; i < SIDE_LISTENERS; i++) {
		if (i == SIDE_GATEWAY && !config_gateway_has_tls(server->config))
			continue;
		if (server->side_http[i] && !http_server_reload_tls(server->side_http[i], err))
			return false;
	}
	job_watch_reloaded(server->job_watch);
	return true;
}
