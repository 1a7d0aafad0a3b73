/* The steps of a verb that consult the caller's guard: policy and audit. */
#include "base/buf.h"
#include "service/pins/pin_ask.h"
#include "service/pins/pin_verb.h"

struct pin_attributes pins_attributes(struct slice cid, const struct fact *revision, int64_t now_us)
{
	return (struct pin_attributes){
		.cid = cid,
		.name = revision->name,
		.tags = revision->tags,
		.zones = revision->zones,
		.replicas = revision->rf_max == REPLICAS_EVERYWHERE ? POLICY_UNLIMITED
								    : revision->rf_max,
		.ttl_us = revision->expires_at ? revision->expires_at - now_us : POLICY_UNLIMITED,
		.priority = revision->priority,
	};
}

static struct fact revision_of(const struct owner_pin *row)
{
	return (struct fact){
		.kind = FACT_REVISION,
		.name = row->name,
		.meta = row->meta,
		.tags = row->tags,
		.zones = row->zones,
		.peer_tags = row->peer_tags,
		.rf_min = row->rf_min,
		.rf_max = row->rf_max,
		.priority = row->priority,
		.expires_at = row->expires_at,
	};
}

static bool ask_guard(struct verb_call *v, struct entry *e, enum action action, struct slice cid,
		      const struct fact *revision, struct err *err)
{
	const struct pin_attributes pin = pins_attributes(cid, revision, v->now_us);
	const struct pins_guard *guard = &v->call->guard;
	const char *denied;

	if (!guard->permit(guard->ctx, action, &pin, v->mem, &denied, err))
		return false;
	if (denied)
		verb_settle(e, PINS_FORBIDDEN, denied);
	return true;
}

bool verb_check_policy(struct verb_call *v, struct entry *e, struct err *err)
{
	const struct fact old = e->row ? revision_of(e->row) : (struct fact){ 0 };
	const struct pins_options *o = &v->pins->options;
	bool creating = e->item.verb == VERB_CREATE;
	struct fact next;
	struct err why;

	if (e->settled || !v->call->guard.permit)
		return true;
	if (e->row && (creating || e->item.verb == VERB_REMOVE) &&
	    !ask_guard(v, e, ACTION_PINS_DELETE, e->row->cid, &old, err))
		return false;
	if (e->settled || e->item.verb == VERB_REMOVE)
		return true;
	next = old;
	if (e->item.verb != VERB_RETRY &&
	    !pin_ask_apply(&e->item.ask, creating ? NULL : &old, v->owner, o->rf_min, o->rf_max,
			   e->item.now_us, v->now_us, &next, &why)) {
		verb_settle(e, PINS_INVALID, arena_printf(v->mem, "%s", why.text));
		return true;
	}
	return ask_guard(v, e, ACTION_PINS_WRITE, e->item.cid, &next, err);
}

static void add_line(struct buf *out, const struct entry *e, const struct ulid *request_id)
{
	char id[ULID_TEXT_MAX], text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;

	ulid_text(request_id, id);
	buf_add_str(out, out->len > 0 ? "\n" : "");
	buf_add_str(out, id);
	if (e->item.cid.len > 0 && cid_decode(e->item.cid, &cid, &ignored)) {
		buf_add_byte(out, ' ');
		buf_add(out, text,
			cid_text(&cid, cid_version(&cid) == 0 ? CID_BASE_V0 : 'b', text));
	}
	if (e->row && e->item.verb == VERB_CREATE) {
		ulid_text(&e->about, id);
		buf_printf(out, " replaces %s", id);
	}
}

bool verb_carry_record(struct verb_call *v, struct cid_change *change, struct err *err)
{
	const struct pins_guard *guard = &v->call->guard;
	const struct entry *e = &v->entries[0];
	CLEANUP(buf_free) struct buf pins = { 0 };

	if (!v->may_carry_record || v->n > 1 || !guard->prepare || e->item.outcome != PINS_DONE ||
	    !store_is_atomic(v->pins->options.store))
		return true;
	add_line(&pins, e, &e->item.id);
	v->carries_record =
		guard->prepare(guard->ctx, buf_slice(&pins), v->mem, &change->event, err);
	return v->carries_record;
}

bool verb_record(struct verb_call *v, struct err *err)
{
	const struct pins_guard *guard = &v->call->guard;
	CLEANUP(buf_free) struct buf pins = { 0 };

	for (size_t i = 0; i < v->n && guard->record && !v->carries_record; i++)
		if (v->entries[i].result->outcome == PINS_DONE)
			add_line(&pins, &v->entries[i], &v->entries[i].result->request_id);
	return pins.len == 0 || guard->record(guard->ctx, buf_slice(&pins), v->mem, err);
}
