/* root_pin.h -- checks and pins a DAG that was uploaded to a node, without fetching any of it. */
#pragma once

#include "nodes/nodes.h"

#define ROOT_PIN_IDLE_US (5 * US_PER_MIN) /* a node that is silent for this long has failed */

/* Reads the whole DAG.  *missing is Kubo's message about a block that it lacks, or NULL. */
bool root_check(struct node_link *node, struct slice cid, struct arena *mem, const char **missing,
		struct err *err) MUST_CHECK;

/* Sets *has if the node stores this one block. */
bool root_has_block(struct node_link *node, const struct cid *cid, bool *has,
		    struct err *err) MUST_CHECK;

/* Pins the DAG on a node that is held, under the name that the worker would give it.  It reads the
 * DAG once unless that stalls.  If *missing is set, as by root_check(), nothing was pinned. */
bool root_pin(struct node_link *node, struct slice cid, struct clock *clock, struct arena *mem,
	      const char **missing, struct err *err) MUST_CHECK;

/* The same for a root block alone, which the node has.  Any pin that it has there stays as it is. */
bool root_pin_direct(struct node_link *node, struct slice cid, struct arena *mem,
		     struct err *err) MUST_CHECK;
