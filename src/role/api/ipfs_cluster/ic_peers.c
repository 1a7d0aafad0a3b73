/* The routes about peers, their health and their metrics. */
#include "role/api/ipfs_cluster/ic.h"

#define API_VERSION "1.1.6+pinfold." PINFOLD_VERSION

static void write_ids(struct json_writer *w, const struct ic_peers *peers, bool addresses)
{
	json_begin_array(w);
	for (size_t i = 0; i < peers->n; i++) {
		if (!addresses)
			json_str(w, peers->at[i].peer_id);
		for (size_t k = 0; addresses && k < peers->at[i].addresses.n; k++)
			json_str(w, peers->at[i].addresses.at[k]);
	}
	json_end_array(w);
}

static void write_id(struct call *c, const struct ic_peers *peers, const struct peer_row *peer,
		     struct buf *out)
{
	struct json_writer w = json_writer(out);

	json_begin_object(&w);
	json_key_str(&w, "id", peer->peer_id);
	json_key_strings(&w, "addresses", peer->addresses);
	json_key(&w, "cluster_peers");
	write_ids(&w, peers, false);
	json_key(&w, "cluster_peers_addresses");
	write_ids(&w, peers, true);
	json_key_cstr(&w, "version", API_VERSION);
	json_key_cstr(&w, "commit", "");
	json_key_cstr(&w, "rpc_protocol_version", "/ipfscluster/1.0/rpc");
	json_key_cstr(&w, "error", "");
	json_key(&w, "ipfs");
	json_begin_object(&w);
	json_key_str(&w, "id", peer->peer_id);
	json_key_strings(&w, "addresses", peer->addresses);
	json_key_cstr(&w, "error",
		      peer_is_up(peer, call_liveness(c)) ? "" : "the node is unreachable");
	json_end_object(&w);
	json_key_str(&w, "peername", ic_peer_name(peer));
	json_end_object(&w);
	buf_add_byte(out, '\n');
}

static bool reply_no_peers(struct call *c)
{
	return reply_error(c, API_UNAVAILABLE, "Pinfold has no Kubo node yet");
}

bool ic_id(struct call *c, struct err *err)
{
	struct ic_peers peers;

	if (!ic_peers_read(c, false, &peers, err))
		return false;
	if (peers.n == 0)
		return reply_no_peers(c);
	write_id(c, &peers, &peers.at[0], &c->res->body);
	return reply_json(c, 200);
}

struct peer_list {
	struct call *c;
	struct ic_peers peers;
	size_t at;
};

static bool next_peer(void *arg, struct buf *out, enum http_next *then, struct err *err UNUSED)
{
	struct peer_list *l = arg;

	write_id(l->c, &l->peers, &l->peers.at[l->at++], out);
	if (l->at == l->peers.n)
		ic_end_stream(l->c, NULL, then);
	return true;
}

bool ic_peers(struct call *c, struct err *err)
{
	static const struct http_stream_ops ops = { .next = next_peer, .close = ic_close_nothing };
	struct peer_list *l = arena_new_of(c->mem, struct peer_list);

	*l = (struct peer_list){ .c = c };
	return ic_peers_read(c, false, &l->peers, err) &&
	       (l->peers.n == 0 ? reply_empty(c, 204) : ic_reply_stream(c, &ops, l));
}

/* A peer id does not say where a Kubo node's RPC API is, so only a known node can be "added". */
bool ic_add_peer(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct ic_peers peers;
	const char *id;

	if (!doc)
		return true;
	if (!ic_peers_read(c, false, &peers, err))
		return false;
	id = json_string_value(json_object_get(json_root(doc), "peer_id"));
	for (size_t i = 0; id && i < peers.n; i++) {
		if (!slice_eq_str(peers.at[i].peer_id, id))
			continue;
		c->target = arena_printf(c->mem, "%s", id);
		write_id(c, &peers, &peers.at[i], &c->res->body);
		return reply_json(c, 200);
	}
	return reply_error(c, API_INVALID,
			   "peer_id is not a known node; add one with `pinfold node add URL`");
}

/* Like ipfs-cluster, this moves the peer's pins elsewhere.  The node stays listed as draining. */
bool ic_remove_peer(struct call *c, struct err *err)
{
	if (!v1_drain_peer(c, err))
		return false;
	if (c->refused)
		return true;
	c->res->body.len = 0;
	c->res->content_type = NULL;
	return reply_empty(c, 204);
}

static bool reply_text(struct call *c, const char *json)
{
	buf_printf(&c->res->body, "%s\n", json);
	return reply_json(c, 200);
}

bool ic_version(struct call *c, struct err *err UNUSED)
{
	return reply_text(c, "{\"version\":\"" API_VERSION "\"}");
}

bool ic_health(struct call *c, struct err *err UNUSED)
{
	return reply_empty(c, 204);
}

