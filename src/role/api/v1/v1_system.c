/* GET /v1/system: the servers, the workers, the database and NATS. */
#include "role/api/call.h"
#include "role/api/pin_json.h"

static void write_state(struct json_writer *w, const char *state, const char *version)
{
	json_key_cstr(w, "state", state);
	json_key_str_if(w, "version", slice_str(version));
}

static void write_server(struct json_writer *w, const struct server_view *server)
{
	json_begin_object(w);
	json_key_cstr(w, "address", server->address);
	write_state(w, server->answers ? "up" : "unreachable", server->version);
	json_key_bool(w, "self", server->is_self);
	json_key_u64(w, "first_shard", server->first_shard);
	json_key_u64(w, "shards", server->shards);
	if (*server->version) {
		json_key_u64(w, "backlog", server->backlog);
		json_key_bool(w, "uses_nats", server->uses_nats);
	}
	json_end_object(w);
}

static void write_worker(struct json_writer *w, const struct worker_view *worker)
{
	json_begin_object(w);
	json_key_str_if(w, "name", slice_str(worker->name));
	write_state(w, worker->is_standby ? "standby" : "up", worker->version);
	json_key_u64(w, "nodes", worker->nodes);
	json_key_u64(w, "nodes_up", worker->nodes_up);
	json_key_bool(w, "uses_nats", worker->uses_nats);
	json_end_object(w);
}

static void write_database(struct json_writer *w, const struct system_view *view, bool read_only)
{
	json_key(w, "database");
	json_begin_object(w);
	json_key_cstr(w, "product", view->database);
	json_key_bool(w, "read_only", read_only);
	json_key(w, "nodes");
	json_begin_array(w);
	for (size_t i = 0; i < view->n_database_nodes; i++) {
		const struct database_node_view *node = &view->database_nodes[i];

		json_begin_object(w);
		json_key_cstr(w, "address", node->address);
		write_state(w, node->answers ? "up" : "down", node->version);
		json_end_object(w);
	}
	json_end_array(w);
	json_end_object(w);
}

/* A dead worker is forgotten within seconds, but its nodes are not. */
static bool count_unserved(struct call *c, uint64_t *out, struct err *err)
{
	struct worker_node node;
	struct peer_row *peers;
	size_t n;

	*out = 0;
	if (!store_recent_peers(c->api->options.store, c->mem, &peers, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		*out += peers[i].wish != PEER_FORGOTTEN &&
			!nodes_get(c->api->options.nodes, peers[i].peer_no, &node);
	return true;
}

bool v1_system(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct json_writer w = reply_writer(c);
	struct store_counters counters;
	struct system_view view;
	uint64_t unserved;

	if (!o->orders.system)
		return reply_error(c, API_UNAVAILABLE,
				   "This server cannot describe the installation.");
	if (!count_unserved(c, &unserved, err))
		return false;
	view = o->orders.system(o->orders.ctx, c->mem);
	store_counters(o->store, &counters);
	json_begin_object(&w);
	json_key(&w, "servers");
	json_begin_array(&w);
	for (size_t i = 0; i < view.n_servers; i++)
		write_server(&w, &view.servers[i]);
	json_end_array(&w);
	json_key(&w, "workers");
	json_begin_array(&w);
	for (size_t i = 0; i < view.n_workers; i++)
		write_worker(&w, &view.workers[i]);
	json_end_array(&w);
	json_key_u64(&w, "nodes_without_worker", unserved);
	write_database(&w, &view, counters.read_only);
	if (view.has_nats) {
		json_key(&w, "nats");
		json_begin_object(&w);
		write_state(&w, view.nats_is_up ? "up" : "down", view.nats_version);
		json_end_object(&w);
	}
	json_end_object(&w);
	return reply_json(c, 200);
}
