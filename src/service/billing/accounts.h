/* accounts.h -- the stored billing details of each owner, and those of the seller. */
#pragma once

#include "billing/codec.h"
#include "billing/ledger.h"
#include "service/document_cache.h"

/* The document of an account. */
struct doc_name account_name(struct slice owner);

/* The account, in `mem`; a blank one if there is none. */
bool accounts_get(const struct documents *docs, struct slice owner, struct arena *mem,
		  struct account *out, struct err *err) MUST_CHECK;

/* Changes an account.  It is called again after a concurrent change. */
typedef bool account_edit_fn(void *ctx, struct account *account, struct arena *mem,
			     struct err *err);

/* Edits an account atomically, and writes it only if it has changed.  `out` may be NULL. */
bool accounts_edit(const struct documents *docs, struct slice owner, account_edit_fn *fn, void *ctx,
		   struct arena *mem, struct account *out, struct err *err) MUST_CHECK;

/* Validates and stores an operator's changes; see account_patch(). */
bool accounts_change(const struct documents *docs, struct slice owner, const json_t *changes,
		     struct err *err) MUST_CHECK;

/* Whether the owner has settings, a key, a pin or any past usage. */
bool accounts_owner_exists(const struct documents *docs, struct slice owner, bool *out,
			   struct err *err) MUST_CHECK;

/* Makes the store list the owner, so that the monthly run finds it. */
bool accounts_enter_owner(const struct documents *docs, struct slice owner,
			  struct err *err) MUST_CHECK;

/* As accounts_get(), with `opened` lowered to the owner's earliest trace.  `keep` stores that day,
 * and needs a clock that is trusted. */
bool accounts_open(const struct documents *docs, struct slice owner, bool keep, struct arena *mem,
		   struct account *out, struct err *err) MUST_CHECK;

/* Whether the owner is never invoiced.  The operator's own owner is, unless it has invoices. */
bool account_is_exempt(const struct account *account, struct slice owner,
		       const struct ledger *ledger);

/* Whether debt bars the owner from creating pins, as of at most a second ago. */
bool accounts_restricted(struct cache *cache, const struct documents *docs, struct slice owner,
			 bool *out, struct err *err) MUST_CHECK;

/* Puts an owner who is in debt back to the first day of the notice. */
bool accounts_restart_grace(const struct documents *docs, struct slice owner, bool *in_debt,
			    struct err *err) MUST_CHECK;

/* The seller's details, in `mem`.  `changes`, unless NULL, are validated and stored first. */
bool accounts_seller(const struct documents *docs, const json_t *changes, struct arena *mem,
		     struct seller *out, struct err *err) MUST_CHECK;
