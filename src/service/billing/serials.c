#include "service/billing/serials.h"

#include <inttypes.h>

#define PER_PARTITION 10000
#define ATTEMPTS      1000

static struct doc_name counter_name(void)
{
	return (struct doc_name){ DOCUMENT_SERIAL_COUNTER, SLICE_LIT("all"), SLICE_LIT("counter") };
}

static struct doc_name index_name(int64_t serial, struct arena *mem)
{
	return (struct doc_name){ DOCUMENT_SERIAL,
				  slice_str(arena_printf(mem, "%" PRId64, serial / PER_PARTITION)),
				  slice_str(arena_printf(mem, "%" PRId64, serial)) };
}

static json_t *holder_json(struct invoice_ref ref)
{
	return json_pack("{ss%ss%}", "owner", ref.owner.ptr, ref.owner.len, "number",
			 ref.number.ptr, ref.number.len);
}

static struct invoice_ref holder_of(const json_t *body)
{
	return (struct invoice_ref){ doc_text(body, "owner"), doc_text(body, "number") };
}

bool serials_index(const struct documents *docs, int64_t serial, struct invoice_ref ref,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = holder_json(ref);

	return documents_create(docs, index_name(serial, mem), body, 0, &(bool){ false }, err);
}

bool serials_find(const struct documents *docs, int64_t serial, struct arena *mem,
		  struct invoice_ref *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, index_name(serial, mem), &body, err))
		return false;
	*out = (struct invoice_ref){ arena_copy(mem, holder_of(body).owner),
				     arena_copy(mem, holder_of(body).number) };
	return true;
}

static bool set_serial(const void *serial, struct invoice *invoice, int64_t now_us UNUSED,
		       struct arena *mem UNUSED, struct err *err UNUSED)
{
	if (invoice->needs_serial)
		invoice->serial = *(const int64_t *)serial;
	invoice->needs_serial = false;
	return true;
}

/* The index comes last, and so shows that the invoice has its serial. */
static bool hand_over(const struct documents *docs, const json_t *counter, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t serial = doc_int(counter, "last");
	struct invoice_change change = { holder_of(counter), set_serial, &serial };
	struct invoice_ref indexed;

	if (change.ref.number.len == 0)
		return true;
	if (!serials_find(docs, serial, mem, &indexed, err))
		return false;
	/* One owner's damaged invoice must not stop the others. */
	return indexed.number.len > 0 ||
	       ((invoices_change(docs, &change, mem, err) || err->code == ERR_CORRUPT) &&
		serials_index(docs, serial, change.ref, err));
}

struct advance {
	int64_t expected;
	json_t *next;
	bool done;
};

static enum doc_step advance_counter(void *ctx, struct doc_edit *edit)
{
	struct advance *a = ctx;

	a->done = doc_int(edit->body, "last") == a->expected;
	json_object_clear(edit->body);
	json_object_update(edit->body, a->next);
	return a->done ? DOC_PUT : DOC_KEEP;
}

static bool read_counter(const struct documents *docs, int64_t *last, struct err *err)
{
	CLEANUP(json_decref) json_t *counter = NULL;

	if (!documents_get(docs, counter_name(), &counter, err))
		return false;
	*last = doc_int(counter, "last");
	return hand_over(docs, counter, err);
}

bool serials_last(const struct documents *docs, int64_t *out, struct err *err)
{
	CLEANUP(json_decref) json_t *counter = NULL;

	if (!documents_get(docs, counter_name(), &counter, err))
		return false;
	*out = doc_int(counter, "last");
	return true;
}

/* The invoice is read after the counter, so it shows any serial that the counter has given it. */
bool serials_assign(const struct documents *docs, struct invoice_ref ref, struct err *err)
{
	for (int i = 0; i < ATTEMPTS; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		CLEANUP(json_decref) json_t *next = holder_json(ref);
		struct advance a = { .next = next };
		struct ledger ledger;
		const struct invoice *invoice;

		if (!read_counter(docs, &a.expected, err) ||
		    !invoices_read(docs, ref.owner, mem, &ledger, err))
			return false;
		invoice = ledger_find(&ledger, ref.number);
		if (!invoice || !invoice->needs_serial)
			return true;
		doc_set_int(next, "last", a.expected + 1);
		if (!documents_edit(docs, counter_name(), advance_counter, &a, err))
			return false;
	}
	return err_set(err, ERR_UNAVAILABLE, "too many invoices are being issued at once; retry");
}

bool serials_skip_to(const struct documents *docs, int64_t last, struct err *err)
{
	CLEANUP(json_decref) json_t *next = json_pack("{sI}", "last", (json_int_t)last);
	struct advance a = { .next = next };

	while (!a.done) {
		if (!read_counter(docs, &a.expected, err))
			return false;
		if (a.expected >= last)
			return true;
		if (!documents_edit(docs, counter_name(), advance_counter, &a, err))
			return false;
	}
	return true;
}
