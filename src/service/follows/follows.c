#include "service/follows/follows.h"

#include "service/pins/gateway_default.h"
#include "service/pins/pin_ask.h"

#define NAMES_PAGE 100

static struct doc_name name_of(struct follow_ref ref)
{
	return (struct doc_name){ DOCUMENT_FOLLOW, ref.owner, ref.name };
}

bool follows_get(const struct documents *docs, struct follow_ref ref, struct arena *mem,
		 struct follow **out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;
	struct follow *f;

	if (!documents_get(docs, name_of(ref), &body, err))
		return false;
	*out = NULL;
	if (!body)
		return true;
	f = arena_new_of(mem, struct follow);
	f->owner = arena_copy(mem, ref.owner);
	if (!ipns_name_parse(ref.name, &f->name, err) || !follow_decode(body, mem, f, err))
		return err_wrap(err, "follow %.*s", SLICE_FMT(ref.name));
	*out = f;
	return true;
}

bool follows_list(const struct documents *docs, struct follow_ref after, size_t limit,
		  struct arena *mem, struct slice_list *out, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;

	if (!documents_list(docs, name_of(after), limit, &page, err))
		return false;
	*out = (struct slice_list){ arena_new_array(mem, struct slice, json_object_size(page)), 0 };
	for (void *it = json_object_iter(page); it; it = json_object_iter_next(page, it))
		out->at[out->n++] = arena_copy(mem, slice_str(json_object_iter_key(it)));
	return true;
}

bool follows_version_pins(const struct documents *docs, struct slice owner, struct map *out,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct follow_ref ref = { .owner = owner };
	struct slice_list names;
	struct follow *f;

	do {
		if (!follows_list(docs, ref, NAMES_PAGE, mem, &names, err))
			return false;
		for (size_t i = 0; i < names.n; i++) {
			ref.name = names.at[i];
			if (!follows_get(docs, ref, mem, &f, err))
				return false;
			for (size_t k = 0; f && k < f->n_versions; k++)
				(void)map_ensure(out, MAP_KEY(f->versions[k].pin), 1);
		}
	} while (names.n == NAMES_PAGE);
	return true;
}

bool follows_read_states(const struct documents *docs, struct follow *f, struct arena *mem,
			 const struct owner_pin **pins, struct err *err)
{
	struct ulid ids[FOLLOW_VERSIONS_MAX];

	if (f->n_versions == 0)
		return true;
	if (!pins)
		pins = arena_new_array(mem, const struct owner_pin *, f->n_versions);
	for (size_t i = 0; i < f->n_versions; i++)
		ids[i] = f->versions[i].pin;
	if (!store_find_all(docs->store, f->owner, ids, f->n_versions, mem, pins, err))
		return false;
	for (size_t i = 0; i < f->n_versions; i++)
		follow_see_pin(f, &f->versions[i], pins[i]);
	return true;
}

bool follows_set_gateway(struct pins *pins, const struct pins_call *call, const struct follow *f,
			 struct slice value, struct arena *mem, struct pins_result *refusal,
			 struct err *err)
{
	const struct pin_ask ask = { .given = SETTING_GATEWAY,
				     .meta = pin_meta_with_gateway((struct pair_list){ 0 }, &value,
								   mem) };

	for (size_t i = 0; i < f->n_versions; i++) {
		const struct owner_pin *pin;
		struct pins_result result;

		if (!store_find(pins_options_of(pins)->store, f->owner, f->versions[i].pin, mem,
				&pin, err))
			return false;
		if (!pin)
			continue;
		if (pin_meta_opts_out(pin->meta) == slice_eq_str(value, "off") &&
		    !gateway_withholds(pins, pin))
			continue;
		if (!pins_revise(pins, call, pin->request_id, 0, &ask, mem, &result,
				 &(uint64_t){ 0 }, err))
			return false;
		if (result.outcome != PINS_DONE && result.outcome != PINS_NOT_FOUND) {
			*refusal = result;
			break;
		}
	}
	return true;
}

struct put {
	const struct follow *given;
	struct follow *stored;
	struct arena *mem;
	struct err *err;
	bool has_room, valid;
	enum follow_put outcome;
};

/* A stored follow that is malformed is replaced. */
static enum doc_step put_follow(void *ctx, struct doc_edit *edit)
{
	struct put *p = ctx;
	struct pin_ask pin = p->given->pin;
	struct err ignored;

