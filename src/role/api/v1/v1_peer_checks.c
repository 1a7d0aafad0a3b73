#include "role/api/v1/v1_peer_checks.h"

#include "role/api/pin_json.h"
#include "role/api/v1/v1_peer_find.h"

void v1_write_checks(struct json_writer *w, const struct node_findings *findings)
{
	if (!findings)
		return;
	json_key_time_if(w, "checked", findings->checked_at);
	json_key(w, "checks");
	json_begin_array(w);
	for (enum node_check check = 0; check < NODE_CHECKS; check++) {
		const struct node_result *r = &findings->results[check];
		const bool is_stored = r->verdict != VERDICT_NOT_CHECKED || r->detail;
		const bool is_newer = check >= NODE_CHECK_DISK &&
				      check != NODE_CHECK_REACHABILITY &&
				      check != NODE_CHECK_PROVIDING;

		if (is_newer && !is_stored) /* the stored findings predate this check */
			continue;
		json_begin_object(w);
		json_key_cstr(w, "check", node_check_name(check));
		json_key_cstr(w, "result", node_verdict_name(r->verdict));
		if (r->detail)
			json_key_cstr(w, "detail", r->detail);
		if (r->remedy)
			json_key_cstr(w, "remedy", r->remedy);
		json_end_object(w);
	}
	json_end_array(w);
}

void v1_write_ignored(struct call *c, struct json_writer *w)
{
	struct worker_node node;
	bool any = false;

	if (!call_is_operator(c))
		return;
	for (unsigned i = 0; nodes_at(c->api->options.nodes, i, &node); i++) {
		if (node.state != NODE_DUPLICATE)
			continue;
		if (!any) {
			json_key(w, "ignored_nodes");
			json_begin_array(w);
		}
		any = true;
		json_begin_object(w);
		json_key_cstr(w, "url", node.url);
		json_key_str_if(w, "peer", slice_str(node.peer_id));
		json_key_bool(w, "clone", worker_node_is_clone(&node));
		json_key_cstr(w, "reason",
			      worker_node_is_clone(&node)
				      ? node.down_reason
				      : "it has the ID of a node that is in use at another URL");
		json_end_object(w);
	}
	if (any)
		json_end_array(w);
}

bool v1_check_peer(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	const struct checkup checkup = { .nodes = o->nodes,
					 .docs = { .store = o->store, .clock = o->clock },
					 .policy = o->checkup };
	enum checkup_outcome outcome;
	struct node_findings *all;
	struct json_writer w;
	struct peer_row *row;
	size_t n;

	if (!v1_peer_find(c, &row, err))
		return false;
	if (!row)
		return true;
	if (!checkup_run(&checkup, row->peer_no, CHECKUP_ALL, &outcome, err))
		return false;
	if (outcome == CHECKUP_UNREACHED)
		return reply_error(
			c, API_CONFLICT,
			arena_printf(c->mem,
				     "Node %u cannot be checked, because it does not answer.",
				     row->peer_no));
	if (!node_findings_list(&checkup.docs, c->mem, &all, &n, err))
		return false;
	order_log(c, "check", arena_printf(c->mem, "%u", row->peer_no), "", "");
	w = reply_writer(c);
	json_begin_object(&w);
	json_key_str(&w, "id", row->peer_id);
	json_key_u64(&w, "number", row->peer_no);
	v1_write_checks(&w, node_findings_of(all, n, row->peer_no));
	json_end_object(&w);
	return reply_json(c, 200);
}
