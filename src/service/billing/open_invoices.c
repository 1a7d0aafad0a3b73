#include "service/billing/open_invoices.h"

#define SHARD_NAMES "0123456789abcdef"
#define PAGE        500

static struct doc_name shard_start(size_t shard)
{
	return (struct doc_name){ DOCUMENT_OPEN_INVOICE, SLICE_OF(&SHARD_NAMES[shard], 1),
				  SLICE_LIT("") };
}

/* An owner's name has no spaces. */
static struct doc_name entry_name(struct invoice_ref ref, struct arena *mem)
{
	struct doc_name name = shard_start(digest_of(ref.owner).bytes[0] % strlen(SHARD_NAMES));

	name.key = slice_str(
		arena_printf(mem, "%.*s %.*s", SLICE_FMT(ref.owner), SLICE_FMT(ref.number)));
	return name;
}

struct waking {
	int64_t now_us;
	bool add;
};

static enum doc_step make_due(void *ctx, struct doc_edit *edit)
{
	const struct waking *w = ctx;

	if (!edit->exists && !w->add)
		return DOC_KEEP;
	doc_set_int(edit->body, "due", 0);
	doc_set_int(edit->body, "woken_at", w->now_us);
	doc_set_int(edit->body, "wakes", doc_int(edit->body, "wakes") + 1);
	return DOC_PUT;
}

static bool wake(const struct documents *docs, struct invoice_ref ref, bool add, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return documents_edit(docs, entry_name(ref, mem), make_due,
			      &(struct waking){ clock_wall_us(docs->clock), add }, err);
}

bool open_invoices_add(const struct documents *docs, struct invoice_ref ref, struct err *err)
{
	return wake(docs, ref, true, err);
}

bool open_invoices_wake(const struct documents *docs, struct invoice_ref ref, struct err *err)
{
	return wake(docs, ref, false, err);
}

struct visit {
	const struct documents *docs;
	struct open_invoice_walk *walk;
	struct open_invoice entry;
	int64_t wakes, held_until; /* 0: not held */
};

/* A time that is further ahead than it can have been set counts as past: the clock was set back. */
static bool is_due(const struct visit *v, const json_t *body)
{
	const int64_t now = clock_wall_us(v->docs->clock);
	int64_t due = doc_int(body, "due") - now, held = doc_int(body, "held_until") - now;

	due = due > v->walk->max_wait_us + US_PER_MIN ? 0 : due;
	held = held > v->walk->hold_us + US_PER_MIN ? 0 : held;
	due = held > due ? held : due;
	if (due > 0 && due < v->walk->wait_us)
		v->walk->wait_us = due;
	return due <= 0;
}

static enum doc_step hold(void *ctx, struct doc_edit *edit)
{
	struct visit *v = ctx;

	v->held_until = 0;
	if (!edit->exists || !is_due(v, edit->body))
		return DOC_KEEP;
	v->held_until = clock_wall_us(v->docs->clock) + v->walk->hold_us;
	v->wakes = doc_int(edit->body, "wakes");
	v->entry.woken_at = doc_int(edit->body, "woken_at");
	v->entry.failures = doc_int(edit->body, "failures");
	doc_set_int(edit->body, "held_until", v->held_until);
	return DOC_PUT;
}

static enum doc_step release(void *ctx, struct doc_edit *edit)
{
	struct visit *v = ctx;
	int64_t wait_us = doc_int(edit->body, "wakes") == v->wakes ? v->entry.wait_us : 0;

	if (doc_int(edit->body, "held_until") != v->held_until)
		return DOC_KEEP;
	if (wait_us < 0)
		return DOC_DELETE;
	if (wait_us < v->walk->wait_us)
		v->walk->wait_us = wait_us;
	json_object_del(edit->body, "held_until");
	doc_set_int(edit->body, "due", clock_wall_us(v->docs->clock) + wait_us);
	doc_set_int(edit->body, "failures", v->entry.failures);
	return DOC_PUT;
}

/* Moves name->key to the last entry of the page. */
static bool visit_page(struct visit *v, struct doc_name *name, json_t *page, bool *go_on,
		       struct err *err)
{
	const char *key;
	json_t *body;

	json_object_foreach(page, key, body)
	{
		name->key = v->entry.ref.number = slice_str(key);
		v->entry.ref.owner = slice_cut(&v->entry.ref.number, ' ');
		if (!*go_on || !is_due(v, body))
			continue;
		if (!documents_edit(v->docs, *name, hold, v, err))
			return false;
		if (!v->held_until)
			continue;
		*go_on = v->walk->visit(v->walk->ctx, &v->entry);
		if (!documents_edit(v->docs, *name, release, v, err))
			return false;
	}
	return true;
}

bool open_invoices_walk(const struct documents *docs, struct open_invoice_walk *walk,
			struct err *err)
{
	struct visit v = { docs, walk };
	bool go_on = true;

	for (size_t shard = 0; shard < strlen(SHARD_NAMES) && go_on; shard++) {
		CLEANUP(json_decref) json_t *page = NULL;
		struct doc_name name = shard_start(shard);

		do {
			CLEANUP(json_decref)
			json_t *previous UNUSED = TAKE(page); /* holds the key */

			if (!documents_list(docs, name, PAGE, &page, err) ||
			    !visit_page(&v, &name, page, &go_on, err))
				return false;
		} while (go_on && json_object_size(page) == PAGE);
	}
	return true;
}
