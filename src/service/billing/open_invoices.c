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

static struct open_invoice_summary read_summary(const json_t *body)
{
	const int64_t stage = doc_int(body, "stage");

	return (struct open_invoice_summary){
		doc_int(body, "owed") != 0, doc_int(body, "overdue") != 0,
		doc_int(body, "failing") != 0,
		stage > DEBT_NONE && stage <= DEBT_UNPINNING ? (enum debt_stage)stage : DEBT_NONE
	};
}

static void write_summary(const struct open_invoice_summary *s, json_t *body)
{
	doc_set_int(body, "owed", s->owed);
	doc_set_int(body, "overdue", s->overdue);
	doc_set_int(body, "failing", s->failing);
	doc_set_int(body, "stage", s->stage);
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
	const int64_t longest =
		read_summary(body).owed ? v->walk->max_wait_us : v->walk->max_closed_wait_us;
	int64_t due = doc_int(body, "due") - now, held = doc_int(body, "held_until") - now;

	due = due > longest + US_PER_MIN ? 0 : due;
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
	v->entry.summary = read_summary(edit->body);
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
	write_summary(&v->entry.summary, edit->body);
	return DOC_PUT;
}

/* Calls `fn` for each document of the queue, until it fails or clears *go_on. */
typedef bool entry_fn(void *ctx, struct doc_name name, const json_t *body, bool *go_on,
		      struct err *err);

static bool each_entry(const struct documents *docs, entry_fn *fn, void *ctx, struct err *err)
{
	struct doc_name starts[sizeof(SHARD_NAMES) - 1];
	bool go_on = true;
	uint64_t used;

	for (size_t shard = 0; shard < ARRAY_LEN(starts); shard++)
		starts[shard] = shard_start(shard);
	used = documents_used_scopes(docs, starts, ARRAY_LEN(starts));
	for (size_t shard = 0; shard < ARRAY_LEN(starts) && go_on; shard++) {
		CLEANUP(json_decref) json_t *page = NULL;
		struct doc_name name = starts[shard];

		if (!(used >> shard & 1))
			continue;
		do {
			CLEANUP(json_decref)
			json_t *previous UNUSED = TAKE(page); /* holds the key */

			if (!documents_list(docs, name, PAGE, &page, err))
				return false;
			for (void *it = json_object_iter(page); it && go_on;
			     it = json_object_iter_next(page, it)) {
				name.key = slice_str(json_object_iter_key(it));
				if (!fn(ctx, name, json_object_iter_value(it), &go_on, err))
					return false;
			}
		} while (go_on && json_object_size(page) == PAGE);
	}
	return true;
}

static struct invoice_ref ref_of(struct slice key)
{
	const struct slice owner = slice_cut(&key, ' ');

	return (struct invoice_ref){ owner, key };
}

static bool visit_entry(void *ctx, struct doc_name name, const json_t *body, bool *go_on,
			struct err *err)
{
	struct visit *v = ctx;

	v->entry.ref = ref_of(name.key);
	if (!is_due(v, body))
		return true;
	if (!documents_edit(v->docs, name, hold, v, err))
		return false;
	if (!v->held_until)
		return true;
	*go_on = v->walk->visit(v->walk->ctx, &v->entry);
	return documents_edit(v->docs, name, release, v, err);
}

bool open_invoices_walk(const struct documents *docs, struct open_invoice_walk *walk,
			struct err *err)
{
	return each_entry(docs, visit_entry, &(struct visit){ docs, walk }, err);
}

struct reading {
	open_invoice_fn *fn;
	void *ctx;
};

static bool read_entry(void *ctx, struct doc_name name, const json_t *body, bool *go_on UNUSED,
		       struct err *err)
{
	const struct reading *r = ctx;

	return r->fn(r->ctx,
		     &(struct open_invoice){ ref_of(name.key), .summary = read_summary(body) },
		     err);
}

bool open_invoices_each(const struct documents *docs, open_invoice_fn *fn, void *ctx,
			struct err *err)
{
	return each_entry(docs, read_entry, &(struct reading){ fn, ctx }, err);
}
