#include "remote/outbox.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "bus/bus_json.h"

static void add_order(struct outbox *box, uint64_t id)
{
	PbOrder order = PINFOLD__V1__ORDER__INIT;

	order.id = id;
	outbox_add(box, ITEM(ORDER, order, &order));
}

static void add_bytes(struct outbox *box, size_t len, struct arena *mem)
{
	const struct slice bytes = SLICE_OF(memset(arena_alloc(mem, len), 'x', len), len);

	outbox_add(box, ITEM(MESSAGE, message, grpc_bytes(bytes)));
}

static void items_keep_their_order_across_batches(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct outbox box = { .max = 100000 };
	uint64_t added = 0, taken = 0;

	assert_false(outbox_has_news(&box));
	while (added < 10000)
		add_order(&box, added++);
	for (unsigned round = 0; outbox_has_news(&box); round++) {
		const PbBatch *batch = outbox_take(&box, mem);

		assert_false(batch->lost);
		assert_in_range(batch->n_items, 1, 4096);
		for (size_t i = 0; i < batch->n_items; i++)
			assert_int_equal(batch->items[i]->order->id, taken++);
		if (round < 3) /* also after the buffer was compacted */
			add_order(&box, added++);
	}
	assert_int_equal(taken, added);
	assert_null(box.frames.ptr);
}

static void a_batch_exceeds_its_size_only_with_a_single_item(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct outbox box = { .max = 10 };

	for (int i = 0; i < 3; i++)
		add_bytes(&box, (size_t)BATCH_BYTES * 2 / 5, mem);
	add_bytes(&box, (size_t)BATCH_BYTES * 2, mem);
	add_bytes(&box, 1, mem);
	assert_int_equal(outbox_peek(&box, BATCH_BYTES / 2, mem)->n_items, 1);
	assert_int_equal(outbox_take(&box, mem)->n_items, 2);
	assert_int_equal(outbox_take(&box, mem)->n_items, 1);
	assert_int_equal(outbox_take(&box, mem)->items[0]->message.len, BATCH_BYTES * 2);
	assert_int_equal(outbox_take(&box, mem)->items[0]->message.len, 1);
	assert_false(outbox_has_news(&box));
}

static void messages_are_dropped_before_other_items(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct outbox box = { .max = 2 };
	const PbBatch *batch;

	add_bytes(&box, 1, mem);
	add_bytes(&box, 2, mem);
	assert_false(box.lost);
	add_bytes(&box, 3, mem);
	assert_true(box.lost);
	for (uint64_t id = 1; id <= 3; id++)
		add_order(&box, id);
	batch = outbox_take(&box, mem);
	assert_true(batch->lost);
	assert_int_equal(batch->n_items, 4);
	assert_int_equal(batch->items[1]->message.len, 2);
	assert_int_equal(batch->items[3]->order->id, 2);
	assert_false(outbox_has_news(&box));
}

static void a_loss_alone_is_reported_once(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct outbox box = { .max = 1, .lost = true };
	const PbBatch *batch;

	assert_true(outbox_has_news(&box));
	batch = outbox_take(&box, mem);
	assert_true(batch->lost);
	assert_int_equal(batch->n_items, 0);
	assert_false(outbox_take(&box, mem)->lost);
}

static void a_bus_message_travels_as_json(void **state UNUSED)
{
	static const uint8_t cid[36] = { 0x01, 0x55, 0x12, 0x20, 7 };
	const struct bus_msg sent = { BUS_PIN_REQUEST, SLICE_OF(cid, sizeof(cid)), .due_at = 5000 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct outbox box = { .max = 1 };
	struct bus_msg got;
	struct err err;

	outbox_add_message(&box, &sent);
	assert_true(bus_json_read(grpc_slice(outbox_take(&box, mem)->items[0]->message), mem, &got,
				  &err));
	assert_int_equal(got.topic, BUS_PIN_REQUEST);
	assert_true(slice_eq(got.cid, sent.cid));
	assert_int_equal(got.due_at, sent.due_at);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(items_keep_their_order_across_batches),
		cmocka_unit_test(a_batch_exceeds_its_size_only_with_a_single_item),
		cmocka_unit_test(messages_are_dropped_before_other_items),
		cmocka_unit_test(a_loss_alone_is_reported_once),
		cmocka_unit_test(a_bus_message_travels_as_json),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
