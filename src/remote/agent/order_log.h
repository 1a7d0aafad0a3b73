/*
 * order_log.h -- the orders that a worker has taken lately, so that a server can repeat one.
 *
 * An order or its answer is lost if a server dies or restarts while it relays it.  A repeated order is
 * not carried out again; its answer is sent again if there is one.  Not thread-safe.  A zeroed log is
 * empty.  Times are monotonic microseconds.
 */
#pragma once

#include "base/map.h"
#include "remote/protocol.h"

#define ORDER_LOG_US    US_PER_MIN         /* far longer than a server waits for an answer */
#define ORDER_LOG_BYTES ((size_t)32 << 20) /* of all answers that are kept */

struct order_log {
	struct map orders; /* struct logged_order by id, oldest first */
	struct map newest; /* by handle: the id of its newest order */
	size_t bytes;
};

/* Frees what it holds. */
void order_log_free(struct order_log *log);

/* True if the order is new.  Otherwise *answer is its answer in `mem`, or NULL if none is kept. */
bool order_log_take(struct order_log *log, const PbOrder *order, int64_t now_us, struct arena *mem,
		    PbAnswer **answer);

/* Keeps the answer to an order that was taken, if there is room. */
void order_log_answer(struct order_log *log, const PbAnswer *answer);

/* Forgets the orders that are too old to be repeated. */
void order_log_expire(struct order_log *log, int64_t now_us);
