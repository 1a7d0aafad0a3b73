/* The calls of role/coordinator/cluster.h for remote workers.  Their arguments are not trusted. */
#include "bus/bus_json.h"
#include "model/peer_id.h"
#include "net/url.h"
#include "remote/hub/routing.h"

#define TEXT_MAX  1024 /* bytes */
#define BYTES_MAX (UINT64_C(1) << 60)

static struct cluster *cluster_of(const struct grpc_call *call)
{
	return ((const struct hub *)call->ctx)->options.cluster;
}

static bool check_texts(char *const *texts, size_t n, size_t max_n, size_t max_len,
			const char *what, struct err *err)
{
	bool ok = n <= max_n;

	for (size_t i = 0; ok && i < n; i++)
		ok = strlen(texts[i]) <= max_len && url_text_ok(slice_str(texts[i]));
	return ok || err_set(err, ERR_INVALID,
			     "%s: at most %zu items of %zu printable bytes each are allowed", what,
			     max_n, max_len);
}

static bool check_cid(ProtobufCBinaryData bytes, struct err *err)
{
	struct cid cid;

	return cid_decode(grpc_slice(bytes), &cid, err);
}

/* ---- nodes ---- */

bool call_join(struct grpc_call *call, struct err *err)
{
	const struct slice text = slice_str(((const PbName *)call->request)->name);
	const struct worker_caller *caller = call->caller;
	struct hub *hub = call->ctx;
	struct peer_id peer;
	uint32_t peer_no;

	if (!peer_id_parse(text, &peer, err) ||
	    !cluster_join(cluster_of(call), text, &peer_no, err))
		return false;
	if (hub_is_local_peer(hub, peer_no))
		return err_set(
			err, ERR_DENIED,
			"the server itself manages peer %u; remove that node from its --kubo "
			"list first",
			peer_no);
	return binding_claim(&(struct documents){ hub->options.store, hub->options.clock }, peer_no,
			     caller->credential, err) &&
	       reply_number(call, peer_no);
}

bool call_introduce(struct grpc_call *call, struct err *err)
{
	const PbIntroduction *in = call->request;

	/* A standby joins too. */
	return binding_check(((struct hub *)call->ctx)->bindings, in->peer,
			     ((const struct worker_caller *)call->caller)->credential, err) &&
	       check_texts(&in->zone, 1, 1, PIN_TAG_MAX, "zone", err) &&
	       check_texts(in->tags, in->n_tags, PIN_TAGS_MAX, PIN_TAG_MAX, "tags", err) &&
	       cluster_introduce(cluster_of(call), in->peer, slice_str(in->zone),
				 pb_slices(in->tags, in->n_tags, call->mem), err) &&
	       reply_nothing(call);
}

static bool check_report(const PbNodeReport *in, int64_t now_us, struct err *err)
{
	const int64_t times[] = { in->measured_at, in->last_seen, in->compared_at };

	for (size_t i = 0; i < ARRAY_LEN(times); i++)
		if (times[i] < 0 || times[i] > now_us + BUS_REPORT_AHEAD_US)
			return err_set(err, ERR_INVALID,
				       "the worker's status report is dated more than two days "
				       "ahead; set the worker's clock");
	if (strlen(in->url) > TEXT_MAX || strlen(in->agent) > TEXT_MAX ||
	    strlen(in->down_reason) > TEXT_MAX)
		return err_set(err, ERR_INVALID,
			       "a text field in the worker's node report is longer than %d bytes",
			       TEXT_MAX);
	return check_texts(in->addresses, in->n_addresses, KUBO_ADDRS_MAX, KUBO_ADDR_MAX,
			   "addresses", err);
}

static uint64_t bounded(uint64_t bytes)
{
	return bytes < BYTES_MAX ? bytes : BYTES_MAX;
}

bool call_report(struct grpc_call *call, struct err *err)
{
	const PbNodeReport *in = call->request;
	const struct peer_report report = {
		.peer_no = in->peer,
		.addresses = pb_slices(in->addresses, in->n_addresses, call->mem),
		.url = slice_str(in->url),
		.agent = slice_str(in->agent),
		.down_reason = slice_str(in->down_reason),
		.free_bytes = bounded(in->free_bytes),
		.used_bytes = bounded(in->used_bytes),
		.capacity_bytes = bounded(in->capacity_bytes),
		.measured_at = in->measured_at,
		.last_seen = in->last_seen,
		.compared_at = in->compared_at,
	};
	unsigned max_fetches;

	return worker_check_peer(call, in->peer, err) &&
	       check_report(in, clock_wall_us(((struct hub *)call->ctx)->options.clock), err) &&
	       cluster_report(cluster_of(call), &report, &max_fetches, err) &&
	       reply_number(call, max_fetches);
}

bool call_neighbours(struct grpc_call *call, struct err *err)
{
	PbNeighbours *out = PB_NEW(neighbours, call->mem);
	const PbPeerQuery *in = call->request;
	struct slice_list addresses;

	out->after_peer = in->after_peer;
	if (!worker_check_peer(call, in->peer, err) ||
	    !cluster_neighbours(cluster_of(call), in->peer, &out->after_peer, call->mem, &addresses,
				err))
		return false;
	out->addresses = pb_texts(addresses, call->mem);
	out->n_addresses = addresses.n;
	return grpc_reply(call, &out->base);
}

/* ---- assignments ---- */

