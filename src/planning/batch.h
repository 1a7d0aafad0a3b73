/*
 * batch.h -- CIDs collected for one replan(), each once, with all that was said of it.
 */
#pragma once

#include "planning/replan.h"

struct batch; /* lives in its arena */

struct batch *batch_new(struct arena *mem);

/* The item of `cid`, made if it is new.  Copies the CID. */
size_t batch_add(struct batch *batch, struct slice cid);
void batch_add_wake(struct batch *batch, struct slice cid, const struct wake *wake);
/* As batch_add_wake(), for the wake row of a hint; `checked` as in struct bus_msg. */
void batch_add_hint(struct batch *batch, struct slice cid, const struct wake *wake, bool checked);
/* Copies the half; of several for one peer the highest version stays. */
void batch_add_observed(struct batch *batch, struct slice cid, const struct copy *observed);
void batch_set_swept(struct batch *batch, size_t item);
/* Marks an item whose deferred rows are due. */
void batch_set_deferred(struct batch *batch, size_t item);

struct batch_source {
	struct bus *bus;
	enum bus_topic topic;
	unsigned lane;
	bus_handler *collect; /* adds a message to the batch, which is its context */
};

struct batch_filled {
	size_t messages;
	bool more; /* may be waiting */
};

/* Takes messages until the batch has `max` CIDs, or none waits. */
bool batch_fill(struct batch *batch, const struct batch_source *source, size_t max,
		struct batch_filled *out, struct err *err) MUST_CHECK;

/* What was collected; valid until the next add. */
const struct replan_item *batch_items(const struct batch *batch, size_t *n);
