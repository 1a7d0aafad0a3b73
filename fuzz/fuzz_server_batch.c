/* A server's batches to another server.  Whatever is passed on is valid and for its recipient. */
#include "fuzz_target.h"

#include "bus/bus_json.h"
#include "hub_harness.h"

static void check_message(void *ctx UNUSED, const struct bus_msg *msg)
{
	struct err err;
	struct cid cid;

	assert(!bus_topic_per_peer(msg->topic) && cid_decode(msg->cid, &cid, &err));
}

static void check_fleet(struct hub_harness *h)
{
	struct fleet *fleet = hub_fleet(h->hub);
	const PbBatch *batch = fleet_take(fleet, OTHER_WORKER, h->mem);
	struct worker_node node;
	uint32_t previous = 0;
	bool here;

	for (size_t i = 0; batch && i < batch->n_items; i++) {
		const PbItem *item = batch->items[i];
		struct bus_msg msg;
		struct err err;

		if (item->kind_case == ITEM_KIND(ORDER))
			assert(item->order->worker == OTHER_WORKER);
		else
			assert(item->kind_case == ITEM_KIND(MESSAGE) &&
			       bus_json_read(grpc_slice(item->message), h->mem, &msg, &err) &&
			       bus_topic_per_peer(msg.topic));
	}
	for (size_t i = 0; fleet_node_at(fleet, i, &node, &here); i++) {
		assert(node.peer_no > previous || (node.peer_no == 0 && previous == 0));
		assert(!here || fleet_route_of_worker(fleet, OTHER_WORKER).member == FLEET_HERE);
		previous = node.peer_no;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct http_header secret = { SLICE_LIT("authorization") };
	struct hub_harness h;

	hub_harness_start(&h);
	secret.value = slice_str(arena_printf(h.mem, "Bearer %s", h.hub->secret));
	hub_harness_call(&h, hub_member_service(h.hub), secret, SLICE_OF(data, size));
	hub_harness_take(&h, BUS_PIN_REQUEST, check_message);
	hub_harness_take(&h, BUS_PIN_STATUS, check_message);
	check_fleet(&h);
	hub_harness_stop(&h);
	return 0;
}
