/* The routes that read or change one pin. */
#include "content/resolve.h"
#include "migrate/peer_map.h"
#include "role/api/ipfs_cluster/ic.h"
#include "role/api/kept_copies.h"

#define PLACEMENT_WAIT_MS 512 /* the longest of a series of doubling waits */

static bool parse_cid(struct slice text, struct arena *mem, struct pin_ask *out, struct err *err)
{
	struct cid *cid = arena_new_of(mem, struct cid);

	if (!cid_parse(text, cid, &out->cid_base, err))
		return false;
	out->cid = cid_slice(cid);
	return true;
}

static bool resolve(struct call *c, struct slice path, struct pin_ask *out, struct err *err)
{
	struct node_loan loan;
	struct slice cid;
	bool ok;

	if (!node_pool_take(c->api->node_pool, c->owner, &(struct node_needs){ 0 }, c->mem, &loan,
			    err))
		return false;
	if (!loan.link)
		return reply_error(c, API_UNAVAILABLE, loan.refusal);
	ok = content_resolve(loan.link, path, c->mem, &cid, err);
	node_loan_return(&loan);
	return ok && parse_cid(cid, c->mem, out, err);
}

bool ic_read_path(struct call *c, struct slice path, struct pin_ask *out, struct err *err)
{
	struct slice space = SLICE_OF(path.ptr, path.len > 5 ? 5 : 0);
	struct slice rest = SLICE_OF(path.ptr + space.len, path.len - space.len);

	out->cid = SLICE_LIT("");
	if (slice_eq_str(space, "ipns/"))
		return resolve(c, path, out, err);
	if (!slice_eq_str(space, "ipfs/") && !slice_eq_str(space, "ipld/"))
		return parse_cid(path, c->mem, out, err);
	return memchr(rest.ptr, '/', rest.len) ? resolve(c, path, out, err)
					       : parse_cid(rest, c->mem, out, err);
}

static bool translate_allocations(struct call *c, struct slice_list ids, struct err *err)
{
	struct peer_map map = { 0 };

	if (ids.n > PIN_REPLICAS_MAX) /* the verb refuses them */
		return true;
	if (ids.n > 0 && !peer_map_load(c->api->options.store, c->mem, &map, err))
		return false;
	for (size_t i = 0; i < ids.n && map.n > 0; i++) {
		struct slice id = peer_binary_of(ids.at[i], c->mem);
		const struct cluster_pin pin = { .allocations = { &id, 1 } };
		const struct slice_list nodes = peer_map_holders(&map, &pin, c->mem);

		if (nodes.n > 0)
			ids.at[i] = peer_text_of(nodes.at[0], c->mem);
	}
	return true;
}

bool ic_pin_options(struct call *c, const struct ic_query *q, struct pin_ask *out, struct err *err)
{
	struct pins *pins = c->api->options.pins;
	const struct pins_options *defaults = pins_options_of(pins);
	const struct owner_row *owner;

	if (!ic_query_pin(q, c->mem, out, err) || !pins_owner(pins, c->owner, c->mem, &owner, err))
		return false;
	ic_complete_replicas(out, owner->rf_min ? owner->rf_min : defaults->rf_min,
			     owner->rf_max ? owner->rf_max : defaults->rf_max);
	return translate_allocations(c, out->allocations, err);
}

/* What ipfs-cluster has no word for stays as it is. */
static void inherit(struct pin_ask *ask, const struct owner_pin *from)
{
	ask->given |= ASK_TAGS | ASK_ZONES | ASK_PEER_TAGS | ASK_PRIORITY;
	ask->tags = from->tags;
	ask->zones = from->zones;
	ask->peer_tags = from->peer_tags;
	ask->priority = from->priority;
	if (!(ask->given & ASK_NAME))
		ask->name = from->name;
	if (!(ask->given & ASK_META))
		ask->meta = from->meta;
	ask->given |= ASK_NAME | ASK_META;
	if (ask->given & ASK_REPLICAS)
		return;
	ask->given |= ASK_REPLICAS;
	ask->rf_min = from->rf_min;
	ask->rf_max = from->rf_max;
}

static bool change(struct call *c, const struct pins_call *call, const struct owner_pin *old,
		   struct pin_ask ask, struct pins_result *result, uint64_t *mark, struct err *err)
{
	struct pins *pins = c->api->options.pins;

