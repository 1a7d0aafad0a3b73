/* v1_orders.c -- what an operator orders: a rebalance, a collection on a node. */
#include "nodes/sharers.h"
#include "role/api/call.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_peer_find.h"
#include "service/bindings.h"

#define PREVIEW_US (10 * US_PER_S) /* a dry run answers within so long, whole or not */

struct rebalance_in {
	bool dry_run, force;
};

#define AT(member) .offset = offsetof(struct rebalance_in, member)

static const struct json_field rebalance_fields[] = {
	{ "dry_run", JSON_FLAG, AT(dry_run) },
	{ "force", JSON_FLAG, AT(force) },
};

bool v1_rebalance(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct rebalance_in in = { 0 };
	struct rebalance_preview preview = { 0 };
	struct json_writer w = reply_writer(c);
	struct err why = { 0 };
	uint64_t given;

	if (!doc)
		return true;
	if (!json_fields(json_root(doc), "", rebalance_fields, ARRAY_LEN(rebalance_fields),
			 JSON_UNKNOWN_REFUSED, &in, &given, &why))
		return reply_error(c, API_INVALID, why.text);
	if (!o->orders.rebalance)
		return reply_error(
			c, API_UNAVAILABLE,
			"this server does not run the reconciler, which this call needs");
	if (!o->orders.rebalance(o->orders.ctx, in.dry_run, in.force, PREVIEW_US, &preview, err))
		return false;
	c->target = "rebalance dry run";
	if (!in.dry_run)
		order_log(c, "rebalance", "", "", in.force ? "force" : "");
	json_begin_object(&w);
	json_key_bool(&w, "ordered", !in.dry_run);
	if (in.dry_run) {
		json_key_u64(&w, "cids", preview.cids);
		json_key_u64(&w, "moves", preview.moves);
		json_key_bool(&w, "complete", preview.whole);
	}
	json_end_object(&w);
	return reply_json(c, in.dry_run ? 200 : 202);
}

bool v1_unbind_peer(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct peer_row *row;
	bool found;

	if (!v1_peer_find(c, &row, err))
		return false;
	if (!row)
		return true;
	if (!binding_remove(&(struct documents){ o->store, o->clock }, row->peer_no, &found, err))
		return false;
	if (found)
		order_log(c, "unbind", arena_printf(c->mem, "%u", row->peer_no), "", "");
	reply_when_durable(c, store_mark(o->store));
	return reply_empty(c, 204);
}

/* The collection's own test misses a shared block store behind bloom filters. */
static bool check_if_unchecked(const struct api_options *o, uint32_t peer_no, struct err *err)
{
	const struct checkup checkup = { .nodes = o->nodes,
					 .docs = { .store = o->store, .clock = o->clock },
					 .policy = o->checkup };
	enum checkup_outcome outcome;
	bool is_unchecked;

	return sharers_are_unchecked(&checkup.docs, &is_unchecked, err) &&
	       (!is_unchecked || checkup_run(&checkup, peer_no, CHECKUP_ALL, &outcome, err));
}

bool v1_gc_peer(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct peer_row *row;
	bool force = false;
	const char *refusal;

	if (!v1_read_flag(c, "force", &force))
		return true;
	if (!v1_peer_find(c, &row, err))
		return false;
	if (!row)
		return true;
	if (!o->nodes)
		return reply_error(c, API_UNAVAILABLE, "this server does not manage Kubo nodes");
	if (!check_if_unchecked(o, row->peer_no, err) ||
	    !sharers_refuse_collection(&(struct documents){ .store = o->store, .clock = o->clock },
				       row->peer_no, c->mem, &refusal, err))
		return false;
	if (refusal)
		return reply_error(c, API_CONFLICT, refusal);
	switch (nodes_collect(o->nodes, row->peer_no, force)) {
	case WORKER_GC_ORDERED:
		order_log(c, "gc", arena_printf(c->mem, "%u", row->peer_no), "",
			  force ? "force" : "");
		return reply_empty(c, 202);
	case WORKER_GC_BUSY:
		return reply_error(c, API_CONFLICT,
				   "garbage collection is already running or scheduled on a node; "
				   "retry when it has finished");
	case WORKER_GC_NO_PEER:
		break;
	}
	return reply_error(c, API_CONFLICT,
			   "the Kubo node is down, or this server has no RPC URL for it; see "
			   "`pinfold node ls`");
}
