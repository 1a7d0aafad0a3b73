#include <stdio.h>

#include "base/alloc.h"
#include "bus/bus_json.h"
#include "bus/local/bus_local.h"
#include "remote/hub/routing.h"
#include "role/coordinator/claims.h"

/* ---- routing ---- */

bool hub_is_local_peer(struct hub *hub, uint32_t peer_no)
{
	struct worker_node node;

	return hub->options.worker && worker_node_of(hub->options.worker, peer_no, &node) &&
	       node.state == NODE_UP;
}

static bool send_to_peer(struct hub *hub, const struct bus_msg *msg, bool may_use_nats)
{
	const struct fleet_route route = fleet_route_of_peer(hub->fleet, msg->peer_no);
	char trace[TRACEPARENT_LEN + 1];
	struct bus_msg traced;

	/* Without a holder, the message can only be for a worker in this process. */
	if (hub->options.worker && (!route.worker || hub_is_local_peer(hub, msg->peer_no)))
		return false;
	traced = message_with_trace(msg, hub->options.tracer, trace);
	if (may_use_nats && route.uses_nats && nats_link_send(hub->nats, &traced, 0))
		return true;
	if (route.member == FLEET_HERE)
		fleet_send_message(hub->fleet, route.worker, &traced);
	else if (hub->mesh)
		mesh_send_message(hub->mesh, route.member, &traced);
	return true;
}

static bool send_to_shard(struct hub *hub, const struct bus_msg *msg, bool may_use_nats)
{
	char trace[TRACEPARENT_LEN + 1];
	struct bus_msg traced;
	unsigned shard, owner;

	if (!hub->mesh)
		return false;
	shard = bucket_shard(cid_bucket(hub->shard_key, msg->cid));
	owner = roster_owner(hub->present, shard);
	if (owner == MEMBER_NONE || owner == hub->self)
		return false;
	traced = message_with_trace(msg, hub->options.tracer, trace);
	if (!may_use_nats || !nats_link_send(hub->nats, &traced, shard))
		mesh_send_message(hub->mesh, owner, &traced);
	return true;
}

static bool send_elsewhere(struct hub *hub, const struct bus_msg *msg, bool may_use_nats)
{
	return bus_topic_per_peer(msg->topic) ? send_to_peer(hub, msg, may_use_nats)
					      : send_to_shard(hub, msg, may_use_nats);
}

static bool divert(void *ctx, const struct bus_msg *msg)
{
	struct hub *hub = ctx;
	bool sent = send_elsewhere(hub, msg, true);

	if (sent && msg->topic == BUS_PIN_ASSIGN)
		hub->options.assigned(hub->options.ctx, msg);
	return sent;
}

void hub_route(struct hub *hub, const struct bus_msg *msg)
{
	message_continue_trace(msg, hub->options.tracer);
	/* The bus would keep a queue for any peer number that a worker names. */
	if (!send_elsewhere(hub, msg, false) &&
	    (!bus_topic_per_peer(msg->topic) || hub_is_local_peer(hub, msg->peer_no)))
		bus_local_deliver(hub->options.bus, msg, 1);
}

bool hub_route_order(struct hub *hub, PbOrder *order)
{
	const struct fleet_route route = fleet_route_of_worker(hub->fleet, order->worker);

	if (route.member == FLEET_HERE)
		fleet_send(hub->fleet, order->worker, ITEM(ORDER, order, order));
	else if (hub->mesh && route.member != FLEET_NOWHERE)
		mesh_send(hub->mesh, route.member, ITEM(ORDER, order, order));
	return route.member != FLEET_NOWHERE;
}

void hub_broadcast(struct hub *hub, const PbItem *item)
{
	if (hub->mesh)
		mesh_send(hub->mesh, MESH_ALL, item);
}

void hub_status_changed(struct hub *hub, const struct pin_event *event)
{
	PbStatusChange change = PINFOLD__V1__STATUS_CHANGE__INIT;
	char owner[OWNER_MAX + 1];

	events_add(hub->options.events, event);
	if (!hub->mesh)
		return;
	snprintf(owner, sizeof(owner), "%.*s", SLICE_FMT(event->owner));
	change.owner = owner;
	change.id = grpc_bytes(SLICE_OF(&event->id, sizeof(event->id)));
	change.cid = grpc_bytes(event->cid);
	change.cid_base = event->cid_base;
	change.status = event->status;
	change.removed = event->removed;
	hub_broadcast(hub, ITEM(CHANGE, change, &change));
}

