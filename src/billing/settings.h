/* settings.h -- the billing.* options; docs/reference/configuration.md explains each. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct billing_settings { /* "" is a text that is not set */
	int64_t poll_us, check_us, timeout_us;
	struct {
		int64_t restrict_days, unpin_days;
		int unpin; /* enum debt_unpin */
	} debt;
	struct {
		const char *url, *key, *webhook_secret;
	} stripe;
	struct {
		const char *url, *recipient;
		int64_t confirmations;
		bool finalized;
	} evm;
	struct {
		const char *http_url, *grpc_url, *token, *webhook_secret;
	} external;
	int64_t review_days;
};
