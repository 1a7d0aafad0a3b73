/*
 * codec.h -- invoices, accounts and the seller as JSON.  Only this module knows their field names.
 * Pure.
 *
 * Encoding changes a document in place, so that unknown fields survive.  A view is
 * what the API and webhooks show; the caller releases it.  Decoders fail with ERR_CORRUPT.
 */
#pragma once

#include "billing/account.h"
#include "json/field_table.h"

/* The stored fields of an invoice, of an account and of the seller. */
extern const struct field invoice_fields[], account_fields[], seller_fields[];

/* Reads a stored invoice.  One that an earlier release marked as paid gets a payment. */
bool invoice_decode(const json_t *body, struct arena *mem, struct invoice *out,
		    struct err *err) MUST_CHECK;
void invoice_encode(const struct invoice *invoice, json_t *body);

/* Only the operator sees the provider's errors. */
json_t *invoice_view(const struct invoice *invoice, int64_t today, bool for_operator);

/* Reads a stored account; NULL is a new one. */
bool account_decode(const json_t *body, struct arena *mem, struct account *out,
		    struct err *err) MUST_CHECK;
void account_encode(const struct account *account, json_t *body);

/* The details and the debt stage. */
json_t *account_view(const struct account *account);

/* Applies an operator's changes, in which "" removes a value.  ERR_INVALID names a wrong field. */
bool account_patch(struct account *account, const json_t *changes, struct arena *mem,
		   struct err *err) MUST_CHECK;

struct contact_change {
	const json_t *changes; /* "address", "tax_id", "email" and "email_code" */
	const char *new_code;  /* for the confirmation of a new address */
	int64_t today;
};

/* Applies an owner's own changes.  A new e-mail address waits until its code is given. */
bool account_patch_contact(struct account *account, const struct contact_change *change,
			   struct arena *mem, struct err *err) MUST_CHECK;

/* The same as for accounts for the seller, whose document is also its view. */
bool seller_decode(const json_t *body, struct arena *mem, struct seller *out,
		   struct err *err) MUST_CHECK;
void seller_encode(const struct seller *seller, json_t *body);
bool seller_patch(struct seller *seller, const json_t *changes, struct arena *mem,
		  struct err *err) MUST_CHECK;

/* The names of providers and of their states; NULL after the last. */
const char *provider_name(unsigned kind);
const char *request_state_name(unsigned state);
