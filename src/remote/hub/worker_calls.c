#include "remote/hub/worker_calls.h"

#include <assert.h>

#include "bus/bus_json.h"
#include "model/peer_id.h"
#include "net/url.h"
#include "role/coordinator/claims.h"
#include "service/recovery.h"

#define TEXT_MAX  1024 /* bytes */
#define BYTES_MAX (UINT64_C(1) << 60)
#define TIME_MAX  (INT64_C(1) << 53)

static bool reply_with(struct worker_call *call, const ProtobufCMessage *reply)
{
	call->reply = reply;
	return true;
}

static bool reply_number(struct worker_call *call, uint64_t number)
{
	PbNumber *reply = PB_NEW(number, call->mem);

	reply->number = number;
	return reply_with(call, &reply->base);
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

static bool require_claim(uint32_t peer_no, const PbPeerClaim *claim, struct err *err)
{
	return claim ||
	       err_set(err, ERR_DENIED, "the worker has not named the peer id of node %u", peer_no);
}

static bool is_current(struct worker_call *call, uint32_t peer_no, const PbPeerClaim *claim,
		       bool *current, struct err *err)
{
	return require_claim(peer_no, claim, err) &&
	       claim_is_current(call->docs.store, peer_no, slice_str(claim->peer_id), current, err);
}

static bool check_peer(struct worker_call *call, uint32_t peer_no, const PbPeerClaim *claim,
		       enum peer_use use, struct err *err)
{
	bool current;

	if (!is_current(call, peer_no, claim, &current, err))
		return false;
	if (!current)
		return claim_refuse(peer_no, err);
	return call->authorize(call->ctx, peer_no, use, err);
}

/* It precedes check_peer(), because a restored store may have lost the peer or its binding. */
static bool detect_restore(struct worker_call *call, const PbPeerClaim *in, struct peer_claim claim,
			   struct err *err)
{
	struct peer_id peer;

	if (!require_claim(claim.peer_no, in, err))
		return false;
	if (in->epoch > (uint64_t)TIME_MAX)
		return err_set(err, ERR_INVALID,
			       "the worker names an epoch that no store can have");
	claim.peer_id = slice_str(in->peer_id);
	claim.epoch = in->epoch;
	claim.version = in->version;
	return peer_id_parse(claim.peer_id, &peer, err) &&
	       claim_detect_restore(&call->docs, &claim, err);
}

static bool call_join(struct worker_call *call, struct err *err)
{
	const struct slice text = slice_str(((const PbName *)call->request)->name);
	struct peer_id peer;
	uint32_t peer_no;

	return peer_id_parse(text, &peer, err) &&
	       cluster_join(call->cluster, text, &peer_no, err) &&
	       call->authorize(call->ctx, peer_no, PEER_USE_JOIN, err) &&
	       reply_number(call, peer_no);
}

static bool call_introduce(struct worker_call *call, struct err *err)
{
	const PbIntroduction *in = call->request;

	return check_peer(call, in->peer, in->claim, PEER_USE_INTRODUCE, err) &&
	       check_texts(&in->zone, 1, 1, PIN_TAG_MAX, "zone", err) &&
	       check_texts(in->tags, in->n_tags, PIN_TAGS_MAX, PIN_TAG_MAX, "tags", err) &&
	       cluster_introduce(call->cluster, in->peer, slice_str(in->zone),
				 pb_slices(in->tags, in->n_tags, call->mem), err) &&
	       reply_with(call, PB_NEW(nothing, call->mem));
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

/* By this server's clock, because the worker's may be wrong.  0 keeps the stored time of a node that
 * is down. */
static int64_t last_seen_of(const PbNodeReport *in, int64_t now_us)
{
	const int64_t age =
		in->last_seen > 0 && in->time > in->last_seen ? in->time - in->last_seen : 0;

	return *in->down_reason || in->last_seen == 0 || age >= now_us ? 0 : now_us - age;
}

static struct peer_report report_of(struct worker_call *call, const PbNodeReport *in)
{
	const bool elsewhere =
		*in->machine && *call->machine && strcmp(in->machine, call->machine) != 0;

	return (struct peer_report){
		.peer_no = in->peer,
		.addresses = pb_slices(in->addresses, in->n_addresses, call->mem),
		.url = slice_str(in->url),
		.agent = slice_str(in->agent),
		.down_reason = slice_str(in->down_reason),
		.free_bytes = bounded(in->free_bytes),
		.used_bytes = bounded(in->used_bytes),
		.capacity_bytes = bounded(in->capacity_bytes),
		.measured_at = in->measured_at,
		.last_seen = last_seen_of(in, clock_wall_us(call->docs.clock)),
		.compared_at = in->compared_at,
		.checked_epoch = in->checked_epoch,
		.other_clock = elsewhere ? in->time : 0,
		.peers_mem = in->wants_peers ? call->mem : NULL,
	};
}

/* Sets *outdated if the worker must join again before it may report. */
static bool check_claim(struct worker_call *call, const PbNodeReport *in, bool *outdated,
			struct err *err)
{
	const struct peer_claim seen = { in->peer, .cid = grpc_slice(in->newest_cid),
					 .asked_at = in->newest_asked_at };
	struct holds holds;
	bool current;

	if ((seen.cid.len > 0 && !check_cid(in->newest_cid, err)) ||
	    !detect_restore(call, in->claim, seen, err) ||
	    !is_current(call, in->peer, in->claim, &current, err))
		return false;
	*outdated = !current;
	if (!current || check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err))
		return true;
	if (err->code != ERR_DENIED ||
	    !recovery_read(&call->docs, call->mem, &holds, &(struct err){ 0 }))
		return false;
	*outdated = holds.epoch != in->claim->epoch; /* the binding is newer than the backup */
	return *outdated;
}

static bool read_blocks_report(struct worker_call *call, const PbNodeReport *in,
			       struct peer_report *report, struct err *err)
{
	struct leftover *leftovers = arena_new_array(call->mem, struct leftover, in->n_leftovers);
	struct scrub_state *scrub = arena_new_of(call->mem, struct scrub_state);

	for (size_t i = 0; i < in->n_leftovers; i++) {
		leftovers[i] = (struct leftover){ .owner = slice_str(in->leftovers[i]->owner),
						  .bytes = in->leftovers[i]->bytes,
						  .removed = in->leftovers[i]->removed };
		if (!owner_valid(leftovers[i].owner))
			return err_set(err, ERR_INVALID, "a leftover has no valid owner");
	}
	report->leftovers = leftovers;
	report->n_leftovers = in->n_leftovers;
	report->collected = in->collected;
	report->unpinned = in->unpinned;
	report->wants_scrub = in->wants_scrub;
	report->scrub = *in->scrub ? scrub : NULL;
	return !report->scrub || scrub_state_parse(slice_str(in->scrub), scrub, err);
}

static bool call_report(struct worker_call *call, struct err *err)
{
	const PbNodeReport *in = call->request;
	struct peer_report report = report_of(call, in);
	PbNumber *out = PB_NEW(number, call->mem);
	struct store *store = call->docs.store;
	struct peer_reply reply;
	bool outdated;

	if (!check_claim(call, in, &outdated, err))
		return false;
	out->outdated = outdated;
	if (outdated)
		return reply_with(call, &out->base);
	if (!check_report(in, clock_wall_us(call->docs.clock), err) ||
	    !read_blocks_report(call, in, &report, err) ||
	    !cluster_report(call->cluster, &report, &reply, err))
		return false;
	out->number = reply.max_fetches;
	out->peers = reply.peers;
	out->n_peers = reply.n_peers;
	out->sharer = reply.sharer;
	if (in->wants_scrub)
		out->scrub = grpc_text(scrub_state_text(&reply.scrub, call->mem), call->mem);
	/* Only a durable version can prove later that the store went back. */
	out->epoch = reply.epoch;
	out->version = reply.version;
	return store_sync(store, store_mark(store), err) && reply_with(call, &out->base);
}

static bool call_neighbours(struct worker_call *call, struct err *err)
{
	PbNeighbours *out = PB_NEW(neighbours, call->mem);
	const PbPeerQuery *in = call->request;
	struct slice_list addresses;

	out->after_peer = in->after_peer;
	if (!check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err) ||
	    !cluster_neighbours(call->cluster, in->peer, &out->after_peer, call->mem, &addresses,
				err))
		return false;
	out->addresses = pb_texts(addresses, call->mem);
	out->n_addresses = addresses.n;
	return reply_with(call, &out->base);
}

