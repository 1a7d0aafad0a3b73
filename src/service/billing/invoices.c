#include "service/billing/invoices.h"

struct doc_name invoice_name(struct invoice_ref ref)
{
	return (struct doc_name){ DOCUMENT_INVOICE, ref.owner, ref.number };
}

static bool has_status(const json_t *invoice, const char *status)
{
	return doc_is(invoice, "status", status);
}

void invoice_record(json_t *invoice, const char *state, int64_t now_us)
{
	if (!json_object_get(invoice, "history"))
		json_object_set_new(invoice, "history", json_array());
	json_array_append_new(json_object_get(invoice, "history"),
			      json_pack("{ssso}", "state", state, "at", doc_time(now_us)));
}

int64_t invoice_overdue_days(const json_t *invoice, int64_t today)
{
	bool sent = doc_is(invoice, "provider", "manual") ||
		    doc_text(json_object_get(invoice, "payment"), "id").len > 0;
	struct err err;
	int64_t due;

	if (!sent || !doc_is(invoice, "kind", "invoice") ||
	    !(has_status(invoice, "issued") || has_status(invoice, "past_due")) ||
	    !day_parse(doc_text(invoice, "due"), "due", &due, &err))
		return 0;
	return today > due ? today - due : 0;
}

void invoice_present(json_t *invoice, int64_t today)
{
	if (invoice_overdue_days(invoice, today) > 0)
		doc_set_text(invoice, "status", "past_due");
	json_object_del(invoice, "announced");
	json_object_del(json_object_get(invoice, "payment"), "scan");
}

void invoice_hide_error(json_t *invoice)
{
	json_object_del(json_object_get(invoice, "payment"), "error");
}

bool invoice_closed_at_provider(const json_t *invoice)
{
	const json_t *payment = json_object_get(invoice, "payment");

	return !json_object_get(invoice, "provider") || doc_is(invoice, "provider", "manual") ||
	       has_status(payment, "paid") || has_status(payment, "void");
}

bool invoices_list(const struct documents *docs, struct slice owner, json_t **out, struct err *err)
{
	if (!documents_list(docs, invoice_name((struct invoice_ref){ owner, SLICE_LIT("") }),
			    100000, out, err))
		return false;
	for (void *it = json_object_iter(*out); it; it = json_object_iter_next(*out, it))
		invoice_present(json_object_iter_value(it), usage_today(docs));
	return true;
}

static bool subtract(json_t *invoice, const json_t *earlier, __int128 *total, struct arena *mem,
		     struct err *err)
{
	unsigned decimals = (unsigned)json_integer_value(json_object_get(invoice, "decimals"));
	struct slice text = doc_text(earlier, "total"), number = doc_text(earlier, "number");
	__int128 amount;

	if (!slice_eq(doc_text(earlier, "currency"), doc_text(invoice, "currency")) ||
	    !signed_decimal_parse(text, decimals, &amount))
		return err_set(err, ERR_INVALID,
			       "cannot bill the rest of the month: its earlier invoice %.*s is in "
			       "a different currency than its price is now",
			       SLICE_FMT(number));
	amount = -amount;
	*total += amount;
	json_array_append_new(
		json_object_get(invoice, "lines"),
		json_pack("{ssss}", "description",
			  arena_printf(mem, "already billed in %.*s", SLICE_FMT(number)), "amount",
			  decimal_text(amount, decimals, mem)));
	return true;
}

/* The queue entry comes first, and is woken again once there is an invoice to work on. */
static bool store_invoice(const struct documents *docs, json_t *invoice, bool *created,
			  struct arena *mem, struct err *err)
{
	const struct invoice_ref ref = { doc_text(invoice, "owner"), doc_text(invoice, "number") };

	/* A restored store uses a number again.  A provider must not take that invoice for an earlier
	 * one of another amount. */
	doc_set_text(invoice, "id",
		     doc_id_of(docs,
			       arena_printf(mem, "invoice %.*s %.*s %s %s", SLICE_FMT(ref.owner),
					    SLICE_FMT(ref.number), doc_string(invoice, "total"),
					    doc_string(invoice, "currency")),
			       mem));
	invoice_record(invoice, "issued", clock_wall_us(docs->clock));
	return open_invoices_add(docs, ref, err) &&
	       documents_create(docs, invoice_name(ref), invoice, 0, created, err) &&
	       open_invoices_add(docs, ref, err);
}

