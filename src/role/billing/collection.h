/* collection.h -- moves an owner through the debt stages of billing/debt.h, and unpins at the last. */
#pragma once

#include "billing/debt.h"
#include "role/billing/emitter.h"

struct collection {
	struct slice owner;

	/* Results. */
	enum debt_stage stage;
	bool notice_is_late; /* its final notice has waited for acceptance since an earlier day */
	bool more;           /* pins are removed a page at a time, and some are left */
};

/* Before each page is removed, the provider of every open invoice is asked again. */
bool collection_review(const struct billing_role *role, struct collection *collection,
		       struct err *err) MUST_CHECK;
