/* accounts.h -- an owner's billing details and debt stage.  The caller releases *out. */
#pragma once

#include "billing/debt.h"
#include "service/document_cache.h"
#include "service/fields.h"

/* The document of an account: "email", "payer", "hold", "stripe_customer" and "debt". */
struct doc_name account_name(struct slice owner);

/* That document; empty if there is none. */
bool accounts_get(const struct documents *docs, struct slice owner, json_t **out,
		  struct err *err) MUST_CHECK;

/* Validates and sets "email", "payer" and "hold".  An empty string removes a member. */
bool accounts_change(const struct documents *docs, struct slice owner, const json_t *changes,
		     struct err *err) MUST_CHECK;

/* The debt state in an account. */
struct debt account_debt(const json_t *account);

/* Whether debt bars the owner from creating pins, as of at most a second ago. */
bool accounts_restricted(struct cache *cache, const struct documents *docs, struct slice owner,
			 bool *out, struct err *err) MUST_CHECK;

/* Puts an owner who is in debt back to the first day of the notice. */
bool accounts_restart_grace(const struct documents *docs, struct slice owner, bool *in_debt,
			    struct err *err) MUST_CHECK;
