/* traffic_cap.h -- which monthly cap on traffic applies to an owner. */
#pragma once

#include "service/traffic.h"

#define TRAFFIC_CAP_READS 3 /* of the store for one cap, at most */

/* The cap in bytes, or 0 for none.  `fallback` is that of the option owner.max_traffic. */
bool traffic_cap_of(const struct documents *docs, struct slice owner, int64_t fallback,
		    int64_t *out, struct err *err) MUST_CHECK;