void hub_announce_backlog(struct hub *hub, struct slice_list owners)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbBacklog *backlog = PB_NEW(backlog, mem);

	backlog->n_owners = owners.n < BACKLOG_OWNERS_MAX ? owners.n : BACKLOG_OWNERS_MAX;
	backlog->owners = arena_new_array(mem, char *, backlog->n_owners);
	for (size_t i = 0; i < backlog->n_owners; i++)
		backlog->owners[i] = (char *)arena_printf(mem, "%.*s", SLICE_FMT(owners.at[i]));
	hub_broadcast(hub, ITEM(BACKLOG, backlog, backlog));
}

void hub_keys_changed(struct hub *hub)
{
	PbNothing nothing = PINFOLD__V1__NOTHING__INIT;

	hub_broadcast(hub, ITEM(KEYS_CHANGED, keys_changed, &nothing));
	if (hub->mesh)
		mesh_flush(hub->mesh);
}

/* ---- NATS ---- */

static bool from_nats(void *ctx, const struct bus_msg *msg, struct err *err)
{
	struct hub *hub = ctx;

	if (msg->topic == BUS_PIN_STATUS &&
	    !claim_check_message(&(struct documents){ hub->options.store, hub->options.clock }, msg,
				 err))
		return false;
	hub_route(hub, msg);
	return true;
}

static void not_through_nats(void *hub, const struct bus_msg *msg)
{
	hub_route(hub, msg);
}

static void lost_in_nats(void *ctx, enum bus_topic topic, uint32_t shard UNUSED)
{
	struct hub *hub = ctx;

	if (topic == BUS_PIN_REQUEST)
		bus_local_lose(hub->options.bus, topic, 0);
	else /* workers report again what is still open */
		fleet_resync(hub->fleet);
}

static size_t room_for_nats(void *hub, enum bus_topic topic, uint32_t shard UNUSED)
{
	return bus_room(((struct hub *)hub)->options.bus, topic, 0);
}

static void follow_shards(struct hub *hub, uint64_t shards)
{
	uint32_t keys[SHARDS];
	size_t n = 0;

	for (uint32_t shard = 0; shard < SHARDS; shard++)
		if (shards >> shard & 1)
			keys[n++] = shard;
	if (hub->mesh) /* one server alone gets no requests from others */
		nats_link_follow(hub->nats, BUS_PIN_REQUEST, keys, n);
	nats_link_follow(hub->nats, BUS_PIN_STATUS, keys, n);
}

static bool start_nats(struct hub *hub, struct err *err)
{
	const struct nats_link_options options = {
		.target = hub->options.nats,
		.store_id = store_id(hub->options.store),
		.replicas = hub->options.nats_replicas,
		.jobs = store_jobs(hub->options.store),
		.ctx = hub,
		.deliver = from_nats,
		.undelivered = not_through_nats,
		.lost = lost_in_nats,
		.room = room_for_nats,
	};

	return options.target.n_urls == 0 || nats_link_start(&options, &hub->nats, err);
}

struct nats_link *hub_nats(struct hub *hub)
{
	return hub->nats;
}

/* ---- members ---- */

struct greeting {
	struct mesh *mesh;
	unsigned member;
};

static void announce(void *ctx, const PbItem *item)
{
	const struct greeting *to = ctx;

	mesh_send(to->mesh, to->member, item);
}

void hub_greet(struct hub *hub, unsigned member)
{
	PbNothing nothing = PINFOLD__V1__NOTHING__INIT;

	fleet_announce(hub->fleet, announce, &(struct greeting){ hub->mesh, member });
	mesh_send(hub->mesh, member,
		  hub->stops ? ITEM(STOPPING, stopping, hub->uploads)
			     : ITEM(GREETING, greeting, &nothing));
}

static bool reaches_any(struct hub *hub, uint64_t members)
{
	for (unsigned i = 0; hub->mesh && i < MEMBERS_MAX; i++)
		if ((members >> i & 1) && mesh_reaches(hub->mesh, i))
			return true;
	return false;
}

bool hub_is_greeted(struct hub *hub)
{
	return !reaches_any(hub, ~hub->greeted);
}

void hub_announce_stop(struct hub *hub, bool has_uploads)
{
	hub->uploads = has_uploads;
	hub->stops = true;
	hub_broadcast(hub, ITEM(STOPPING, stopping, has_uploads));
	if (hub->mesh)
		mesh_flush(hub->mesh);
}

