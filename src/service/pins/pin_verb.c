#include "service/pins/pin_verb.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "model/origin_url.h"
#include "service/forgotten.h"
#include "service/pins/pin_ask.h"
#include "tracing/tracer.h"

#define REMOVAL_WAIT_US (512 * US_PER_MS) /* the longest of a series of doubling pauses */

void verb_settle(struct entry *e, enum pins_outcome outcome, const char *why)
{
	e->result->outcome = outcome;
	e->result->why = why;
	e->settled = true;
}

static struct slice op_id_of(const struct pins_call *call, struct slice key, struct arena *mem)
{
	return slice_str(arena_printf(mem, "%.*s %.*s", SLICE_FMT(call->route), SLICE_FMT(key)));
}

bool pins_key_is_done(struct pins *pins, const struct pins_call *call, struct slice key,
		      struct arena *mem, bool *done, struct err *err)
{
	const struct op_dedup *row;
	const void *found = NULL;

	if (key.len > 0 && !store_row(pins->options.store, TABLE_OP_DEDUP,
				      &(struct op_dedup){ .owner = call->owner,
							  .op_id = op_id_of(call, key, mem) },
				      mem, &found, err))
		return false;
	row = found;
	*done = row && row->state == OP_DONE &&
		row->expires_at > clock_wall_us(pins->options.clock) + OP_RUN_US;
	return true;
}

bool verb_begin(struct verb_call *v, struct pins *pins, const struct pins_call *call,
		struct pins_result *results, size_t n, struct arena *mem, struct err *err)
{
	assert(n > 0 && n <= PINS_BATCH_MAX && owner_valid(call->owner));
	*v = (struct verb_call){ .pins = pins, .call = call, .mem = mem, .n = n };
	if (!owners_get(pins->owners, call->owner, mem, &v->owner, err))
		return false;
	v->now_us = clock_wall_us(pins->options.clock);
	v->gate = (struct gate){ .store = pins->options.store,
				 .mem = mem,
				 .options = &pins->options,
				 .owners = pins->owners,
				 .pending_bytes = pins->pending_bytes,
				 .call = call,
				 .owner = v->owner,
				 .now_us = v->now_us };
	v->entries = arena_new_array(mem, struct entry, n);
	v->hints = arena_new_array(mem, struct bus_msg, n + 2);
	for (size_t i = 0; i < n; i++) {
		results[i] = (struct pins_result){ .why = "" };
		v->entries[i].result = &results[i];
		v->entries[i].item.now_us = v->now_us;
	}
	return true;
}

/* A change that somebody may have made before, under the same key, is only forbidden if he has not:
 * pin_fold.c sees that. */
static void forbid(struct entry *e, enum pins_outcome outcome, const char *why)
{
	if (!e->item.again || e->item.verb == VERB_CREATE) {
		verb_settle(e, outcome, why);
		return;
	}
	e->item.forbidden = outcome;
	e->item.forbidden_why = why;
	e->item.now_us = op_began_us(&e->op);
}

bool verb_admit(struct verb_call *v, struct entry *e, enum gate_operation operation,
		struct err *err)
{
	const bool foreign = e->result->replayed && !op_was_by(&e->op, v->call->guard.subject);
	const struct gate_request request = { operation,    e->item.cid,    e->row,
					      &e->item.ask, e->item.now_us, e->result->replayed,
					      foreign };
	struct gate_verdict verdict;

	if ((e->settled && !request.replay) || e->made)
		return true;
	if (!gate_check(&v->gate, &request, &verdict, err))
		return false;
	if (verdict.rf_max > 0) {
		e->item.ask.given |= SETTING_REPLICAS;
		e->item.ask.rf_min = verdict.rf_min;
		e->item.ask.rf_max = verdict.rf_max;
	}
	if (request.replay && verdict.outcome != PINS_DONE)
		*e->result = (struct pins_result){ 0 };
	if (verdict.outcome == PINS_DISABLED || verdict.outcome == PINS_DENIED)
		forbid(e, verdict.outcome, verdict.why);
	else if (verdict.outcome != PINS_DONE)
		verb_settle(e, verdict.outcome, verdict.why);
	return true;
}

