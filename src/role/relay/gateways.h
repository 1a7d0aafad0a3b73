/*
 * gateways.h -- requests to HTTP gateways: their addresses, tokens, redirects and Retry-After.  Any thread.
 *
 * Only the host of an operator's gateway is trusted: it may be private, and it gets its token.  Every other address
 * passes the check of service/webhooks/destinations.h.
 */
#pragma once

#include "service/webhooks/destinations.h"

struct gateways_options {                        /* what it points to outlives the gateways */
	const char *const *urls, *const *tokens; /* origins.gateways and origins.tokens */
	size_t n_urls, n_tokens;
	struct destinations destinations;
	struct clock *clock;
	const atomic_bool *stopping;
};

struct gateway {
	const char *url;    /* as from origin_gateway() */
	struct slice owner; /* who has named it; empty: the operator */
};

struct gateways;

struct gateways *gateways_new(const struct gateways_options *options);
void gateways_free(struct gateways *all); /* NULL is fine */

/* Those of the operator. */
const struct gateway *gateways_configured(const struct gateways *all, size_t *n);

enum gateway_outcome {
	GATEWAY_ANSWERED,  /* with status 200 */
	GATEWAY_LACKS,     /* it does not serve this, but may serve something else */
	GATEWAY_TRANSIENT, /* the request may be repeated */
	GATEWAY_UNUSABLE,  /* for now */
};

struct gateway_request {
	const char *path, *accept;
	bool (*take)(void *ctx, struct slice bytes, struct err *err);
	bool (*goes_on)(void *ctx, struct err *err);
	void *ctx;
	/* Becomes what is left of a pause that the gateway has asked for, or 0. */
	int64_t *pause_us;
};

/* Makes one GET.  *why is set unless it was answered, and never has text of the reply. */
enum gateway_outcome gateways_get(struct gateways *all, const struct gateway *gateway,
				  const struct gateway_request *request, struct err *why);
