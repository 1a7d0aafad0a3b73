#include "remote/agent/remote_cluster.h"

#include <stdio.h>

#include "base/alloc.h"
#include "bus/bus_json.h"
#include "role/coordinator/cluster_ops.h"

#define PAGE_US (30 * US_PER_S) /* a cluster may have to skip many tombstones */

struct known_peer {
	uint32_t peer_no;
	char peer_id[128];
	uint64_t epoch, version; /* from the last reply to a report */
};

struct remote_cluster {
	struct cluster base;
	struct cluster_transport transport;
	struct clock *clock;
	char machine[40];
	struct known_peer *peers; /* that were joined */
	size_t n_peers;
};

static struct remote_cluster *downcast(struct cluster *cluster)
{
	return CONTAINER_OF(cluster, struct remote_cluster, base);
}

#define CALL_WITHIN(us, method, request, output)                                    \
	downcast(cluster)->transport.call(downcast(cluster)->transport.ctx, method, \
					  &(request)->base, PB_TYPE(output), us, mem, err)
#define CALL(...) CALL_WITHIN(UPLINK_CALL_US, __VA_ARGS__)

static struct known_peer *find_peer(struct cluster *cluster, uint32_t peer_no)
{
	struct remote_cluster *c = downcast(cluster);

	for (size_t i = 0; i < c->n_peers; i++)
		if (c->peers[i].peer_no == peer_no)
			return &c->peers[i];
	return NULL;
}

static PbPeerClaim *claim_of(struct cluster *cluster, uint32_t peer_no, struct arena *mem)
{
	struct known_peer *known = find_peer(cluster, peer_no);
	PbPeerClaim *claim;

	if (!known)
		return NULL;
	claim = PB_NEW(peer_claim, mem);
	claim->peer_id = known->peer_id;
	claim->epoch = known->epoch;
	claim->version = known->version;
	return claim;
}

static PbPeerQuery *peer_query(struct cluster *cluster, uint32_t peer_no, struct slice cid,
			       size_t limit, struct arena *mem)
{
	PbPeerQuery *query = PB_NEW(peer_query, mem);

	query->peer = peer_no;
	query->claim = claim_of(cluster, peer_no, mem);
	query->cid = grpc_bytes(cid);
	query->limit = (uint32_t)limit;
	return query;
}

/* ---- nodes ---- */

static bool ask_number(struct cluster *cluster, const char *method, struct slice text,
		       uint32_t *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbName *name = PB_NEW(name, mem);
	const PbNumber *reply;

	name->name = grpc_text(text, mem);
	reply = CALL(method, name, number);
	if (reply)
		*out = (uint32_t)reply->number;
	return reply != NULL;
}

/* The store gave a number that we know to another node, so it went back.  The server must see the
 * old claim once, which it examines before it refuses it. */
static bool present_claim(struct cluster *cluster, uint32_t peer_no, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbUnpinChecks *nothing = PB_NEW(unpin_checks, mem);

	nothing->peer = peer_no;
	nothing->claim = claim_of(cluster, peer_no, mem);
	return CALL("CheckUnpins", nothing, unpin_checks) || err->code == ERR_DENIED;
}

static bool join(struct cluster *cluster, struct slice peer_id, uint32_t *peer_no, struct err *err)
{
	struct remote_cluster *c = downcast(cluster);
	struct known_peer *known;
	uint32_t number;

	if (!ask_number(cluster, "Join", peer_id, &number, err))
		return false;
	known = find_peer(cluster, number);
	if (known && !slice_eq_str(peer_id, known->peer_id) && !present_claim(cluster, number, err))
		return false;
	if (!known) {
		c->peers = xrealloc(c->peers, (c->n_peers + 1) * sizeof(*c->peers));
		known = &c->peers[c->n_peers++];
	}
	*known = (struct known_peer){ *peer_no = number };
	snprintf(known->peer_id, sizeof(known->peer_id), "%.*s", SLICE_FMT(peer_id));
	return true;
}

static bool introduce(struct cluster *cluster, uint32_t peer_no, struct slice zone,
		      struct slice_list tags, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbIntroduction *request = PB_NEW(introduction, mem);

	request->peer = peer_no;
	request->claim = claim_of(cluster, peer_no, mem);
	request->zone = grpc_text(zone, mem);
	request->tags = pb_texts(tags, mem);
	request->n_tags = tags.n;
	return CALL("Introduce", request, nothing) != NULL;
}