void verb_check_ask(struct verb_call *v, struct entry *e, const struct pin_ask *ask, bool creating)
{
	struct err why = { 0 };

	e->key = ask->key;
	e->asked_cid = ask->cid;
	if (!pin_ask_check(ask, creating, v->mem, &e->item.ask, &why))
		verb_settle(e, PINS_INVALID, arena_printf(v->mem, "%s", why.text));
	else
		e->item.cid = e->item.ask.cid;
}

bool verb_claim(struct verb_call *v, struct entry *e, struct err *err)
{
	/* Not of a removal: it was never in there, and keys outlive an upgrade. */
	uint64_t if_rev = e->item.verb == VERB_REMOVE ? 0 : e->item.if_rev;
	enum op_claim claim;

	if (e->settled || e->key.len == 0)
		return true;
	assert(!v->call->dry_run);
	e->op = (struct op_dedup){
		.owner = v->call->owner,
		.op_id = op_id_of(v->call, e->key, v->mem),
		.fingerprint = pin_ask_fingerprint(&e->item.ask, e->about, if_rev, v->mem),
		.request_id = e->item.id,
	};
	if (!op_claim(v->pins->options.store, &e->op, v->now_us, v->pins->options.sole_since_us,
		      v->mem, &claim, err))
		return false;
	switch (claim) {
	case OP_CLAIMED:
	case OP_TAKEN_OVER:
		e->claimed = true;
		e->item.again = claim == OP_TAKEN_OVER;
		e->item.claimed_until = v->now_us + OP_RUN_US;
		/* A ttl as who began it reckoned; a retry is for all that has failed until now. */
		if (e->item.verb != VERB_RETRY)
			e->item.now_us = op_began_us(&e->op);
		break;
	case OP_REPLAY:
		verb_settle(e, PINS_DONE, "");
		e->result->replayed = true;
		e->result->request_id = e->op.request_id;
		e->result->http_status = e->op.http_status;
		e->result->body = e->op.result;
		break;
	case OP_IN_USE:
		verb_settle(e, PINS_KEY_IN_USE,
			    "a request with this idempotency key is still running; retry later");
		break;
	case OP_REUSED:
		verb_settle(e, PINS_KEY_REUSED,
			    "this idempotency key was used for a different request; use a new one");
		break;
	}
	return true;
}

bool verb_new_id(struct verb_call *v, struct entry *e, struct err *err)
{
	const struct owner_pin *row;

	if (e->settled)
		return true;
	if (!store_new_request_id(v->pins->options.store, v->call->owner, &e->item.id,
				  &e->item.created_at, err) ||
	    !verb_claim(v, e, err))
		return false;
	if (!e->item.again)
		return true;
	e->item.id = e->op.request_id;
	e->item.created_at = ulid_us(&e->item.id);
	if (!store_find(v->pins->options.store, v->call->owner, e->item.id, v->mem, &row, err))
		return false;
	e->made = row != NULL;
	return true;
}

bool verb_locate(struct verb_call *v, struct err *err)
{
	const struct owner_pin **rows = arena_new_array(v->mem, const struct owner_pin *, v->n);
	struct entry **entries = arena_new_array(v->mem, struct entry *, v->n);
	struct ulid *ids = arena_new_array(v->mem, struct ulid, v->n);
	size_t n = 0;

	for (size_t i = 0; i < v->n; i++) {
		struct entry *e = &v->entries[i];

		if (e->settled && !e->result->replayed)
			continue;
		ids[n] = e->about;
		entries[n++] = e;
	}
	if (!store_find_all(v->pins->options.store, v->call->owner, ids, n, v->mem, rows, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!rows[i])
			continue;
		entries[i]->row = rows[i];
		entries[i]->item.cid = rows[i]->cid;
	}
	return true;
}

/* ---- the change ------------------------------------------------------------------------- */

