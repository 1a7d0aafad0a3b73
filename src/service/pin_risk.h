/* pin_risk.h -- whether a pin's content is lost, damaged or out of reach.  Pure. */
#pragma once

#include "service/redundancy.h"

enum pin_risk {
	RISK_LOST,        /* it had a copy, and no whole one is left */
	RISK_UNAVAILABLE, /* every whole copy is on a node that is down */
	RISK_DAMAGED,     /* a copy awaits repair, and a whole one is available */
	RISK_UNCHECKED,   /* the last check of a copy could not be completed */
	RISK_NONE,
};

/* The worst risk of a live request, or of kept content. */
enum pin_risk pin_risk_of(const struct request *request, const struct cid_view *view,
			  struct peer_zones zones, struct node_list nodes);