	if (!old)
		return pins_create(pins, call, &ask, 1, c->mem, result, mark, err);
	if (ask.direct && old->mode != PIN_DIRECT)
		return err_set(
			err, ERR_INVALID,
			"the CID is pinned recursively; unpin it before pinning it directly");
	if (ask.direct != (old->mode == PIN_DIRECT) || ask.origins.n > 0 || ask.allocations.n > 0) {
		inherit(&ask, old);
		return pins_replace(pins, call, old->request_id, &ask, c->mem, result, mark, err);
	}
	if (old->expires_at) /* pinning again without an expiry removes it */
		ask.given |= ASK_EXPIRY;
	return pins_revise(pins, call, old->request_id, 0, &ask, c->mem, result, mark, err);
}

bool ic_put_pin(struct call *c, const struct pins_call *call, const struct pin_ask *ask,
		struct pins_result *result, struct err *err)
{
	struct store *store = c->api->options.store;
	const struct owner_pin *old;
	uint64_t mark = 0;

	if (!store_find_cid(store, c->owner, ask->cid, c->mem, &old, err))
		return false;
	return change(c, call, old, *ask, result, &mark, err) && store_sync(store, mark, err);
}

void ic_copy_options(const struct ic_pin *from, struct pin_ask *ask)
{
	ask->given &= ~(unsigned)ASK_REPLICAS;
	inherit(ask, from->row);
	ask->meta = from->row->meta;
	ask->direct = from->row->mode == PIN_DIRECT;
	ask->allocations = from->allocations;
	if (ask->name.len == 0)
		ask->name = from->row->name;
	if (!(ask->given & ASK_EXPIRY) && from->row->expires_at) {
		ask->given |= ASK_EXPIRY;
		ask->expires_at = from->row->expires_at;
	}
}

static bool copy_options(struct call *c, struct slice from, struct pin_ask *ask, struct err *err)
{
	struct pin_ask source;
	struct ic_pin pin;

	if (!parse_cid(from, c->mem, &source, err))
		return err_wrap(err, "pin-update");
	if (!ic_pin_read(c, source.cid, NULL, c->mem, &pin, err))
		return false;
	if (!pin.row)
		return reply_error(c, API_NOT_FOUND, IC_NOT_FOUND);
	ic_copy_options(&pin, ask);
	return true;
}

struct placement_wait {
	struct call *c;
	struct slice cid;
	unsigned ms;
};

/* ipfs-cluster's reply names the allocations, so it waits briefly for the planner. */
static void reply_when_placed(void *arg, struct http_request *req UNUSED, struct http_response *res,
			      enum http_wake why)
{
	struct placement_wait *w = arg;
	struct err err = { 0 };
	struct ic_pin pin;

	if (!ic_pin_read(w->c, w->cid, NULL, w->c->mem, &pin, &err)) {
		reply_fault(w->c, &err);
	} else if (!pin.row) {
		reply_error(w->c, API_CONFLICT, "the pin was changed by a concurrent request");
	} else if (pin.copies->n_copies == 0 && w->ms < PLACEMENT_WAIT_MS && why != HTTP_GONE) {
		w->ms *= 2;
		http_token_release(http_response_wait(res, w->ms, reply_when_placed, w));
	} else {
		ic_write_pin(&pin, w->c->mem, &res->body);
		reply_json(w->c, 200);
	}
}

bool ic_pin(struct call *c, struct err *err)
{
	struct placement_wait *wait = arena_new_of(c->mem, struct placement_wait);
	const struct pins_call call = call_pins(c);
	struct pins_result result = { 0 };
	struct ic_query q;
	struct pin_ask ask;
	struct slice from;

	if (!ic_query_read(c, &q, err) || !ic_pin_options(c, &q, &ask, err) ||
	    !ic_read_path(c, c->params[0], &ask, err))
		return false;
	from = ic_query_get(&q, "pin-update");
	if (!c->refused && from.len > 0 && !copy_options(c, from, &ask, err))
		return false;
	if (c->refused)
		return true;
	if (!ic_put_pin(c, &call, &ask, &result, err))
		return false;
	if (result.outcome != PINS_DONE)
		return reply_outcome(c, &result);
	c->id = result.request_id;
	*wait = (struct placement_wait){ c, ask.cid, 1 };
	reply_when_placed(wait, c->req, c->res, HTTP_WOKEN);
	return true;
}

