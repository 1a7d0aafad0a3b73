/* endangered.h -- finds the pins whose content is lost, damaged or out of reach. */
#pragma once

#include "service/redundancy.h"

enum danger {
	DANGER_LOST,        /* it had a copy, and no whole one is left */
	DANGER_UNAVAILABLE, /* every whole copy is on a node that is down */
	DANGER_DAMAGED,     /* a copy awaits repair, and a whole one is available */
	DANGER_NONE,
};

/* As /v1 spells it. */
const char *danger_name(enum danger danger);

/* The worst danger of a live request.  Pure. */
enum danger danger_of(const struct request *request, const struct cid_view *view,
		      struct node_list nodes);

#define ENDANGERED_SHOWN 5

struct endangered_pin {
	struct ulid id;
	struct slice owner, name, cid;
	char cid_base;
};

struct endangered {
	uint64_t counts[DANGER_NONE];
	struct endangered_pin shown[DANGER_NONE][ENDANGERED_SHOWN]; /* the first of each kind */
	bool complete; /* false: the budget ran out, and the counts are lower bounds */
};

/* Looks only at unsettled copies and at the copies on nodes that are not up, and at a bounded number
 * of each.  A healthy, idle service costs one read for each node. */
bool endangered_find(struct store *store, struct node_list nodes, struct arena *mem,
		     struct endangered *out, struct err *err) MUST_CHECK;
