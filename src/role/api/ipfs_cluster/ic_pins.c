/* The routes that read or change one pin. */
#include "content/resolve.h"
#include "kubo/classify.h"
#include "migrate/peer_map.h"
#include "model/excerpt.h"
#include "role/api/copy_checks.h"
#include "role/api/ipfs_cluster/ic.h"
#include "role/api/kept_copies.h"
#include "service/pins/pin_ask.h"

#define PLACEMENT_WAIT_MS 512 /* the longest of a series of doubling waits */

static bool parse_cid(struct slice text, struct arena *mem, struct pin_ask *out, struct err *err)
{
	struct cid *cid = arena_new_of(mem, struct cid);

	if (!cid_parse(text, cid, &out->cid_base, err))
		return false;
	out->cid = cid_slice(cid);
	return true;
}

/* Leaves out->cid empty if the path leads nowhere, because Kubo's reason names the CIDs on the way. */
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
	if (!ok && err->code == ERR_DENIED)
		return reply_error(c, API_NODE_REFUSED, err->text);
	if (!ok)
		return err->code == ERR_INVALID && !kubo_name_is_unresolved(err);
	return parse_cid(cid, c->mem, out, err);
}

/* The text of the CID that `path` is; its ptr is NULL if a node must resolve the path. */
static struct slice literal_cid(struct slice path)
{
	struct slice space = SLICE_OF(path.ptr, path.len > 5 ? 5 : 0);
	struct slice rest = SLICE_OF(path.ptr + space.len, path.len - space.len);

	if (slice_eq_str(space, "ipns/"))
		return (struct slice){ 0 };
	if (!slice_eq_str(space, "ipfs/") && !slice_eq_str(space, "ipld/"))
		return path.ptr ? path : SLICE_LIT("");
	return memchr(rest.ptr, '/', rest.len) ? (struct slice){ 0 } : rest;
}

bool ic_read_path(struct call *c, struct slice path, enum ic_path_use use, struct pin_ask *out,
		  struct err *err)
{
	const struct slice literal = literal_cid(path);
	const struct owner_pin *pin = NULL;

	out->cid = SLICE_LIT("");
	if (literal.ptr)
		return parse_cid(literal, c->mem, out, err);
	if (!resolve(c, path, out, err))
		return false;
	if (c->refused)
		return true;
	if (use == IC_PATH_TO_PIN)
		return out->cid.len > 0 ||
		       err_set(err, ERR_INVALID, "path \"/%s\" cannot be resolved",
			       excerpt(path).text);
	if (out->cid.len > 0 &&
	    !store_find_cid(c->api->options.store, c->owner, out->cid, c->mem, &pin, err))
		return false;
	return pin ||
	       reply_error(c, API_NOT_FOUND,
			   c->ipfs_proxy
				   ? arena_printf(c->mem, IC_NOT_PINNED,
						  arena_printf(c->mem, "/%.*s", SLICE_FMT(path)))
				   : IC_NOT_FOUND);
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

/* Pinning again without an expiry renews the owner's default.  If there is none, the REST API
 * removes the expiry, and the proxy, whose pin/add cannot give one, keeps it. */
static bool renew_expiry(struct call *c, const struct owner_pin *old, struct pin_ask *ask,
			 struct err *err)
{
	struct pins *pins = c->api->options.pins;
	const struct owner_row *owner;
	int64_t ttl;

	if (!old->expires_at || pin_ask_sets(ask) & ASK_EXPIRY)
		return true;
	if (!pins_owner(pins, c->owner, c->mem, &owner, err))
		return false;
	ttl = pin_default_ttl(owner);
	if (ttl && old->expires_at - clock_wall_us(pins_options_of(pins)->clock) > ttl)
		return true; /* a renewal would shorten its life */
	ask->given |= ASK_EXPIRY;
	ask->ttl_us = ttl;
	ask->expires_at = !ttl && c->ipfs_proxy ? old->expires_at : 0;
	return true;
}

/* A revision cannot change the mode, the origins or the allocations. */
static bool needs_replacement(struct call *c, const struct owner_pin *old,
			      const struct pin_ask *ask, bool *out, struct err *err)
{
	struct ic_pin pin;

	*out = ask->direct != (old->mode == PIN_DIRECT) || ask->origins.n > 0;
	if (*out || ask->allocations.n == 0)
		return true;
	if (!ic_pin_read(c, old->cid, old, c->mem, &pin, err))
		return false;
	*out = !pin.row || !slice_list_eq(ask->allocations, pin.request.create->allocations);
	return true;
}

static bool change(struct call *c, const struct pins_call *call, const struct owner_pin *old,
		   struct pin_ask ask, struct pins_result *result, uint64_t *mark, struct err *err)
{
	struct pins *pins = c->api->options.pins;
	bool replaces;

	if (!old)
		return pins_create(pins, call, &ask, 1, c->mem, result, mark, err);
	if (ask.direct && old->mode != PIN_DIRECT)
		return err_set(
			err, ERR_INVALID,
			"the CID is pinned recursively; unpin it before pinning it directly");
	if (!renew_expiry(c, old, &ask, err) || !needs_replacement(c, old, &ask, &replaces, err))
		return false;
	ask.inherit = true; /* these APIs cannot name every setting */
	if (replaces)
		return pins_replace(pins, call, old->request_id, &ask, c->mem, result, mark, err);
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

void ic_update_from(const struct ic_pin *from, struct pin_ask *ask)
{
	ask->given &= ~(unsigned)(ASK_REPLICAS | ASK_META | (ask->name.len == 0 ? ASK_NAME : 0));
	ask->meta.n = 0;
	ask->direct = from->row->mode == PIN_DIRECT;
	ask->allocations = from->allocations;
	ask->inherit = true;
}

bool ic_copy_options(const struct ic_pin *from, struct pin_ask *ask, struct arena *mem,
		     struct err *err)
{
	unsigned which = SETTINGS_ALL & ~(unsigned)SETTING_ORIGINS;

	if (!from->row->expires_at) /* the owner's default applies */
		which &= ~(unsigned)SETTING_EXPIRY;
	ic_update_from(from, ask);
	return pin_ask_inherit(ask, &from->row->settings, which, mem, &(unsigned){ 0 }, err);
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
	return ic_copy_options(&pin, ask, c->mem, err);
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
	    !ic_read_path(c, c->params[0], IC_PATH_TO_PIN, &ask, err))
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
	return ic_read_path(c, c->params[0], IC_PATH_PINNED, &target, err) &&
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
		has_failed |= copy_status(&pin->copies->copies[i]).progress == PROGRESS_FAILED;
	return !has_failed || (pins_retry(c->api->options.pins, &call,
					  &(struct pin_target){ .id = pin->row->request_id }, mem,
					  result, &mark, err) &&
			       store_sync(c->api->options.store, mark, err));
}

/* A node may have lost a copy that the store shows as pinned.  False if the call is refused. */
static bool check_copies(struct call *c, const struct ic_pin *pin)
{
	bool is_admitted = false;

	for (size_t i = 0; pin->row && i < pin->copies->n_copies; i++) {
		const struct copy *copy = &pin->copies->copies[i];

		if (!copy_settled(copy))
			continue;
		is_admitted = is_admitted || copy_checks_admit(c);
		if (!is_admitted)
			return false;
		(void)copy_checks_order(c, pin->row,
					copy); /* the reply shows a node that is down */
	}
	return true;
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
	if (recover && !check_copies(c, &pin))
		return true;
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
