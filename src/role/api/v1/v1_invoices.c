/* The routes for invoices. */
#include <inttypes.h>

#include "billing/invoice_page.h"
#include "model/excerpt.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "service/billing/accounts.h"
#include "service/billing/credits.h"
#include "service/billing/issuing.h"
#include "service/billing/serials.h"
#include "service/billing/transfers.h"
#include "service/billing/usage.h"
#include "service/recovery.h"

#define REFERENCE_MAX 200

static json_t *view_of(const struct call *c, const struct invoice *invoice)
{
	const bool for_operator =
		grants_allow((struct grants){ .everywhere = c->decision.grants.everywhere },
			     ACTION_BILLING_READ);

	return invoice_view(invoice, usage_today(DOCS(c)), for_operator);
}

bool invoice_format_parse(struct slice text, enum invoice_format *out, struct err *err)
{
	static const char *const names[] = { "json", "html", "article" };

	for (*out = INVOICE_AS_JSON; *out < ARRAY_LEN(names); (*out)++)
		if (slice_eq_str(text, names[*out]))
			return true;
	return err_set(err, ERR_INVALID, "format must be json, html or article");
}

/* As JSON, or in the form that the parameter `format` names. */
static bool reply_invoice(struct call *c, const struct invoice *invoice, struct err *err)
{
	enum invoice_format format = INVOICE_AS_JSON;
	struct slice text;

	if (!query_one(c->req->query, "format", c->mem, &text, err))
		return false;
	if (text.ptr && !invoice_format_parse(text, &format, err))
		return false;
	if (format == INVOICE_AS_JSON)
		return reply_new(c, view_of(c, invoice));
	if (format == INVOICE_AS_HTML)
		invoice_page_write(invoice, usage_today(DOCS(c)), &c->res->body);
	else
		invoice_page_write_article(invoice, usage_today(DOCS(c)), &c->res->body);
	reply_header(c, "Content-Security-Policy",
		     "sandbox; default-src 'none'; style-src 'unsafe-inline'");
	c->res->content_type = "text/html; charset=utf-8";
	return reply_empty(c, 200);
}

bool read_period(struct call *c, struct month *out, struct err *err)
{
	struct slice text;
	int64_t day;

	if (!query_one(c->req->query, "period", c->mem, &text, err))
		return false;
	if (!text.ptr)
		return true;
	if (text.len != 7 || !day_parse(slice_str(arena_printf(c->mem, "%.*s-01", SLICE_FMT(text))),
					"period", &day, err))
		return err_set(err, ERR_INVALID, "period must be a month such as 2027-01");
	*out = month_of(day);
	return true;
}

/* An owner whose draft cannot be computed still has its other invoices shown. */
static bool read_with_drafts(const struct call *c, struct slice owner, struct arena *mem,
			     struct ledger *out, struct err *err)
{
	const struct billing_settings *s = c->api->options.billing.settings;

	return invoices_read(DOCS(c), owner, mem, out, err) &&
	       (!s || s->review_days == 0 || issuing_add_drafts(DOCS(c), owner, out, mem, err) ||
		err->code == ERR_INVALID);
}

/* ---- lists ---- */

struct listing {
	struct call *c;
	unsigned statuses;  /* bits; 0: all */
	struct month month; /* zero: all */
	json_t *invoices, *failures;
	size_t limit; /* a page of all owners ends with the owner that reaches it; 0: none */
	bool enough;
};

static bool read_statuses(struct call *c, unsigned *out, struct err *err)
{
	struct slice rest;

	if (!query_one(c->req->query, "status", c->mem, &rest, err))
		return false;
	while (rest.len > 0) {
		const struct slice name = slice_cut(&rest, ',');
		unsigned bits = slice_eq_str(name, "unpaid")
					? 1U << INVOICE_ISSUED | 1U << INVOICE_PAST_DUE |
						  1U << INVOICE_DEFERRED
					: 0;

		for (enum invoice_status status = 0; status < INVOICE_STATUSES; status++)
			bits |= (unsigned)slice_eq_str(name, invoice_status_name(status)) << status;
		if (!bits)
			return err_set(err, ERR_INVALID,
				       "status must be unpaid, or among draft, issued, past_due, "
				       "paid, credited, deferred, written_off, refunded and void");
		*out |= bits;
	}
	return true;
}

