/*
 * relay.h -- runs a download or a gateway request within a fair slot (nodes/slots.h), and streams its
 * body.  Its callbacks may block, so the request must have come by HTTP_SLOW.  A client that reads
 * slowly holds a slot and no thread.
 */
#pragma once

#include "role/api/call.h"
#include "role/api/slot_wait.h"

#define RELAY_WAIT_US (30 * US_PER_S) /* for a slot */

struct relay_ops {
	/* The slot is held.  It sets a whole reply, or its head and then calls relay_stream(). */
	void (*begin)(void *ctx);
	/* Replies instead.  `own_fault`: too many of the same owner or client are waiting. */
	void (*refuse)(void *ctx, bool own_fault, const char *why);
	bool (*read)(void *ctx, struct buf *out, bool *end, struct err *err);
	/* Releases the node.  It may run twice, and on any thread between two reads. */
	void (*close)(void *ctx);
};

struct relay { /* in the arena of the request */
	struct api *api;
	struct http_response *res;
	enum metric_via via;
	const struct relay_ops *ops;
	void *ctx;
	enum traffic_kind traffic;
	struct slice payer; /* of the body; read() may change it; empty: nobody */

	/* Private, and zeroed at first. */
	struct slot_wait wait;
	struct relay_charge *charge;
	bool streams;
};

/* Calls begin() or refuse(), now or later.  `owner` lives as long as the request. */
void relay_run(struct relay *relay, struct slice owner);

/* From begin(): the body comes from read().  `length` is NULL if it is not known. */
void relay_stream(struct relay *relay, const uint64_t *length);

/* Counts bytes of the body.  The relay itself does that for what read() returns. */
void relay_count(struct relay *relay, size_t bytes);

/* Sets the gauges of running transfers. */
void relay_count_active(struct api *api);
