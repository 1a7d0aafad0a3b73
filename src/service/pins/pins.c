#include "service/pins/pins.h"

#include <assert.h>

#include "base/alloc.h"
#include "service/pins/gateway_default.h"
#include "service/pins/pin_ask.h"
#include "service/pins/pin_verb.h"
#include "service/pins/predecessor.h"

struct pins *pins_new(const struct pins_options *options)
{
	struct pins *p = xcalloc(1, sizeof(*p));

	p->options = *options;
	if (p->options.rf_min == 0)
		p->options.rf_min = 1;
	if (p->options.rf_max == 0)
		p->options.rf_max = p->options.rf_min;
	p->owners = owners_new(options->store, options->clock, &options->bounds);
	p->pending_bytes = pending_bytes_new();
	p->gateway_defaults = cache_new(options->clock);
	return p;
}

void pins_free(struct pins *pins)
{
	if (!pins)
		return;
	owners_free(pins->owners);
	pending_bytes_free(pins->pending_bytes);
	cache_free(pins->gateway_defaults);
	xfree(pins);
}

const struct pins_options *pins_options_of(const struct pins *pins)
{
	return &pins->options;
}

const char *pins_outcome_name(enum pins_outcome outcome)
{
	static const char *const names[PINS_OUTCOMES] = {
		[PINS_DONE] = "done",
		[PINS_INVALID] = "invalid",
		[PINS_NOT_FOUND] = "not-found",
		[PINS_DENIED] = "denied",
		[PINS_DISABLED] = "disabled",
		[PINS_QUOTA] = "quota",
		[PINS_PRECONDITION] = "precondition",
		[PINS_KEY_IN_USE] = "key-in-use",
		[PINS_KEY_REUSED] = "key-reused",
		[PINS_FORBIDDEN] = "forbidden",
	};

	return names[outcome];
}

bool pins_owner(struct pins *pins, struct slice owner, struct arena *mem,
		const struct owner_row **out, struct err *err)
{
	return owners_get(pins->owners, owner, mem, out, err);
}

bool pins_load_cache(struct pins *pins, enum new_pin_cache cache, struct slice owner,
		     struct err *err)
{
	const struct pins_options *o = &pins->options;
	uint64_t bytes;
	bool flag;

	switch (cache) {
	case NEW_PIN_GATEWAY_DEFAULT:
		return gateway_default_is_off(pins, owner, &flag, err);
	case NEW_PIN_DEBT:
		return !o->in_debt || o->in_debt(o->in_debt_ctx, owner, &flag, err);
	case NEW_PIN_DENY_LIST:
		return store_deny_list_used(o->store, &flag, err);
	case NEW_PIN_LEFTOVERS:
		return o->max_leftover == 0 || leftovers_sum(o->leftovers, owner, 0, &bytes, err);
	case NEW_PIN_CACHES:
		break;
	}
	assert(!"a cache");
	return true;
}

struct owner_bounds pins_bounds(const struct pins *pins, const struct owner_row *row)
{
	return owners_bounds(pins->owners, row);
}

static bool limits_differ(const struct owner_row *a, const struct owner_row *b)
{
	return a->disabled != b->disabled || a->max_pins != b->max_pins ||
	       a->max_bytes != b->max_bytes;
}

bool pins_set_owner(struct pins *pins, const struct owner_row *expected,
		    const struct owner_row *row, bool *done, struct err *err)
{
	struct owner_row stamped = *row;

	stamped.updated_at = clock_wall_us(pins->options.clock);
	if (!owners_set(pins->owners, expected, &stamped, done, err))
		return false;
	if (*done && pins->options.shared &&
	    limits_differ(expected ? expected : &(struct owner_row){ 0 }, row))
		owners_outwait_caches();
	return true;
}

/* ---- the verbs -------------------------------------------------------------------------- */

/* A client that cannot name an expiry keeps its content by replacing the pin, as far as the owner's limits allow. */
static bool takes_default_expiry(const struct verb_call *v, const struct owner_pin *from)
{
	if (from->expires_at == 0)
		return v->owner->ttl_max_us > 0;
	return from->expires_at - v->now_us < pin_default_ttl(v->owner) &&
	       pin_default_ttl(v->owner) > 0;
}

/* Decides what a replacement takes over from the pin `from`.  This follows the claim of the idempotency
 * key, whose fingerprint must not depend on the old pin, and precedes the gate. */