/* ipfs-cluster lists its libp2p traffic by protocol.  Pinfold has none. */
bool ic_bandwidth(struct call *c, struct err *err UNUSED)
{
	return reply_text(c, "{}");
}

/* An API key is already a bearer token. */
bool ic_token(struct call *c, struct err *err UNUSED)
{
	struct json_writer w = reply_writer(c);
	struct slice key;

	if (call_user(c, c->mem))
		return reply_error(c, API_INVALID,
				   "a password gives no token; use an API key as the bearer token");
	if (!call_credential(c, &key))
		return reply_error(c, API_UNAUTHORIZED, "");
	json_begin_object(&w);
	json_key_str(&w, "token", key);
	json_end_object(&w);
	return reply_json(c, 200);
}

/* ---- the graph --------------------------------------------------------------------------- */

enum graph_map { GRAPH_NAMES, GRAPH_IPFS_LINKS, GRAPH_LINKS, GRAPH_TRUST, GRAPH_IPFS };

static void write_graph_map(struct call *c, struct json_writer *w, const struct ic_peers *peers,
			    enum graph_map map)
{
	json_begin_object(w);
	for (size_t i = 0; i < peers->n; i++) {
		const struct peer_row *peer = &peers->at[i];

		json_key_slice(w, peer->peer_id);
		if (map == GRAPH_NAMES || map == GRAPH_IPFS) {
			json_str(w, map == GRAPH_NAMES ? ic_peer_name(peer) : peer->peer_id);
			continue;
		}
		if (map == GRAPH_TRUST) {
			json_bool(w, true);
			continue;
		}
		json_begin_array(w); /* the local peer reaches the nodes that are up */
		for (size_t k = 1; map == GRAPH_LINKS && i == 0 && k < peers->n; k++) {
			if (peer_is_up(&peers->at[k], call_liveness(c)))
				json_str(w, peers->at[k].peer_id);
		}
		json_end_array(w);
	}
	json_end_object(w);
}

bool ic_graph(struct call *c, struct err *err)
{
	static const char *const names[] = { "id_to_peername", "ipfs_links", "cluster_links",
					     "cluster_trust_links", "cluster_to_ipfs" };
	struct json_writer w = reply_writer(c);
	struct ic_peers peers;

	if (!ic_peers_read(c, false, &peers, err))
		return false;
	if (peers.n == 0)
		return reply_no_peers(c);
	json_begin_object(&w);
	json_key_str(&w, "cluster_id", peers.at[0].peer_id);
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		json_key(&w, names[i]);
		write_graph_map(c, &w, &peers, (enum graph_map)i);
	}
	json_end_object(&w);
	return reply_json(c, 200);
}

/* ---- metrics and alerts ------------------------------------------------------------------ */

bool ic_metric_names(struct call *c, struct err *err UNUSED)
{
	return reply_text(c, "[\"freespace\",\"ping\",\"tag:group\"]");
}

static void write_metric(struct call *c, struct json_writer *w, const struct peer_row *peer,
			 struct slice name, bool alert)
{
	int64_t expires = peer->last_seen + c->api->options.peer_up_us;
	bool space = slice_eq_str(name, "freespace"), zone = slice_eq_str(name, "tag:group");

	json_begin_object(w);
	json_key_str(w, "name", name);
	json_key_str(w, "peer", peer->peer_id);
	if (space)
		json_key_u64_text(w, "value", peer->free_bytes);
	else
		json_key_str(w, "value",
			     !zone                ? SLICE_LIT("")
			     : peer->zone.len > 0 ? peer->zone
						  : SLICE_LIT("default"));
	json_key_i64(w, "expire", expires * 1000);
	json_key_bool(w, "valid", true);
	json_key_u64(w, "weight", space ? peer->free_bytes : 0);
	json_key_bool(w, "partitionable", zone);
	json_key_i64(w, "received_at", peer->last_seen * 1000);
	if (alert)
		json_key_time(w, "triggered_at", expires);
	json_end_object(w);
}

/* Metrics are about the nodes that are up, and alerts about the others. */
static bool reply_metrics(struct call *c, struct slice name, bool alerts, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct ic_peers peers;

	if (!ic_peers_read(c, false, &peers, err))
		return false;
	json_begin_array(&w);
	for (size_t i = 0; i < peers.n; i++) {
		if (peer_is_up(&peers.at[i], call_liveness(c)) != alerts)
			write_metric(c, &w, &peers.at[i], name, alerts);
	}
	json_end_array(&w);
	return reply_json(c, 200);
}

bool ic_metric(struct call *c, struct err *err)
{
	struct slice name = c->params[0];

	if ((slice_eq_str(name, "freespace") && call_sees_node_usage(c)) ||
	    slice_eq_str(name, "ping") || slice_eq_str(name, "tag:group"))
		return reply_metrics(c, name, false, err);
	return reply_text(c, "[]");
}

bool ic_alerts(struct call *c, struct err *err)
{
	return reply_metrics(c, SLICE_LIT("ping"), true, err);
}