static bool list_owner(const struct documents *docs, struct slice owner, void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct listing *l = ctx;
	struct ledger ledger;

	if (!read_with_drafts(l->c, owner, mem, &ledger, err))
		return false;
	for (const struct invoice *inv = ledger.at; inv < ledger.at + ledger.n; inv++)
		if ((!l->statuses ||
		     l->statuses >> invoice_shown_status(inv, usage_today(docs)) & 1) &&
		    (!l->month.end ||
		     slice_starts_with(slice_str(day_text(l->month.first, mem)), inv->period)))
			json_array_append_new(l->invoices, view_of(l->c, inv));
	l->enough = l->limit > 0 && json_array_size(l->invoices) >= l->limit;
	return true;
}

bool v1_list_invoices(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *reply = json_pack("{s[]}", "invoices");
	struct listing l = { c, .invoices = json_object_get(reply, "invoices") };
	struct slice owner;
	struct query q;

	if (!owner_or_all(c, &owner) || !page_read(c, &q))
		return true;
	l.limit = q.limited ? (size_t)q.limit : 0;
	return read_statuses(c, &l.statuses, err) && read_period(c, &l.month, err) &&
	       (slice_eq(owner, ALL_OWNERS)
			? for_owners_until(c, true, list_owner, &l, &l.enough, reply, err)
			: list_owner(DOCS(c), owner, &l, err)) &&
	       reply_new(c, TAKE(reply));
}

/* ---- issuing ---- */

static bool reply_next(struct call *c, enum issue_mode mode, struct err *err)
{
	struct issuing is = { c->owner, month_of(usage_today(DOCS(c))), mode };

	if (!read_period(c, &is.month, err) || !issuing_next(DOCS(c), &is, c->mem, err))
		return false;
	if (!is.invoice)
		return err_set(err, ERR_INVALID, "%s", is.why_not);
	c->target = is.invoice->number;
	if (mode == ISSUE_PREVIEW)
		return reply_invoice(c, is.invoice, err);
	call_invoice_changed(c, is.invoice);
	return reply_new(c, view_of(c, is.invoice));
}

bool v1_preview_invoice(struct call *c, struct err *err)
{
	return reply_next(c, ISSUE_PREVIEW, err);
}

static bool issue_for_owner(const struct documents *docs, struct slice owner, void *ctx,
			    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct listing *l = ctx;
	struct issuing is = { owner, l->month, ISSUE_NOW };

	if (!issuing_next(docs, &is, mem, err)) {
		json_array_append_new(l->failures, json_pack("{ss%ss*}", "owner", owner.ptr,
							     owner.len, "error", err->text));
		return err->code == ERR_INVALID || store_unreadable(err);
	}
	if (!is.invoice)
		return true;
	json_array_append_new(l->invoices, view_of(l->c, is.invoice));
	call_invoice_changed(l->c, is.invoice);
	return call_audit_effect(l->c, ACTION_BILLING_WRITE, owner, slice_str(is.invoice->number),
				 err);
}

static bool issue_for_all(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *reply = json_pack("{s[]s[]}", "invoices", "failures");
	struct listing l = { c, 0, month_of(usage_today(DOCS(c))),
			     json_object_get(reply, "invoices"),
			     json_object_get(reply, "failures") };

	if (!read_period(c, &l.month, err))
		return false;
	if (l.month.first > usage_today(DOCS(c)))
		return err_set(err, ERR_INVALID, "the requested billing month has not begun");
	c->target = arena_printf(c->mem, "invoices for %.7s", day_text(l.month.first, c->mem));
	return for_page_of_owners(c, false, issue_for_owner, &l, reply, err) &&
	       reply_new(c, TAKE(reply));
}

/* Replies if no serial number may be given now. */
static bool check_not_paused(struct call *c, bool *go, struct err *err)
{
	enum hold hold;

	if (!recovery_hold(DOCS(c), WORK_BILLING, &hold, err))
		return false;
	*go = !hold;
	if (hold == HELD_BY_RESTORE)
		return reply_error(c, API_CONFLICT,
				   "Billing is paused because the store was restored. Run `pinfold "
				   "invoice reconcile`, and then `pinfold billing resume`.");
	if (hold)
		return reply_error(c, API_CONFLICT,
				   "Billing is paused because the server's clock is in doubt. "
				   "Correct it, or run `pinfold clock confirm`.");
	return true;
}

