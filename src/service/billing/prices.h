/* prices.h -- versioned prices, their assignment to owners, and the charges for a month. */
#pragma once

#include "billing/account.h"
#include "records/unbilled_record.h"
#include "service/billing/usage.h"

struct price_change {
	json_t *version; /* as given; it receives the values that it keeps or gets by default */
	bool update;     /* it keeps what it does not name from the version that it replaces */

	/* Results. */
	size_t number;
	json_t *previous; /* the version that it replaces, or NULL; the caller releases it */
};

/* Adds a version of a price. */
bool prices_add(const struct documents *docs, struct price_change *change,
		struct err *err) MUST_CHECK;

/* Removes one version, or all if `version` is 0.  ERR_INVALID if invoices or owners depend on it. */
bool prices_remove(const struct documents *docs, struct slice name, size_t version,
		   struct err *err) MUST_CHECK;

/* An array of all versions, each with its "version" and whether it is "current".  The caller releases it. */
bool prices_versions(const struct documents *docs, json_t **out, struct err *err) MUST_CHECK;

/* The traffic cap of the owner's price today; 0 if that charges nothing for traffic. */
bool prices_traffic_cap(const struct documents *docs, struct slice owner, int64_t *out,
			struct err *err) MUST_CHECK;

/* Whether any version names this provider. */
bool prices_use(const struct documents *docs, enum provider_kind provider, bool *out,
		struct err *err) MUST_CHECK;

/* An object of {"versions": [...]} by name, which the caller releases. */
bool prices_list(const struct documents *docs, json_t **out, struct err *err) MUST_CHECK;

/* From `day` on the owner pays the named price instead of "default".  ERR_INVALID if that price
 * starts later. */
bool prices_assign(const struct documents *docs, struct slice owner, struct slice name, int64_t day,
		   struct err *err) MUST_CHECK;

/* The version that applies to the owner today, or NULL.  The caller releases it. */
bool prices_current(const struct documents *docs, struct slice owner, json_t **out,
		    struct err *err) MUST_CHECK;

/* Records how full the nodes are, unless today has a record.  *done is false if no node has
 * reported its capacity in the last hour. */
bool prices_record_fill(const struct documents *docs, bool *done, struct err *err) MUST_CHECK;

/* Prices the account's days of a month, up to today, for the invoice's owner.  Sets its lines,
 * currency, provider, usage and due date, unless no price applies.  *gap is the usage since the
 * account's start that this leaves out. */
bool prices_charge(const struct documents *docs, struct month month, const struct account *account,
		   struct invoice *invoice, bool *priced, struct unbilled *gap, struct arena *mem,
		   struct err *err) MUST_CHECK;

/* Appends to the array `warnings` a text for each reason why the price that the owner has from `day` on cannot be
 * invoiced or collected. */
bool prices_warn(const struct documents *docs, struct slice owner, int64_t day, json_t *warnings,
		 struct err *err) MUST_CHECK;
