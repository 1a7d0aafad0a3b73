/* What puts content at risk: pins that depend on one node, and checks of a pin's blocks. */
#include <inttypes.h>

#include "role/api/copy_checks.h"
#include "role/api/pin_reply.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_peer_find.h"
#include "role/api/v1/v1_risks.h"
#include "role/attention/garbage.h"
#include "service/redundancy.h"
#include "store/kept.h"

bool v1_read_nodes(struct call *c, struct node_list *out, struct err *err)
{
	struct peer_row *rows;

	*out = (struct node_list){ .liveness = call_liveness(c) };
	if (!store_peers(c->api->options.store, c->mem, &rows, &out->n, err))
		return false;
	out->rows = rows;
	return true;
}

/* ---- GET /v1/risks ---- */

bool v1_risks(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct single_copies single;
	struct node_list nodes;

	if (!v1_read_nodes(c, &nodes, err) ||
	    !single_copies_count(c->api->options.store, nodes, &single, err))
		return false;
	json_begin_object(&w);
	json_key_u64(&w, "single_copy_pins", single.pins);
	json_key_bool(&w, "estimated", single.estimated);
	json_key(&w, "peers");
	json_begin_array(&w);
	for (const struct peer_row *row = nodes.rows; row < nodes.rows + nodes.n; row++) {
		struct worker_node node = { 0 };
		struct garbage garbage;

		if (row->wish == PEER_FORGOTTEN)
			continue;
		if (!garbage_estimate(pins_options_of(c->api->options.pins)->leftovers,
				      c->api->options.nodes, row, c->mem, &garbage, err))
			return false;
		json_begin_object(&w);
		json_key_peer(&w, row);
		json_key_u64(&w, "damaged_copies",
			     nodes_get(c->api->options.nodes, row->peer_no, &node) ? node.damaged
										   : 0);
		json_key_bool(&w, "disk_full",
			      nodes_write_fault(c->api->options.nodes, row) == WRITE_DISK_FULL);
		json_key_u64(&w, "used_bytes", row->used_bytes);
		json_key_u64(&w, "reclaimable_bytes", garbage.bytes);
		json_end_object(&w);
	}
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

/* ---- GET /v1/peers/{peer}/dependents ---- */

static bool write_dependents(struct call *c, struct json_writer *w, const struct cid_view *view,
			     uint32_t peer_no, struct node_list nodes, struct err *err)
{
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, c->mem, &requests);

	for (const struct request *r = requests; r < requests + n; r++) {
		const struct dependent d = request_has_row(r)
						   ? dependent_of(r, view, peer_no, nodes)
						   : (struct dependent){ 0 };
		const struct ulid *id;
		bool readable;

		if (d.why == DEPENDS_NOT)
			continue;
		if (!call_may(c, ACTION_PINS_READ, r->create->owner, &readable, err))
			return false;
		if (!store_pin_id_of(c->api->options.store, r, c->mem, &id, err))
			return false;
		if (!id)
			continue;
		json_begin_object(w);
		json_key_ulid(w, "id", id);
		if (request_is_kept(r))
			json_key_bool(w, "kept", true);
		json_key_str(w, "owner", r->create->owner);
		if (readable) {
			json_key_cid(w, view->cid, (char)r->create->cid_base);
			json_key_str_if(w, "name", r->revision->name);
		}
		json_key_bool(w, "last_copy", d.is_last);
		json_key_cstr(w, "cause", dependence_name(d.why));
		json_key_cstr(w, "reason", dependent_reason(&d, c->mem));
		json_end_object(w);
	}
	return true;
}

bool v1_peer_dependents(struct call *c, struct err *err)
{
	struct store *store = c->api->options.store;
	struct json_writer w = reply_writer(c);
	size_t n, n_cids = 0;
	struct cid cursor = { 0 };
	char next[CID_TEXT_MAX];
	struct cid_view *views;
	struct node_list nodes;
	struct peer_row *peer;
	struct peer_pin *rows;
	struct slice *cids;
	struct query q;

	if (!page_read(c, &q))
		return true;
	if (q.cursor.len > 0 && !cid_parse(q.cursor, &cursor, NULL, &(struct err){ 0 }))
		return reply_error(c, API_INVALID,
				   "The cursor is not valid. Use \"next\" from the previous page.");
	if (!v1_peer_find_any(c, &peer, err))
		return false;
	if (!peer)
		return true;
	if (!v1_read_nodes(c, &nodes, err) ||
	    !store_peer_pins(
		    store, peer->peer_no,
		    cursor.len > 0 ? (uint16_t)((uint64_t)store_bucket(store, cid_slice(&cursor)) *
							PEER_PIN_BUCKETS >>
						BUCKET_BITS)
				   : 0,
		    PEER_PIN_BUCKETS - 1, cid_slice(&cursor), (size_t)q.limit, c->mem, &rows, &n,
		    err))
		return false;
	cids = arena_new_array(c->mem, struct slice, n);
	views = arena_new_array(c->mem, struct cid_view, n);
	for (size_t i = 0; i < n; i++)
		if (!peer_pin_is_removed(&rows[i]))
			cids[n_cids++] = rows[i].cid;
	if (n_cids > 0 && !store_views(store, cids, n_cids, c->mem, views, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "pins");
	json_begin_array(&w);
	for (size_t i = 0; i < n_cids; i++)
		if (!write_dependents(c, &w, &views[i], peer->peer_no, nodes, err))
			return false;
	json_end_array(&w);
	if (n == (size_t)q.limit) {
		if (!cid_decode(rows[n - 1].cid, &cursor, err))
			return false;
		json_key_str(&w, "next", SLICE_OF(next, cid_text(&cursor, 0, next)));
	}
	json_end_object(&w);
	return reply_json(c, 200);
}

/* ---- POST /v1/pins/{id}/verify ---- */

bool v1_verify_pin(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct pin_extra extra = { .published = c->api->published };
	const struct owner_pin *pin;
	struct ulid id;

	if (!call_ulid(c, &id))
		return true;
	if (!store_find(c->api->options.store, c->owner, id, c->mem, &pin, err))
		return false;
	if (!pin)
		return reply_missing(c, "pin");
	if (!copy_checks_admit(c))
		return true;
	if (!pin_reply_look(c, pin, &extra, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "pin");
	v1_write_pin(&w, pin, &extra);
	json_key(&w, "checks");
	json_begin_array(&w);
	for (size_t i = 0; i < extra.view->n_copies; i++) {
		const char *refusal = copy_checks_order(c, pin, &extra.view->copies[i]);

		json_begin_object(&w);
		json_key_bool(&w, "started", !refusal);
		if (refusal)
			json_key_cstr(&w, "reason", refusal);
		json_end_object(&w);
	}
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 202);
}
