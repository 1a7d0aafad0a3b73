/* Collects what GET /v1/system shows. */
#include "bus/local/bus_local.h"
#include "bus/nats/link.h"
#include "server/process.h"

static uint64_t own_backlog(struct server *s)
{
	struct map by_owner = { 0 };
	const size_t total = bus_local_backlog(s->bus, &by_owner);

	map_free(&by_owner);
	return total;
}

void system_view_summarize(struct server *s, PbSummary *out, struct arena *mem)
{
	out->release = grpc_text(SLICE_LIT(PINFOLD_VERSION), mem);
	out->backlog = own_backlog(s);
	out->uses_nats = nats_link_is_up(hub_nats(s->hub));
}

static void list_servers(struct server *s, struct system_view *view, struct arena *mem)
{
	struct roster_view *members = arena_new_of(mem, struct roster_view);
	const PbSummary *answers[MEMBERS_MAX + 1];
	PbSummary *own = PB_NEW(summary, mem);
	PbSummaryQuery *query = PB_NEW(summary_query, mem);
	size_t n = 0;
	bool complete;

	query->system = true;
	if (membership_view(s, members)) {
		n = mesh_summarize(hub_mesh(s->hub), query, mem, answers, &complete);
	} else {
		members->present = 1;
		snprintf(members->addresses[0], sizeof(members->addresses[0]), "%.*s",
			 MEMBER_ADDRESS_MAX, s->url);
	}
	system_view_summarize(s, own, mem);
	own->member = members->self;
	answers[n++] = own;
	view->servers = arena_new_array(mem, struct server_view, MEMBERS_MAX);
	for (unsigned no = 0; no < MEMBERS_MAX; no++) {
		const uint64_t shards = roster_shards(members->present, no);
		struct server_view *server = &view->servers[view->n_servers];

		if (!shards)
			continue;
		*server = (struct server_view){ .address = members->addresses[no],
						.version = "",
						.first_shard = (unsigned)__builtin_ctzll(shards),
						.shards = (unsigned)__builtin_popcountll(shards),
						.is_self = no == members->self };
		view->n_servers++;
		for (size_t i = 0; i < n; i++) {
			if (answers[i]->member != no)
				continue;
			server->answers = true;
			server->version = answers[i]->release;
			server->backlog = answers[i]->backlog;
			server->uses_nats = answers[i]->uses_nats;
		}
	}
}

static struct worker_view own_worker(struct server *s)
{
	struct worker_view view = { .name = "worker inside this server",
				    .version = PINFOLD_VERSION };
	struct worker_node node;

	for (unsigned i = 0; worker_node_at(s->worker, i, &node); i++) {
		view.nodes += node.state != NODE_GONE && node.state != NODE_DUPLICATE;
		view.nodes_up += node.state == NODE_UP;
	}
	return view;
}

static void list_workers(struct server *s, struct system_view *view, struct arena *mem)
{
	size_t n;
	const struct fleet_worker *remote = fleet_workers(hub_fleet(s->hub), mem, &n);

	view->workers = arena_new_array(mem, struct worker_view, n + 1);
	if (s->worker)
		view->workers[view->n_workers++] = own_worker(s);
	for (const struct fleet_worker *w = remote; w < remote + n; w++)
		view->workers[view->n_workers++] =
			(struct worker_view){ .name = w->name,
					      .version = w->release,
					      .nodes = w->nodes,
					      .nodes_up = w->nodes_up,
					      .is_standby = w->is_standby,
					      .uses_nats = w->uses_nats };
}

struct system_view system_view_read(void *server, struct arena *mem)
{
	struct server *s = server;
	struct nats_link *nats = hub_nats(s->hub);
	struct system_view view = { .database = store_backend_name(s->store),
				    .has_nats = nats != NULL,
				    .nats_is_up = nats_link_is_up(nats),
				    .nats_version = nats_link_version(nats, mem) };

	list_servers(s, &view, mem);
	list_workers(s, &view, mem);
	if (s->cluster_store)
		cluster_store_describe(s->cluster_store, &view, mem);
	return view;
}