/* ---- assignments ---- */

static bool check_page(struct worker_call *call, const PbPeerQuery *in, struct err *err)
{
	if (in->limit == 0 || in->limit > QUERY_LIMIT_MAX)
		return err_set(err, ERR_INVALID, "limit must be 1 to %d", QUERY_LIMIT_MAX);
	if (in->bucket > in->last_bucket || in->last_bucket >= PEER_PIN_BUCKETS)
		return err_set(err, ERR_INVALID,
			       "a worker asked for a page of its node's pins with invalid bounds; "
			       "they must be in order and below %d",
			       PEER_PIN_BUCKETS);
	return check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err) &&
	       (in->cid.len == 0 || check_cid(in->cid, err));
}

static PbAssignments *assignments_of(struct worker_call *call, struct bus_msg *msgs, size_t n)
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
	return out;
}

static bool call_sync(struct worker_call *call, struct err *err)
{
	const PbPeerQuery *in = call->request;
	struct read_pause pause = { .state = grpc_slice(in->pause_state), .mem = call->mem };
	struct bus_msg *msgs;
	PbAssignments *out;
	size_t n;

	if (!check_page(call, in, err) ||
	    !cluster_sync(call->cluster, in->peer, grpc_slice(in->cid), in->limit, in->brief,
			  in->may_pause ? &pause : NULL, call->mem, &msgs, &n, err))
		return false;
	out = assignments_of(call, msgs, n);
	out->paused = pause.is_paused;
	if (pause.is_paused)
		out->pause_state = grpc_bytes(pause.state);
	return reply_with(call, &out->base);
}

