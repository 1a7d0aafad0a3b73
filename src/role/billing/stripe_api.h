/* stripe_api.h -- requests to Stripe's API, and the values in them.  Texts are in call->mem. */
#pragma once

#include "role/billing/provider.h"

/* A GET if there is no form.  Replaces *out, which may hold an earlier reply.  If `missing` is given,
 * an object that does not exist sets it and is no error. */
bool stripe_exchange(struct provider_call *call, const char *path, const char *form, json_t **out,
		     bool *missing, struct err *err) MUST_CHECK;

/* The same without `missing`. */
bool stripe_request(struct provider_call *call, const char *path, const char *form, json_t **out,
		    struct err *err) MUST_CHECK;

/* Reads the page after *cursor, which becomes "" if it is the last.  `path` has a query. */
bool stripe_read_page(struct provider_call *call, const char *path, const char **cursor,
		      json_t **list, bool *missing, struct err *err) MUST_CHECK;

/* An object from Stripe must have an id, and that must be `id` unless it is NULL. */
bool stripe_check_id(const json_t *object, const char *id, struct err *err) MUST_CHECK;

/* A text for a path or a form. */
const char *stripe_escaped(const struct provider_call *call, const char *text);

/* The same for an object's id. */
const char *stripe_id(const struct provider_call *call, const json_t *object);

/* "&name=value", or nothing for an empty value. */
const char *stripe_param(const struct provider_call *call, const char *name, const char *value);

/* The path of an invoice, followed by `action`. */
const char *stripe_path(const struct provider_call *call, const json_t *invoice,
			const char *action);

/* A value of an object's metadata; "" if it is absent. */
const char *stripe_metadata(const json_t *object, const char *name);

/* An amount of an object, in the invoice's currency; 0 if it is absent. */
__int128 stripe_amount(const struct invoice *invoice, const json_t *object, const char *name);

/* An amount of the call's invoice, for a form. */
const char *stripe_amount_param(const struct provider_call *call, __int128 amount);

/* Its currency, for a form. */
const char *stripe_currency(const struct provider_call *call);
