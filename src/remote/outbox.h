/*
 * outbox.h -- a bounded queue of items that wait for another process.
 *
 * Not thread-safe.  A zeroed outbox with `max` set is empty.
 */
#pragma once

#include "remote/protocol.h"

struct outbox {
	size_t max, n; /* items */
	bool lost;     /* items were dropped; the next batch says so */
	struct buf frames;
	size_t head; /* of the first item in `frames` */
};

/* Frees what it holds. */
void outbox_free(struct outbox *box);

/* Appends a copy, or sets `lost` if the outbox is full. */
void outbox_add(struct outbox *box, const PbItem *item);
void outbox_add_message(struct outbox *box, const struct bus_msg *msg);

/* Whether there is anything to send. */
static inline bool outbox_has_news(const struct outbox *box)
{
	return box->n > 0 || box->lost;
}

/* Removes the oldest items, up to BATCH_BYTES, and returns them in `mem`. */
PbBatch *outbox_take(struct outbox *box, struct arena *mem);
