#include "role/api/v1/v1_billing.h"

#include "role/api/settings.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/rollups.h"
#include "service/recovery.h"

#define DAYS_MAX 3660

bool is_seller(struct call *c)
{
	struct err err;
	bool go;

	if (!call_authorize(c, c->route->action, ALL_OWNERS, &go, &err))
		return reply_fault(c, &err), false;
	return go;
}

void call_invoice_changed(const struct call *c, const json_t *invoice)
{
	const struct api_billing *billing = &c->api->options.billing;

	if (billing->settings)
		billing->invoice_changed(billing->ctx, invoice);
}

bool reply_new(struct call *c, json_t *value)
{
	if (c->route->method != METHOD_GET)
		reply_when_durable(c, store_mark(c->api->options.store));
	reply_value(c, value);
	json_decref(value);
	return true;
}

static json_t *for_caller(const struct call *c, json_t *invoice)
{
	if (!grants_allow((struct grants){ .everywhere = c->decision.grants.everywhere },
			  ACTION_BILLING_READ))
		invoice_hide_error(invoice);
	return invoice;
}

static bool read_day(struct call *c, const char *name, int64_t *out, struct err *err)
{
	struct slice text;

	return query_one(c->req->query, name, c->mem, &text, err) &&
	       (!text.ptr || day_parse(text, name, out, err));
}

bool v1_usage_daily(struct call *c, struct err *err)
{
	int64_t today = usage_today(DOCS(c)), to = today, from;
	struct day_usage *days;
	json_t *list;

	if (!read_day(c, "to", &to, err))
		return false;
	to = to < today ? to : today;
	from = month_of(to).first;
	if (!read_day(c, "from", &from, err))
		return false;
	if (from > to || to - from >= DAYS_MAX)
		return err_set(err, ERR_INVALID,
			       "the date 'from' must not be later than 'to' or than today, and the "
			       "range is limited to %d days",
			       DAYS_MAX);
	if (!rollups_days(DOCS(c), c->owner, from, to, c->mem, &days, err))
		return false;
	list = json_array();
	for (; from <= to; from++, days++)
		json_array_append_new(
			list,
			json_pack("{sssIssss}", "day", day_text(from, c->mem), "bytes",
				  (json_int_t)(days->bytes[0] < INT64_MAX ? days->bytes[0]
									  : INT64_MAX),
				  "byte_seconds", decimal_text(days->byte_seconds[0], 0, c->mem),
				  "replica_byte_seconds",
				  decimal_text(days->byte_seconds[1], 0, c->mem)));
	return reply_new(c, json_pack("{so}", "days", list));
}

bool v1_usage_check(struct call *c, struct err *err)
{
	int64_t today = usage_today(DOCS(c));
	struct day_usage *day, *rolled;
	__int128 pins[2];

	if (!usage_days(DOCS(c), c->owner, today, today, c->mem, &day, err) ||
	    !rollups_days(DOCS(c), c->owner, today, today, c->mem, &rolled, err) ||
	    !usage_of_pins(DOCS(c), c->owner, pins, err))
		return false;
	return reply_new(c,
			 json_pack("{sbsbssssssss}", "consistent",
				   pins[0] == day->bytes[0] && pins[1] == day->bytes[1],
				   "rollups_consistent",
				   !memcmp(rolled->bytes, day->bytes, sizeof(day->bytes)),
				   "metered_bytes", decimal_text(day->bytes[0], 0, c->mem),
				   "pinned_bytes", decimal_text(pins[0], 0, c->mem),
				   "metered_replica_bytes", decimal_text(day->bytes[1], 0, c->mem),
				   "pinned_replica_bytes", decimal_text(pins[1], 0, c->mem)));
}

bool v1_usage_recompute(struct call *c, struct err *err)
{
	c->target = "daily usage";
	return !is_seller(c) ||
	       (rollups_update(DOCS(c), c->owner, ROLLUP_ALL, err) && reply_new(c, json_object()));
}

bool v1_list_prices(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;
	json_t *list;

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c))
		return true;
	if (!prices_list(DOCS(c), &all, err))
		return false;
	list = json_array();
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it)) {
		const json_t *versions = json_object_get(json_object_iter_value(it), "versions");

		for (size_t i = 0; i < json_array_size(versions); i++) {
			json_object_set_new(json_array_get(versions, i), "version",
					    json_integer((json_int_t)i + 1));
			json_array_append(list, json_array_get(versions, i));
		}
	}
	return reply_new(c, json_pack("{so}", "prices", list));
}

bool v1_add_price(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	json_t *price;

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c) || !(doc = call_json(c)))
		return true;
	price = json_root_to_change(doc);
	if (!json_object_get(price, "effective"))
		json_object_set_new(price, "effective",
				    json_string(day_text(usage_today(DOCS(c)), c->mem)));
	if (!prices_add(DOCS(c), price, err))
		return false;
	c->target = arena_printf(c->mem, "price %.*s now %.*s", SLICE_FMT(doc_text(price, "name")),
				 SLICE_FMT(documents_encode(price, c->mem)));
	return reply_new(c, json_incref(price));
}

