/* process.h -- the parts of a server; private to server/. */
#pragma once

#include <stdatomic.h>

#include "remote/hub/hub.h"
#include "role/api/api.h"
#include "role/planner/planner.h"
#include "role/ttl/ttl.h"
#include "server/billing_threads.h"
#include "server/counting.h"
#include "server/follow_threads.h"
#include "server/identity.h"
#include "server/job_watch.h"
#include "server/node_threads.h"
#include "server/policies.h"
#include "server/runtime/role_thread.h"
#include "server/scylla/cluster_store.h"
#include "server/timekeeper.h"
#include "server/transfer_threads.h"
#include "store/mem/store_mem.h"

enum side_listener { SIDE_GATEWAY, SIDE_IPFS_CLUSTER, SIDE_IPFS_PROXY, SIDE_LISTENERS };

struct server {
	const struct config *config;
	struct arena *mem; /* what options point to */
	struct clock clock;
	struct rand rand;
	struct metrics *metrics;
	struct counting counting;
	struct tracer *tracer; /* NULL: tracing is off */
	struct store_mem *store_mem;
	struct store *store;
	struct cluster_store *cluster_store; /* that `store` is of; NULL: a store of our own */
	struct timekeeper *timekeeper;
	struct closed_watch closed;
	struct denied_blocks *denied_blocks;
	struct bus *bus;
	struct policies policies;
	unsigned n_lanes;                     /* of the planner, and of the reconciler */
	uint8_t cluster_key[SIPHASH_KEY_LEN]; /* for the bus, which outlives the store */
	struct lane_threads *lanes;
	struct replan_role *planner_role;
	struct node_views *node_views;
	struct reconciler *reconciler;
	struct ttl *ttl;
	struct held_back *held_back;
	_Atomic int64_t held_back_since; /* mono */
	struct leftovers *leftovers;
	struct unplaced *unplaced;
	struct bucket_events *bucket_events;
	struct peer_watch *watch;
	struct reservations *reservations;
	struct throttles *throttles;
	struct cluster *cluster;
	struct worker *worker; /* NULL: all workers are remote */
	struct events *events;
	struct hub *hub;
	struct nodes *nodes;
	bool clustered; /* one of several active servers */
	bool was_last_member;
	struct billing_threads *billing;
	struct follow_threads *follows;
	struct node_threads *node_threads;
	struct transfer_threads *transfers;
	struct cache *accounts; /* whether owners are restricted for debt */
	struct roster *_Atomic members;
	uint64_t members_version;         /* that was followed last */
	struct server_loss unstored_loss; /* the attention thread's, as is the next */
	uint64_t losses_version; /* of the members, when the stored loss was last updated */
	_Atomic uint64_t shards;
	struct role_thread *fleet_thread, *members_thread, *peers_thread;
	struct role_thread *reconciler_thread, *ttl_thread, *worker_thread;
	struct role_thread *backlog_thread;
	atomic_bool polls_backlog; /* that thread does */
	bool was_behind;           /* at its last step */
	struct pins *pins;
	struct identity identity;
	struct job_watch *job_watch;
	struct attention *attention;
	struct role_thread *attention_thread;
	struct traffic_meter *traffic;
	struct role_thread *traffic_thread;
	struct api *api;
	struct readiness readiness;
	struct grpc_server grpc;
	struct http_server *http;
	struct http_server *side_http[SIDE_LISTENERS]; /* NULL: off */
	atomic_uint at_work;                           /* threads that run a handler */
	unsigned processors;
	char url[300];
};

/* ---- server.c ---- */

/* Whether all processors work for clients that wait for a reply. */
bool requests_come_first(void *server);

/* ---- lane_threads.c ---- */

/* Makes a planner with these options for each lane. */
void lanes_make(struct server *s, const struct planner_options *planner);

/* Starts the threads of the planners and of the reconciler's lanes. */
bool lanes_start(struct server *s, struct err *err) MUST_CHECK;

/* Has each lane of the reconciler make a step.  The lanes have started. */
void lanes_wake_reports(void *server);

/* Ends the threads, and frees the planners. */
void lanes_stop(struct server *s);

/* ---- backlog_thread.c ---- */

/* Starts to watch the backlog, on a cluster store.  The API and the hub exist. */
bool backlog_thread_start(struct server *s, struct err *err) MUST_CHECK;

/* Does nothing if it has not started. */
void backlog_thread_stop(struct server *s);

/* ---- listeners.c ---- */

/* How many calls that change pins one owner may have running; 0: they are not paced. */
unsigned listeners_calls_per_owner(const struct server *s);

/* Starts all configured listeners, and sets s->url.  The API and the hub exist. */
bool listeners_start(struct server *s, struct err *err) MUST_CHECK;

/* ---- nodes.c ---- */

/* Makes this process's own worker, with the configured nodes and those added at run time. */
bool nodes_make_worker(struct server *s, struct err *err) MUST_CHECK;

/* Gives the API its nodes, and the callbacks that add and remove them.  The hub has started. */
void nodes_offer(struct server *s, struct api_options *api);

/* ---- system_view.c ---- */

/* For api_orders.system. */
struct system_view system_view_read(void *server, struct arena *mem);

/* Sets the members of `out` that another server's view shows of this one. */
void system_view_summarize(struct server *s, PbSummary *out, struct arena *mem);

/* ---- summaries.c ---- */

/* Sets the API's callbacks for what is known by shard, whose context is the server. */
void summaries_offer(struct api_orders *orders);

/* The copies of all servers, for attention_options.copies. */
struct backlog_sample summaries_copies(void *server);

/* The objectives of all servers, for attention_options.objectives. */
struct slo_report summaries_objectives(void *server);

/* For hub_options.summarize. */
void summaries_answer(void *server, const PbSummaryQuery *query, PbSummary *out, struct arena *mem);

/* Forgets what is known of other shards. */
void summaries_keep_shards(struct server *s, uint64_t shards);

/* ---- stopping.c ---- */

/* Ends every wait for a node or a worker.  Call it before any thread is joined. */
void stopping_cancel_node_calls(struct server *s);

/* ---- traffic_thread.c ---- */

/* Starts to flush the meter periodically. */
bool traffic_thread_start(struct server *s, struct err *err) MUST_CHECK;

/* Ends that with a last flush.  Call it after the listeners have closed. */
void traffic_thread_stop(struct server *s);

/* ---- attention_thread.c ---- */

/* Makes the attention list, and gives it to the API, whose nodes and orders are set. */
void attention_offer(struct server *s, const struct owner_bounds *bounds, struct api_options *api);

/* Starts its checks.  The reconciler exists. */
bool attention_thread_start(struct server *s, struct err *err) MUST_CHECK;

/* ---- membership.c ---- */

/* Updates the record of a lost server after a change of the members.  It must not delay the renewal
 * of the lease, so the attention thread calls it. */
bool membership_store_loss(struct server *s, struct err *err) MUST_CHECK;

/* The shards of this server; all if it is not clustered. */
struct shard_source membership_shards(struct server *s);

/* Joins the cluster, once the server listens, and waits briefly until the others have noticed. */
bool membership_start(struct server *s, struct err *err) MUST_CHECK;

/* Hands the shards over to the others.  Does nothing if it has not joined, or has left. */
void membership_leave(struct server *s);

/* For api_orders.members. */
bool membership_view(void *server, struct roster_view *out);
