#include "contract/remote/rig.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "bus/local/bus_local.h"
#include "kubo/kubo_curl.h"
#include "lib/fake_blocks.h"
#include "remote/agent/remote_cluster.h"

#define QUEUE_MAX 100000
#define PAUSE_US  (20 * US_PER_MS)
#define TRIES_MAX 9000 /* three minutes of pauses */
#define PINS_KEY  "\"pins\":"

static const char *const peer_ids[RIG_MAX] = {
	"QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN",
	"QmQCU2EcMqAqQPR2i9bChDtGNJchTbq5TbXJJ16u19uLTa",
	"QmbLHAnMoJPWSCR5Zhtx6BHJX9KiKNN6tpvbUcqanj75Nb",
	"QmcZf59bWwK5XFi76CZX8cbJ4BhTzzA3gU1ZjYZcYW3dwt",
};

static const struct health_policy health_policy = { .suspect_us = US_PER_H,
						    .down_us = 2 * US_PER_H,
						    .grace_us = US_PER_H };

static const struct replan_policy replan_policy = {
	.reconcile = { .republish_us = 2 * US_PER_S,
		       .forget_us = US_PER_H,
		       .recheck_us = 2 * US_PER_S },
	.peers_refresh_us = 100 * US_PER_MS,
	.guard = { .least = QUEUE_MAX, .window_us = US_PER_MIN },
};

static const struct worker_policy worker_policy = {
	.max_fetches = 8,
	.max_patient = 8,
	.max_dials = 16,
	.patience_us = US_PER_MIN,
	.stall_us = US_PER_H,
	.retry = { .min_us = 100 * US_PER_MS, .max_us = US_PER_S },
	.unpin_grace_us = 10 * US_PER_MS,
	.heartbeat_us = US_PER_S,
	.heartbeat_timeout_us = US_PER_H,
	.report_us = US_PER_S,
	.compare_us = US_PER_H,
	.claim_us = 200 * US_PER_MS,
	.journal_max = QUEUE_MAX,
};

void rig_check(bool ok, const struct err *err)
{
	if (ok)
		return;
	fprintf(stderr, "rig: %s\n", err->text);
	abort();
}

void rig_pause(unsigned tries, const char *condition, const char *file, int line)
{
	struct err err;

	rig_check(tries < TRIES_MAX || err_set(&err, ERR_TIMEOUT, "%s:%d: never true: %s", file,
					       line, condition),
		  &err);
	usleep(PAUSE_US);
}

static struct role_thread *start_thread(struct rig *r, struct role_thread_options options)
{
	struct role_thread *thread = NULL;
	struct err err;

	options.clock = &r->clock;
	rig_check(role_thread_start(&options, &thread, &err), &err);
	return thread;
}

/* ---- servers ---- */

static void count_assigned(void *server, const struct bus_msg *msg UNUSED)
{
	((struct rig_server *)server)->assigned++;
}

static void count_changed(void *server, struct slice cid UNUSED)
{
	((struct rig_server *)server)->changed++;
}

/* The answer tells which server gave it. */
static void summarize(void *server, const PbSummaryQuery *query UNUSED, PbSummary *out,
		      struct arena *mem UNUSED)
{
	out->unplaced = ((struct rig_server *)server)->port;
}

static void status_changed(void *hub, const struct owner_pin *pin, bool removed)
{
	hub_status_changed(hub, &(struct pin_event){ pin->owner, pin->cid, pin->request_id,
						     pin->cid_base, pin->status, removed });
}

static void keys_changed(void *hub)
{
	hub_keys_changed(hub);
}

static uint64_t owned_shards(void *server)
{
	return ((struct rig_server *)server)->shards;
}

static bool step_planner(void *planner, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return planner_step(planner, due_us, err);
}

static bool step_reconciler(void *reconciler, int64_t until_us UNUSED, int64_t *due_us,
			    struct err *err)
{
	return reconciler_step(reconciler, due_us, err);
}

static bool step_reports(void *reconciler, int64_t until_us UNUSED, int64_t *due_us,
			 struct err *err)
{
	return reconciler_lane_step(reconciler, 0, due_us, err);
}

