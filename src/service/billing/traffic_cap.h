/* traffic_cap.h -- which monthly cap on traffic applies to an owner. */
#pragma once

#include "service/traffic.h"

#define TRAFFIC_CAP_READS 6 /* of the store for one cap, roughly */

/* The cap in bytes, or 0 for none: the owner's own, else that of its price, else `fallback`.  An owner
 * that pays for traffic always has one. */
bool traffic_cap_of(const struct documents *docs, struct slice owner, int64_t fallback,
		    int64_t *out, struct err *err) MUST_CHECK;
