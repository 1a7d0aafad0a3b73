/* v1_billing.h -- the routes for usage, prices, invoices, accounts and webhooks. */
#pragma once

#include "role/api/call.h"
#include "service/billing/usage.h"

#define DOCS(c) (&(const struct documents){ (c)->api->options.store, (c)->api->options.clock })

/* An owner's own billing role must not set its prices or settle its invoices.  False: replied to. */
bool is_seller(struct call *c);

/* 200 with `value`, which it takes over; after a change, once that is durable. */
bool reply_new(struct call *c, json_t *value);

enum invoice_format { INVOICE_AS_JSON, INVOICE_AS_HTML, INVOICE_AS_ARTICLE };

/* Reads a value of the parameter `format`.  ERR_INVALID. */
bool invoice_format_parse(struct slice text, enum invoice_format *out, struct err *err) MUST_CHECK;

/* Reads the parameter `period`, and leaves *out as it is without one. */
bool read_period(struct call *c, struct month *out, struct err *err) MUST_CHECK;

/* Wakes the emitter; see api_billing.invoice_changed. */
void call_invoice_changed(const struct call *c, const struct invoice *invoice);

/* Wakes the courier for the events of the call's owner, and for the endpoints of all owners. */
void call_webhooks_queued(const struct call *c);

/* Calls `fn` for the page of owners after the parameter `cursor`, and sets "next" in `reply` if more
 * follow.  With `unlisted`, the last page adds the owners that have nothing but invoices. */
bool for_page_of_owners(struct call *c, bool unlisted, owner_fn *fn, void *ctx, json_t *reply,
			struct err *err) MUST_CHECK;

/* As for_page_of_owners(), but the page ends early once `fn` has set *enough. */
bool for_owners_until(struct call *c, bool unlisted, owner_fn *fn, void *ctx, const bool *enough,
		      json_t *reply, struct err *err) MUST_CHECK;

/* The parameters `from` and `to`.  They default to this month so far, and end today at the latest. */
bool v1_read_days(struct call *c, int64_t *from, int64_t *to, struct err *err) MUST_CHECK;

route_handler v1_usage_daily, v1_usage_traffic, v1_usage_check, v1_usage_recompute;
route_handler v1_list_prices, v1_add_price, v1_update_price, v1_remove_price, v1_assign_price;
route_handler v1_list_invoices, v1_preview_invoice, v1_issue_invoice, v1_get_invoice,
	v1_void_invoice, v1_pay_invoice, v1_write_off_invoice, v1_undo_invoice_entry,
	v1_credit_invoice, v1_assign_transfer;
route_handler v1_list_payments, v1_list_unmatched, v1_dismiss_transfer;
route_handler v1_get_account, v1_patch_account, v1_patch_contact, v1_list_accounts,
	v1_list_removed_pins, v1_seller;
route_handler v1_reconcile, v1_remove_owner;
route_handler v1_payment_webhook;
route_handler v1_list_webhooks, v1_add_webhook, v1_remove_webhook, v1_test_webhook, v1_webhook_log,
	v1_replay_webhook, v1_rotate_webhook;