/* Entries about one CID must meet in one decision: sorts them together. */
static int compare_entries(const void *a, const void *b)
{
	const struct pin_item *x = *(struct pin_item *const *)a, *y = *(struct pin_item *const *)b;
	int c = slice_cmp(x->cid, y->cid);

	return c ? c : (x > y) - (x < y);
}

struct change { /* of one CID */
	struct verb_call *verb;
	struct store *store;
	struct pin_group group;
	struct bus_msg *hint;
};

/* True if the decided change leaves a pin or an unpin for the planner to complete. */
static bool starts_work(const struct pin_group *group, const struct cid_view *view,
			struct arena *mem)
{
	size_t n_ended = 0, n_live = 0, n;
	struct request *requests;

	for (size_t i = 0; i < group->n; i++) {
		const struct pin_item *item = group->items[i];

		if (item->outcome != PINS_DONE || item->rev == 0)
			continue;
		if (item->verb == VERB_REMOVE_KEPT || item->verb == VERB_DISCARD)
			return true;
		if (item->verb == VERB_REMOVE || item->verb == VERB_SUPERSEDE)
			n_ended++;
		else if (item->pin->status != STATUS_PINNED && item->pin->status != STATUS_EXPIRING)
			return true;
	}
	if (n_ended == 0)
		return false;
	n = requests_fold(view->facts, view->n_facts, mem, &requests);
	for (size_t i = 0; i < n; i++)
		n_live += requests[i].life == REQUEST_LIVE;
	return n_live <= n_ended;
}

static bool decide(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
		   struct cid_change *out, struct err *err)
{
	struct change *change = ctx;
	struct pin_group *group = &change->group;

	change->hint->checked = view->n_facts > 0;
	group->zones = store_zones_of(change->store, view->copies, view->n_copies, group->mem);
	if (pin_fold_asks_forgotten(group, now_us) &&
	    !forgotten_below(change->store, &group->forgotten_below, err))
		return false;
	if (!pin_fold_decide(group, view, now_us, mem, out, err))
		return false;
	/* Bind before the write, because the planner may see the change as soon as it is stored. */
	if (span_current().tracer && out->n_facts > 0 && starts_work(group, view, mem))
		span_bind_cid(group->cid);
	return verb_carry_record(change->verb, out, err);
}

static void begin_change(struct verb_call *v, struct change *change, struct pin_item **items,
			 const struct wake *wake)
{
	const struct pins_options *o = &v->pins->options;
	struct pin_group *group = &change->group;

	change->verb = v;
	change->store = o->store;
	*group = (struct pin_group){
		.mem = v->mem,
		.owner = v->call->owner,
		.owner_row = v->owner,
		.reason = v->call->reason,
		.instance = o->instance,
		.used = store_is_atomic(o->store) ? NULL : &v->pins->used_versions,
		.expiring_us = o->expiring_us,
		.lag_us = o->clock_lag ? o->clock_lag(o->clock_lag_ctx, v->now_us) : 0,
		.rf_min = o->rf_min,
		.rf_max = o->rf_max,
		.cid = items[0]->cid,
		.items = items,
	};
	change->hint = &v->hints[v->n_hints++];
	*change->hint = (struct bus_msg){
		.topic = BUS_PIN_REQUEST,
		.cid = group->cid,
		.owner = v->call->owner,
		.due_at = wake->due_at,
		.cause = wake->cause,
	};
}

static bool decide_only(struct change *changes, size_t n, struct err *err)
{
	for (struct change *change = changes; change < changes + n; change++) {
		struct verb_call *v = change->verb;
		struct cid_change unused;
		struct cid_view view;

		if (!store_view(change->store, change->group.cid, v->mem, &view, err))
			return false;
		change->group.zones =
			store_zones_of(change->store, view.copies, view.n_copies, v->mem);
		if (!pin_fold_decide(&change->group, &view, v->now_us, v->mem, &unused, err))
			return false;
	}
	return true;
}

