#include "role/api/slot_wait.h"

#include <assert.h>

#define POLL_MS 1000 /* as slots_poll() asks */

enum slot_wait_result slot_wait_decide(enum slot_state state, bool cancelled, bool overdue)
{
	assert(state != SLOT_EVICTED); /* only a slot that was in use is evicted */
	if (cancelled)
		return SLOT_WAIT_CANCELLED;
	if (state == SLOT_HELD)
		return SLOT_WAIT_HELD;
	if (state == SLOT_NONE)
		return SLOT_WAIT_QUEUE_FULL;
	return overdue ? SLOT_WAIT_TIMED_OUT : SLOT_WAIT_PENDING;
}

static void wake(void *token)
{
	http_token_wake(token);
}

static void resume(void *arg, struct http_request *req, struct http_response *res,
		   enum http_wake why);

static void finish_or_sleep(struct slot_wait *wait, enum slot_wait_result result)
{
	if (result != SLOT_WAIT_PENDING) {
		wait->done(wait->slot.ctx, result);
		return;
	}
	wait->queued = true;
	slots_watch(wait->slots, &wait->slot, http_response_wait(wait->res, POLL_MS, resume, wait));
}

static void resume(void *arg, struct http_request *req UNUSED, struct http_response *res,
		   enum http_wake why UNUSED)
{
	struct slot_wait *wait = arg;
	const int64_t now_us = clock_mono_us(wait->clock);
	void *unused_token;
	const enum slot_state state = slots_poll(wait->slots, &wait->slot, now_us, &unused_token);
	const bool cancelled = http_response_unwanted(res) || atomic_load(wait->stopping);

	if (unused_token)
		http_token_release(unused_token);
	finish_or_sleep(wait, slot_wait_decide(state, cancelled, now_us >= wait->deadline));
}

void slot_wait_start(struct slot_wait *wait, int64_t timeout_us)
{
	enum slot_state state;

	wait->slot.wake = wake;
	wait->deadline = clock_mono_us(wait->clock) + timeout_us;
	/* The slot is taken before `stopping` is read, so a stopping server sees one or the other. */
	state = slots_ask(wait->slots, &wait->slot);
	finish_or_sleep(wait, slot_wait_decide(state, atomic_load(wait->stopping), false));
}
