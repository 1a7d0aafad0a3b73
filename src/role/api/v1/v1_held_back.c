/* /v1/drift/held-back and /v1/drift/release: removals that the mass-unpin guard holds back. */
#include "role/api/pin_json.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_recovery.h"

static const char no_planner[] = "No planner runs in this process.";

/* The copies that are held back or desired. */
static bool count_replicas(struct call *c, const struct held_back_cid *held, uint64_t *out,
			   struct err *err)
{
	struct cid_view view;

	*out = held->n_peers;
	if (!store_copies(c->api->options.store, held->cid, c->mem, &view, err))
		return store_unreadable(err);
	for (size_t i = 0; i < view.n_copies; i++) {
		bool counted = false;

		for (size_t k = 0; k < held->n_peers; k++)
			counted |= held->peers[k] == view.copies[i].peer_no;
		*out += view.copies[i].desired && !counted;
	}
	return true;
}

static void write_copy(struct json_writer *w, struct slice cid, uint32_t peer_no, uint64_t replicas,
		       const struct peer_row *peers, size_t n_peers)
{
	json_begin_object(w);
	json_key_cid(w, cid, 0);
	json_key_u64(w, "peer_number", peer_no);
	json_key_u64(w, "replicas", replicas);
	for (size_t i = 0; i < n_peers; i++)
		if (peers[i].peer_no == peer_no)
			json_key_peer(w, &peers[i]);
	json_end_object(w);
}

bool v1_list_held_back(struct call *c, struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	struct json_writer w = reply_writer(c);
	struct held_back_page page;
	struct cid cursor = { 0 };
	char next[CID_TEXT_MAX];
	struct peer_row *peers;
	size_t n_peers, outstanding;
	struct holds holds;
	uint64_t *replicas;
	struct err why;
	struct query q;

	if (!page_read(c, &q))
		return true;
	if (q.cursor.len > 0 && !cid_parse(q.cursor, &cursor, NULL, &why))
		return reply_error(c, API_INVALID,
				   "The cursor is not valid. Use \"next\" from the previous page.");
	if (!o->list_held_back)
		return reply_error(c, API_UNAVAILABLE, no_planner);
	/* In this order, a node that counts as checked has its strays in the page. */
	if (!v1_read_holds(c, &holds, err) ||
	    !store_peers(c->api->options.store, c->mem, &peers, &n_peers, err))
		return false;
	page = o->list_held_back(o->ctx, cid_slice(&cursor), (size_t)q.limit, c->mem);
	replicas = arena_new_array(c->mem, uint64_t, page.n);
	for (size_t i = 0; i < page.n; i++)
		if (!count_replicas(c, &page.at[i], &replicas[i], err))
			return false;
	/* A node that is checked later may have strays in the pages that were read before. */
	if (q.cursor.len == 0 && !recovery_note_listing(&c->api->options.access->docs, &holds, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "copies");
	json_begin_array(&w);
	for (size_t i = 0; i < page.n; i++)
		for (size_t k = 0; k < page.at[i].n_peers; k++)
			write_copy(&w, page.at[i].cid, page.at[i].peers[k], replicas[i], peers,
				   n_peers);
	json_end_array(&w);
	outstanding = v1_write_outstanding(&w, &holds, holds_node_is_checked, peers, n_peers);
	json_key_bool(&w, "complete", outstanding == 0 && o->held_back_complete(o->ctx));
	if (page.more) {
		if (!cid_decode(page.at[page.n - 1].cid, &cursor, err))
			return false;
		json_key_str(&w, "next", SLICE_OF(next, cid_text(&cursor, 0, next)));
	}
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_release_held_back(struct call *c, struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	struct json_writer w = reply_writer(c);
	struct peer_row *peers;
	struct holds holds;
	uint64_t copies;
	size_t n_peers;

	if (!o->release)
		return reply_error(c, API_UNAVAILABLE, no_planner);
	copies = o->held_back(o->ctx);
	if (!v1_read_holds(c, &holds, err) ||
	    !store_peers(c->api->options.store, c->mem, &peers, &n_peers, err) ||
	    !o->release(o->ctx, err))
		return false;
	order_log(c, "release", "",
		  arena_printf(c->mem, "%llu held back", (unsigned long long)copies), "");
	json_begin_object(&w);
	json_key_u64(&w, "released", copies);
	v1_write_outstanding(&w, &holds, holds_node_is_listed, peers, n_peers);
	json_key_bool(&w, "complete", o->held_back_complete(o->ctx));
	json_end_object(&w);
	return reply_json(c, 202);
}