static void inherit(struct verb_call *v, struct entry *e, const struct owner_pin *from)
{
	struct pin_ask *ask = &e->item.ask;
	const bool same_content = slice_eq(ask->cid, from->cid);
	unsigned which = ask->inherit ? SETTINGS_ALL : SETTING_GATEWAY;
	struct err why = { 0 };

	if (!same_content)
		which &= ~(unsigned)SETTING_ORIGINS;
	if (ask->inherits_unasked && takes_default_expiry(v, from))
		which &= ~(unsigned)SETTING_EXPIRY;
	if (ask->inherit_mode)
		ask->direct = from->mode == PIN_DIRECT;
	e->inherited.values = from->settings;
	if (!pin_ask_inherit(ask, &from->settings, which, v->mem, &e->inherited.settings, &why))
		verb_settle(e, PINS_INVALID, arena_printf(v->mem, "%s", why.text));
	ask->keeps_expiry = same_content && e->inherited.settings & SETTING_EXPIRY;
}

/* The old pin of a replay is gone, so the gate judges the settings that the replacement has. */
static bool prepare_replace(struct verb_call *v, struct entry *e, struct err *err)
{
	const struct owner_pin *from = NULL;

	e->item.verb = VERB_CREATE;
	if (!verb_new_id(v, e, err))
		return false;
	if (!e->settled)
		from = e->row;
	else if (e->result->replayed && e->item.ask.inherit &&
		 !store_find(v->pins->options.store, v->call->owner, e->result->request_id, v->mem,
			     &from, err))
		return false;
	if (from)
		inherit(v, e, from);
	if (!e->settled && !gateway_gaps_apply_new(v->pins, from, &e->item.ask, v->mem, err))
		return false;
	return verb_admit(v, e, GATE_REPLACE, err) &&
	       (e->settled ||
		predecessor_prefer_nodes(v->pins->options.store, from, &e->item.ask, v->mem, err));
}

/* Like inherit(), it follows the claim of the idempotency key and precedes the gate. */
static bool take_gateway_default(struct verb_call *v, struct entry *e, struct err *err)
{
	return e->settled ||
	       (gateway_default_apply(v->pins, v->call->owner, &e->item.ask, v->mem, err) &&
		gateway_gaps_apply_new(v->pins, NULL, &e->item.ask, v->mem, err));
}

/* The nodes may change between two calls with one idempotency key, so this follows its claim too. */
static bool follow_previous_version(struct verb_call *v, struct entry *e, struct err *err)
{
	struct store *store = v->pins->options.store;
	const struct owner_pin *previous;

	if (e->settled || ulid_is_zero(&e->item.ask.previous_version))
		return true;
	return store_find(store, v->call->owner, e->item.ask.previous_version, v->mem, &previous,
			  err) &&
	       predecessor_prefer_nodes(store, previous, &e->item.ask, v->mem, err);
}

bool pins_check_create(struct pins *pins, const struct pins_call *call, const struct ulid *replaced,
		       const struct pin_ask *ask, struct arena *mem, struct pins_result *result,
		       struct pins_prospect *out, struct err *err)
{
	struct gate_request request = { replaced ? GATE_REPLACE : GATE_CREATE };
	struct quota_left left;
	struct verb_call v;
	bool ok;

	if (!verb_begin(&v, pins, call, result, 1, mem, err) ||
	    (replaced &&
	     !store_find(pins->options.store, call->owner, *replaced, mem, &v.entries->row, err)))
		return false;
	verb_check_ask(&v, v.entries, ask, false);
	if (replaced && !v.entries->row && !v.entries->settled)
		verb_settle(v.entries, PINS_NOT_FOUND,
			    "the pin to replace does not exist; it may have been replaced or "
			    "removed meanwhile");
	if (replaced && !v.entries->settled)
		inherit(&v, v.entries, v.entries->row);
	ok = (replaced || take_gateway_default(&v, v.entries, err)) &&
	     verb_admit(&v, v.entries, request.operation, err);
	owners_settle(pins->owners, call->owner, v.gate.reserved, 0);
	if (!ok || v.entries->settled)
		return ok;
	if (!ulid_is_zero(&ask->previous_version) &&
	    !store_find(pins->options.store, call->owner, ask->previous_version, mem,
			&v.entries->row, err))
		return false;
	if (!predecessor_prefer_nodes(pins->options.store, v.entries->row, &v.entries->item.ask,
				      mem, err))
		return false;
	out->predecessor_nodes = v.entries->item.ask.predecessor_nodes;
	out->replaced_bytes = v.entries->row ? v.entries->row->size : 0;
	request.ask = &v.entries->item.ask;
	request.asked_at = v.now_us;
	if (!gate_settings(&v.gate, &request, &out->settings, err) ||
	    !gate_bytes_left(&v.gate, replaced ? v.entries->row : NULL, &left, err))
		return false;
	out->bytes_left = left.bytes;
	return true;
}

void pins_release(struct pins *pins, struct slice owner, struct pins_reservation *reservation)
{
	if (reservation->pins > 0)
		owners_settle(pins->owners, owner, reservation->pins, 0);
	reservation->pins = 0;
}