static bool step_fleet(void *server, int64_t until_us UNUSED, int64_t *due_us,
		       struct err *err UNUSED)
{
	struct rig_server *s = server;

	fleet_tick(hub_fleet(s->hub));
	*due_us = clock_mono_us(&s->rig->clock) + 100 * US_PER_MS;
	return true;
}

/* A bound socket that does not listen refuses connections, and no other process gets its port. */
static void reserve_port(struct rig_server *s)
{
	struct sockaddr_in address = { AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t len = sizeof(address);
	struct err err;

	s->port_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	rig_check((setsockopt(s->port_fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)) ==
			   0 &&
		   bind(s->port_fd, (struct sockaddr *)&address, len) == 0 &&
		   getsockname(s->port_fd, (struct sockaddr *)&address, &len) == 0) ||
			  err_set(&err, ERR_INTERNAL, "cannot reserve a port: %s", strerror(errno)),
		  &err);
	s->port = ntohs(address.sin_port);
	snprintf(s->url, sizeof(s->url), "http://127.0.0.1:%u", s->port);
}

/* Gives every running server the view in which all but `leaving` are present. */
static void announce_members(struct rig *r, unsigned leaving)
{
	struct roster_view view = { 0 };

	if (r->options.servers == 1)
		return;
	for (unsigned i = 0; i < r->options.servers; i++) {
		view.present |= (uint64_t)(r->servers[i].hub && i != leaving) << i;
		memcpy(view.addresses[i], r->servers[i].url, sizeof(r->servers[i].url));
	}
	for (unsigned i = 0; i < r->options.servers; i++) {
		struct rig_server *s = &r->servers[i];

		if (!s->hub)
			continue;
		view.self = i == leaving ? MEMBER_NONE : i;
		s->shards = roster_shards(view.present, view.self);
		hub_set_members(s->hub, &view);
		role_thread_knock(s->reconciler_thread);
	}
}

static struct ip peer_address(void *ctx UNUSED, const struct http_request *req)
{
	return ip_from_v6(req->peer.ip);
}

static void start_hub(struct rig *r, struct rig_server *s)
{
	const struct hub_options options = { .store = s->store,
					     .client_address = peer_address,
					     .clock = &r->clock,
					     .rand = &r->rand,
					     .bus = s->bus,
					     .cluster = s->cluster,
					     .keys = s->keys,
					     .access = s->access,
					     .audit = s->audit,
					     .events = s->events,
					     .clustered = r->options.servers > 1,
					     .queue_max = r->options.queue_max,
					     .ctx = s,
					     .assigned = count_assigned,
					     .changed = count_changed,
					     .summarize = summarize };
	struct err err;

	rig_check(hub_start(&options, &s->hub, &err), &err);
	store_watch_status(s->store, status_changed, s->hub);
	keys_watch(s->keys, keys_changed, s->hub);
	grpc_server_init(&s->grpc, NULL);
	hub_add_services(s->hub, &s->grpc);
}

static void start_roles(struct rig *r, struct rig_server *s, unsigned instance)
{
	const struct replan_options replan = {
		.store = s->store,
		.bus = s->bus,
		.clock = &r->clock,
		.watch = s->watch,
		.reservations = s->reservations,
		.instance = instance,
		.policy = &replan_policy,
		.shards = { r->options.servers > 1 ? owned_shards : NULL, s },
	};
	struct err err;

	s->planner = planner_new(&(struct planner_options){
		replan, .poll_us = 500 * US_PER_MS, .batch_max = 64, .shards = replan.shards });
	s->reconciler = reconciler_new(&(struct reconciler_options){
		replan, .peers_us = 200 * US_PER_MS, .sweep_us = US_PER_H, .batch_max = 64 });
	s->planner_thread = start_thread(r, (struct role_thread_options){ "planner", s->planner,
									  step_planner });
	s->reconciler_thread = start_thread(
		r, (struct role_thread_options){ "reconciler", s->reconciler, step_reconciler });
	s->reports_thread = start_thread(r, (struct role_thread_options){ "reports", s->reconciler,
									  step_reports });
	s->fleet_thread = start_thread(r, (struct role_thread_options){ "fleet", s, step_fleet });
	rig_check(bus_subscribe(s->bus, BUS_PIN_REQUEST, 0, role_thread_knock, s->planner_thread,
				&err) &&
			  bus_subscribe(s->bus, BUS_PIN_STATUS, 0, role_thread_knock,
					s->reports_thread, &err),
		  &err);
}