static int64_t wake_time(struct verb_call *v, struct pin_item **items, size_t n)
{
	struct slice *cids = arena_new_array(v->mem, struct slice, n);

	for (size_t i = 0; i < n; i++)
		cids[i] = items[i]->cid;
	return store_wake_time(v->pins->options.store, cids, n, v->now_us + PINS_WAKE_US);
}

bool verb_change_items(struct verb_call *v, struct pin_item **items, size_t n, struct err *err)
{
	struct change *changes = arena_new_array(v->mem, struct change, n);
	struct slice *cids = arena_new_array(v->mem, struct slice, n);
	void **ctxs = arena_new_array(v->mem, void *, n);
	const struct wake wake = {
		.due_at = wake_time(v, items, n),
		.cause = items[0]->verb == VERB_RETRY ? WAKE_RETRY : WAKE_REQUEST,
	};
	struct change_call call = {
		cids, ctxs, .first = &wake, .decide = decide, .remember = true, .creates = true
	};
	size_t n_cids = 0;
	bool ok;

	for (size_t i = 0; i < n; i++) {
		call.creates &= items[i]->verb == VERB_CREATE;
		if (i == 0 || !slice_eq(items[i]->cid, items[i - 1]->cid)) {
			begin_change(v, &changes[n_cids], &items[i], &wake);
			ctxs[n_cids] = &changes[n_cids];
			cids[n_cids++] = items[i]->cid;
		}
		changes[n_cids - 1].group.n++;
	}
	if (v->call->dry_run)
		return decide_only(changes, n_cids, err);
	call.n = n_cids;
	ok = store_change_with(v->pins->options.store, &call, v->mem, err);
	if (v->carries_record)
		v->call->guard.commit(v->call->guard.ctx, ok);
	if (!ok) {
		/* A back end without batches may have written a part of it; these say that
		 * nothing was. */
		v->unsure = err->code != ERR_NO_SPACE && err->code != ERR_UNAVAILABLE;
		return false;
	}
	v->begun = true;
	return true;
}

static void take_outcome(struct entry *e)
{
	e->result->outcome = e->item.outcome;
	e->result->why = e->item.why ? e->item.why : "";
	e->result->pin = e->item.pin;
	e->result->request_id = e->item.id;
	if (e->item.adopted && e->item.outcome == PINS_DONE)
		e->result->adopted_cid = e->item.cid;
}

bool verb_change(struct verb_call *v, struct err *err)
{
	struct pin_item **items = arena_new_array(v->mem, struct pin_item *, v->n);
	size_t n = 0;

	for (size_t i = 0; i < v->n; i++) {
		struct entry *e = &v->entries[i];

		if (!e->settled && e->item.cid.len == 0)
			verb_settle(e, PINS_NOT_FOUND, "");
		if (!e->settled)
			items[n++] = &e->item;
	}
	if (n == 0)
		return true;
	if (n > 1)
		qsort(items, n, sizeof(struct pin_item *), compare_entries);
	if (!verb_change_items(v, items, n, err))
		return false;
	for (size_t i = 0; i < v->n; i++) {
		if (!v->entries[i].settled)
			take_outcome(&v->entries[i]);
	}
	return true;
}

/* ---- the end ---------------------------------------------------------------------------- */

/*
 * What is done is kept for repetitions; what changed nothing leaves no trace of its key.  A
 * fault here is none of the verb's: the claim ends by itself, and who repeats the call takes
 * it over and finds the work done.
 */
static void finish_op(struct verb_call *v, struct entry *e)
{
	struct slice body = { NULL, 0 };
	struct err err = { 0 };
	uint16_t status = 0;
	bool ok;

	if (e->result->outcome != PINS_DONE) {
		ok = op_release(v->pins->options.store, &e->op, e->item.again, &err);
	} else {
		if (v->call->encode)
			v->call->encode(v->call->encode_ctx, e->result, v->mem, &status, &body);
		ok = op_finish_by(v->pins->options.store, &e->op, v->call->guard.subject, status,
				  body, &err);
	}
	if (!ok)
		log_err(LOG_WARN, &err, "cannot record the result of an idempotency key");
}

