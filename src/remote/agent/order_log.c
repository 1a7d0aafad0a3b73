#include "remote/agent/order_log.h"

#include <assert.h>

struct logged_order {
	uint64_t id, handle;
	int64_t taken_at;
	struct buf answer; /* one frame; empty: none */
};

static void drop_answer(struct order_log *log, struct logged_order *logged)
{
	log->bytes -= logged->answer.len;
	buf_free(&logged->answer);
}

static void remove_order(struct order_log *log, struct logged_order *logged)
{
	uint64_t *newest_id = map_get(&log->newest, MAP_KEY(logged->handle));

	if (newest_id && *newest_id == logged->id)
		map_remove(&log->newest, newest_id);
	drop_answer(log, logged);
	map_remove(&log->orders, logged);
}

void order_log_expire(struct order_log *log, int64_t now_us)
{
	struct logged_order *oldest;

	while ((oldest = map_first(&log->orders)) && oldest->taken_at <= now_us - ORDER_LOG_US)
		remove_order(log, oldest);
}

void order_log_free(struct order_log *log)
{
	order_log_expire(log, INT64_MAX);
	assert(log->newest.n == 0 && log->bytes == 0);
	map_free(&log->orders);
	map_free(&log->newest);
}

static struct logged_order *find(const struct order_log *log, uint64_t id)
{
	return map_get(&log->orders, MAP_KEY(id));
}

/* The next order on a handle shows that the server has the answer to the previous one. */
static void acknowledge(struct order_log *log, uint64_t handle)
{
	const uint64_t *newest_id = map_get(&log->newest, MAP_KEY(handle));
	struct logged_order *logged;

	if (!newest_id)
		return;
	logged = find(log, *newest_id);
	assert(logged);
	drop_answer(log, logged);
}

bool order_log_take(struct order_log *log, const PbOrder *order, int64_t now_us, struct arena *mem,
		    PbAnswer **answer)
{
	struct logged_order *logged = order->id ? find(log, order->id) : NULL;
	struct slice rest, bytes;

	*answer = NULL;
	if (logged) {
		rest = buf_slice(&logged->answer);
		if (grpc_next_frame(&rest, &bytes) == GRPC_FRAME_WHOLE)
			*answer = grpc_unpack(PB_TYPE(answer), bytes, mem);
		return false;
	}
	if (order->handle)
		acknowledge(log, order->handle);
	if (!order->id) /* it has no answer, and is not repeated */
		return true;
	logged = map_ensure(&log->orders, MAP_KEY(order->id), sizeof(*logged));
	*logged = (struct logged_order){ .id = order->id,
					 .handle = order->handle,
					 .taken_at = now_us };
	if (order->handle) {
		uint64_t *newest_id =
			map_ensure(&log->newest, MAP_KEY(order->handle), sizeof(*newest_id));

		*newest_id = order->id;
	}
	return true;
}

void order_log_answer(struct order_log *log, const PbAnswer *answer)
{
	struct logged_order *logged = find(log, answer->id);

	if (!logged || logged->answer.len > 0 || log->bytes + answer->lines.len > ORDER_LOG_BYTES)
		return;
	grpc_add_frame(&logged->answer, &answer->base);
	log->bytes += logged->answer.len;
}
