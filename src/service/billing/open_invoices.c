#include "service/billing/open_invoices.h"

#define SHARD_NAMES "0123456789abcdef"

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
	struct open_invoice_record record = open_invoice_decode(edit->body);
	const struct waking *w = ctx;

	if (!edit->exists && !w->add)
		return DOC_KEEP;
	record.due = 0;
	record.woken_at = w->now_us;
	record.wakes++;
	open_invoice_encode(&record, edit->body);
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
	bool ended;
};

/* A time that is further ahead than it can have been set counts as past: the clock was set back. */
static bool is_due(const struct visit *v, struct open_invoice_record record)
{
	const int64_t now = clock_wall_us(v->docs->clock);
	const int64_t longest =
		record.summary.owed ? v->walk->max_wait_us : v->walk->max_closed_wait_us;
	int64_t due = record.due - now, held = record.held_until - now;

	due = due > longest + US_PER_MIN ? 0 : due;
	held = held > v->walk->hold_us + US_PER_MIN ? 0 : held;
	due = held > due ? held : due;
	if (due > 0 && due < v->walk->wait_us)
		v->walk->wait_us = due;
	return due <= 0;
}

static enum doc_step hold(void *ctx, struct doc_edit *edit)
{
	struct open_invoice_record record = open_invoice_decode(edit->body);
	struct visit *v = ctx;

	v->held_until = 0;
	if (!edit->exists || !is_due(v, record))
		return DOC_KEEP;
	v->held_until = record.held_until = clock_wall_us(v->docs->clock) + v->walk->hold_us;
	v->wakes = record.wakes;
	v->entry.woken_at = record.woken_at;
	v->entry.failures = record.failures;
	v->entry.summary = record.summary;
	open_invoice_encode(&record, edit->body);
	return DOC_PUT;
}

static enum doc_step release(void *ctx, struct doc_edit *edit)
{
	struct open_invoice_record record = open_invoice_decode(edit->body);
	struct visit *v = ctx;
	const int64_t wait_us = record.wakes == v->wakes ? v->entry.wait_us : 0;

	if (record.held_until != v->held_until)
		return DOC_KEEP;
	if (wait_us < 0)
		return DOC_DELETE;
	if (wait_us < v->walk->wait_us)
		v->walk->wait_us = wait_us;
	record.held_until = 0;
	record.due = clock_wall_us(v->docs->clock) + wait_us;
	record.failures = v->entry.failures;
	record.summary = v->entry.summary;
	open_invoice_encode(&record, edit->body);
	return DOC_PUT;
}

/* Calls `fn` for each document of the queue, until it fails or *ended is set. */
static bool each_entry(const struct documents *docs, doc_visit_fn *fn, void *ctx, const bool *ended,
		       struct err *err)
{
	struct doc_name starts[sizeof(SHARD_NAMES) - 1];
	uint64_t used;

	for (size_t shard = 0; shard < ARRAY_LEN(starts); shard++)
		starts[shard] = shard_start(shard);
	used = documents_used_scopes(docs, starts, ARRAY_LEN(starts));
	for (size_t shard = 0; shard < ARRAY_LEN(starts) && !*ended; shard++)
		if (used >> shard & 1 && !documents_walk(docs, starts[shard], fn, ctx, err))
			return false;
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
	if (!is_due(v, open_invoice_decode(body)))
		return true;
	if (!documents_edit(v->docs, name, hold, v, err))
		return false;
	if (!v->held_until)
		return true;
	*go_on = v->walk->visit(v->walk->ctx, &v->entry);
	v->ended = !*go_on;
	return documents_edit(v->docs, name, release, v, err);
}

bool open_invoices_walk(const struct documents *docs, struct open_invoice_walk *walk,
			struct err *err)
{
	struct visit v = { .docs = docs, .walk = walk };

	return each_entry(docs, visit_entry, &v, &v.ended, err);
}

struct reading {
	open_invoice_fn *fn;
	void *ctx;
};

static bool read_entry(void *ctx, struct doc_name name, const json_t *body, bool *go_on UNUSED,
		       struct err *err)
{
	const struct reading *r = ctx;

	if (slice_eq_str(ref_of(name.key).number, OPEN_CUSTOMER))
		return true;
	return r->fn(r->ctx,
		     &(struct open_invoice){ ref_of(name.key),
					     .summary = open_invoice_decode(body).summary },
		     err);
}

bool open_invoices_each(const struct documents *docs, open_invoice_fn *fn, void *ctx,
			struct err *err)
{
	return each_entry(docs, read_entry, &(struct reading){ fn, ctx }, &(bool){ false }, err);
}
