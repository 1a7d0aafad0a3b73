/* follow.h -- brings one invoice and its provider into agreement: read, call, step and write. */
#pragma once

#include "role/billing/emitter.h"
#include "service/billing/invoices.h"

struct following {
	struct invoice_change change; /* the caller sets `ref` and `visiting`; it has the results */
	bool only_ask;                /* nothing may change at the provider */
	bool fresh;                   /* see struct provider_call */
	struct provider_call call;    /* that was made; its verb is VERB_NONE if none was needed */
};

/* A call without an invoice. */
struct provider_call follow_blank_call(const struct billing_role *role, struct arena *mem);

/* A provider's failure is no fault: it is recorded in the invoice and in the call's report. */
bool follow_invoice(const struct billing_role *role, struct following *following, struct arena *mem,
		    struct err *err) MUST_CHECK;
