/*
 * upload_order.h -- lets the uploads of one command run at once, and report in their order.  Thread-safe.
 *
 * They are numbered from 0.  Large ones run alone, because they would gain nothing and might time out in the server's queue.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#define UPLOADS_AT_ONCE      16
#define UPLOAD_BYTES_AT_ONCE ((uint64_t)32 << 20)

struct upload_order { /* private */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	size_t n_ended, limit;
	uint64_t bytes;
};

#define UPLOAD_ORDER_INIT                      \
	{ .lock = PTHREAD_MUTEX_INITIALIZER,   \
	  .changed = PTHREAD_COND_INITIALIZER, \
	  .limit = UPLOADS_AT_ONCE }

/* Waits until upload `i` may start.  The earlier ones have started. */
void upload_order_start(struct upload_order *o, size_t i, uint64_t bytes);

/* Whether all earlier uploads have ended, so that this one may print. */
bool upload_order_is_first(struct upload_order *o, size_t i);

/* Waits for that. */
void upload_order_await(struct upload_order *o, size_t i);

/* After a refusal: fewer uploads run at once from now on. */
void upload_order_slow_down(struct upload_order *o);

/* Ends the first upload. */
void upload_order_end(struct upload_order *o, uint64_t bytes);