/* pin->row is NULL if there is no such pin, or if c->refused. */
static bool read_target(struct call *c, struct ic_pin *pin, struct err *err)
{
	struct pin_ask target;

	*pin = (struct ic_pin){ 0 };
	return ic_read_path(c, c->params[0], &target, err) &&
	       (c->refused || ic_pin_read(c, target.cid, NULL, c->mem, pin, err));
}

static bool reply_no_pin(struct call *c)
{
	return c->refused || reply_error(c, API_NOT_FOUND, IC_NOT_FOUND);
}

bool ic_allocation(struct call *c, struct err *err)
{
	struct ic_pin pin;

	if (!read_target(c, &pin, err))
		return false;
	if (!pin.row)
		return reply_no_pin(c);
	ic_write_pin(&pin, c->mem, &c->res->body);
	return reply_json(c, 200);
}

bool ic_remove_pins(struct call *c, const struct pins_call *call, struct slice cid,
		    struct pins_result *result, uint64_t *mark, struct err *err)
{
	struct pins_result *results;
	struct pin_target *targets;
	struct pin_page page;

	*result = (struct pins_result){ PINS_NOT_FOUND, IC_NOT_FOUND };
	if (!store_list(c->api->options.store, c->owner,
			&(struct pin_filter){ .cids = &cid, .n_cids = 1 }, SLICE_LIT(""),
			REQUESTS_PER_CID, c->mem, &page, err))
		return false;
	if (page.n == 0)
		return true;
	targets = arena_new_array(c->mem, struct pin_target, page.n);
	results = arena_new_array(c->mem, struct pins_result, page.n);
	for (size_t i = 0; i < page.n; i++)
		targets[i] = (struct pin_target){ .id = page.rows[i].request_id };
	if (!pins_remove(c->api->options.pins, call, targets, page.n, c->mem, results, mark, err))
		return false;
	for (size_t i = 0; i < page.n; i++) {
		*result = results[i];
		if (result->outcome != PINS_DONE && result->outcome != PINS_NOT_FOUND)
			return true;
	}
	result->outcome = PINS_DONE; /* also if another call has removed one meanwhile */
	return true;
}

bool ic_unpin(struct call *c, struct err *err)
{
	const struct pins_call call = call_pins(c);
	struct pins_result result;
	struct ic_pin pin;
	uint64_t mark = 0;

	if (!read_target(c, &pin, err))
		return false;
	if (!pin.row)
		return reply_no_pin(c);
	if (!ic_remove_pins(c, &call, pin.cid, &result, &mark, err))
		return false;
	if (result.outcome != PINS_DONE)
		return reply_outcome(c, &result);
	kept_copies_headers(c, &result);
	ic_write_pin(&pin, c->mem, &c->res->body);
	reply_when_durable(c, mark);
	return reply_json(c, 200);
}

bool ic_retry(struct call *c, const struct ic_pin *pin, struct arena *mem,
	      struct pins_result *result, struct err *err)
{
	struct pins_call call = call_pins(c);
	bool has_failed = false;
	uint64_t mark;

	*result = (struct pins_result){ PINS_NOT_FOUND, "" };
	for (size_t i = 0; pin->row && i < pin->copies->n_copies; i++)
		has_failed |= copy_state(&pin->copies->copies[i]) == COPY_ERROR;
	return !has_failed || (pins_retry(c->api->options.pins, &call,
					  &(struct pin_target){ .id = pin->row->request_id }, mem,
					  result, &mark, err) &&
			       store_sync(c->api->options.store, mark, err));
}

static bool reply_status(struct call *c, bool recover, struct err *err)
{
	struct pins_result retry = { PINS_NOT_FOUND };
	struct ic_peers peers;
	struct ic_query q;
	struct ic_pin pin;

	if (!ic_query_read(c, &q, err) || !read_target(c, &pin, err) ||
	    !ic_peers_read(c, ic_query_is_true(&q, "local"), &peers, err) ||
	    (recover && !ic_retry(c, &pin, c->mem, &retry, err)) ||
	    (retry.outcome == PINS_DONE && !ic_pin_read(c, pin.cid, NULL, c->mem, &pin, err)))
		return false;
	if (c->refused)
		return true;
	if (retry.outcome != PINS_DONE && retry.outcome != PINS_NOT_FOUND)
		return reply_outcome(c, &retry);
	ic_write_status(c, &pin, &peers, 0, &c->res->body);
	return reply_json(c, 200);
}

bool ic_status(struct call *c, struct err *err)
{
	return reply_status(c, false, err);
}

bool ic_recover(struct call *c, struct err *err)
{
	return reply_status(c, true, err);
}
