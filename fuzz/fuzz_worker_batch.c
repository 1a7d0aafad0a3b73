/* A worker's batches and other calls to a server.  It must never act for another worker's peer. */
#include "fuzz_target.h"

#include "bus/bus_json.h"
#include "hub_harness.h"

static void check_message(void *ctx UNUSED, const struct bus_msg *msg)
{
	assert(msg->topic == BUS_PIN_STATUS && msg->peer_no != OTHER_PEER);
	assert((int64_t)msg->copy.stamp <= HARNESS_NOW_US + BUS_REPORT_AHEAD_US);
}

static void check_other_worker(struct hub_harness *h)
{
	const PbBatch *batch = fleet_take(hub_fleet(h->hub), OTHER_WORKER, h->mem);
	struct peer_row *peers = NULL;
	struct err err;
	size_t n = 0;
	bool ok;

	assert(fleet_route_of_peer(hub_fleet(h->hub), OTHER_PEER).worker == OTHER_WORKER);
	for (size_t i = 0; batch && i < batch->n_items; i++) {
		struct bus_msg msg;

		assert(batch->items[i]->kind_case == ITEM_KIND(MESSAGE));
		ok = bus_json_read(grpc_slice(batch->items[i]->message), h->mem, &msg, &err);
		assert(ok && msg.topic == BUS_PIN_CONFIRM && msg.confirm.sender != OTHER_PEER);
	}
	ok = binding_check(h->hub->bindings, OTHER_PEER, OTHER_CREDENTIAL, &err) &&
	     store_peers(h->options.store, h->mem, &peers, &n, &err);
	assert(ok);
	for (size_t i = 0; i < n; i++)
		assert(peers[i].peer_no != OTHER_PEER ||
		       (peers[i].zone.len == 0 && peers[i].addresses.n == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct http_header worker = { SLICE_LIT(WORKER_HEADER) };
	struct hub_harness h;

	hub_harness_start(&h);
	worker.value = slice_str(worker_header_text(store_id(h.options.store), 1, h.mem));
	hub_harness_call(&h, hub_worker_service(h.hub), worker, SLICE_OF(data, size));
	hub_harness_take(&h, BUS_PIN_REQUEST, check_message);
	hub_harness_take(&h, BUS_PIN_STATUS, check_message);
	check_other_worker(&h);
	hub_harness_stop(&h);
	return 0;
}
