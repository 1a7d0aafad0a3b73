/* v1_billing.h -- the routes for usage, prices, invoices, accounts and webhooks. */
#pragma once

#include "role/api/call.h"

#define DOCS(c) (&(const struct documents){ (c)->api->options.store, (c)->api->options.clock })

/* An owner's own billing role must not set its prices or settle its invoices.  False: replied to. */
bool is_seller(struct call *c);

/* 200 with `value`, which it takes over; after a change, once that is durable. */
bool reply_new(struct call *c, json_t *value);

/* Wakes the emitter; see api_billing.invoice_changed. */
void call_invoice_changed(const struct call *c, const json_t *invoice);

route_handler v1_usage_daily, v1_usage_check, v1_usage_recompute;
route_handler v1_list_prices, v1_add_price, v1_assign_price;
route_handler v1_list_invoices, v1_preview_invoice, v1_issue_invoice, v1_get_invoice,
	v1_void_invoice, v1_pay_invoice;
route_handler v1_get_account, v1_patch_account;
route_handler v1_payment_webhook;
route_handler v1_list_webhooks, v1_add_webhook, v1_remove_webhook, v1_test_webhook, v1_webhook_log,
	v1_replay_webhook, v1_rotate_webhook;
