#include "remote/outbox.h"

#include <assert.h>

#include "bus/bus_json.h"

#define BATCH_ITEMS 4096

void outbox_free(struct outbox *box)
{
	buf_free(&box->frames);
	box->head = box->n = 0;
}

void outbox_add(struct outbox *box, const PbItem *item)
{
	/* Bus messages are recovered from the store, so they make way for the other items. */
	if (box->n >= (item->kind_case == ITEM_KIND(MESSAGE) ? box->max : 2 * box->max)) {
		box->lost = true;
		return;
	}
	grpc_add_frame(&box->frames, &item->base);
	box->n++;
}

void outbox_add_message(struct outbox *box, const struct bus_msg *msg)
{
	struct buf json = { 0 };

	bus_json_write(msg, &json);
	outbox_add(box, ITEM(MESSAGE, message, grpc_bytes(buf_slice(&json))));
	buf_free(&json);
}

/* The item at *at, which moves past it. */
static struct slice next_item(const struct outbox *box, size_t *at)
{
	struct slice rest = SLICE_OF(box->frames.ptr + *at, box->frames.len - *at), bytes = { 0 };

	(void)grpc_next_frame(&rest, &bytes);
	*at = box->frames.len - rest.len;
	return bytes;
}

PbBatch *outbox_peek(const struct outbox *box, size_t max_bytes, struct arena *mem)
{
	size_t most = box->n < BATCH_ITEMS ? box->n : BATCH_ITEMS, at = box->head;
	PbBatch *batch = PB_NEW(batch, mem);

	batch->items = arena_new_array(mem, PbItem *, most);
	batch->lost = box->lost;
	while (batch->n_items < most) {
		const struct slice bytes = next_item(box, &at);

		if (batch->n_items > 0 && at - box->head > max_bytes)
			break;
		batch->items[batch->n_items++] = grpc_unpack(PB_TYPE(item), bytes, mem);
	}
	return batch;
}

void outbox_drop(struct outbox *box, const PbBatch *batch)
{
	assert(batch->n_items <= box->n);
	for (size_t i = 0; i < batch->n_items; i++)
		(void)next_item(box, &box->head);
	box->n -= batch->n_items;
	box->lost &= !batch->lost;
	if (box->n == 0) {
		outbox_free(box);
	} else if (box->head > box->frames.len / 2) {
		buf_drop(&box->frames, box->head);
		box->head = 0;
	}
}

PbBatch *outbox_take(struct outbox *box, struct arena *mem)
{
	PbBatch *batch = outbox_peek(box, BATCH_BYTES, mem);

	outbox_drop(box, batch);
	return batch;
}
