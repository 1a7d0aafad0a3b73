/* Finds the pin that allows a request to the gateway, and looks the path up on its holders. */
#include "content/stored.h"
#include "dag/block_links.h"
#include "role/api/ipfs_gateway/serving.h"

#define ROUTES_TRIED    64 /* a route that fails is detached, so this is rarely reached */
#define DETACHED_TRIED  32 /* blocks, for one request */
#define PAYERS_COMPARED 8  /* routes with a payer, of which the oldest is chosen */

/* ---- finding ---- */

/* All that a direct pin holds. */
static bool asks_for_root_block(const struct serving *s)
{
	return s->target.dag_path.len == 0 &&
	       (s->form.format == FORMAT_RAW || cid_codec(&s->root) == CODEC_RAW);
}

static bool is_recursive(const struct publication *p)
{
	return p->holders.n > 0 && !p->root_only;
}

static bool is_whole(const struct publication *p)
{
	return holders_have(p->holders, HOLDER_WHOLE);
}

/* No pin above it could serve it better. */
static bool suffices(const struct publication *p)
{
	return is_recursive(p) && is_whole(p) && p->payer.len > 0;
}

/* *out has no holders if the route may no longer be served. */
static bool check_route(struct serving *s, struct link_route route, struct publication *out,
			struct err *err)
{
	bool denied = false;

	if (!published_find(s->api->published, &route.at[0], false, s->req->mem, out, err))
		return false;
	for (size_t i = 0; i < route.n && !denied; i++)
		if (!screen_cid(s, &route.at[i], &denied, err))
			return false;
	if (denied || !is_recursive(out))
		out->holders.n = 0;
	return true;
}

static bool is_better(const struct publication *p, const struct publication *than)
{
	if (!is_recursive(than) && than->payer.len == 0)
		return true;
	if (p->payer.len == 0)
		return false;
	if (than->payer.len > 0 && is_whole(p) != is_whole(than))
		return is_whole(p);
	return than->payer.len == 0 || p->payer_since < than->payer_since;
}

static void consider(struct serving *s, const struct publication *above, struct link_route route)
{
	if (is_better(above, &s->source)) {
		s->source = *above;
		s->route = route;
	}
}

/* Sets s->source and s->route from the best route to a parent of `child`, if that is better. */
static bool find_parent(struct serving *s, const struct cid *child, struct err *err)
{
	struct links *links = s->api->links;
	size_t kept = 0, with_payer = 0;
	struct link_route route;

	for (unsigned i = 0; i < ROUTES_TRIED && with_payer < PAYERS_COMPARED; i++) {
		struct publication above;

		if (!links_find(links, LINK_ROUTED, child, kept, s->req->mem, &route))
			break;
		if (!check_route(s, route, &above, err))
			return false;
		if (above.holders.n == 0) {
			links_detach(links, route);
			continue;
		}
		kept++;
		with_payer += above.payer.len > 0;
		consider(s, &above, route);
	}
	return true;
}

/* After an update, a client does not ask again for the blocks that have not changed.  Their old route has ended, but
 * the new version links to them. */
static bool find_detached_parent(struct serving *s, const struct cid *child, unsigned *tried,
				 struct err *err)
{
	struct link_route parent;

	for (size_t i = 0; s->route.n == 0 && *tried < DETACHED_TRIED; i++) {
		bool denied = false;

		if (!links_find(s->api->links, LINK_DETACHED, child, i, s->req->mem, &parent))
			break;
		++*tried;
		if (!screen_cid(s, parent.at, &denied, err))
			return false;
		if (denied)
			continue;
		if (!find_parent(s, parent.at, err) ||
		    !find_detached_parent(s, parent.at, tried, err))
			return false;
		if (s->route.n > 0)
			s->route = link_route_extend(s->route, parent.at, s->req->mem);
	}
	return true;
}

bool source_find(struct serving *s, struct err *err)
{
	if (!published_find(s->api->published, &s->root, asks_for_root_block(s), s->req->mem,
			    &s->source, err))
		return false;
	if (!suffices(&s->source) && !find_parent(s, &s->root, err))
		return false;
	if (!is_recursive(&s->source) && !find_detached_parent(s, &s->root, &(unsigned){ 0 }, err))
		return false;
	if (is_recursive(&s->source)) {
		s->route = link_route_extend(s->route, &s->root, s->req->mem);
		return true;
	}
	if (s->source.holders.n > 0 && asks_for_root_block(s))
		return true;
	/* An opt-out does not count here: the block may be below another owner's public pin. */
	s->unpinned = s->api->options.gateway.serves_stored;
	s->source = (struct publication){ 0 };
	return true;
}

bool source_keep_payer(struct serving *s, struct err *err)
{
	struct serving again = {
		.api = s->api, .req = s->req, .target = s->target, .form = s->form, .root = s->root
	};
	struct published_version version;

	if (s->relay.payer.len == 0 ||
	    traffic_meter_under_cap(s->api->options.traffic, s->relay.payer))
		return true;
	if (s->target.is_name) {
		if (!published_name(s->api->published, &s->name, s->req->mem, &version, err))
			return false;
		s->relay.payer = version.follower;
	} else {
		if (!source_find(&again, err))
			return false;
		s->relay.payer = again.source.payer;
	}
	return s->relay.payer.len > 0 ||
	       err_set(err, ERR_EXHAUSTED, "the owner has reached its traffic cap");
}

bool source_search(struct serving *s, struct err *err)
{
	return stored_find(s->api->stored, &s->root, s->req->mem, &s->source.holders, err);
}

/* ---- reading ---- */

struct failover source_failover(const struct serving *s)
{
	struct failover failover = { .loads = s->api->node_loads,
				     .via = VIA_GATEWAY,
				     .left = holders_copy(s->source.holders, s->req->mem) };

	if (!s->unpinned) {
		failover.cid = cid_slice(s->route.n > 0 ? &s->route.at[0] : &s->root);
		failover.owner = s->source.owner;
	}
	return failover;
}

void source_open(struct serving *s, bool is_screened)
{
	const struct block_source source = {
		.failover = source_failover(s),
		.store = is_screened ? s->api->options.store : NULL,
		.directories = s->unpinned ? NULL : s->api->gateway_replies,
	};

	s->download = download_new(&source, s->req->mem);
}

bool source_resolve(struct serving *s, struct err *err)
{
	const struct buf *segments = &download_trail(s->download)->segments;
	struct found *found = &s->found;

	*found = (struct found){ 0 };
	if (!download_find(s->download, &s->root, s->target.dag_path, &found->node, err))
		return false;
	found->n_segments = segments->len / sizeof(struct cid);
	found->segments = (const void *)arena_copy(s->req->mem, buf_slice(segments)).ptr;
	if (found->node.type != DAG_DIRECTORY || s->form.format != FORMAT_WEB)
		return true;
	return download_find(s->download, &found->node.cid, SLICE_LIT("/index.html"), &found->index,
			     err);
}

bool source_remember_links(struct serving *s, struct err *err)
{
	const struct cid *cid = &s->found.node.cid;
	struct link_route route = s->route;
	struct slice block;

	if (route.n == 0 || !block_may_have_links(cid))
		return true;
	if (!block_source_get(download_source(s->download), cid, false, &block, err))
		return false;
	for (size_t i = 1; i < s->found.n_segments; i++)
		route = link_route_extend(route, &s->found.segments[i], s->req->mem);
	links_add(s->api->links, s->source.owner, route, block);
	return true;
}
