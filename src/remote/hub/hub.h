/*
 * hub.h -- a server's connections to remote workers, to the other servers and to NATS.
 *
 * It routes what the local bus publishes:
 *
 *	pin.request, pin.status   to the owner of the CID's shard
 *	pin.assign, pin.confirm   to the worker that holds the peer, through the server that it polls
 *
 * NATS carries a message when both ends are connected to it, and gRPC otherwise.  Whenever messages
 * may have been lost, their receivers are told to read the store (rule R1).
 */
#pragma once

#include "bus/events.h"
#include "bus/nats/target.h"
#include "grpc/server.h"
#include "remote/hub/fleet.h"
#include "remote/hub/mesh.h"
#include "service/access/access.h"
#include "service/audit/audit.h"

struct hub_options { /* what it points to outlives the hub */
	struct store *store;
	struct clock *clock;
	struct rand *rand;
	struct bus *bus; /* a local one */
	struct cluster *cluster;
	struct keys *keys;
	struct access *access;
	struct audit *audit;
	struct events *events;
	struct tracer *tracer;   /* may be NULL */
	struct worker *worker;   /* of this process; NULL: none */
	bool clustered;          /* other servers share the store */
	const char *ca_file;     /* for their certificates; NULL: the system's */
	struct nats_target nats; /* without URLs: none */
	unsigned nats_replicas;
	size_t queue_max;

	void *ctx; /* of the callbacks, which any thread calls */
	/* The address of a request's client, behind any trusted proxies. */
	struct ip (*client_address)(void *ctx, const struct http_request *req);
	/* An assignment has left this process. */
	void (*assigned)(void *ctx, const struct bus_msg *msg);
	/* Another server has changed the status of a request for the CID. */
	void (*changed)(void *ctx, struct slice cid);
	/* Another server has named the owners whose work it is behind with.  May be NULL. */
	void (*backlog)(void *ctx, unsigned member, struct slice_list owners);
	/* Answers another server's query about this one's shards. */
	void (*summarize)(void *ctx, const PbSummaryQuery *query, PbSummary *out,
			  struct arena *mem);
};

struct hub;

/* Installs itself as the router of the bus. */
bool hub_start(const struct hub_options *options, struct hub **out, struct err *err) MUST_CHECK;

/* Ends the waits for workers' answers, and lets no later order wait.  NULL is fine. */
void hub_cancel_orders(struct hub *hub);

/* Cancels the orders, and stops receiving from NATS.  Publishing still works until hub_free().  NULL
 * is fine for both. */
void hub_stop(struct hub *hub);
void hub_free(struct hub *hub);

/* Adds the services Workers and, in a cluster, Members. */
void hub_add_services(struct hub *hub, struct grpc_server *server);

/* Follows a change of the cluster's members.  For one thread. */
void hub_set_members(struct hub *hub, const struct roster_view *view);

/* Whether every server that can be reached has announced its workers to this one. */
bool hub_is_greeted(struct hub *hub);

/* Tells the other servers that this one stops, and whether its uploads still need them. */
void hub_announce_stop(struct hub *hub, bool has_uploads);

/* Whether another server can be reached that is not stopping. */
bool hub_others_serve(struct hub *hub);

/* Whether another server that is stopping still has uploads. */
bool hub_others_upload(struct hub *hub);

/* Records a status change that this server made, and sends it to the others. */
void hub_status_changed(struct hub *hub, const struct pin_event *event);

#define BACKLOG_OWNERS_MAX 1024 /* that are sent */

/* Tells the other servers which owners' work this one is behind with. */
void hub_announce_backlog(struct hub *hub, struct slice_list owners);

/* Makes the other servers forget their cached keys, and waits briefly until they have. */
void hub_keys_changed(struct hub *hub);

/* The parts of a hub.  The mesh is NULL outside a cluster. */
struct fleet *hub_fleet(struct hub *hub);
struct mesh *hub_mesh(struct hub *hub);

/* The link to NATS; NULL if NATS is not configured. */
struct nats_link *hub_nats(struct hub *hub);
