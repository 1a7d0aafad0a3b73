/* The steps of a verb that write the caller's audit record. */
#include "base/buf.h"
#include "service/pins/pin_verb.h"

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
