#include "service/billing/invoices.h"

#include "base/log.h"

static struct doc_name invoice_name(struct slice owner, struct slice number)
{
	return (struct doc_name){ "billing_events", owner, number };
}

static bool has_status(const json_t *invoice, const char *status)
{
	return slice_eq_str(doc_text(invoice, "status"), status);
}

static void mark_past_due(const struct documents *docs, json_t *invoice)
{
	struct err err;
	int64_t due;

	if (has_status(invoice, "issued") && slice_eq_str(doc_text(invoice, "kind"), "invoice") &&
	    day_parse(doc_text(invoice, "due"), "due", &due, &err) && due < usage_today(docs))
		json_object_set_new(invoice, "status", json_string("past_due"));
}

bool invoices_list(const struct documents *docs, struct slice owner, json_t **out, struct err *err)
{
	if (!documents_list(docs, invoice_name(owner, SLICE_LIT("")), 100000, out, err))
		return false;
	for (void *it = json_object_iter(*out); it; it = json_object_iter_next(*out, it))
		mark_past_due(docs, json_object_iter_value(it));
	return true;
}

static bool subtract(json_t *invoice, const json_t *earlier, __int128 *total, struct arena *mem,
		     struct err *err)
{
	unsigned decimals = (unsigned)json_integer_value(json_object_get(invoice, "decimals"));
	struct slice text = doc_text(earlier, "total"), number = doc_text(earlier, "number");
	bool credit = slice_starts_with(text, "-");
	__int128 amount;

	if (!slice_eq(doc_text(earlier, "currency"), doc_text(invoice, "currency")) ||
	    !decimal_parse(SLICE_OF(text.ptr + credit, text.len - credit), decimals, &amount))
		return err_set(err, ERR_INVALID, "invoice %.*s is in another currency",
			       SLICE_FMT(number));
	amount = credit ? amount : -amount;
	*total += amount;
	json_array_append_new(
		json_object_get(invoice, "lines"),
		json_pack("{ssss}", "description",
			  arena_printf(mem, "already billed in %.*s", SLICE_FMT(number)), "amount",
			  decimal_text(amount, decimals, mem)));
	return true;
}

bool invoices_next(const struct documents *docs, struct slice owner, struct month month, bool issue,
		   json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *invoice = json_object();
	CLEANUP(json_decref) json_t *all = NULL;
	const char *period = arena_printf(mem, "%.7s", day_text(month.first, mem)), *number;
	bool created = false;
	__int128 total;

	/* In this order, an invoice that is issued meanwhile takes our number. */
	if (!invoices_list(docs, owner, &all, err) ||
	    !prices_charge(docs, owner, month, invoice, &total, err))
		return false;
	for (unsigned n = 1;; n++) {
		const json_t *earlier;

		number = arena_printf(mem, "%s-%03u", period, n);
		earlier = json_object_get(all, number);
		if (!earlier)
			break;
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
	if (issue && total != 0 &&
	    !documents_create(docs, invoice_name(owner, slice_str(number)), invoice, 0, &created,
			      err))
		return false;
	if (issue && !created)
		return err_set(err, ERR_INVALID, "nothing is left to invoice for %s", period);
	*out = TAKE(invoice);
	return true;
}

static bool close_for_owner(const struct documents *docs, struct slice owner, void *month,
			    struct err *err)
{
	CLEANUP(json_decref) json_t *invoice = NULL;
	LOG_FIELD("owner", "%.*s", SLICE_FMT(owner));

	if (invoices_next(docs, owner, *(struct month *)month, true, &invoice, err))
		log_info("issued invoice %.*s", SLICE_FMT(doc_text(invoice, "number")));
	else if (err->code == ERR_INVALID)
		log_info("no monthly invoice: %s", err->text);
	else
		return false;
	return true;
}

static enum doc_step advance(void *ctx, struct doc_edit *edit)
{
	const struct month *closed = ctx;

	if (json_integer_value(json_object_get(edit->body, "open_month")) != closed->first)
		return DOC_KEEP;
	json_object_set_new(edit->body, "open_month", json_integer(closed->end));
	return DOC_PUT;
}

bool invoices_close_months(const struct documents *docs, struct err *err)
{
	CLEANUP(json_decref) json_t *state = NULL;
	CLEANUP(json_decref) json_t *prices = NULL;
	struct month month;

	if (!documents_get(docs, metering_name(), &state, err) || !prices_list(docs, &prices, err))
		return false;
	month = month_of(json_integer_value(json_object_get(state, "open_month")));
	for (; state && month.end * US_PER_DAY + US_PER_H <= clock_wall_us(docs->clock);
	     month = month_of(month.end))
		if ((json_object_size(prices) > 0 &&
		     !each_owner(docs, close_for_owner, &month, err)) ||
		    !documents_edit(docs, metering_name(), advance, &month, err))
			return false;
	return true;
}

static enum doc_step close_invoice(void *status, struct doc_edit *edit)
{
	if (!has_status(edit->body, "issued"))
		return DOC_KEEP;
	json_object_set_new(edit->body, "status", json_string(*(const char **)status));
	return DOC_PUT;
}

bool invoices_get(const struct documents *docs, struct slice owner, struct slice number,
		  const char *status, json_t **out, struct err *err)
{
	CLEANUP(json_decref) json_t *invoice = NULL;
	const struct doc_name name = invoice_name(owner, number);

	*out = NULL;
	if (!owner_valid(number)) /* not short, printable text */
		return true;
	if ((status && !documents_edit(docs, name, close_invoice, &status, err)) ||
	    !documents_get(docs, name, &invoice, err))
		return false;
	if (invoice && status && !has_status(invoice, status))
		return err_set(err, ERR_INVALID, "invoice %.*s is already %.*s", SLICE_FMT(number),
			       SLICE_FMT(doc_text(invoice, "status")));
	mark_past_due(docs, invoice);
	*out = TAKE(invoice);
	return true;
}