bool v1_issue_invoice(struct call *c, struct err *err)
{
	struct slice owner;
	bool go;

	if (!is_seller(c) || !owner_or_all(c, &owner))
		return true;
	if (!check_not_paused(c, &go, err))
		return false;
	if (!go)
		return true;
	return slice_eq(owner, ALL_OWNERS) ? issue_for_all(c, err) : reply_next(c, ISSUE_NOW, err);
}

/* ---- one invoice ---- */

static bool names_owner(const struct call *c)
{
	return http_header_get(c->req, "Pinfold-Owner") != NULL;
}

static bool is_serial(struct slice text, int64_t *out)
{
	__int128 n;

	if (!decimal_parse(text, 0, &n) || n > SERIAL_MAX)
		return false;
	*out = (int64_t)n;
	return true;
}

/* The invoice that the path names by number or serial.  Its number is empty if there is none for this
 * caller.  False: replied to. */
static bool resolve(struct call *c, struct invoice_ref *out)
{
	struct err err;
	int64_t serial;

	*out = (struct invoice_ref){ c->owner, c->params[0] };
	if (!is_serial(c->params[0], &serial))
		return true;
	if (!serials_find(DOCS(c), serial, c->mem, out, &err))
		return reply_fault(c, &err), false;
	if (out->number.len > 0 && slice_eq(out->owner, c->owner))
		return true;
	if (out->number.len == 0 || names_owner(c) ||
	    !grants_allow((struct grants){ .everywhere = c->decision.grants.everywhere },
			  c->route->action)) {
		*out = (struct invoice_ref){ c->owner };
		return true;
	}
	c->target_owner = out->owner;
	return is_seller(c);
}

bool v1_get_invoice(struct call *c, struct err *err)
{
	const struct invoice *invoice;
	struct invoice_ref ref;
	struct ledger ledger;

	if (!resolve(c, &ref))
		return true;
	if (!read_with_drafts(c, ref.owner, c->mem, &ledger, err))
		return false;
	invoice = ledger_find(&ledger, ref.number);
	return invoice ? reply_invoice(c, invoice, err) : reply_missing(c, "invoice");
}

static bool check_not_theirs(const struct documents *docs, struct slice owner, void *ours,
			     struct err *err)
{
	const struct invoice_ref *ref = ours;
	CLEANUP(json_decref) json_t *body = NULL;

	return slice_eq(owner, ref->owner) ||
	       (documents_get(docs, invoice_name((struct invoice_ref){ owner, ref->number }), &body,
			      err) &&
		(!body || err_set(err, ERR_INVALID,
				  "owner %.*s has an invoice %.*s; name the owner with --owner, or "
				  "give the serial number",
				  SLICE_FMT(owner), SLICE_FMT(ref->number))));
}

/* As resolve(), for a change, which must not reach the caller's own invoice by mistake.  The number is
 * empty after a reply. */
static bool resolve_to_change(struct call *c, struct invoice_ref *out, struct err *err)
{
	struct invoice_ref ref;

	*out = (struct invoice_ref){ 0 };
	if (!resolve(c, &ref))
		return true;
	if (!owner_valid(ref.number)) /* not short, printable text */
		return reply_missing(c, "invoice");
	*out = ref;
	return names_owner(c) || !slice_eq(ref.number, c->params[0]) ||
	       each_owner(DOCS(c), check_not_theirs, &ref, err);
}

static bool reply_changed(struct call *c, const struct invoice *invoice)
{
	if (!invoice)
		return reply_missing(c, "invoice");
	c->target = arena_printf(c->mem, "%s now %s, paid %s %s", invoice->number,
				 invoice_status_name(invoice->standing.status),
				 amount_text(invoice->standing.paid, invoice->decimals, c->mem),
				 invoice->currency);
	call_invoice_changed(c, invoice);
	return reply_new(c, view_of(c, invoice));
}

/* A manual payment that names a listed transfer stands for it. */
static bool dismiss_named(struct call *c, const char *reference, struct err *err)
{
	struct unmatched_transfer *named;

	if (!transfers_find(DOCS(c), slice_str(reference), c->mem, &named, err))
		return err->code == ERR_INVALID; /* it is not clear which one */
	return !named || transfers_dismiss(DOCS(c), named, err);
}

static bool enter(struct call *c, const struct manual_entry *entry, struct err *err)
{
	struct invoice_ref ref;
	struct invoice *invoice;

	if (!resolve_to_change(c, &ref, err))
		return false;
	if (ref.number.len == 0)
		return true;
	if (!invoices_enter(DOCS(c), ref, entry, c->mem, &invoice, err) ||
	    (invoice && !dismiss_named(c, entry->reference, err)))
		return false;
	return reply_changed(c, invoice);
}