/* Later calls must count the sizes that the gate has counted for this one. */
static void note_known_sizes(const struct verb_call *v)
{
	for (const struct entry *e = v->entries; e < v->entries + v->n; e++)
		if (!e->settled && e->result->outcome == PINS_DONE && e->item.ask.known_size > 0)
			pending_bytes_add(v->pins->pending_bytes, v->call->owner, e->item.id,
					  e->item.ask.known_size);
}

bool pins_create(struct pins *pins, const struct pins_call *call, const struct pin_ask *asks,
		 size_t n, struct arena *mem, struct pins_result *results, uint64_t *mark,
		 struct err *err)
{
	struct verb_call v;
	bool ok = true;

	if (!verb_begin(&v, pins, call, results, n, mem, err))
		return false;
	for (size_t i = 0; i < n && ok; i++) {
		struct entry *e = &v.entries[i];

		verb_check_ask(&v, e, &asks[i], true);
		e->item.verb = VERB_CREATE;
		/* The key comes first: what was done under it stays done, whatever is forbidden since. */
		ok = verb_new_id(&v, e, err) && take_gateway_default(&v, e, err) &&
		     verb_admit(&v, e, GATE_CREATE, err);
		ok = ok && follow_previous_version(&v, e, err);
	}
	v.may_carry_record = true;
	ok = ok && verb_change(&v, err);
	if (v.begun && v.gate.budget.spent > 0)
		note_known_sizes(&v);
	return verb_finish(&v, ok, mark, err);
}

/* One request: the old one, in favour of the new one, whose entry is `e`. */
static struct pin_item superseding(const struct verb_call *v, const struct entry *e,
				   struct ulid old, struct slice old_cid)
{
	return (struct pin_item){
		.verb = VERB_SUPERSEDE,
		.id = old,
		.cid = old_cid,
		.heir = e->item.id,
		.heir_cid = e->item.cid,
		.now_us = v->now_us,
		.why = "",
	};
}

/* Passes on the changes that the old request got after its settings were inherited. */
static bool catch_up(struct verb_call *v, struct entry *e, struct pin_settings last,
		     struct err *err)
{
	struct pin_item item = { .verb = VERB_CATCH_UP, .id = e->item.id, .cid = e->item.cid };
	struct pin_item *items[] = { &item };

	if (last.origins.n == 0) /* the creation's, which cannot change */
		last.origins = e->inherited.values.origins;
	if (!inheritance_catch_up(&e->inherited, &last, &item.late))
		return true;
	if (!verb_change_items(v, items, 1, err))
		return err_wrap(err, "cannot pass a concurrent change on to the replacement");
	if (item.outcome == PINS_DONE)
		e->result->pin = item.pin;
	return true;
}

/*
 * Creates the new request, then ends the old one in its favour: a crash in between leaves
 * both, which loses nothing.  If the old one has gone meanwhile, the new one goes too.
 */
static bool exchange(struct verb_call *v, struct ulid old, struct slice old_cid, struct err *err)
{
	struct entry *e = &v->entries[0];
	struct pin_item end = superseding(v, e, old, old_cid), *items[] = { &end };

	if (!verb_change(v, err))
		return false;
	if (e->settled || e->result->outcome != PINS_DONE)
		return true;
	if (!verb_change_items(v, items, 1, err))
		return err_wrap(err, "cannot remove the replaced pin");
	if (end.outcome == PINS_DONE)
		return catch_up(v, e, end.last, err);
	end = (struct pin_item){
		.verb = VERB_REMOVE, .id = e->item.id, .cid = e->item.cid, .rolls_back = true
	};
	if (!verb_change_items(v, items, 1, err))
		return err_wrap(err, "cannot roll back a replacement");
	*e->result = (struct pins_result){ .outcome = PINS_NOT_FOUND, .why = "" };
	return true;
}

/* The old request is not there.  A call that was begun before may have ended it itself. */
static bool replaced_before(struct verb_call *v, struct entry *e, struct err *err)
{
	const struct owner_pin *row = NULL;

	if (e->item.again &&
	    !store_find(v->pins->options.store, v->call->owner, e->item.id, v->mem, &row, err))
		return false;
	verb_settle(e, row ? PINS_DONE : PINS_NOT_FOUND, "");
	e->result->pin = row;
	e->result->request_id = e->item.id;
	return true;
}

bool pins_replace(struct pins *pins, const struct pins_call *call, struct ulid old,
		  const struct pin_ask *ask, struct arena *mem, struct pins_result *result,
		  uint64_t *mark, struct err *err)
{
	const struct owner_pin *row = NULL;
	struct verb_call v;
	struct entry *e;
	bool ok;

	if (!verb_begin(&v, pins, call, result, 1, mem, err))
		return false;
	e = &v.entries[0];
	e->about = old;
	verb_check_ask(&v, e, ask, true);
	e->item.ask.read_first = true;
	e->item.ask.replaces = old;
	ok = store_find(pins->options.store, call->owner, old, mem, &row, err);
	e->row = row;
	ok = ok && prepare_replace(&v, e, err);
	if (ok && !e->settled && !row)
		ok = replaced_before(&v, e, err);
	else
		ok = ok && (e->settled || exchange(&v, old, row->cid, err));
	return verb_finish(&v, ok, mark, err);
}

