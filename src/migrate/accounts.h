/*
 * accounts.h -- copies owners and API keys from one Pinfold store to another.
 *
 * Rows travel as in row_json.h.  A key keeps working because its hash travels with the pepper of its
 * first store (keys_export()).
 */
#pragma once

#include "migrate/row_json.h"
#include "store/store.h"

/* row_json_read() of TABLE_OWNERS or TABLE_API_KEYS, with a check of the values. */
bool accounts_read_row(const json_t *object, enum table table, struct arena *mem, const void **out,
		       struct err *err) MUST_CHECK;

enum account_state {
	ACCOUNT_MISSING,
	ACCOUNT_SAME,
	ACCOUNT_DIFFERENT,
};

/* NULL for a number that is no state. */
const char *account_state_name(unsigned state);

/* Sets *was to what the store had, and with `write` stores the row.  An existing owner is
 * overwritten only if it has no settings, and an existing key only to revoke it. */
bool accounts_put(struct store *store, enum table table, const void *row, bool write,
		  enum account_state *was, struct err *err) MUST_CHECK;