bool hub_others_serve(struct hub *hub)
{
	return reaches_any(hub, ~hub->stopping);
}

bool hub_others_upload(struct hub *hub)
{
	return reaches_any(hub, hub->uploading);
}

static void forward(void *hub, unsigned member, const PbItem *item)
{
	mesh_send(((struct hub *)hub)->mesh, member, item);
}

static bool reaches(void *hub, unsigned member)
{
	return mesh_reaches(((struct hub *)hub)->mesh, member);
}

/* The server may have died with items for workers that have come here since. */
static void member_failed(void *hub)
{
	fleet_resync(((struct hub *)hub)->fleet);
}

void hub_set_members(struct hub *hub, const struct roster_view *view)
{
	/* A server that has gone may have had changes that it did not send. */
	if (hub->present & ~view->present)
		events_gap(hub->options.events);
	mesh_update(hub->mesh, view);
	hub->self = view->self;
	hub->present = view->present;
	follow_shards(hub, roster_shards(view->present, view->self));
	hub_greet(hub, MESH_ALL);
	fleet_resync(hub->fleet);
	bus_local_lose(hub->options.bus, BUS_PIN_REQUEST, 0);
}

/* The first server makes it. */
static bool load_secret(struct hub *hub, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct setting fresh = { SLICE_LIT("cluster.secret"),
				       SLICE_OF(hub->secret, SECRET_LEN) };
	struct store *store = hub->options.store;
	const struct setting *stored;
	uint8_t random[SECRET_LEN / 2];
	bool created;

	rand_fill(hub->options.rand, random, sizeof(random));
	trace_id_format(random, sizeof(random), hub->secret);
	if (!store_swap_row(store, TABLE_SETTINGS, NULL, &fresh, &created, err) ||
	    !store_setting(store, fresh.name, mem, &stored, err))
		return false;
	if (!stored || stored->value.len != SECRET_LEN)
		return err_set(err, ERR_CORRUPT,
			       "the secret that servers use to authenticate each other "
			       "(cluster.secret in the store's settings table) is damaged");
	memcpy(hub->secret, stored->value.ptr, SECRET_LEN);
	return true;
}

/* ---- the hub ---- */

bool hub_start(const struct hub_options *options, struct hub **out, struct err *err)
{
	struct hub *hub = xcalloc(1, sizeof(*hub));

	hub->options = *options;
	hub->self = MEMBER_NONE;
	memcpy(hub->shard_key, store_cluster_key(options->store), sizeof(hub->shard_key));
	hub->fleet = fleet_new(&(struct fleet_options){ options->clock, options->queue_max, hub,
							forward, reaches });
	hub->bindings = binding_cache_new((struct documents){ options->store, options->clock });
	pthread_mutex_init(&hub->lock, NULL);
	if (options->clustered)
		hub->mesh = mesh_new(&(struct mesh_options){ hub->secret, options->ca_file,
							     options->queue_max, hub, member_failed,
							     .jobs = store_jobs(options->store) });
	if ((options->clustered && !load_secret(hub, err)) || !start_nats(hub, err)) {
		hub_free(hub);
		return false;
	}
	bus_local_route(options->bus, (struct bus_router){ .ctx = hub, .divert = divert });
	follow_shards(hub, hub->mesh ? 0 : SHARDS_ALL); /* from here on the link uses the bus */
	*out = hub;
	return true;
}

void hub_cancel_orders(struct hub *hub)
{
	if (hub)
		hub->closed = true;
}

void hub_stop(struct hub *hub)
{
	if (!hub)
		return;
	hub_cancel_orders(hub);
	nats_link_stop(hub->nats);
}

void hub_free(struct hub *hub)
{
	if (!hub)
		return;
	nats_link_free(hub->nats);
	mesh_free(hub->mesh);
	fleet_free(hub->fleet);
	binding_cache_free(hub->bindings);
	map_free(&hub->refused);
	pthread_mutex_destroy(&hub->lock);
	xfree(hub);
}

void hub_add_services(struct hub *hub, struct grpc_server *server)
{
	grpc_server_add(server, hub_worker_service(hub));
	if (hub->mesh)
		grpc_server_add(server, hub_member_service(hub));
}

struct fleet *hub_fleet(struct hub *hub)
{
	return hub->fleet;
}

struct mesh *hub_mesh(struct hub *hub)
{
	return hub->mesh;
}