static bool report(struct cluster *cluster, const struct peer_report *node, struct peer_reply *out,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbNodeReport *request = PB_NEW(node_report, mem);
	struct known_peer *known = find_peer(cluster, node->peer_no);
	const PbNumber *reply;

	request->peer = node->peer_no;
	request->addresses = pb_texts(node->addresses, mem);
	request->n_addresses = node->addresses.n;
	request->url = grpc_text(node->url, mem);
	request->agent = grpc_text(node->agent, mem);
	request->down_reason = grpc_text(node->down_reason, mem);
	request->free_bytes = node->free_bytes;
	request->used_bytes = node->used_bytes;
	request->capacity_bytes = node->capacity_bytes;
	request->measured_at = node->measured_at;
	request->last_seen = node->last_seen;
	request->compared_at = node->compared_at;
	request->claim = claim_of(cluster, node->peer_no, mem);
	request->checked_epoch = node->checked_epoch;
	request->newest_cid = grpc_bytes(node->newest_cid);
	request->newest_asked_at = node->newest_asked_at;
	request->time = clock_wall_us(downcast(cluster)->clock);
	request->machine = downcast(cluster)->machine;
	if (node->scrub)
		request->scrub = grpc_text(scrub_state_text(node->scrub, mem), mem);
	request->wants_scrub = node->wants_scrub;
	request->wants_peers = node->peers_mem != NULL;
	request->collected = node->collected;
	request->unpinned = node->unpinned;
	request->leftovers = arena_new_array(mem, Pinfold__V1__Leftover *, node->n_leftovers);
	request->n_leftovers = node->n_leftovers;
	for (size_t i = 0; i < node->n_leftovers; i++) {
		request->leftovers[i] = PB_NEW(leftover, mem);
		request->leftovers[i]->owner = grpc_text(node->leftovers[i].owner, mem);
		request->leftovers[i]->bytes = node->leftovers[i].bytes;
		request->leftovers[i]->removed = node->leftovers[i].removed;
	}
	reply = CALL("Report", request, number);
	if (!reply)
		return false;
	*out = (struct peer_reply){ (unsigned)reply->number, reply->epoch, reply->version,
				    reply->outdated };
	if (node->peers_mem) {
		out->sharer = reply->sharer;
		out->peers = arena_new_array(node->peers_mem, uint32_t, reply->n_peers);
		for (; out->n_peers < reply->n_peers; out->n_peers++)
			out->peers[out->n_peers] = reply->peers[out->n_peers];
	}
	if (*reply->scrub && !scrub_state_parse(slice_str(reply->scrub), &out->scrub, err))
		return false;
	if (known && !reply->outdated) {
		known->epoch = reply->epoch;
		known->version = reply->version;
	}
	return true;
}

static bool neighbours(struct cluster *cluster, uint32_t peer_no, uint32_t *after,
		       struct arena *mem, struct slice_list *out, struct err *err)
{
	PbPeerQuery *query = peer_query(cluster, peer_no, SLICE_LIT(""), 0, mem);
	const PbNeighbours *reply;

	query->after_peer = *after;
	reply = CALL("ListNeighbours", query, neighbours);
	if (!reply)
		return false;
	*after = reply->after_peer;
	*out = pb_slices(reply->addresses, reply->n_addresses, mem);
	return true;
}

/* ---- assignments ---- */

static bool read_assignment(ProtobufCBinaryData json, uint32_t peer_no, struct arena *mem,
			    struct bus_msg *out, struct err *err)
{
	return bus_json_read(grpc_slice(json), mem, out, err) &&
	       ((out->topic == BUS_PIN_ASSIGN && out->peer_no == peer_no) ||
		err_set(err, ERR_INVALID, "the server's reply is not an assignment for node %u",
			peer_no));
}

static bool sync_page(struct cluster *cluster, uint32_t peer_no, struct slice after, size_t limit,
		      bool brief, struct read_pause *pause, struct arena *mem, struct bus_msg **out,
		      size_t *n, struct err *err)
{
	PbPeerQuery *query = peer_query(cluster, peer_no, after, limit, mem);
	const PbAssignments *reply;

	query->brief = brief;
	query->may_pause = pause != NULL;
	if (pause)
		query->pause_state = grpc_bytes(pause->state);
	reply = CALL_WITHIN(PAGE_US, "Sync", query, assignments);
	if (!reply)
		return false;
	if (pause) {
		pause->is_paused = reply->paused;
		pause->state = arena_copy(pause->mem, grpc_slice(reply->pause_state));
	}
	*n = reply->n_messages;
	*out = arena_new_array(mem, struct bus_msg, *n);
	for (size_t i = 0; i < *n; i++)
		if (!read_assignment(reply->messages[i], peer_no, mem, &(*out)[i], err))
			return false;
	return true;
}