void rig_start_server(struct rig *r, unsigned server)
{
	const struct store_options store = { ++r->instances, &r->clock, &r->rand };
	struct rig_server *s = &r->servers[server];
	struct err err;

	rig_check(store_open(store_mem_attach(r->data, &r->clock, 0, NULL), &store, &s->store,
			     &err) &&
			  keys_open(s->store, &r->clock, &r->rand, &s->keys, &err),
		  &err);
	s->access = access_new(&(struct access_options){ s->store, &r->clock, &r->rand, s->keys });
	s->audit = audit_new(&(struct audit_options){ s->store, &r->clock, &r->rand });
	store_set_member(s->store, server);
	s->bus = bus_local_new(&(struct bus_local_options){ .queue_max = QUEUE_MAX });
	s->events = events_new(&r->clock, &r->rand);
	s->watch = peer_watch_new(&health_policy, &r->clock);
	s->reservations = reservations_new(s->store, &r->clock);
	s->cluster = cluster_new(s->store, &r->clock, s->watch, store.instance);
	s->pins = pins_new(&(struct pins_options){ .store = s->store,
						   .bus = s->bus,
						   .clock = &r->clock,
						   .instance = store.instance,
						   .shared = r->options.servers > 1 });
	start_hub(r, s);
	rig_check(http_server_start(&(struct http_server_options){ grpc_server_app(&s->grpc),
								   .port = s->port, .workers = 4 },
				    &s->http, &err),
		  &err);
	start_roles(r, s, store.instance);
	announce_members(r, MEMBER_NONE);
}

/* In the order of server_free(). */
void rig_stop_server(struct rig *r, unsigned server)
{
	struct rig_server *s = &r->servers[server];
	struct err err;

	if (!s->hub)
		return;
	announce_members(r, server);
	hub_stop(s->hub);
	role_thread_stop(TAKE(s->fleet_thread));
	http_server_free(TAKE(s->http));
	rig_check(bus_subscribe(s->bus, BUS_PIN_REQUEST, 0, NULL, NULL, &err) &&
			  bus_subscribe(s->bus, BUS_PIN_STATUS, 0, NULL, NULL, &err),
		  &err);
	role_thread_stop(TAKE(s->reconciler_thread));
	role_thread_stop(TAKE(s->reports_thread));
	role_thread_stop(TAKE(s->planner_thread));
	cluster_free(TAKE(s->cluster));
	reconciler_free(TAKE(s->reconciler));
	planner_free(TAKE(s->planner));
	peer_watch_free(TAKE(s->watch));
	reservations_free(TAKE(s->reservations));
	pins_free(TAKE(s->pins));
	audit_free(TAKE(s->audit));
	access_free(TAKE(s->access));
	keys_free(TAKE(s->keys));
	store_close(TAKE(s->store));
	hub_free(TAKE(s->hub));
	events_free(TAKE(s->events));
	bus_close(TAKE(s->bus));
}

/* ---- workers ---- */

static bool step_worker(void *worker, int64_t until_us, int64_t *due_us, struct err *err)
{
	return worker_step(worker, until_us, due_us, err);
}

static enum http_way balanced_way(void *rig, struct http_request *req)
{
	const struct http_app app = grpc_server_app(&((struct rig *)rig)->servers[0].grpc);

	return app.way(app.ctx, req);
}

static void balance(void *rig, struct http_request *req, struct http_response *res)
{
	struct rig *r = rig;
	const struct http_app app =
		grpc_server_app(&r->servers[rand_below(&r->rand, r->options.servers)].grpc);

	if (slice_ends_with(req->path, "/Publish") && r->publications_to_lose > 0) {
		r->publications_to_lose--;
		grpc_reply(&(struct grpc_call){ .req = req, .res = res, .mem = req->mem },
			   PB_NEW(nothing, req->mem));
		return;
	}
	app.handler(app.ctx, req, res);
}