/* The call fails.  Claims stay where something may have been written. */
static void give_up(struct verb_call *v)
{
	struct err ignored = { 0 };

	owners_settle(v->pins->owners, v->call->owner, v->gate.reserved, 0);
	for (size_t i = 0; i < v->n && !v->begun && !v->unsure; i++) {
		struct entry *e = &v->entries[i];

		if (e->claimed &&
		    !op_release(v->pins->options.store, &e->op, e->item.again, &ignored))
			continue; /* it ends by itself a minute later */
	}
}

struct announcement { /* one block: the messages, then their owner and their CIDs */
	struct bus *bus;
	size_t n;
	struct bus_msg msgs[];
};

static void announce_durable(void *ctx, const struct err *failed)
{
	struct announcement *a = ctx;
	struct err err = { 0 };

	/* The wake rows stand for what cannot be published. */
	if (!failed && !bus_publish(a->bus, a->msgs, a->n, &err))
		log_err(LOG_WARN, &err, "cannot publish pin requests");
	xfree(a);
}

static void announce(struct verb_call *v, uint64_t mark)
{
	size_t bytes = sizeof(struct announcement) + v->n_hints * sizeof(struct bus_msg);
	struct slice owner = v->call->owner;
	struct announcement *a;
	uint8_t *to;

	if (v->n_hints == 0)
		return;
	for (size_t i = 0; i < v->n_hints; i++)
		bytes += v->hints[i].cid.len;
	a = xmalloc(bytes + owner.len);
	a->bus = v->pins->options.bus;
	a->n = v->n_hints;
	to = (uint8_t *)&a->msgs[a->n];
	owner.ptr = memcpy(to, owner.ptr, owner.len);
	to += owner.len;
	for (size_t i = 0; i < a->n; i++) {
		struct slice cid = v->hints[i].cid;

		a->msgs[i] = v->hints[i];
		a->msgs[i].owner = owner;
		memcpy(to, cid.ptr, cid.len);
		a->msgs[i].cid = SLICE_OF(to, cid.len);
		to += cid.len;
	}
	store_when_durable(v->pins->options.store, mark, announce_durable, a);
}

/* How many pins came; negative: went.  A replacement does neither. */
static int64_t came(const struct verb_call *v)
{
	static const struct ulid none;
	int64_t n = 0;

	for (size_t i = 0; i < v->n; i++) {
		const struct entry *e = &v->entries[i];
		bool made =
			e->item.verb == VERB_CREATE && !e->made && ulid_cmp(&e->about, &none) == 0;

		if (!e->settled && e->result->outcome == PINS_DONE)
			n += made - (e->item.verb == VERB_REMOVE);
	}
	return n;
}

static struct op_dedup revision_claim(const struct verb_call *v, const struct ulid *id,
				      uint64_t rev)
{
	char text[ULID_TEXT_MAX];

	ulid_text(id, text);
	return (struct op_dedup){
		.owner = v->call->owner,
		.op_id = slice_str(
			arena_printf(v->mem, "revision %s %llu", text, (unsigned long long)rev)),
		.fingerprint = SLICE_LIT("revision"),
	};
}

bool verb_claim_revision(struct verb_call *v, struct entry *e, struct err *err)
{
	struct op_dedup *row;
	enum op_claim claim;

	if (!v->pins->options.shared || e->item.if_rev == 0 || e->settled)
		return true;
	row = arena_new_of(v->mem, struct op_dedup);
	*row = revision_claim(v, &e->item.id, e->item.if_rev);
	if (e->item.verb == VERB_REMOVE) /* marks it for verb_confirm_revision() */
		row->request_id = e->item.id;
	if (!op_claim(v->pins->options.store, row, v->now_us, 0, v->mem, &claim, err))
		return false;
	if (claim == OP_CLAIMED || claim == OP_TAKEN_OVER)
		e->revision_claim = row;
	else
		verb_settle(e, PINS_PRECONDITION,
			    "the pin is being changed concurrently; read it again");
	return true;
}

static bool is_removing(const struct op_dedup *claim, const struct ulid *id, int64_t now_us)
{
	return claim && claim->until > now_us && ulid_cmp(&claim->request_id, id) == 0;
}