bool v1_credit_invoice(struct call *c, struct err *err)
{
	static const struct json_field fields[] = { { .name = "amount", .kind = JSON_STR } };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct slice amount = { 0 };
	struct invoice_ref ref = { 0 };
	struct invoice *note;
	bool go;

	if (!is_seller(c) || !body_fields(c, fields, ARRAY_LEN(fields), &amount, &doc))
		return true;
	if (amount.ptr && amount.len == 0)
		return err_set(err, ERR_INVALID,
			       "amount is empty; leave it out to cancel the invoice");
	if (!check_not_paused(c, &go, err) || (go && !resolve_to_change(c, &ref, err)))
		return false;
	if (ref.number.len == 0)
		return true;
	if (!credits_issue(DOCS(c), ref, (const char *)arena_copy(c->mem, amount).ptr, c->mem,
			   &note, err))
		return false;
	if (!note)
		return reply_missing(c, "invoice");
	c->target = arena_printf(c->mem, "%s credits %s with %s %s", note->number, note->credits,
				 amount_text(-note->total, note->decimals, c->mem), note->currency);
	call_invoice_changed(c, note);
	return reply_new(c, view_of(c, note));
}

bool v1_assign_transfer(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ .name = "transfer", .kind = JSON_STR, .required = true }
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct unmatched_transfer *transfer;
	const struct invoice *invoice;
	struct invoice_ref ref;
	struct ledger ledger;
	struct slice id;

	if (!is_seller(c) || !body_fields(c, fields, ARRAY_LEN(fields), &id, &doc))
		return true;
	if (!resolve_to_change(c, &ref, err))
		return false;
	if (ref.number.len == 0)
		return true;
	if (!transfers_find(DOCS(c), id, c->mem, &transfer, err) ||
	    !invoices_read(DOCS(c), ref.owner, c->mem, &ledger, err))
		return false;
	invoice = ledger_find(&ledger, ref.number);
	if (!invoice)
		return reply_missing(c, "invoice");
	if (!transfer)
		return reply_error(c, API_NOT_FOUND,
				   arena_printf(c->mem, "unmatched transfer \"%s\" not found",
						excerpt(id).text));
	return transfers_assign(DOCS(c), transfer, invoice, err) &&
	       invoices_read(DOCS(c), ref.owner, c->mem, &ledger, err) &&
	       reply_changed(c, ledger_find(&ledger, ref.number));
}

bool v1_void_invoice(struct call *c, struct err *err)
{
	return !is_seller(c) || enter(c, &(struct manual_entry){ ENTRY_VOID, "", "" }, err);
}

bool v1_write_off_invoice(struct call *c, struct err *err)
{
	return !is_seller(c) || enter(c, &(struct manual_entry){ ENTRY_WRITE_OFF, "", "" }, err);
}

bool v1_undo_invoice_entry(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "payment", JSON_INT, .offset = offsetof(struct manual_entry, payment), .min = 1,
		  .max = INT32_MAX }
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct manual_entry entry = { ENTRY_UNDO, "", "" };

	return !is_seller(c) || !body_fields(c, fields, ARRAY_LEN(fields), &entry, &doc) ||
	       enter(c, &entry, err);
}

bool v1_pay_invoice(struct call *c, struct err *err)
{
	struct given {
		struct slice amount, reference, date;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "amount", JSON_STR, .offset = offsetof(struct given, amount) },
		{ "reference", JSON_STR, .offset = offsetof(struct given, reference) },
		{ "date", JSON_STR, .offset = offsetof(struct given, date) },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct manual_entry entry = { ENTRY_PAY };

	if (!is_seller(c) || !body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	if (in.reference.len > REFERENCE_MAX)
		return err_set(err, ERR_INVALID, "reference is longer than %d bytes",
			       REFERENCE_MAX);
	if (in.amount.ptr && in.amount.len == 0)
		return err_set(err, ERR_INVALID,
			       "amount is empty; leave it out to pay the balance");
	entry.amount = (const char *)arena_copy(c->mem, in.amount).ptr;
	entry.reference = (const char *)arena_copy(c->mem, in.reference).ptr;
	return (!in.date.ptr || day_parse(in.date, "date", &entry.date, err)) &&
	       enter(c, &entry, err);
}
