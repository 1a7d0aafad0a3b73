/* endangered.h -- whether a pin's content is lost, damaged or out of reach.  Pure. */
#pragma once

#include "service/redundancy.h"

enum danger {
	DANGER_LOST,        /* it had a copy, and no whole one is left */
	DANGER_UNAVAILABLE, /* every whole copy is on a node that is down */
	DANGER_DAMAGED,     /* a copy awaits repair, and a whole one is available */
	DANGER_UNCHECKED,   /* the last check of a copy could not be completed */
	DANGER_NONE,
};

/* The worst danger of a live request. */
enum danger danger_of(const struct request *request, const struct cid_view *view,
		      struct peer_zones zones, struct node_list nodes);
