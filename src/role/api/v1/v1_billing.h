/* v1_billing.h -- the handlers for usage, prices and invoices. */
#pragma once

#include "role/api/call.h"

route_handler v1_usage_daily, v1_usage_check, v1_list_prices, v1_add_price, v1_assign_price;
route_handler v1_list_invoices, v1_preview_invoice, v1_issue_invoice, v1_get_invoice,
	v1_void_invoice, v1_pay_invoice;
