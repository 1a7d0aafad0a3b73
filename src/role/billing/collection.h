/* collection.h -- moves an owner through the debt stages of billing/debt.h, and unpins at the last. */
#pragma once

#include "role/billing/emitter.h"

/* `checked` is the number of an invoice whose provider has just answered, or empty.  Pins are removed
 * only if that invoice is overdue, and then a page at a time: *more says that some are left. */
bool collection_review(const struct billing_role *role, struct slice owner, struct slice checked,
		       bool *more, struct err *err) MUST_CHECK;