static bool await_removal(struct verb_call *v, const struct pin_item *item, struct err *err)
{
	const struct pins_options *o = &v->pins->options;
	const struct op_dedup key = revision_claim(v, &item->id, item->base_rev);
	const void *claim;

	for (int64_t us = 2 * US_PER_MS;; us *= 2) {
		if (!store_row(o->store, TABLE_OP_DEDUP, &key, v->mem, &claim, err))
			return false;
		if (!is_removing(claim, &item->id, v->now_us))
			return true;
		if (us > REMOVAL_WAIT_US)
			return err_set(err, ERR_TIMEOUT,
				       "the pin may be removed by a concurrent call");
		if (o->pause)
			o->pause(o->clock, us);
		else
			usleep((useconds_t)us);
	}
}

static bool was_removed(const struct cid_view *view, struct slice owner, const struct ulid *id)
{
	for (const struct fact *f = view->facts; f < view->facts + view->n_facts; f++) {
		if (f->kind != FACT_END || f->cause != END_BY_OWNER)
			continue;
		if (slice_eq(f->owner, owner) && ulid_cmp(&f->request_id, id) == 0)
			return true;
	}
	return false;
}

/* A removal claims the revision and then reads the pin, and this call has written and now reads the
 * claim.  So at least one of them sees the other. */
bool verb_confirm_revision(struct verb_call *v, struct entry *e, struct err *err)
{
	const struct pins_options *o = &v->pins->options;
	const struct pin_item *item = &e->item;
	struct cid_view view;
	size_t wrong;

	if (item->overtaken)
		return err_set(err, ERR_TIMEOUT, "the pin was replaced by a concurrent call");
	if (!o->shared || v->call->dry_run || item->if_rev != 0)
		return true;
	if (item->rev == 0 || item->base_rev == 0 || e->result->outcome != PINS_DONE)
		return true;
	if (!await_removal(v, item, err) || !store_view(o->store, item->cid, v->mem, &view, err))
		return false;
	if (!was_removed(&view, v->call->owner, &item->id))
		return true;
	*e->result = (struct pins_result){ .outcome = PINS_NOT_FOUND, .why = "" };
	/* The removal may not have deleted the pin's row yet, which shows the refused change. */
	return store_repair(o->store, &item->cid, 1, false, &wrong, err);
}

/* A claim that cannot be released expires after OP_RUN_US. */
static void release_revisions(struct verb_call *v)
{
	struct err why;

	for (size_t i = 0; i < v->n; i++)
		if (v->entries[i].revision_claim &&
		    !op_release(v->pins->options.store, v->entries[i].revision_claim, false, &why))
			log_err(LOG_WARN, &why, "cannot release the claim on a revision");
}

bool verb_finish(struct verb_call *v, bool ok, uint64_t *mark, struct err *err)
{
	release_revisions(v);
	if (!ok) {
		give_up(v);
		/* Of several changes some may have been made: nobody knows. */
		if (v->begun)
			err->code = ERR_TIMEOUT;
		verb_record_failures(v, err);
		return false;
	}
	verb_record_failures(v, NULL);
	if (v->call->dry_run) {
		if (v->call->reservation)
			v->call->reservation->pins += v->gate.reserved;
		else
			give_up(v);
		*mark = 0;
		return true;
	}
	owners_settle(v->pins->owners, v->call->owner, v->gate.reserved, came(v));
	for (size_t i = 0; i < v->n; i++) {
		if (v->entries[i].claimed)
			finish_op(v, &v->entries[i]);
	}
	ok = verb_record(v, err);
	*mark = store_mark(v->pins->options.store);
	for (size_t i = 0; i < v->n_hints && v->pins->options.changed; i++)
		v->pins->options.changed(v->pins->options.changed_ctx, v->hints[i].cid);
	announce(v, *mark);
	if (!ok) /* the change stands, but must not be acknowledged without its record */
		err->code = ERR_TIMEOUT;
	return ok;
}
