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

/* The oldest items that fit into `max_bytes`, but at least one, in `mem`.  They stay in the outbox. */
PbBatch *outbox_peek(const struct outbox *box, size_t max_bytes, struct arena *mem);

/* Removes the items of a batch that outbox_peek() has returned. */
void outbox_drop(struct outbox *box, const PbBatch *batch);

/* Both of these, for BATCH_BYTES. */
PbBatch *outbox_take(struct outbox *box, struct arena *mem);
