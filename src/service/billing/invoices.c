#include "service/billing/invoices.h"

#define CHANGE_ATTEMPTS 100

struct doc_name invoice_name(struct invoice_ref ref)
{
	return (struct doc_name){ DOCUMENT_INVOICE, ref.owner, ref.number };
}

struct invoice_ref invoice_ref_of(const struct invoice *invoice)
{
	return (struct invoice_ref){ slice_str(invoice->owner), slice_str(invoice->number) };
}

const char *invoice_id_of(const struct documents *docs, const struct invoice *inv,
			  struct arena *mem)
{
	return doc_id_of(docs,
			 arena_printf(mem, "invoice %s %s %s %s", inv->owner, inv->number,
				      amount_text(inv->total, inv->decimals, mem), inv->currency),
			 mem);
}

/* *bodies has the documents by number. */
static bool read_all(const struct documents *docs, struct slice owner, struct arena *mem,
		     json_t **bodies, struct ledger *out, struct err *err)
{
	if (!documents_all(docs, invoice_name((struct invoice_ref){ owner, SLICE_LIT("") }), bodies,
			   err))
		return false;
	*out = (struct ledger){ arena_new_array(mem, struct invoice,
						json_object_size(*bodies) + 1) };
	for (void *it = json_object_iter(*bodies); it; it = json_object_iter_next(*bodies, it)) {
		struct invoice *inv = &out->at[out->n++];

		if (!invoice_decode(json_object_iter_value(it), mem, inv, err))
			return false;
		inv->owner = (const char *)arena_copy(mem, owner).ptr;
		inv->number = arena_printf(mem, "%s", json_object_iter_key(it));
	}
	ledger_settle(out);
	return true;
}

bool invoices_read(const struct documents *docs, struct slice owner, struct arena *mem,
		   struct ledger *out, struct err *err)
{
	CLEANUP(json_decref) json_t *bodies = NULL;

	return read_all(docs, owner, mem, &bodies, out, err);
}

/* The queue entry comes first, and is woken again once there is an invoice to work on. */
bool invoices_create(const struct documents *docs, const struct invoice *invoice, bool *created,
		     struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_object();
	const struct invoice_ref ref = invoice_ref_of(invoice);

	invoice_encode(invoice, body);
	return open_invoices_add(docs, ref, err) &&
	       documents_create(docs, invoice_name(ref), body, 0, created, err) &&
	       open_invoices_add(docs, ref, err);
}

struct swap {
	const json_t *expected;
	const struct invoice *invoice;
	bool done;
};

static enum doc_step swap_invoice(void *ctx, struct doc_edit *edit)
{
	struct swap *s = ctx;

	s->done = json_equal(edit->body, s->expected);
	invoice_encode(s->invoice, edit->body);
	return s->done ? DOC_PUT : DOC_KEEP;
}

static bool try_change(const struct documents *docs, struct invoice_change *c, struct arena *mem,
		       bool *done, struct err *err)
{
	CLEANUP(json_decref) json_t *bodies = NULL, *before = json_object(), *after = json_object();
	const int64_t now_us = clock_wall_us(docs->clock);
	struct swap swap;

	*done = true;
	if (!read_all(docs, c->ref.owner, mem, &bodies, &c->ledger, err))
		return false;
	c->invoice = ledger_find(&c->ledger, c->ref.number);
	if (!c->invoice)
		return true;
	invoice_encode(c->invoice, before);
	if (c->apply && !c->apply(c->ctx, c->invoice, now_us, mem, err))
		return false;
	ledger_settle(&c->ledger);
	invoice_step(c->invoice, now_us, mem);
	invoice_encode(c->invoice, after);
	if (json_equal(before, after))
		return true;
	swap = (struct swap){ json_object_get(bodies, c->invoice->number), c->invoice };
	if ((!c->visiting && !open_invoices_add(docs, c->ref, err)) ||
	    !documents_edit(docs, invoice_name(c->ref), swap_invoice, &swap, err))
		return false;
	*done = swap.done;
	return c->visiting || open_invoices_add(docs, c->ref, err);
}

bool invoices_change(const struct documents *docs, struct invoice_change *c, struct arena *mem,
		     struct err *err)
{
	bool done = false;

	for (int i = 0; i < CHANGE_ATTEMPTS && !done; i++)
		if (!try_change(docs, c, mem, &done, err))
			return false;
	if (!done)
		return err_set(err, ERR_UNAVAILABLE,
			       "too many concurrent changes to an invoice; retry");
	for (size_t i = 0; i < c->ledger.n; i++) {
		const struct invoice *other = &c->ledger.at[i];

		if (other->status != other->standing.status &&
		    !open_invoices_add(docs, invoice_ref_of(other), err))
			return false;
	}
	return true;
}

struct entering {
	struct manual_entry entry;
	const struct ledger *ledger;
};

static bool apply_entry(const void *ctx, struct invoice *invoice, int64_t now_us, struct arena *mem,
			struct err *err)
{
	const struct entering *e = ctx;
	const bool voids = e->entry.kind == ENTRY_VOID && !e->entry.by_provider;

	if (voids && !ledger_check_void(e->ledger, invoice, err))
		return false;
	return invoice_enter(invoice, &e->entry, now_us, mem, err);
}

bool invoices_enter(const struct documents *docs, struct invoice_ref ref,
		    const struct manual_entry *entry, struct arena *mem, struct invoice **out,
		    struct err *err)
{
	struct entering entering = { .entry = *entry };
	struct invoice_change change = { .ref = ref, .apply = apply_entry, .ctx = &entering };

	entering.ledger = &change.ledger;
	if (!invoices_change(docs, &change, mem, err))
		return false;
	*out = change.invoice;
	return true;
}