static bool assignment(struct cluster *cluster, struct slice cid, uint32_t peer_no,
		       struct arena *mem, struct bus_msg *out, bool *found, struct err *err)
{
	const PbAssignments *reply =
		CALL("GetAssignment", peer_query(cluster, peer_no, cid, 0, mem), assignments);

	*found = reply && reply->n_messages > 0;
	return reply && (!*found || read_assignment(reply->messages[0], peer_no, mem, out, err));
}

static bool allowance(struct cluster *cluster, uint32_t peer_no, struct slice cid, uint64_t needed,
		      struct allowance *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbPeerQuery *query = peer_query(cluster, peer_no, cid, 0, mem);
	const PbAllowance *reply;

	query->needed_bytes = needed;
	reply = CALL("GetAllowance", query, allowance);
	if (reply)
		*out = (struct allowance){ .bytes = reply->bytes,
					   .is_shared = reply->shared,
					   .is_irreplaceable = reply->irreplaceable };
	return reply != NULL;
}

static bool holdings(struct cluster *cluster, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
		     struct slice after, size_t limit, struct arena *mem, struct peer_pin **out,
		     size_t *n, struct err *err)
{
	PbPeerQuery *query = peer_query(cluster, peer_no, after, limit, mem);
	const PbHoldings *reply;

	query->bucket = pb;
	query->last_bucket = last_pb;
	reply = CALL_WITHIN(PAGE_US, "ListHoldings", query, holdings);
	if (!reply)
		return false;
	*n = reply->n_holdings;
	*out = arena_new_array(mem, struct peer_pin, *n);
	for (size_t i = 0; i < *n; i++) {
		const PbHolding *h = reply->holdings[i];
		struct cid cid;

		if (!cid_decode(grpc_slice(h->cid), &cid, err))
			return false;
		if (h->bucket >= PEER_PIN_BUCKETS || h->state > COPY_UNPINNED)
			return err_set(err, ERR_INVALID,
				       "the server listed a pin with an unknown bucket or state");
		(*out)[i] = (struct peer_pin){ peer_no, (uint16_t)h->bucket, grpc_slice(h->cid),
					       h->gen,  (uint8_t)h->state,   h->desired,
					       h->size };
	}
	return true;
}

static bool gc_facts(struct cluster *cluster, uint32_t peer_no, struct slice other_stores,
		     struct gc_store_facts *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbPeerQuery *query = peer_query(cluster, peer_no, SLICE_LIT(""), 0, mem);
	const PbGarbage *reply;

	query->other_stores = arena_printf(mem, "%.*s", SLICE_FMT(other_stores));
	reply = CALL("GetGarbage", query, garbage);
	if (reply)
		*out = (struct gc_store_facts){ .garbage_bytes = reply->bytes,
						.keep_free_bytes = reply->keep_free_bytes,
						.has_expired = reply->expired,
						.is_restoring = reply->restoring,
						.has_other_store = reply->other_store,
						.is_block_store_unknown =
							reply->block_store_unknown,
						.is_migrating = reply->migrating,
						.has_migrated = reply->migrated };
	return reply != NULL;
}

static bool judge_claim(struct cluster *cluster, uint32_t peer_no, const struct claim_sight *sight,
			struct claim_answer *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbClaimSight *request = PB_NEW(claim_sight, mem);
	const PbClaimAnswer *reply;

	request->peer = peer_no;
	request->claim = claim_of(cluster, peer_no, mem);
	request->tokens = arena_new_array(mem, PbClaimToken *, sight->tokens.n);
	request->n_tokens = sight->tokens.n;
	for (size_t i = 0; i < sight->tokens.n; i++)
		request->tokens[i] = pb_of_token(&sight->tokens.at[i], mem);
	request->listed = sight->is_listed;
	request->holder = sight->is_holder;
	request->still_us = sight->still_us;
	request->first_counter = sight->first_counter;
	request->wants_token = sight->wants_token;
	request->random = sight->random;
	request->interval_us = sight->interval_us;
	reply = CALL("JudgeClaim", request, claim_answer);
	if (!reply)
		return false;
	if (reply->verdict >= CLAIM_FORKED || reply->wait_us < 0)
		return err_set(err, ERR_INVALID, "the server's verdict on a claim is malformed");
	*out = (struct claim_answer){ .verdict = reply->verdict,
				      .wait_us = reply->wait_us,
				      .is_contested = reply->contested,
				      .went_back = reply->went_back };
	return !reply->next || pb_to_token(reply->next, &out->next, err);
}

