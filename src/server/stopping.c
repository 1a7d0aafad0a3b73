/* The order in which a server stops taking requests, so that none of them fails. */
#include <unistd.h>

#include "server/process.h"
#include "server/server.h"

#define STEP_US      (10 * US_PER_MS)
#define HAND_OVER_US US_PER_S /* for the workers to poll another server */

static bool has_clients(struct server *s)
{
	for (size_t i = 0; i < SIDE_LISTENERS; i++)
		if (s->side_http[i] && http_server_has_clients(s->side_http[i]))
			return true;
	return http_server_has_clients(s->http);
}

static bool is_polled(struct server *s)
{
	return fleet_is_polled(hub_fleet(s->hub));
}

static bool has_transfers(struct server *s)
{
	return api_has_transfers(s->api);
}

static bool others_upload(struct server *s)
{
	return hub_others_upload(s->hub);
}

static void wait_while(bool (*busy)(struct server *), struct server *s, int64_t until_us)
{
	while (busy(s) && clock_mono_us(&s->clock) < until_us)
		usleep(STEP_US);
}

/* Clients and workers go to the other servers, which relay what the running transfers need. */
static void release_clients(struct server *s, int64_t until_us)
{
	http_server_release_clients(s->http);
	for (size_t i = 0; i < SIDE_LISTENERS; i++)
		if (s->side_http[i])
			http_server_release_clients(s->side_http[i]);
	wait_while(has_clients, s, until_us);
	hub_announce_stop(s->hub, false);
	wait_while(is_polled, s, clock_mono_us(&s->clock) + HAND_OVER_US);
}

/* The last servers keep listening, because uploads and downloads need the calls of workers. */
static void finish_transfers(struct server *s, int64_t until_us)
{
	api_refuse_transfers(s->api);
	wait_while(has_transfers, s, until_us);
	hub_announce_stop(s->hub, false);
	wait_while(others_upload, s, until_us);
}

static bool drain(struct server *s, struct http_server *http, int64_t until_us)
{
	const int64_t left = until_us - clock_mono_us(&s->clock);

	return !http || http_server_drain(http, left > 0 ? (unsigned)(left / US_PER_MS) : 0);
}

/* The main listener comes last, because the transfers of the others need the calls of workers. */
static bool drain_all(struct server *s, int64_t until_us)
{
	bool whole = true;

	for (size_t i = 0; i < SIDE_LISTENERS; i++)
		whole &= drain(s, s->side_http[i], until_us);
	return drain(s, s->http, until_us) && whole;
}

bool server_drain(struct server *server)
{
	int64_t until_us;

	server->readiness.stopping = true;
	usleep((useconds_t)server->config->http.drain_delay_us);
	until_us = clock_mono_us(&server->clock) + server->config->http.drain_us;
	hub_announce_stop(server->hub, true);
	if (hub_others_serve(server->hub))
		release_clients(server, until_us);
	else
		finish_transfers(server, until_us);
	if (server->readiness.no_database)
		(void)drain_all(server, until_us); /* the next call exits */
	if (server->cluster_store)
		cluster_store_stopping(server->cluster_store);
	membership_leave(server);
	return drain_all(server, until_us);
}

/* A worker answers through the main listener, so an order that is open when the listener closes gets
 * no answer.  The roles learn of the stop first, or they would record it as a fault of a node. */
void stopping_cancel_node_calls(struct server *s)
{
	transfer_threads_cancel(s->transfers);
	follow_threads_cancel(s->follows);
	nodes_cancel_calls(s->nodes);
	hub_cancel_orders(s->hub);
}