bool v1_assign_price(struct call *c, struct err *err)
{
	int64_t day = usage_today(DOCS(c));

	if (!is_seller(c))
		return true;
	if (!read_day(c, "effective", &day, err) ||
	    !prices_assign(DOCS(c), c->owner, c->params[0], day, err))
		return false;
	c->target = arena_printf(c->mem, "%.*s from %s", SLICE_FMT(c->params[0]),
				 day_text(day, c->mem));
	return reply_new(c, json_pack("{ss}", "effective", day_text(day, c->mem)));
}

bool v1_list_invoices(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;
	json_t *list;

	if (!invoices_list(DOCS(c), c->owner, &all, err))
		return false;
	list = json_array();
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it))
		json_array_append(list, for_caller(c, json_object_iter_value(it)));
	return reply_new(c, json_pack("{so}", "invoices", list));
}

static bool next_invoice(struct call *c, bool issue, struct err *err)
{
	int64_t day = usage_today(DOCS(c));
	struct slice text;
	json_t *invoice;

	if (!query_one(c->req->query, "period", c->mem, &text, err))
		return false;
	if (text.ptr && (text.len != 7 ||
			 !day_parse(slice_str(arena_printf(c->mem, "%.*s-01", SLICE_FMT(text))),
				    "period", &day, err)))
		return err_set(err, ERR_INVALID, "period must be a month such as 2027-01");
	if (!invoices_next(DOCS(c), c->owner, month_of(day), issue, &invoice, err))
		return false;
	c->target = arena_printf(c->mem, "%.*s", SLICE_FMT(doc_text(invoice, "number")));
	if (issue)
		call_invoice_changed(c, invoice);
	return reply_new(c, invoice);
}

bool v1_preview_invoice(struct call *c, struct err *err)
{
	return next_invoice(c, false, err);
}

bool v1_issue_invoice(struct call *c, struct err *err)
{
	enum hold hold;

	if (!is_seller(c))
		return true;
	if (!recovery_hold(DOCS(c), WORK_BILLING, &hold, err))
		return false;
	if (hold == HELD_BY_RESTORE)
		return reply_error(c, API_CONFLICT,
				   "Billing is paused because the store was restored. Run `pinfold "
				   "billing resume`.");
	if (hold)
		return reply_error(
			c, API_CONFLICT,
			"Billing is paused because the server's clock is in doubt. Correct "
			"it, or run `pinfold clock confirm`.");
	return next_invoice(c, true, err);
}

static bool reply_invoice(struct call *c, const char *status, struct err *err)
{
	json_t *invoice;

	if (!invoices_get(DOCS(c), (struct invoice_ref){ c->owner, c->params[0] }, status, &invoice,
			  err))
		return false;
	if (invoice && status)
		call_invoice_changed(c, invoice);
	return invoice ? reply_new(c, for_caller(c, invoice)) : reply_missing(c, "invoice");
}

bool v1_get_invoice(struct call *c, struct err *err)
{
	return reply_invoice(c, NULL, err);
}

bool v1_void_invoice(struct call *c, struct err *err)
{
	return !is_seller(c) || reply_invoice(c, "void", err);
}

bool v1_pay_invoice(struct call *c, struct err *err)
{
	return !is_seller(c) || reply_invoice(c, "paid", err);
}

bool v1_get_account(struct call *c, struct err *err)
{
	const char *price;
	json_t *account;
	struct debt debt;

	if (!prices_current(DOCS(c), c->owner, c->mem, &price, err) ||
	    !accounts_get(DOCS(c), c->owner, &account, err))
		return false;
	debt = account_debt(account);
	json_object_del(account, "debt");
	doc_set_text(account, "price", price);
	json_object_update_new(account,
			       json_pack("{ss%sbsssI}", "owner", c->owner.ptr, c->owner.len, "hold",
					 json_is_true(json_object_get(account, "hold")),
					 "debt_stage", debt_stage_name(debt.stage), "debt_days",
					 (json_int_t)debt.days));
	return reply_new(c, account);
}

/* Open invoices may have been waiting for these details. */
static bool wake_invoices(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;

	if (!invoices_list(DOCS(c), c->owner, &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it))
		if (!open_invoices_wake(DOCS(c),
					(struct invoice_ref){ c->owner,
							      slice_str(json_object_iter_key(it)) },
					err))
			return false;
	call_invoice_changed(c, NULL);
	return true;
}

bool v1_patch_account(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;

	if (!is_seller(c) || !(doc = call_json(c)))
		return true;
	if (!accounts_change(DOCS(c), c->owner, json_root(doc), err))
		return false;
	c->target = arena_printf(c->mem, "account now %.*s",
				 SLICE_FMT(documents_encode(json_root(doc), c->mem)));
	return wake_invoices(c, err) && v1_get_account(c, err);
}
