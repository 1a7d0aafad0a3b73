/* pin/add, pin/rm and pin/update of the IPFS proxy. */
#include "role/api/ipfs_cluster/proxy.h"

#define ARGS_MAX 100

struct targets {
	struct ic_query q;
	struct pin_ask *asks; /* with the CID of each argument, and nothing else */
	struct slice *args;
	size_t n;
};

/* Resolves all arguments before any pin is changed, unless it sets c->refused.  The first
 * `n_pinned` name pins that exist. */
static bool read_targets(struct call *c, size_t least, size_t most, size_t n_pinned,
			 struct targets *t, struct err *err)
{
	struct slice_list args;

	if (!ic_query_read(c, &t->q, err) || !proxy_args(c, &t->q, least, most, &args, err))
		return false;
	t->asks = arena_new_array(c->mem, struct pin_ask, args.n);
	t->args = args.at;
	t->n = args.n;
	for (size_t i = 0; i < args.n && !c->refused; i++)
		if (!ic_read_path(c, args.at[i], i < n_pinned ? IC_PATH_PINNED : IC_PATH_TO_PIN,
				  &t->asks[i], err))
			return false;
	return true;
}

static bool reply_pins(struct call *c, const struct targets *t)
{
	struct json_writer w = reply_writer(c);

	json_begin_object(&w);
	json_key(&w, "Pins");
	json_begin_array(&w);
	for (size_t i = 0; i < t->n; i++)
		json_str(&w, slice_str(proxy_cid_text(t->asks[i].cid, c->mem)));
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

/* `n_done` arguments have taken effect, which the client must know. */
static bool reply_refusal(struct call *c, struct slice arg, size_t n_done,
			  const struct pins_result *result)
{
	const enum api_error error = api_error_outcome(result->outcome);

	return reply_error(
		c, error,
		arena_printf(c->mem, "%.*s: %s%s", SLICE_FMT(arg),
			     *result->why ? result->why : api_error_code(error),
			     n_done > 0 ? "; the arguments before this one have taken effect"
					: ""));
}

bool proxy_pin_add(struct call *c, struct err *err)
{
	const struct pins_call call = call_pins(c);
	struct pins_result result;
	bool recursive = true;
	struct targets t;

	if (!read_targets(c, 1, ARGS_MAX, 0, &t, err) ||
	    !proxy_flag(&t.q, "recursive", "r", &recursive, err))
		return false;
	if (c->refused)
		return true;
	for (size_t i = 0; i < t.n; i++) {
		struct pin_ask *ask = &t.asks[i];

		ask->direct = !recursive || slice_eq_str(ic_query_get(&t.q, "type"), "direct");
		ask->name = ic_query_get(&t.q, "name");
		ask->given = ask->name.len > 0 ? ASK_NAME : 0;
		if (!ic_put_pin(c, &call, ask, &result, err))
			return false;
		if (result.outcome != PINS_DONE)
			return reply_refusal(c, t.args[i], i, &result);
	}
	return reply_pins(c, &t);
}

/* Sets c->refused unless the owner has pins of the CID, and may remove them all. */
static bool check_removal(struct call *c, const struct targets *t, size_t i, struct err *err)
{
	struct pins_call call = call_pins(c);
	struct pins_result result;
	uint64_t mark;

	call.dry_run = true;
	return ic_remove_pins(c, &call, t->asks[i].cid, &result, &mark, err) &&
	       (result.outcome == PINS_DONE || reply_refusal(c, t->args[i], 0, &result));
}

/* Removes the pins of the first `n` arguments, which may be gone already. */
static bool remove_and_reply(struct call *c, const struct targets *t, size_t n, struct err *err)
{
	const struct pins_call call = call_pins(c);
	struct store *store = c->api->options.store;
	struct pins_result result;
	uint64_t mark = 0;

	for (size_t i = 0; i < n; i++) {
		if (!ic_remove_pins(c, &call, t->asks[i].cid, &result, &mark, err) ||
		    !store_sync(store, mark, err))
			return false;
		if (result.outcome != PINS_DONE && result.outcome != PINS_NOT_FOUND)
			return reply_refusal(c, t->args[i], i, &result);
	}
	return reply_pins(c, t);
}

static bool check_direct(struct call *c, struct slice cid, struct err *err)
{
	struct pin_page page;

	if (!store_list(c->api->options.store, c->owner,
			&(struct pin_filter){ .cids = &cid, .n_cids = 1 }, SLICE_LIT(""),
			REQUESTS_PER_CID, c->mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++)
		if (page.rows[i].mode != PIN_DIRECT)
			return err_set(err, ERR_INVALID, "%s is pinned recursively",
				       proxy_cid_text(cid, c->mem));
	return true;
}

bool proxy_pin_rm(struct call *c, struct err *err)
{
	bool recursive = true;
	struct targets t;

	if (!read_targets(c, 1, ARGS_MAX, ARGS_MAX, &t, err) ||
	    !proxy_flag(&t.q, "recursive", "r", &recursive, err))
		return false;
	for (size_t i = 0; i < t.n && !c->refused; i++)
		if ((!recursive && !check_direct(c, t.asks[i].cid, err)) ||
		    !check_removal(c, &t, i, err))
			return false;
	return c->refused || remove_and_reply(c, &t, t.n, err);
}

/* A replacement keeps the old copies until the new ones are pinned.  A pin that the owner has of the
 * new CID already keeps its options. */
static bool pin_successor(struct call *c, const struct ic_pin *from, struct pin_ask *to, bool unpin,
			  struct pins_result *result, struct err *err)
{
	const struct pins_call call = call_pins(c);
	const struct api_options *o = &c->api->options;
	const struct owner_pin *existing;
	uint64_t mark = 0;

	if (!store_find_cid(o->store, c->owner, to->cid, c->mem, &existing, err))
		return false;
	if (existing)
		to->direct = existing->mode == PIN_DIRECT && from->row->mode == PIN_DIRECT;
	else if (unpin)
		ic_update_from(from, to);
	else if (!ic_copy_options(from, to, c->mem, err))
		return false;
	if (existing || !unpin)
		return ic_put_pin(c, &call, to, result, err);
	return pins_replace(o->pins, &call, from->row->request_id, to, c->mem, result, &mark,
			    err) &&
	       store_sync(o->store, mark, err);
}

bool proxy_pin_update(struct call *c, struct err *err)
{
	struct pins_result result = { PINS_NOT_FOUND, IC_NOT_FOUND };
	struct ic_pin from;
	bool unpin = true;
	struct targets t;

	if (!read_targets(c, 2, 2, 1, &t, err) || !proxy_flag(&t.q, "unpin", NULL, &unpin, err))
		return false;
	if (c->refused)
		return true;
	if (!ic_pin_read(c, t.asks[0].cid, NULL, c->mem, &from, err))
		return false;
	if (!from.row)
		return reply_refusal(c, t.args[0], 0, &result);
	if (slice_eq(t.asks[0].cid, t.asks[1].cid))
		return reply_pins(c, &t);
	if (unpin && !check_removal(c, &t, 0, err))
		return false;
	if (c->refused)
		return true;
	if (!pin_successor(c, &from, &t.asks[1], unpin, &result, err))
		return false;
	if (result.outcome != PINS_DONE)
		return reply_refusal(c, t.args[1], 0, &result);
	return remove_and_reply(c, &t, unpin ? 1 : 0, err);
}
