/* The verb that removes kept content. */
#include "service/pins/pin_verb.h"
#include "store/kept.h"

/* The content belongs to both pins, so a policy that protects either of them refuses. */
static bool admit(struct verb_call *v, struct entry *e, const struct owner_pin *kept,
		  struct err *err)
{
	if (!store_find_keeper(v->pins->options.store, request_ref_of_row(kept), v->mem, &e->row,
			       err) ||
	    !verb_admit(v, e, GATE_REMOVE, err))
		return false;
	e->row = kept;
	return verb_admit(v, e, GATE_REMOVE, err);
}

/* A planner releases the content of a request whose replacement has ended.  So the middle of a chain
 * must stay while older content waits for it to be pinned. */
static bool protect_older(struct verb_call *v, struct entry *e, struct err *err)
{
	const struct owner_pin *older = e->row;
	char text[CID_TEXT_MAX];
	struct cid cid;

	if (e->settled || e->row->status == STATUS_PINNED)
		return true;
	while (older && slice_eq(older->cid, e->row->cid))
		if (!store_find_kept(v->pins->options.store, older, v->mem, &older, err))
			return false;
	if (!older)
		return true;
	if (!cid_decode(older->cid, &cid, err))
		return false;
	cid_text(&cid, (char)older->cid_base, text);
	verb_settle(e, PINS_PRECONDITION,
		    arena_printf(v->mem,
				 "The same pin keeps the older content %s, which would be removed "
				 "too. Remove that content first with `pinfold pin rm`. `pinfold "
				 "pin restore` then gives it a pin of its own.",
				 text));
	return true;
}

bool pins_remove_kept(struct pins *pins, const struct pins_call *call, struct ulid id,
		      struct arena *mem, struct pins_result *result, uint64_t *mark,
		      struct err *err)
{
	const struct owner_pin *kept;
	struct verb_call v;
	struct entry *e;
	bool ok;

	if (!verb_begin(&v, pins, call, result, 1, mem, err))
		return false;
	e = &v.entries[0];
	e->item.verb = VERB_REMOVE_KEPT;
	e->item.id = e->about = id;
	ok = store_kept_row(pins->options.store, call->owner, id, mem, &kept, err);
	if (ok && kept) {
		e->item.cid = kept->cid;
		ok = admit(&v, e, kept, err) && protect_older(&v, e, err);
	}
	return verb_finish(&v, ok && verb_change(&v, err), mark, err);
}
