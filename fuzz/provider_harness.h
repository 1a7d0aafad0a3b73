/*
 * provider_harness.h -- calls a payment provider with scripted replies.
 *
 * The first byte of an input selects the call, and each following line is the body of the next reply.
 * A line that starts with '!' has HTTP status 402.  After the last line the provider is unreachable.
 */
#pragma once

#include "role/billing/provider.h"

#define HARNESS_NOW_S 1800000000

struct provider_script {
	enum provider_kind provider;
	const char *currency;
	const char *payment; /* JSON: what creating the invoice has left */
	/* Sees each request, and the body of the reply that it gets. */
	void (*exchange)(const struct fetch_request *request, struct slice reply);
	/* Sees the call if it succeeded. */
	void (*check)(const struct provider_call *call);
};

void provider_harness_run(const struct provider_script *script, struct slice input);
