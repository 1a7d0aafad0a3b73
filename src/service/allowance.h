/*
 * allowance.h -- how many bytes the fetch of a CID may bring (rule R20).
 *
 * The quota limits only the first fetch of a CID.  Repairs, drains and further replicas use the same code in the
 * worker, and no limit may cost content that was ever complete.
 */
#pragma once

#include "store/store.h"

#define ALLOWANCE_UNLIMITED  UINT64_MAX
#define ALLOWANCE_MARGIN_MIN (UINT64_C(4) << 20) /* so a smaller fetch need not ask */

struct allowance {
	uint64_t bytes;
	bool is_shared;        /* the quotas of several owners were considered */
	bool is_irreplaceable; /* the DAG was complete once, and no copy has it now */
};

struct quota_use {
	uint64_t max_bytes; /* 0: no quota */
	uint64_t used_bytes;
	uint64_t predecessor_bytes; /* of the used ones; they go when the new pin is complete */
};

/* What is left of a quota, plus 10 % and at least ALLOWANCE_MARGIN_MIN.  Pure. */
uint64_t allowance_of_quota(struct quota_use use);

/* The largest allowance among the recursive requests for `cid`, or the first one that covers `needed` bytes.
 * `default_quota`, in bytes, applies to owners without a quota of their own. */
bool allowance_read(struct store *store, uint64_t default_quota, struct slice cid, uint64_t needed,
		    struct allowance *out, struct err *err) MUST_CHECK;