/* What the verbs on one request by its id have in common. */
static bool prepare(struct verb_call *v, struct entry *e, enum pin_verb verb, struct ulid id,
		    struct err *err)
{
	e->item.verb = verb;
	e->item.id = e->about = id;
	return verb_claim(v, e, err) && verb_claim_revision(v, e, err);
}

/* A verb on live requests.  `asks` is NULL for a verb that changes no setting. */
static bool change_live(struct pins *pins, const struct pins_call *call, enum pin_verb verb,
			const struct pin_target *targets, const struct pin_ask *asks, size_t n,
			struct arena *mem, struct pins_result *results, uint64_t *mark,
			struct err *err)
{
	struct verb_call v;
	bool ok = true;

	if (!verb_begin(&v, pins, call, results, n, mem, err))
		return false;
	for (size_t i = 0; i < n && ok; i++) {
		struct entry *e = &v.entries[i];

		verb_check_ask(&v, e, asks ? &asks[i] : &(struct pin_ask){ .key = targets[i].key },
			       false);
		e->item.if_rev = targets[i].if_rev;
		ok = prepare(&v, e, verb, targets[i].id, err);
	}
	ok = ok && verb_locate(&v, err);
	for (struct entry *e = v.entries; e < v.entries + n && ok; e++) {
		if (verb == VERB_REVISE && !e->settled && e->row)
			gateway_gaps_apply_change(pins, e->row, &e->item.ask, mem);
		ok = verb_admit(&v, e, verb == VERB_RETRY ? GATE_RETRY : GATE_REVISE, err);
	}
	ok = ok && verb_change(&v, err);
	for (size_t i = 0; i < n && ok; i++)
		ok = verb_confirm_revision(&v, &v.entries[i], err);
	return verb_finish(&v, ok, mark, err);
}

bool pins_revise_all(struct pins *pins, const struct pins_call *call,
		     const struct pin_target *targets, const struct pin_ask *asks, size_t n,
		     struct arena *mem, struct pins_result *results, uint64_t *mark,
		     struct err *err)
{
	return change_live(pins, call, VERB_REVISE, targets, asks, n, mem, results, mark, err);
}

bool pins_revise(struct pins *pins, const struct pins_call *call, struct ulid id, uint64_t if_rev,
		 const struct pin_ask *ask, struct arena *mem, struct pins_result *result,
		 uint64_t *mark, struct err *err)
{
	const struct pin_target target = { .id = id, .if_rev = if_rev };

	return pins_revise_all(pins, call, &target, ask, 1, mem, result, mark, err);
}

bool pins_remove(struct pins *pins, const struct pins_call *call, const struct pin_target *targets,
		 size_t n, struct arena *mem, struct pins_result *results, uint64_t *mark,
		 struct err *err)
{
	struct verb_call v;
	bool ok = true;

	if (!verb_begin(&v, pins, call, results, n, mem, err))
		return false;
	for (size_t i = 0; i < n && ok; i++) {
		struct entry *e = &v.entries[i];

		verb_check_ask(&v, e, &(struct pin_ask){ .key = targets[i].key }, false);
		e->item.if_rev = targets[i].if_rev;
		ok = prepare(&v, e, VERB_REMOVE, targets[i].id, err);
	}
	ok = ok && verb_locate(&v, err);
	for (size_t i = 0; i < n && ok; i++) {
		struct entry *e = &v.entries[i];

		ok = verb_admit(&v, e, GATE_REMOVE, err);
		/* Begun before and not there: gone is what was asked for. */
		if (!e->settled && e->item.again && e->item.cid.len == 0)
			verb_settle(e, PINS_DONE, "");
	}
	ok = ok && verb_change(&v, err);
	return verb_finish(&v, ok, mark, err);
}

bool pins_retry_all(struct pins *pins, const struct pins_call *call,
		    const struct pin_target *targets, size_t n, struct arena *mem,
		    struct pins_result *results, uint64_t *mark, struct err *err)
{
	return change_live(pins, call, VERB_RETRY, targets, NULL, n, mem, results, mark, err);
}

bool pins_retry(struct pins *pins, const struct pins_call *call, const struct pin_target *target,
		struct arena *mem, struct pins_result *result, uint64_t *mark, struct err *err)
{
	return pins_retry_all(pins, call, target, 1, mem, result, mark, err);
}
