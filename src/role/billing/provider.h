/*
 * provider.h -- the interface to payment providers.
 *
 * Every call may be repeated after a crash or a lost reply, and must then have no second effect.
 * The provider "manual" has no implementation: the operator closes its invoices.
 */
#pragma once

#include "billing/settings.h"
#include "http_client/fetch.h"
#include "service/fields.h"

enum payment_state {
	PAYMENT_UNKNOWN, /* the provider is behind; no error, but nothing may be concluded */
	PAYMENT_OPEN,
	PAYMENT_FAILED, /* an attempt to pay failed; it is still open */
	PAYMENT_PAID,
	PAYMENT_VOID,
};

struct provider_options { /* what it points to outlives its users */
	const struct billing_settings *settings;
	const char *const *evm_tokens; /* CODE=ADDRESS or CODE=native */
	size_t n_evm_tokens;
	const char *ca_file; /* "": the system's authorities */
};

struct provider_call {
	const struct provider_options *options;
	const struct documents *docs;
	struct fetcher *fetcher;
	struct arena *mem;
	const json_t *invoice, *account;

	/* Results.  `payment` is stored in the invoice: "id" once the invoice has been sent, an
	 * optional "url" to pay at, and what else the provider needs in later calls. */
	json_t *payment;
	enum payment_state state;
	bool more;               /* call again at once */
	int64_t *retry_after_us; /* receives the wait that the last reply asked for; may be NULL */
};

typedef bool provider_fn(struct provider_call *call, struct err *err);

struct provider {
	provider_fn *create_invoice, *get_invoice;
	provider_fn *void_invoice; /* also when the outcome of create_invoice is unknown */
};

extern const struct provider stripe_provider, evm_provider, external_provider;

/* A request to a provider, whose reply must be a JSON object.  The caller releases *out. */
bool provider_fetch(const struct provider_call *call, struct fetch_request request, long *status,
		    json_t **out, struct err *err) MUST_CHECK;

/* "unknown", "open", "failed", "paid" or "void". */
const char *payment_state_name(enum payment_state state);
