/*
 * endpoints.h -- the URLs that receive an owner's events, or those of all owners.
 *
 * All webhooks share one scope.  An index by owner serves the events
 * (rule R16).  Those releases do not maintain it, so it is used only once they are gone and a courier has
 * completed it.  Results are in `mem`.
 */
#pragma once

#include "service/webhooks/destinations.h"
#include "service/webhooks/signing.h"

#define WEBHOOKS_PER_OWNER 16
#define WEBHOOKS_MAX       10000

struct endpoints {
	struct webhook *at;
	size_t n, room;
};

/* The document of an endpoint. */
struct doc_name endpoint_name(struct slice id);

struct endpoint_request {
	struct slice owner; /* empty: all owners */
	struct slice url;
	const json_t *events; /* types, or groups such as "pin"; NULL or empty: all */
	const struct destinations *destinations;
};

/* Validates and stores a new endpoint.  out->secret has its secret in clear. */
bool endpoints_add(const struct signing *signing, const struct endpoint_request *request,
		   struct arena *mem, struct webhook *out, struct err *err) MUST_CHECK;

/* Creates the endpoint WEBHOOK_MAIL, or sets the server that it shows. */
bool endpoints_add_mail(const struct documents *docs, const char *server,
			struct err *err) MUST_CHECK;

/* Deletes an endpoint.  Its queue expires. */
bool endpoints_remove(const struct documents *docs, const struct webhook *endpoint,
		      struct err *err) MUST_CHECK;

/* *out is NULL if there is none. */
bool endpoints_get(const struct documents *docs, struct slice id, struct arena *mem,
		   struct webhook **out, struct err *err) MUST_CHECK;

/* Changes an endpoint.  It is called again after a concurrent change. */
typedef bool endpoint_edit_fn(void *ctx, struct webhook *endpoint, struct arena *mem,
			      struct err *err);

/* Edits an endpoint atomically if it exists, and writes it only if it has changed. */
bool endpoints_edit(const struct documents *docs, const char *id, endpoint_edit_fn *fn, void *ctx,
		    struct err *err) MUST_CHECK;

/* A disabled endpoint is sent nothing.  Its messages wait in its queue. */
bool endpoints_set_disabled(const struct documents *docs, const struct webhook *endpoint,
			    bool disabled, struct err *err) MUST_CHECK;

/* Every endpoint. */
bool endpoints_list(const struct documents *docs, struct arena *mem, struct endpoints *out,
		    struct err *err) MUST_CHECK;

/* The endpoints that may want an owner's events: its own, and those for all owners. */
bool endpoints_for(const struct documents *docs, struct slice owner, struct arena *mem,
		   struct endpoints *out, struct err *err) MUST_CHECK;

/* Adds an endpoint to the index, unless it is there. */
bool endpoints_index(const struct documents *docs, const struct webhook *endpoint,
		     struct err *err) MUST_CHECK;

/* Declares that the index has every endpoint. */
bool endpoints_index_complete(const struct documents *docs, struct err *err) MUST_CHECK;

/* Whether any of them receives this type of event about this owner. */
bool endpoints_want(const struct endpoints *endpoints, struct slice owner, const char *type);