static const char *balancer_url(struct rig *r, struct arena *mem)
{
	const struct http_server_options options = { { r, balance, balanced_way } };
	struct err err;

	rig_check(r->balancer || http_server_start(&options, &r->balancer, &err), &err);
	return arena_printf(mem, "http://127.0.0.1:%u", http_server_port(r->balancer));
}

static const PbWelcome *open_uplink(struct rig *r, struct rig_worker *w, unsigned servers)
{
	const char *urls[RIG_MAX];
	struct uplink_options options = { urls, .client.token = r->key.text, .clock = &r->clock,
					  .rand = &r->rand };
	const PbWelcome *welcome;
	struct err err;

	for (unsigned i = 0; i < r->options.servers; i++)
		if (servers >> i & 1)
			urls[options.n_urls++] = r->servers[i].url;
	if (servers == RIG_BALANCER)
		urls[options.n_urls++] = balancer_url(r, w->mem);
	rig_check(uplink_new(&options, &w->uplink, &err), &err);
	RIG_AWAIT(welcome = uplink_hello(w->uplink, w->mem, &err));
	return welcome;
}

void rig_start_worker(struct rig *r, unsigned worker, unsigned node, unsigned servers)
{
	const struct worker_node_options nodes[] = { { .kubo.url = r->nodes[node].url } };
	struct rig_worker *w = &r->workers[worker];
	const PbWelcome *welcome;
	struct kubo *kubo = NULL;
	struct err err;

	w->mem = arena_new();
	welcome = open_uplink(r, w, servers);
	w->bus = bus_local_new(&(struct bus_local_options){ .queue_max = QUEUE_MAX });
	w->cluster = remote_cluster_new(w->uplink, &r->clock);
	rig_check(kubo_curl_new(&r->clock, &kubo, &err), &err);
	rig_check(worker_new(&(struct worker_options){ kubo, w->cluster, w->bus, &r->clock,
						       &r->rand, welcome->store_id, &worker_policy,
						       nodes, 1 },
			     &w->worker, &err),
		  &err);
	rig_check(agent_new(&(struct agent_options){ w->uplink, welcome, w->bus, w->worker,
						     &r->clock, .queue_max = r->options.queue_max,
						     .enlarge_us = US_PER_H },
			    &w->agent, &err),
		  &err);
	w->receiver =
		start_thread(r, (struct role_thread_options){ "receiver", w->agent, agent_receive,
							      agent_stop_receiving });
	w->sender = start_thread(r, (struct role_thread_options){ "sender", w->agent, agent_send,
								  agent_knock_sender });
	w->worker_thread = start_thread(
		r, (struct role_thread_options){ "worker", w->worker, step_worker, worker_knock });
}

/* In the order of worker_process_free(). */
void rig_stop_worker(struct rig *r, unsigned worker)
{
	struct rig_worker *w = &r->workers[worker];

	role_thread_stop(w->worker_thread);
	role_thread_stop(w->receiver);
	role_thread_stop(w->sender);
	agent_free(w->agent);
	worker_free(w->worker);
	cluster_free(w->cluster);
	bus_close(w->bus);
	uplink_free(w->uplink);
	arena_free(w->mem);
	*w = (struct rig_worker){ 0 };
}

static bool reaches(struct hub *hub, uint32_t peer_no)
{
	struct worker_node node;

	return fleet_node(hub_fleet(hub), peer_no, &node) && node.state == NODE_UP &&
	       fleet_route_of_peer(hub_fleet(hub), peer_no).member != FLEET_NOWHERE;
}

uint32_t rig_await_peer(struct rig *r, unsigned worker)
{
	struct worker_node node;

	RIG_AWAIT(worker_node_at(r->workers[worker].worker, 0, &node) && node.peer_no > 0);
	for (unsigned i = 0; i < r->options.servers; i++)
		RIG_AWAIT(!r->servers[i].hub || reaches(r->servers[i].hub, node.peer_no));
	return node.peer_no;
}

/* ---- pins ---- */

static void check_done(bool ok, const struct pins_result *result, struct err *err)
{
	rig_check(ok && (result->outcome == PINS_DONE ||
			 err_set(err, ERR_INVALID, "%s", result->why)),
		  err);
}

