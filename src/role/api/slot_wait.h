/*
 * slot_wait.h -- lets an HTTP request wait for a fair slot (nodes/slots.h) without holding a thread.
 *
 * Uploads, downloads and the gateway all wait here.  The request must run where it may block.
 */
#pragma once

#include <stdatomic.h>

#include "net/http_server.h"
#include "nodes/slots.h"

enum slot_wait_result {
	SLOT_WAIT_PENDING, /* never passed to done() */
	SLOT_WAIT_HELD,
	SLOT_WAIT_QUEUE_FULL, /* too many calls of the same owner wait already */
	SLOT_WAIT_TIMED_OUT,
	SLOT_WAIT_CANCELLED, /* the server is stopping, or the client has left */
};

#define SLOT_WAIT_CANCELLED_TEXT "the server is stopping, or the client has left"

struct slot_wait { /* stays in place until the request ends */
	struct slots *slots;
	struct slot slot; /* the caller sets `owner`, `evict` and `ctx`, and releases it */
	struct http_response *res;
	struct clock *clock;
	const atomic_bool *stopping;
	/* Runs exactly once, with slot.ctx.  It must reply, or begin a stream. */
	void (*done)(void *ctx, enum slot_wait_result result);

	/* Read-only, and zeroed at first. */
	bool queued;      /* no slot was free at the start */
	int64_t deadline; /* mono */
};

/* Asks for the slot.  done() runs before this returns, or later on a worker thread. */
void slot_wait_start(struct slot_wait *wait, int64_t timeout_us);

/* The result for a slot in that state.  Pure. */
enum slot_wait_result slot_wait_decide(enum slot_state state, bool cancelled, bool overdue);