	p->valid = true;
	p->outcome = edit->exists ? FOLLOW_CHANGED : p->has_room ? FOLLOW_CREATED : FOLLOW_TOO_MANY;
	if (p->outcome == FOLLOW_TOO_MANY)
		return DOC_KEEP;
	if (!edit->exists || !follow_decode(edit->body, p->mem, p->stored, &ignored))
		*p->stored = *p->given;
	else if (follow_is_site(p->stored) || follow_is_site(p->given))
		p->outcome = FOLLOW_KEPT;
	if (p->outcome == FOLLOW_KEPT)
		return DOC_KEEP;
	p->valid = pin_ask_inherit(&pin, &p->stored->pin.settings, SETTING_GATEWAY, p->mem,
				   &(unsigned){ 0 }, p->err);
	if (!p->valid)
		return DOC_KEEP;
	p->stored->every_us = p->given->every_us;
	p->stored->keep = p->given->keep;
	p->stored->max_size = p->given->max_size;
	p->stored->pin = pin;
	p->stored->author = p->given->author;
	follow_encode(p->stored, edit->body);
	return DOC_PUT;
}

bool follows_put(const struct documents *docs, const struct follow *f, size_t max,
		 enum follow_put *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct follow_ref ref = follow_ref_of(f), first = { f->owner, SLICE_LIT("") };
	struct put put = { f, arena_new_of(mem, struct follow), mem, err };
	struct slice_list names;

	if (!follows_list(docs, first, max + 1, mem, &names, err))
		return false;
	put.has_room = names.n < max;
	if ((put.has_room && !schedule_announce(docs, ref, err)) ||
	    !documents_edit(docs, name_of(ref), put_follow, &put, err) || !put.valid)
		return false;
	*out = put.outcome;
	/* Concurrent calls may all have seen room for one more (rule R9). */
	if (*out == FOLLOW_CREATED && !follows_list(docs, first, max + 1, mem, &names, err))
		return false;
	if (*out == FOLLOW_CREATED && names.n > max) {
		*out = FOLLOW_TOO_MANY;
		return follows_remove(docs, ref, mem, &(bool){ false }, &put.stored, err);
	}
	return *out == FOLLOW_TOO_MANY || schedule_wake(docs, ref, err);
}

struct change {
	const struct follow *before;
	struct follow *after;
	follow_change_fn *fn;
	void *ctx;
	struct arena *mem;
	struct err *err;
	bool readable, found;
};

static enum doc_step change_follow(void *ctx, struct doc_edit *edit)
{
	CLEANUP(json_decref) json_t *old = json_deep_copy(edit->body);
	struct change *c = ctx;

	*c->after = *c->before;
	c->readable = !edit->exists || follow_decode(edit->body, c->mem, c->after, c->err);
	c->found = edit->exists && c->readable && c->after->id == c->before->id;
	if (!c->found)
		return DOC_KEEP;
	follow_see_states(c->after, c->before);
	if (c->fn)
		c->fn(c->ctx, c->after);
	follow_encode(c->after, edit->body);
	return json_equal(old, edit->body) ? DOC_KEEP : DOC_PUT;
}

bool follows_change(const struct documents *docs, struct follow *f, follow_change_fn *fn, void *ctx,
		    struct arena *mem, bool *found, struct err *err)
{
	struct change c = { f, arena_new_of(mem, struct follow), fn, ctx, mem, err };

	if (!documents_edit(docs, name_of(follow_ref_of(f)), change_follow, &c, err) || !c.readable)
		return false;
	if (c.found)
		*f = *c.after;
	*found = c.found;
	return true;
}

struct removal {
	struct follow *last;
	struct arena *mem;
	bool found, readable;
};

static enum doc_step delete_follow(void *ctx, struct doc_edit *edit)
{
	struct removal *r = ctx;
	struct err ignored;

	r->found = edit->exists;
	r->readable = edit->exists && follow_decode(edit->body, r->mem, r->last, &ignored);
	return DOC_DELETE;
}

/* The next visit deletes the listing and the entry of the schedule. */
bool follows_remove(const struct documents *docs, struct follow_ref ref, struct arena *mem,
		    bool *found, struct follow **last, struct err *err)
{
	struct removal r = { arena_new_of(mem, struct follow), mem };

	r.last->owner = arena_copy(mem, ref.owner);
	if (!ipns_name_parse(ref.name, &r.last->name, err) ||
	    !documents_edit(docs, name_of(ref), delete_follow, &r, err))
		return false;
	*found = r.found;
	*last = r.readable ? r.last : NULL;
	return !r.found || schedule_wake(docs, ref, err);
}