/* *none says that it failed only because there is no price or nothing left to bill. */
static bool next(const struct documents *docs, struct slice owner, struct month month, bool issue,
		 bool *none, json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *invoice = json_object();
	CLEANUP(json_decref) json_t *all = NULL;
	const char *period = arena_printf(mem, "%.7s", day_text(month.first, mem)), *number;
	bool created = false;
	__int128 total;

	/* In this order, an invoice that is issued meanwhile takes our number. */
	if (!invoices_list(docs, owner, &all, err) ||
	    !prices_charge(docs, owner, month, invoice, &total, none, err))
		return false;
	for (unsigned n = 1;; n++) {
		const json_t *earlier;

		number = arena_printf(mem, "%s-%03u", period, n);
		earlier = json_object_get(all, number);
		if (!earlier)
			break;
		if (issue && has_status(earlier, "void") && !invoice_closed_at_provider(earlier))
			return err_set(
				err, ERR_INVALID,
				"cannot issue a replacement yet: the payment provider has not yet "
				"confirmed that it cancelled the voided invoice %s; retry later",
				number);
		if (!has_status(earlier, "void") && !subtract(invoice, earlier, &total, mem, err))
			return false;
	}
	json_object_update_new(invoice,
			       json_pack("{ssss%ssssssssss}", "number", number, "owner", owner.ptr,
					 owner.len, "period", period, "date",
					 day_text(usage_today(docs), mem), "kind",
					 total < 0 ? "credit_note" : "invoice", "status",
					 issue ? "issued" : "draft", "total",
					 decimal_text(total,
						      (unsigned)json_integer_value(
							      json_object_get(invoice, "decimals")),
						      mem)));
	if (total < 0) /* the operator refunds it */
		doc_set_text(invoice, "provider", "manual");
	if (issue && total != 0 && !store_invoice(docs, invoice, &created, mem, err))
		return false;
	*none = total == 0;
	if (issue && !created)
		return err_set(err, ERR_INVALID, "nothing is left to invoice for %s", period);
	*out = TAKE(invoice);
	return true;
}

bool invoices_next(const struct documents *docs, struct slice owner, struct month month, bool issue,
		   json_t **out, struct err *err)
{
	return next(docs, owner, month, issue, &(bool){ false }, out, err);
}

bool invoices_close_month(const struct documents *docs, struct slice owner, struct month month,
			  json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct doc_name name = { DOCUMENT_CLOSED_MONTH, owner,
				       slice_str(day_text(month.first, mem)) };
	CLEANUP(json_decref) json_t *closed = NULL;
	bool none = false;

	if (!documents_get(docs, name, &closed, err))
		return false;
	if (closed)
		return true;
	closed = json_object();
	return (next(docs, owner, month, true, &none, out, err) || none) &&
	       documents_put(docs, name, closed, 0, err);
}

struct closing {
	const char *status;
	int64_t now_us;
	bool done;
};

static enum doc_step close_invoice(void *ctx, struct doc_edit *edit)
{
	struct closing *c = ctx;

	c->done = has_status(edit->body, "issued");
	if (!c->done)
		return DOC_KEEP;
	doc_set_text(edit->body, "status", c->status);
	invoice_record(edit->body, c->status, c->now_us);
	return DOC_PUT;
}

bool invoices_get(const struct documents *docs, struct invoice_ref ref, const char *status,
		  json_t **out, struct err *err)
{
	CLEANUP(json_decref) json_t *invoice = NULL;
	struct closing closing = { status, clock_wall_us(docs->clock) };

	*out = NULL;
	if (!owner_valid(ref.number)) /* not short, printable text */
		return true;
	if ((status && !documents_edit(docs, invoice_name(ref), close_invoice, &closing, err)) ||
	    (closing.done && !open_invoices_add(docs, ref, err)) ||
	    !documents_get(docs, invoice_name(ref), &invoice, err))
		return false;
	if (invoice && status && !has_status(invoice, status))
		return err_set(err, ERR_INVALID, "invoice %.*s is already %s",
			       SLICE_FMT(ref.number), doc_string(invoice, "status"));
	invoice_present(invoice, usage_today(docs));
	*out = TAKE(invoice);
	return true;
}