static bool check_unpins(struct cluster *cluster, uint32_t peer_no, struct unpin_check *checks,
			 size_t n, struct arena *mem, struct err *err)
{
	int64_t began = clock_mono_us(downcast(cluster)->clock);
	PbUnpinChecks *request = PB_NEW(unpin_checks, mem);
	const PbUnpinChecks *reply;

	request->peer = peer_no;
	request->claim = claim_of(cluster, peer_no, mem);
	request->checks = arena_new_array(mem, PbUnpinCheck *, n);
	request->n_checks = n;
	for (size_t i = 0; i < n; i++) {
		request->checks[i] = PB_NEW(unpin_check, mem);
		request->checks[i]->cid = grpc_bytes(checks[i].cid);
		request->checks[i]->narrows = checks[i].narrows;
		pb_set_witnesses(request->checks[i], checks[i].confirmed, checks[i].n_confirmed,
				 mem);
	}
	reply = CALL("CheckUnpins", request, unpin_checks);
	if (!reply)
		return false;
	if (reply->n_checks != n ||
	    clock_mono_us(downcast(cluster)->clock) - began > UPLINK_CALL_US)
		return err_set(
			err, ERR_TIMEOUT,
			"the server did not confirm in time that the content may be unpinned");
	for (size_t i = 0; i < n; i++) {
		const PbUnpinCheck *result = reply->checks[i];

		if (!slice_eq(grpc_slice(result->cid), checks[i].cid))
			return err_set(err, ERR_INVALID,
				       "the server's pre-unpin check is about another CID");
		checks[i].verdict = result->verdict <= UNPIN_REMOVE ? result->verdict : UNPIN_KEEP;
		checks[i].witnesses = pb_witnesses(result, mem);
		checks[i].n_witnesses = result->n_witnesses;
	}
	return true;
}

/* ---- what is not about one peer ---- */

static bool owner_bound(struct cluster *cluster, struct slice owner, unsigned *out, struct err *err)
{
	return ask_number(cluster, "GetOwnerLimit", owner, out, err);
}

static bool denied(struct cluster *cluster, const struct cid *cid, struct arena *mem,
		   const struct deny **out, struct err *err)
{
	PbPinQuery *query = PB_NEW(pin_query, mem);
	struct deny *entry = arena_new_of(mem, struct deny);
	const PbDenial *reply;

	query->cid = grpc_bytes(cid_slice(cid));
	reply = CALL("CheckDenied", query, denial);
	if (!reply)
		return false;
	entry->reason = slice_str(reply->reason);
	*out = reply->denied ? entry : NULL;
	return true;
}

static bool deny_changes(struct cluster *cluster, uint64_t *n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const PbNothing *request = PB_NEW(nothing, mem);
	const PbNumber *reply = CALL("GetDenyChanges", request, number);

	if (reply)
		*n = reply->number;
	return reply != NULL;
}

static bool owns_pin(struct cluster *cluster, struct slice cid, struct slice peer_id,
		     struct slice name, bool *owned, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbPinQuery *query = PB_NEW(pin_query, mem);
	const PbNumber *reply;

	query->cid = grpc_bytes(cid);
	query->peer_id = grpc_bytes(peer_id);
	query->name = grpc_text(name, mem);
	reply = CALL("OwnsPin", query, number);
	*owned = reply && reply->number;
	return reply != NULL;
}

static void free_cluster(struct cluster *cluster)
{
	xfree(downcast(cluster)->peers);
	xfree(downcast(cluster));
}

struct cluster *remote_cluster_over(struct cluster_transport transport, struct clock *clock,
				    const char *machine)
{
	static const struct cluster_ops ops = {
		.free = free_cluster,
		.join = join,
		.report = report,
		.introduce = introduce,
		.sync = sync_page,
		.assignment = assignment,
		.owner_bound = owner_bound,
		.neighbours = neighbours,
		.holdings = holdings,
		.denied = denied,
		.deny_changes = deny_changes,
		.allowance = allowance,
		.owns_pin = owns_pin,
		.judge_claim = judge_claim,
		.gc_facts = gc_facts,
		.check_unpins = check_unpins,
	};
	struct remote_cluster *c = xmalloc(sizeof(*c));

	*c = (struct remote_cluster){ { &ops }, transport, clock };
	snprintf(c->machine, sizeof(c->machine), "%s", machine);
	return &c->base;
}

static void *call_uplink(void *uplink, const char *method, const ProtobufCMessage *request,
			 const ProtobufCMessageDescriptor *output, int64_t timeout_us,
			 struct arena *mem, struct err *err)
{
	return uplink_call(uplink, method, request, output, timeout_us, mem, err);
}

struct cluster *remote_cluster_new(struct uplink *uplink, struct clock *clock)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return remote_cluster_over((struct cluster_transport){ uplink, call_uplink }, clock,
				   machine_id(mem));
}
