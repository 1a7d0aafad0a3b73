/* This process's own worker, and the nodes that the API reaches. */
#include "http_client/transport.h"
#include "kubo/kubo_curl.h"
#include "model/origin_filter.h"
#include "nodes/local.h"
#include "remote/hub/remote_nodes.h"
#include "server/added_nodes.h"
#include "server/clones.h"
#include "server/process.h"

/* ---- nodes that are added at run time ---- */

/* Leaves all URLs that were added for a peer `but` one: where it answered last, and where it
 * answered before it moved. */
static bool leave_urls(struct server *s, const struct peer_row *peer, struct slice but,
		       struct arena *mem, struct err *err)
{
	struct slice url = arena_copy(mem, peer->url);
	struct worker_node node;
	unsigned i = 0;

	for (;;) {
		bool dropped = false;

		if (!slice_eq(url, but) &&
		    !added_nodes_drop(s->store, url, peer, mem, &dropped, err))
			return false;
		if (dropped)
			worker_drop_node(s->worker, url);
		do {
			if (!worker_node_at(s->worker, i++, &node))
				return true;
		} while (!slice_eq_str(peer->peer_id, node.peer_id));
		url = arena_copy(mem, slice_str(node.url));
	}
}

static bool leave_peer(void *ctx, const struct peer_row *peer, struct arena *mem, struct err *err)
{
	return leave_urls(ctx, peer, (struct slice){ 0 }, mem, err);
}

static bool leave_url(void *ctx, struct slice url, struct arena *mem, bool *dropped,
		      struct err *err)
{
	const struct peer_row nobody = { .last_seen = INT64_MAX };
	struct server *s = ctx;

	if (!added_nodes_drop(s->store, url, &nobody, mem, dropped, err))
		return false;
	if (*dropped)
		worker_drop_node(s->worker, url);
	return true;
}

/* It was added where it is now: one URL of a peer is enough, and the newest is right. */
static bool move_to(struct server *s, struct slice peer_id, struct slice url, struct arena *mem,
		    struct err *err)
{
	struct peer_row *rows;
	size_t n;

	if (!store_peers(s->store, mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (slice_eq(rows[i].peer_id, peer_id))
			return leave_urls(s, &rows[i], url, mem, err);
	return true;
}

/* Which peer it is says nothing: one that moved is driven at its old URL yet, where nobody answers.
 * Of two URLs of one Kubo the worker takes one that does. */
static bool driven(struct server *s, struct slice url)
{
	struct worker_node node;

	for (unsigned i = 0; worker_node_at(s->worker, i, &node); i++)
		if (slice_eq_str(url, node.url))
			return true;
	return false;
}

static struct kubo_node added_node(struct server *s, struct slice url, struct arena *mem)
{
	const struct config_kubo *k = &s->config->added_kubo;

	return (struct kubo_node){
		.url = arena_printf(mem, "%.*s", SLICE_FMT(url)),
		.auth = k->auth,
		.secret = k->secret,
		.ca_file = k->ca_file,
	};
}

/* An operator who adds a known node again may have restored or replaced its repository. */
static void check_again(struct server *s, struct slice peer_id)
{
	struct worker_node node;

	for (unsigned i = 0; worker_node_at(s->worker, i, &node); i++)
		if (node.state == NODE_UP && slice_eq_str(peer_id, node.peer_id))
			(void)worker_order_verify(s->worker, node.peer_no,
						  &(struct verify_order){ 0 });
}

static bool add_peer(void *ctx, struct slice url, struct arena *mem, struct slice *peer_id,
		     struct err *err)
{
	struct server *s = ctx;
	const struct worker_node_options node = { .kubo = added_node(s, url, mem) };

	if (node.kubo.secret && !transport_check_secret_url(node.kubo.url, err))
		return err_set(err, ERR_INVALID, "refusing to call the node: " PLAIN_HTTP_REFUSAL);
	if (!added_node_ask(&s->clock, &node.kubo, s->config->worker.heartbeat_timeout_us,
			    !s->policies.worker.take_adopted, mem, peer_id, err) ||
	    !clone_refuse(&(struct documents){ .store = s->store, .clock = &s->clock }, s->nodes,
			  &node.kubo, *peer_id, mem, err))
		return false;
	check_again(s, *peer_id);
	if (!driven(s, url)) {
		if (!added_nodes_keep(s->store, url, mem, err))
			return false;
		worker_add_node(s->worker, &node);
	}
	return move_to(s, *peer_id, url, mem, err);
}

/* Nodes that were added before the restart. */
static bool drive_added(struct server *s, struct err *err)
{
	struct slice_list added;

	if (!added_nodes_load(s->store, s->mem, &added, err))
		return false;
	for (size_t i = 0; i < added.n; i++)
		worker_add_node(s->worker, &(struct worker_node_options){
						   .kubo = added_node(s, added.at[i], s->mem) });
	return true;
}

static bool refuse_url(void *server UNUSED, struct slice url UNUSED, struct arena *mem UNUSED,
		       struct slice *peer_id UNUSED, struct err *err)
{
	return err_set(
		err, ERR_INVALID,
		"this server does not connect to Kubo nodes; start `pinfold worker --kubo URL` "
		"beside the node, and it joins by itself");
}

bool nodes_make_worker(struct server *s, struct err *err)
{
	const struct config *c = s->config;
	struct kubo *kubo;

	if (!kubo_curl_new(&s->clock, &kubo, err))
		return false;
	kubo_set_tracer(kubo, s->tracer);
	if (!store_is_atomic(s->store))
		s->policies.worker.resync_us = c->worker.resync_us;
	return worker_new(&(struct worker_options){ .kubo = kubo,
						    .cluster = s->cluster,
						    .bus = s->bus,
						    .clock = &s->clock,
						    .rand = &s->rand,
						    .store_id = store_id(s->store),
						    .policy = &s->policies.worker,
						    .nodes = policies_nodes(c, s->mem),
						    .n_nodes = (unsigned)c->n_kubo },
			  &s->worker, err) &&
	       drive_added(s, err);
}

void nodes_offer(struct server *s, struct api_options *api)
{
	struct nodes *remote = hub_nodes(s->hub, s->mem);

	s->nodes = s->worker ? nodes_local_and(s->worker, remote, s->mem) : remote;
	api->nodes = s->nodes;
	api->add_peer = s->worker ? add_peer : refuse_url;
	api->leave_peer = s->worker ? leave_peer : NULL;
	api->leave_url = s->worker ? leave_url : NULL;
}