static bool call_assignment(struct worker_call *call, struct err *err)
{
	const PbPeerQuery *in = call->request;
	struct bus_msg msg;
	bool found;

	return check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err) &&
	       check_cid(in->cid, err) &&
	       cluster_assignment(call->cluster, grpc_slice(in->cid), in->peer, call->mem, &msg,
				  &found, err) &&
	       reply_with(call, &assignments_of(call, &msg, found)->base);
}

static bool call_allowance(struct worker_call *call, struct err *err)
{
	PbAllowance *out = PB_NEW(allowance, call->mem);
	const PbPeerQuery *in = call->request;
	struct allowance allowance;

	if (!check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err) ||
	    !check_cid(in->cid, err) ||
	    !cluster_allowance(call->cluster, in->peer, grpc_slice(in->cid), in->needed_bytes,
			       &allowance, err))
		return false;
	out->bytes = allowance.bytes;
	out->shared = allowance.is_shared;
	out->irreplaceable = allowance.is_irreplaceable;
	return reply_with(call, &out->base);
}

static bool call_holdings(struct worker_call *call, struct err *err)
{
	PbHoldings *out = PB_NEW(holdings, call->mem);
	const PbPeerQuery *in = call->request;
	struct peer_pin *rows;

	if (!check_page(call, in, err) ||
	    !cluster_holdings(call->cluster, in->peer, (uint16_t)in->bucket,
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
	return reply_with(call, &out->base);
}

static bool call_garbage(struct worker_call *call, struct err *err)
{
	PbGarbage *out = PB_NEW(garbage, call->mem);
	const PbPeerQuery *in = call->request;
	struct gc_store_facts facts;

	if (!check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err) ||
	    !cluster_gc_facts(call->cluster, in->peer, slice_str(in->other_stores), &facts, err))
		return false;
	out->bytes = facts.garbage_bytes;
	out->keep_free_bytes = facts.keep_free_bytes;
	out->expired = facts.has_expired;
	out->restoring = facts.is_restoring;
	out->other_store = facts.has_other_store;
	out->block_store_unknown = facts.is_block_store_unknown;
	out->migrating = facts.is_migrating;
	out->migrated = facts.has_migrated;
	return reply_with(call, &out->base);
}

static bool read_sight(const PbClaimSight *in, struct claim_sight *out, struct err *err)
{
	struct claim_token token = { .counter = 1,
				     .random = in->random,
				     .interval_us = in->interval_us };

	if (!claim_token_is_valid(&token) || in->still_us < 0 || in->n_tokens > CLAIM_TOKENS_MAX)
		return err_set(err, ERR_INVALID, "the worker's view of a claim is out of range");
	*out = (struct claim_sight){ .is_listed = in->listed,
				     .is_holder = in->holder,
				     .still_us = in->still_us,
				     .first_counter = in->first_counter,
				     .wants_token = in->wants_token,
				     .random = in->random,
				     .interval_us = in->interval_us };
	for (size_t i = 0; i < in->n_tokens; i++) {
		if (!pb_to_token(in->tokens[i], &token, err))
			return false;
		claim_tokens_add(&out->tokens, token);
	}
	return true;
}

static bool call_judge_claim(struct worker_call *call, struct err *err)
{
	PbClaimAnswer *out = PB_NEW(claim_answer, call->mem);
	const PbClaimSight *in = call->request;
	struct claim_answer answer;
	struct claim_sight sight;

	if (!check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err) ||
	    !read_sight(in, &sight, err) ||
	    !cluster_judge_claim(call->cluster, in->peer, &sight, &answer, err))
		return false;
	out->verdict = answer.verdict;
	out->wait_us = answer.wait_us;
	out->contested = answer.is_contested;
	out->went_back = answer.went_back;
	out->next = answer.next.counter > 0 ? pb_of_token(&answer.next, call->mem) : NULL;
	return reply_with(call, &out->base);
}

