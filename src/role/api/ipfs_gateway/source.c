/* Finds the pin that allows a request to the gateway, and gets the reply from one of its holders. */
#include "content/stored.h"
#include "dag/block_hash.h"
#include "dag/block_links.h"
#include "role/api/ipfs_gateway/serving.h"

#define ROUTES_TRIED    64 /* a route that fails is detached, so this is rarely reached */
#define DETACHED_TRIED  32 /* blocks, for one request */
#define PAYERS_COMPARED 8  /* routes with a payer, of which the oldest is chosen */
#define BLOCK_MAX       ((size_t)4 << 20) /* twice what Bitswap carries */

/* ---- finding ---- */

/* All that a direct pin holds. */
static bool asks_for_root_block(const struct serving *s)
{
	return s->target.dag_path.len == 0 &&
	       (s->format == FORMAT_RAW || cid_codec(&s->root) == CODEC_RAW);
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
	s->source = (struct publication){ .root_only = s->unpinned && asks_for_root_block(s) };
	return true;
}

bool source_keep_payer(struct serving *s, struct err *err)
{
	struct serving again = { .api = s->api,
				 .req = s->req,
				 .target = s->target,
				 .format = s->format,
				 .root = s->root };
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
	return stored_find(s->api->stored, &s->root,
			   s->source.root_only ? STORED_BLOCK : STORED_DAG, s->req->mem,
			   &s->source.holders, err);
}

/* ---- forwarding ---- */

/* The route to the raw block in the reply.  False for any other reply. */
static bool route_of_reply(const struct serving *s, struct link_route *out)
{
	const struct slice *roots = gateway_head_get(&s->forward.head, "X-Ipfs-Roots");
	struct slice rest, text;
	struct err ignored;
	struct cid cid;

	if (s->route.n == 0 || s->request.head || s->forward.head.status != 200)
		return false;
	if (!roots || gateway_reply_form(&s->forward.head) != REPLY_BLOCK)
		return false;
	*out = s->route;
	rest = *roots;
	slice_cut(&rest, ','); /* s->root */
	while (http_list_next(&rest, &text)) {
		if (!cid_parse(text, &cid, NULL, &ignored))
			return false;
		*out = link_route_extend(*out, &cid, s->req->mem);
	}
	return true;
}

/* The links must be known before the client has the block, so it is read whole. */
static bool remember_links(struct serving *s, struct err *err)
{
	struct forward *f = &s->forward;
	struct link_route route;
	const struct cid *cid;

	if (!route_of_reply(s, &route))
		return true;
	cid = &route.at[route.n - 1];
	if (!block_may_have_links(cid))
		return true;
	if (!forward_read_ahead(f, BLOCK_MAX, err))
		return false;
	if (!f->end)
		return true;
	if (block_can_check(cid) && !block_matches(cid, buf_slice(&f->body)))
		return err_set(err, ERR_CORRUPT, "it sent a block that does not match its CID");
	links_add(s->api->links, s->source.owner, route, buf_slice(&f->body));
	return true;
}

static bool is_unverified(const struct serving *s)
{
	if (s->request.head || failover_kind(&s->forward.failover) == HOLDER_WHOLE)
		return false;
	return !gateway_precheck_covers(s->request.precheck, &s->forward.head);
}

bool source_forward(struct serving *s, struct err *err)
{
	struct arena *mem = s->req->mem;
	const struct holders left = holders_copy(s->source.holders, mem);

	forward_close(&s->forward);
	s->forward = (struct forward){
		.failover = { .loads = s->api->node_loads, .via = VIA_GATEWAY, .left = left },
	};
	if (!s->unpinned) {
		s->forward.failover.cid = cid_slice(s->route.n > 0 ? &s->route.at[0] : &s->root);
		s->forward.failover.owner = s->source.owner;
	}
	while (forward_start(&s->forward, &s->request, mem, err)) {
		if (is_unverified(s))
			return err_set(err, ERR_CORRUPT,
				       "no node has a whole copy, and this form of reply cannot be "
				       "verified");
		if (remember_links(s, err))
			return true;
		failover_blame(&s->forward.failover, err);
		forward_close(&s->forward);
	}
	return false;
}
