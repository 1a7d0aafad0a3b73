#include "remote/outbox.h"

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

PbBatch *outbox_take(struct outbox *box, struct arena *mem)
{
	size_t most = box->n < BATCH_ITEMS ? box->n : BATCH_ITEMS, start = box->head;
	PbBatch *batch = PB_NEW(batch, mem);

	batch->items = arena_new_array(mem, PbItem *, most);
	batch->lost = box->lost;
	box->lost = false;
	while (batch->n_items < most && box->head - start < BATCH_BYTES) {
		struct slice rest =
			SLICE_OF(box->frames.ptr + box->head, box->frames.len - box->head);
		struct slice bytes = { 0 };

		(void)grpc_next_frame(&rest, &bytes);
		batch->items[batch->n_items++] = grpc_unpack(PB_TYPE(item), bytes, mem);
		box->head = box->frames.len - rest.len;
		box->n--;
	}
	if (box->n == 0) {
		outbox_free(box);
	} else if (box->head > box->frames.len / 2) {
		buf_drop(&box->frames, box->head);
		box->head = 0;
	}
	return batch;
}
