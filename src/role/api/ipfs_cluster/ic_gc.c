/* POST /ipfs/gc, and repo/gc of the proxy: collects garbage on one node after another, and replies as each finishes. */
#include "nodes/sharers.h"
#include "role/api/ipfs_cluster/ic.h"

struct collecting {
	struct call *c;
	struct ic_peers peers;
	size_t at;
	bool ordered;      /* for peers.at[at] */
	int64_t last_done; /* its gc_at before the order */
	struct json_writer w;
	const char *failure; /* the last one, for the proxy */
};

/* The removed blocks are counted, not listed. */
static void write_result(struct collecting *g, uint64_t removed, const char *error)
{
	const struct peer_row *peer = &g->peers.at[g->at++];

	g->ordered = false;
	if (g->c->ipfs_proxy) {
		if (*error)
			g->failure = arena_printf(g->c->mem, "%.*s: %s", SLICE_FMT(peer->peer_id),
						  error);
		return;
	}
	json_key_slice(&g->w, peer->peer_id);
	json_begin_object(&g->w);
	json_key_str(&g->w, "peer", peer->peer_id);
	json_key_str(&g->w, "peername", ic_peer_name(peer));
	json_key_strings(&g->w, "keys", (struct slice_list){ 0 });
	json_key_u64(&g->w, "removed_blocks", removed);
	if (*error)
		json_key_cstr(&g->w, "error", error);
	json_end_object(&g->w);
}

/* Why the next node must not be ordered to collect, or NULL. */
static const char *refusal_of(struct collecting *g, uint32_t peer_no, struct arena *mem)
{
	const struct api_options *o = &g->c->api->options;
	const char *refusal;
	struct err why;

	if (sharers_refuse_collection(&(struct documents){ .store = o->store, .clock = o->clock },
				      peer_no, mem, &refusal, &why))
		return refusal;
	return arena_printf(mem, "cannot read the node's checks: %s", why.text);
}

/* False: wait. */
static bool advance(struct collecting *g)
{
	struct nodes *nodes = g->c->api->options.nodes;
	uint32_t peer_no = g->peers.at[g->at].peer_no;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *refusal = g->ordered ? NULL : refusal_of(g, peer_no, mem);
	struct worker_node node;

	if (refusal) {
		write_result(g, 0, refusal);
	} else if (!nodes_get(nodes, peer_no, &node) || node.state != NODE_UP) {
		write_result(g, 0, "the node is unreachable");
	} else if (g->ordered && node.gc_at != g->last_done) {
		write_result(g, node.gc_failed ? 0 : node.gc_collected,
			     node.gc_failed ? "garbage collection failed; see the server's log"
					    : "");
	} else {
		if (!g->ordered && nodes_collect(nodes, peer_no, false) == WORKER_GC_ORDERED) {
			order_log(g->c, "gc", arena_printf(g->c->mem, "%u", peer_no), "", "");
			g->ordered = true;
			g->last_done = node.gc_at;
		}
		return false;
	}
	return true;
}

static bool next(void *arg, struct buf *out, enum http_next *then, struct err *err UNUSED)
{
	struct collecting *g = arg;

	g->w.out = out;
	if (g->w.depth == 0) {
		json_begin_object(&g->w);
		json_key(&g->w, "peer_map");
		json_begin_object(&g->w);
	}
	if (g->at < g->peers.n) {
		*then = advance(g) ? HTTP_NEXT_NOW : HTTP_NEXT_LATER;
		return true;
	}
	json_end_object(&g->w);
	json_end_object(&g->w);
	ic_end_stream(g->c, NULL, then);
	return true;
}

/* Kubo lists the removed blocks, which are not known here, so only a failure gives output. */
static bool next_for_proxy(void *arg, struct buf *out, enum http_next *then, struct err *err UNUSED)
{
	struct collecting *g = arg;

	if (g->at < g->peers.n) {
		*then = advance(g) ? HTTP_NEXT_NOW : HTTP_NEXT_LATER;
		return true;
	}
	if (g->failure)
		api_error_body(API_SHAPE_KUBO, API_UNAVAILABLE, 0, g->failure, out);
	http_response_trailer(g->c->res, "X-Stream-Error", slice_str(g->failure ? g->failure : ""));
	*then = HTTP_NEXT_END;
	return true;
}

bool ic_gc(struct call *c, struct err *err)
{
	static const struct http_stream_ops ops = { .next = next, .close = ic_close_nothing };
	static const struct http_stream_ops proxy_ops = { .next = next_for_proxy,
							  .close = ic_close_nothing };
	struct collecting *g = arena_new_of(c->mem, struct collecting);
	struct ic_query q;

	*g = (struct collecting){ .c = c };
	c->target = "gc";
	return ic_query_read(c, &q, err) &&
	       ic_peers_read(c, ic_query_is_true(&q, "local"), &g->peers, err) &&
	       ic_reply_stream(c, c->ipfs_proxy ? &proxy_ops : &ops, g);
}