static bool call_check_unpins(struct worker_call *call, struct err *err)
{
	const PbUnpinChecks *in = call->request;
	struct unpin_check *checks = arena_new_array(call->mem, struct unpin_check, in->n_checks);

	if (!detect_restore(call, in->claim, (struct peer_claim){ in->peer }, err) ||
	    !check_peer(call, in->peer, in->claim, PEER_USE_SERVE, err))
		return false;
	for (size_t i = 0; i < in->n_checks; i++) {
		if (!check_cid(in->checks[i]->cid, err))
			return false;
		checks[i] =
			(struct unpin_check){ .cid = grpc_slice(in->checks[i]->cid),
					      .confirmed = pb_witnesses(in->checks[i], call->mem),
					      .n_confirmed = in->checks[i]->n_witnesses,
					      .narrows = in->checks[i]->narrows };
	}
	if (!cluster_check_unpins(call->cluster, in->peer, checks, in->n_checks, call->mem, err))
		return false;
	for (size_t i = 0; i < in->n_checks; i++) {
		in->checks[i]->verdict = checks[i].verdict;
		pb_set_witnesses(in->checks[i], checks[i].witnesses, checks[i].n_witnesses,
				 call->mem);
	}
	return reply_with(call, &in->base);
}

/* ---- what is not about one peer ---- */

static bool call_owner_limit(struct worker_call *call, struct err *err)
{
	const struct slice owner = slice_str(((const PbName *)call->request)->name);
	unsigned limit;

	if (!owner_valid(owner))
		return err_set(err, ERR_INVALID, "the worker sent an invalid owner name");
	return cluster_owner_bound(call->cluster, owner, &limit, err) && reply_number(call, limit);
}

static bool call_denied(struct worker_call *call, struct err *err)
{
	PbDenial *out = PB_NEW(denial, call->mem);
	const struct deny *entry;
	struct cid cid;

	if (!cid_decode(grpc_slice(((const PbPinQuery *)call->request)->cid), &cid, err) ||
	    !cluster_denied(call->cluster, &cid, call->mem, &entry, err))
		return false;
	out->denied = entry != NULL;
	if (entry)
		out->reason = grpc_text(entry->reason, call->mem);
	return reply_with(call, &out->base);
}

static bool call_deny_changes(struct worker_call *call, struct err *err)
{
	uint64_t n;

	return cluster_deny_changes(call->cluster, &n, err) && reply_number(call, n);
}

static bool call_owns_pin(struct worker_call *call, struct err *err)
{
	const PbPinQuery *in = call->request;
	bool owned;

	return check_cid(in->cid, err) &&
	       cluster_owns_pin(call->cluster, grpc_slice(in->cid), grpc_slice(in->peer_id),
				slice_str(in->name), &owned, err) &&
	       reply_number(call, owned);
}

const struct worker_method worker_methods[WORKER_METHODS] = {
	{ "Join", PB_TYPE(name), call_join },
	{ "Introduce", PB_TYPE(introduction), call_introduce },
	{ "Report", PB_TYPE(node_report), call_report },
	{ "Sync", PB_TYPE(peer_query), call_sync },
	{ "GetAssignment", PB_TYPE(peer_query), call_assignment },
	{ "ListHoldings", PB_TYPE(peer_query), call_holdings },
	{ "ListNeighbours", PB_TYPE(peer_query), call_neighbours },
	{ "GetOwnerLimit", PB_TYPE(name), call_owner_limit },
	{ "CheckDenied", PB_TYPE(pin_query), call_denied },
	{ "GetDenyChanges", PB_TYPE(nothing), call_deny_changes },
	{ "OwnsPin", PB_TYPE(pin_query), call_owns_pin },
	{ "CheckUnpins", PB_TYPE(unpin_checks), call_check_unpins },
	{ "GetAllowance", PB_TYPE(peer_query), call_allowance },
	{ "JudgeClaim", PB_TYPE(claim_sight), call_judge_claim },
	{ "GetGarbage", PB_TYPE(peer_query), call_garbage },
};

const struct worker_method *worker_method(const char *name)
{
	size_t i = 0;

	while (i < WORKER_METHODS && strcmp(worker_methods[i].name, name) != 0)
		i++;
	assert(i < WORKER_METHODS);
	return &worker_methods[i];
}
