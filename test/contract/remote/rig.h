/*
 * rig.h -- servers and remote workers in one process, on real threads and loopback gRPC.
 *
 * A server is a hub with its listener, planner and reconciler.  All servers share one mem store.  A
 * worker is an agent and a worker role that drives one fake_kubo_server, whose path is in the
 * environment variable FAKE_KUBO_SERVER.  Peers never count as dead and workers never resynchronise
 * by the clock, so only the protocol moves work.
 *
 * One thread starts and stops things.  Any thread may use a running server.
 */
#pragma once

#include <stdatomic.h>

#include "lib/kubo_server.h"
#include "remote/agent/agent.h"
#include "remote/hub/hub.h"
#include "role/planner/planner.h"
#include "role/reconciler/reconciler.h"
#include "server/runtime/role_thread.h"
#include "service/pins/pins.h"
#include "store/mem/store_mem.h"

#define RIG_MAX   4 /* servers, workers and nodes */
#define RIG_OWNER "alice"
#define RIG_BALANCER \
	0 /* instead of a set of servers: each call goes to any one, so none may stop */

struct rig_options {
	unsigned servers; /* more than one make a cluster; all are started */
	unsigned nodes;
	size_t queue_max; /* of the outboxes; 0: more than any test fills */
};

struct rig_server {
	struct rig *rig;
	int port_fd; /* reserves the port while the server is stopped */
	uint16_t port;
	char url[32];

	/* NULL while the server is stopped. */
	struct hub *hub;
	struct store *store;
	struct bus *bus;
	struct keys *keys;
	struct access *access;
	struct audit *audit;
	struct events *events;
	struct pins *pins;
	struct peer_watch *watch;
	struct reservations *reservations;
	struct cluster *cluster;
	struct planner *planner;
	struct reconciler *reconciler;
	struct grpc_server grpc;
	struct http_server *http;
	struct role_thread *planner_thread, *reconciler_thread, *reports_thread, *fleet_thread;

	_Atomic uint64_t shards;
	atomic_uint assigned; /* assignments that left this server */
	atomic_uint changed;  /* status changes that other servers announced */
};

struct rig_worker { /* all NULL while it is stopped */
	struct arena *mem;
	struct uplink *uplink;
	struct bus *bus;
	struct cluster *cluster;
	struct worker *worker;
	struct agent *agent;
	struct role_thread *worker_thread, *receiver, *sender;
};

struct rig {
	struct rig_options options;
	struct clock clock;
	struct rand rand;
	struct store_mem *data;
	unsigned instances;      /* servers started so far */
	struct api_key_text key; /* of all workers */
	struct rig_server servers[RIG_MAX];
	struct rig_worker workers[RIG_MAX];
	struct kubo_server nodes[RIG_MAX];
	struct http_server *balancer;     /* NULL until a worker uses it */
	atomic_uint publications_to_lose; /* the balancer accepts so many, and passes none on */
};

struct rig *rig_new(const struct rig_options *options);
void rig_free(struct rig *r); /* stops what still runs; NULL is fine */
DEFINE_CLEANUP(struct rig, rig_free)

/* A server keeps its port.  The others learn of each start and stop. */
void rig_start_server(struct rig *r, unsigned server);
void rig_stop_server(struct rig *r, unsigned server);

/* Starts a worker for a node.  `servers` has a bit for each server whose URL it knows. */
void rig_start_worker(struct rig *r, unsigned worker, unsigned node, unsigned servers);
void rig_stop_worker(struct rig *r, unsigned worker);

/* Waits until every running server has a route to the worker's node and the worker's state says that
 * it is up.  Returns its peer number. */
uint32_t rig_await_peer(struct rig *r, unsigned worker);

/* Requests `copies` copies of a CID that is distinct for each `n`, and removes such a request. */
struct ulid rig_pin(struct rig_server *s, unsigned n, int copies);
void rig_unpin(struct rig_server *s, struct ulid id);

/* Changes a request's number of copies. */
void rig_set_copies(struct rig_server *s, struct ulid id, int copies);

/* Whether a request has the status `pinned`. */
bool rig_is_pinned(struct rig_server *s, struct ulid id);

/* How many pins the node itself lists. */
unsigned rig_pins_on(struct rig *r, unsigned node);

/* Waits until the condition holds.  The limit only turns a hang into a message. */
#define RIG_AWAIT(condition)                              \
	for (unsigned tries_ = 0; !(condition); tries_++) \
	rig_pause(tries_, #condition, __FILE__, __LINE__)
void rig_pause(unsigned tries, const char *condition, const char *file, int line);

/* Aborts with the error unless `ok`.  Unlike cmocka's assertions, it works on any thread. */
void rig_check(bool ok, const struct err *err);