struct ulid rig_pin(struct rig_server *s, unsigned n, int copies)
{
	const struct pins_call call = { .owner = SLICE_LIT(RIG_OWNER),
					.route = SLICE_LIT("create") };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct cid cid = fake_block_add(SLICE_OF(&n, sizeof(n)));
	struct pin_ask ask = {
		.cid = cid_slice(&cid), .given = ASK_REPLICAS, .rf_min = copies, .rf_max = copies
	};
	struct pins_result result;
	struct err err;
	uint64_t mark;

	check_done(pins_create(s->pins, &call, &ask, 1, mem, &result, &mark, &err), &result, &err);
	return result.request_id;
}

void rig_set_copies(struct rig_server *s, struct ulid id, int copies)
{
	const struct pins_call call = { .owner = SLICE_LIT(RIG_OWNER),
					.route = SLICE_LIT("revise") };
	struct pin_ask ask = { .given = ASK_REPLICAS, .rf_min = copies, .rf_max = copies };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pins_result result;
	struct err err;
	uint64_t mark;

	check_done(pins_revise(s->pins, &call, id, 0, &ask, mem, &result, &mark, &err), &result,
		   &err);
}

void rig_unpin(struct rig_server *s, struct ulid id)
{
	const struct pins_call call = { .owner = SLICE_LIT(RIG_OWNER),
					.route = SLICE_LIT("remove") };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct pin_target target = { .id = id };
	struct pins_result result;
	struct err err;
	uint64_t mark;

	check_done(pins_remove(s->pins, &call, &target, 1, mem, &result, &mark, &err), &result,
		   &err);
}

bool rig_is_pinned(struct rig_server *s, struct ulid id)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_pin *row;
	struct err err;

	rig_check(store_find(s->store, SLICE_LIT(RIG_OWNER), id, mem, &row, &err), &err);
	return row && row->status == STATUS_PINNED;
}

unsigned rig_pins_on(struct rig *r, unsigned node)
{
	char counts[200];

	kubo_server_order(&r->nodes[node], "counts", counts, sizeof(counts));
	return (unsigned)strtoul(strstr(counts, PINS_KEY) + strlen(PINS_KEY), NULL, 10);
}

/* ---- the rig ---- */

struct rig *rig_new(const struct rig_options *options)
{
	const struct key_wish wish = { SLICE_LIT(KEYS_ADMIN), SLICE_LIT("workers"), SCOPE_WORKER };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *fake_kubo = getenv("FAKE_KUBO_SERVER");
	struct rig *r = xcalloc(1, sizeof(*r));
	const struct api_key *row;
	struct err err;

	rig_check(fake_kubo || err_set(&err, ERR_INVALID, "FAKE_KUBO_SERVER is not set"), &err);
	fake_blocks_open();
	r->options = *options;
	r->options.queue_max = options->queue_max ? options->queue_max : QUEUE_MAX;
	clock_init_system(&r->clock);
	rand_init_system(&r->rand);
	r->data = store_mem_new();
	for (unsigned i = 0; i < options->nodes; i++)
		kubo_server_start(&r->nodes[i], fake_kubo, "--id", peer_ids[i]);
	for (unsigned i = 0; i < options->servers; i++) {
		r->servers[i].rig = r;
		reserve_port(&r->servers[i]);
		rig_start_server(r, i);
	}
	rig_check(keys_create(r->servers[0].keys, &wish, mem, &r->key, &row, &err), &err);
	return r;
}

void rig_free(struct rig *r)
{
	if (!r)
		return;
	for (unsigned i = 0; i < RIG_MAX; i++)
		rig_stop_worker(r, i);
	http_server_free(r->balancer);
	for (unsigned i = 0; i < r->options.servers; i++)
		rig_stop_server(r, i);
	for (unsigned i = 0; i < r->options.servers; i++)
		close(r->servers[i].port_fd);
	for (unsigned i = r->options.nodes; i-- > 0;) /* each inherited the pipes of earlier ones */
		kubo_server_stop(&r->nodes[i]);
	store_mem_free(r->data);
	xfree(r);
}
