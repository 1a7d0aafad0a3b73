/*
 * endpoints.h -- the URLs that receive an owner's events, or those of all owners.
 *
 * An endpoint has "id", "url", "events", "created", its secrets (signing.h), and "owner" unless it
 * is for all owners.  The caller releases *out.
 */
#pragma once

#include "service/webhooks/destinations.h"
#include "service/webhooks/signing.h"

#define WEBHOOKS_PER_OWNER 16
#define WEBHOOKS_MAX       10000

/* The document of an endpoint. */
struct doc_name endpoint_name(struct slice id);

struct endpoint_request {
	struct slice owner; /* empty: all owners */
	struct slice url;
	const json_t *events; /* types, or groups such as "pin"; NULL or empty: all */
	const struct destinations *destinations;
};

/* Validates and stores a new endpoint.  *out shows its "secret" in clear. */
bool endpoints_add(const struct signing *signing, const struct endpoint_request *request,
		   json_t **out, struct err *err) MUST_CHECK;

/* A disabled endpoint is sent nothing.  Its messages wait in its queue. */
bool endpoints_set_disabled(const struct documents *docs, const json_t *endpoint, bool disabled,
			    struct err *err) MUST_CHECK;

/* Whether it is disabled. */
bool endpoint_is_disabled(const json_t *endpoint);

/* Notes why deliveries keep failing, or with "" that they succeed. */
bool endpoints_set_failure(const struct documents *docs, const json_t *endpoint, const char *why,
			   struct err *err) MUST_CHECK;

/* That reason; empty if there is none. */
struct slice endpoint_failure(const json_t *endpoint);

/* An object of all endpoints by id. */
bool endpoints_list(const struct documents *docs, json_t **out, struct err *err) MUST_CHECK;

/* Whether an endpoint receives this type of event about this owner. */
bool endpoint_wants(const json_t *endpoint, struct slice owner, const char *type);

/* Whether any in an object of endpoints does. */
bool endpoints_want(json_t *endpoints, struct slice owner, const char *type);