static bool check_page(struct grpc_call *call, const PbPeerQuery *in, struct err *err)
{
	if (in->limit == 0 || in->limit > QUERY_LIMIT_MAX)
		return err_set(err, ERR_INVALID, "limit must be 1 to %d", QUERY_LIMIT_MAX);
	if (in->bucket > in->last_bucket || in->last_bucket >= PEER_PIN_BUCKETS)
		return err_set(err, ERR_INVALID,
			       "a worker asked for a page of its node's pins with invalid bounds; "
			       "they must be in order and below %d",
			       PEER_PIN_BUCKETS);
	return worker_check_peer(call, in->peer, err) &&
	       (in->cid.len == 0 || check_cid(in->cid, err));
}

static bool reply_assignments(struct grpc_call *call, struct bus_msg *msgs, size_t n)
{
	PbAssignments *out = PB_NEW(assignments, call->mem);
	struct buf json = { 0 };

	out->messages = arena_new_array(call->mem, ProtobufCBinaryData, n);
	out->n_messages = n;
	for (size_t i = 0; i < n; i++) {
		msgs[i].peer_no =
			((const PbPeerQuery *)call->request)->peer; /* also of an unreadable one */
		json.len = 0;
		bus_json_write(&msgs[i], &json);
		out->messages[i] = grpc_bytes(arena_copy(call->mem, buf_slice(&json)));
	}
	buf_free(&json);
	return grpc_reply(call, &out->base);
}

bool call_sync(struct grpc_call *call, struct err *err)
{
	const PbPeerQuery *in = call->request;
	struct bus_msg *msgs;
	size_t n;

	return check_page(call, in, err) &&
	       cluster_sync(cluster_of(call), in->peer, grpc_slice(in->cid), in->limit, call->mem,
			    &msgs, &n, err) &&
	       reply_assignments(call, msgs, n);
}

bool call_assignment(struct grpc_call *call, struct err *err)
{
	const PbPeerQuery *in = call->request;
	struct bus_msg msg;
	bool found;

	return worker_check_peer(call, in->peer, err) && check_cid(in->cid, err) &&
	       cluster_assignment(cluster_of(call), grpc_slice(in->cid), in->peer, call->mem, &msg,
				  &found, err) &&
	       reply_assignments(call, &msg, found);
}

bool call_holdings(struct grpc_call *call, struct err *err)
{
	PbHoldings *out = PB_NEW(holdings, call->mem);
	const PbPeerQuery *in = call->request;
	struct peer_pin *rows;

	if (!check_page(call, in, err) ||
	    !cluster_holdings(cluster_of(call), in->peer, (uint16_t)in->bucket,
			      (uint16_t)in->last_bucket, grpc_slice(in->cid), in->limit, call->mem,
			      &rows, &out->n_holdings, err))
		return false;
	out->holdings = arena_new_array(call->mem, PbHolding *, out->n_holdings);
	for (size_t i = 0; i < out->n_holdings; i++) {
		PbHolding *h = out->holdings[i] = PB_NEW(holding, call->mem);

		h->cid = grpc_bytes(rows[i].cid);
		h->bucket = rows[i].pb;
		h->gen = rows[i].gen;
		h->state = rows[i].state;
		h->desired = rows[i].desired;
		h->size = rows[i].size;
	}
	return grpc_reply(call, &out->base);
}

bool call_check_unpins(struct grpc_call *call, struct err *err)
{
	const PbUnpinChecks *in = call->request;
	struct unpin_check *checks = arena_new_array(call->mem, struct unpin_check, in->n_checks);

	if (!worker_check_peer(call, in->peer, err))
		return false;
	for (size_t i = 0; i < in->n_checks; i++) {
		if (!check_cid(in->checks[i]->cid, err))
			return false;
		checks[i] =
			(struct unpin_check){ .cid = grpc_slice(in->checks[i]->cid),
					      .confirmed = pb_witnesses(in->checks[i], call->mem),
					      .n_confirmed = in->checks[i]->n_witnesses };
	}
	if (!cluster_check_unpins(cluster_of(call), in->peer, checks, in->n_checks, call->mem, err))
		return false;
	for (size_t i = 0; i < in->n_checks; i++) {
		in->checks[i]->verdict = checks[i].verdict;
		pb_set_witnesses(in->checks[i], checks[i].witnesses, checks[i].n_witnesses,
				 call->mem);
	}
	return grpc_reply(call, &in->base);
}

/* ---- what is not about one peer ---- */

bool call_owner_limit(struct grpc_call *call, struct err *err)
{
	const struct slice owner = slice_str(((const PbName *)call->request)->name);
	unsigned limit;

	if (!owner_valid(owner))
		return err_set(err, ERR_INVALID, "the worker sent an invalid owner name");
	return cluster_owner_bound(cluster_of(call), owner, &limit, err) &&
	       reply_number(call, limit);
}

bool call_denied(struct grpc_call *call, struct err *err)
{
	PbDenial *out = PB_NEW(denial, call->mem);
	const struct deny *entry;
	struct cid cid;

	if (!cid_decode(grpc_slice(((const PbPinQuery *)call->request)->cid), &cid, err) ||
	    !cluster_denied(cluster_of(call), &cid, call->mem, &entry, err))
		return false;
	out->denied = entry != NULL;
	if (entry)
		out->reason = grpc_text(entry->reason, call->mem);
	return grpc_reply(call, &out->base);
}

bool call_deny_changes(struct grpc_call *call, struct err *err)
{
	uint64_t n;

	return cluster_deny_changes(cluster_of(call), &n, err) && reply_number(call, n);
}

bool call_owns_pin(struct grpc_call *call, struct err *err)
{
	const PbPinQuery *in = call->request;
	bool owned;

	return check_cid(in->cid, err) &&
	       cluster_owns_pin(cluster_of(call), grpc_slice(in->cid), grpc_slice(in->peer_id),
				slice_str(in->name), &owned, err) &&
	       reply_number(call, owned);
}
