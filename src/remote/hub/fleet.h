/*
 * fleet.h -- the remote workers of a cluster, as one server knows them.
 *
 * Every server has every worker's latest state, and knows which server the worker polls.  Items for
 * a worker that polls this server wait here.  A load balancer may send each poll to another server,
 * so waiting items follow the worker.  A worker that neither polls nor sends its state is forgotten.
 *
 * One worker at a time holds a peer: among those that list it, one whose node is up, and then the
 * one that started last.  The others are standbys.  Thread-safe.
 */
#pragma once

#include "net/http_server.h"
#include "remote/protocol.h"
#include "service/job_reports.h"

#define FLEET_EXPIRY_US (10 * US_PER_S)
#define FLEET_HERE      1000 /* instead of a member number: this server */
#define FLEET_NOWHERE   1001

struct fleet;

struct fleet_options {
	struct clock *clock;
	size_t outbox_max;
	void *ctx; /* of the callbacks, which run under the fleet's lock */
	/* Sends an item to another server. */
	void (*forward)(void *ctx, unsigned member, const PbItem *item);
	/* Whether another server is known to be running. */
	bool (*reaches)(void *ctx, unsigned member);
};

struct fleet *fleet_new(const struct fleet_options *options);
void fleet_free(struct fleet *fleet); /* NULL is fine; no poll is waiting */

/* Takes a worker's state, unless a newer one is known. */
void fleet_set_state(struct fleet *fleet, const PbWorkerState *state);

/* Notes that a worker's poll went to `member`.  Returns whether the other servers have to learn of
 * that now. */
bool fleet_attach(struct fleet *fleet, const PbAttachment *attachment, unsigned member);

/* Whether the latest poll of any worker went to this server. */
bool fleet_is_polled(struct fleet *fleet);

/* Forgets silent workers, and repeats recent requests to resynchronise.  Call it every second. */
void fleet_tick(struct fleet *fleet);

/* Makes every worker that has polled this server lately read its assignments from the store. */
void fleet_resync(struct fleet *fleet);

/* Calls `each`, under the lock, with the states and attachments of those workers. */
void fleet_announce(struct fleet *fleet, void (*each)(void *ctx, const PbItem *item), void *ctx);

/* ---- items for workers ---- */

struct fleet_route {
	uint64_t worker; /* 0: none holds the peer */
	unsigned member; /* that it polls */
	bool uses_nats;
};

/* The way to the holder of a peer, and to a worker. */
struct fleet_route fleet_route_of_peer(struct fleet *fleet, uint32_t peer_no);
struct fleet_route fleet_route_of_worker(struct fleet *fleet, uint64_t worker);

/* Queue something for a worker and end its wait, or send it to the server that the worker polls now. */
void fleet_send(struct fleet *fleet, uint64_t worker, const PbItem *item);
void fleet_send_message(struct fleet *fleet, uint64_t worker, const struct bus_msg *msg);

/* What waits for the worker, in `mem`; NULL if there is nothing. */
PbBatch *fleet_take(struct fleet *fleet, uint64_t worker, struct arena *mem);

/* Takes over the token of a poll, and wakes it when something waits. */
void fleet_wait(struct fleet *fleet, uint64_t worker, struct http_token *token);

/* Releases that token if it was not woken. */
void fleet_end_wait(struct fleet *fleet, uint64_t worker, struct http_token *token);

/* ---- nodes ---- */

/* Whether the worker's latest state has a node that is this peer. */
bool fleet_lists_peer(struct fleet *fleet, uint64_t worker, uint32_t peer_no);

/* Sets batch->standby, in `mem`. */
void fleet_list_standby(struct fleet *fleet, uint64_t worker, PbBatch *batch, struct arena *mem);

/* False if another worker holds the peer, so that this one is a standby. */
bool fleet_may_serve(struct fleet *fleet, uint64_t worker, int64_t started, uint32_t peer_no);

/* The holder's view of a peer's node; false if it has no holder. */
bool fleet_node(struct fleet *fleet, uint32_t peer_no, struct worker_node *out);

/* Node `i` of all but the standbys'; false after the last.  *here: its worker polls this server. */
bool fleet_node_at(struct fleet *fleet, size_t i, struct worker_node *out, bool *here);

/* The progress of a running fetch; false if there is none. */
bool fleet_progress(struct fleet *fleet, uint32_t peer_no, struct slice cid,
		    struct kubo_progress *out);

struct fleet_worker {
	const char *name, *release;
	size_t nodes, nodes_up; /* that it holds */
	bool is_standby;        /* other workers hold all its nodes */
	bool uses_nats;
};

/* The workers that have sent a state, in `mem`. */
struct fleet_worker *fleet_workers(struct fleet *fleet, struct arena *mem, size_t *n);

/* Calls `each`, under the lock, with each worker's failing jobs.  Jobs on a peer that the worker does not hold are left out. */
void fleet_failing_jobs(struct fleet *fleet, job_report_fn *each, void *ctx);
