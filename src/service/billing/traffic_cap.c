#include "service/billing/traffic_cap.h"

bool traffic_cap_of(const struct documents *docs, struct slice owner, int64_t fallback,
		    int64_t *out, struct err *err)
{
	if (!traffic_own_cap(docs, owner, out, err))
		return false;
	if (*out == TRAFFIC_CAP_UNSET)
		*out = fallback;
	return true;
}
