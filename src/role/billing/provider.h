/*
 * provider.h -- the interface to payment providers.
 *
 * Every call may be repeated after a crash or a lost reply, and must then have no second effect.
 * ERR_INVALID is a failure that only the operator can end.  The provider "manual" has no
 * implementation: the operator closes its invoices.
 */
#pragma once

#include "billing/codec.h"
#include "billing/ledger.h"
#include "billing/settings.h"
#include "http_client/fetch.h"
#include "service/fields.h"

struct provider_options { /* what it points to outlives its users */
	const struct billing_settings *settings;
	const char *const *evm_tokens; /* CODE=ADDRESS or CODE=native */
	size_t n_evm_tokens;
	const char *ca_file;      /* "": the system's authorities */
	struct minimums minimums; /* for the removal of pins */
};

struct provider_call {
	const struct provider_options *options;
	const struct documents *docs;
	struct fetcher *fetcher;
	struct arena *mem;
	const struct ledger *ledger;
	const struct invoice *invoice;
	const struct account *account;
	bool read_only; /* nothing may change at the provider */
	bool fresh;     /* pins may be removed on the answer, so nothing cached will do */

	/* Results.  The report starts with the verb and the invoice's request. */
	struct provider_report report;
	bool more;              /* call again at once */
	int64_t retry_after_us; /* that the last reply asked for */
};

typedef bool provider_fn(struct provider_call *call, struct err *err);

struct provider {
	provider_fn *send, *ask;
	provider_fn *close; /* as report.verb says; also when the outcome of `send` is unknown */
};

extern const struct provider stripe_provider, evm_provider, external_provider;

/* Does what call->report.verb says, and leaves any error in the report. */
void provider_run(struct provider_call *call);

/* The text of an error as valid UTF-8, which a cut message may not be. */
const char *provider_error_text(const struct err *err, struct arena *mem);

/* A request to a provider, whose reply must be a JSON object.  The caller releases *out. */
bool provider_fetch(struct provider_call *call, struct fetch_request request, long *status,
		    json_t **out, struct err *err) MUST_CHECK;
