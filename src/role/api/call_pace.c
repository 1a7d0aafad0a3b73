/* Delays a request that changes pins until its owner has a turn (pace.h), without holding a thread. */
#include "role/api/call.h"

bool call_changes_pins(const struct call *c)
{
	const struct route *route = c->route;

	if (route->action != ACTION_PINS_WRITE && route->action != ACTION_PINS_DELETE)
		return false;
	if (route->method == METHOD_GET)
		return false;
	return route->handler != v1_verify_pin && route->handler != v1_create_upload_link;
}

bool call_takes_down(const struct call *c)
{
	return c->route->action == ACTION_PINS_DELETE && call_is_operator(c) &&
	       http_header_get(c->req, "Pinfold-Owner");
}

static int64_t now_of(const struct call *c)
{
	return clock_mono_us(c->api->options.clock);
}

static void resume(void *call, struct http_request *req, struct http_response *res,
		   enum http_wake why);

static void sleep_until_turn(struct call *c)
{
	const int64_t now = now_of(c);
	const int64_t left_us =
		c->delayed_until + (now < c->delayed_until ? 0 : PACE_QUEUE_MAX_US) - now;
	const int64_t us = left_us < PACE_VALID_US ? left_us : PACE_VALID_US;
	const unsigned ms = us > 0 ? (unsigned)(us / US_PER_MS) + 1 : 1;

	pace_watch(c->api->pace, &c->turn, http_response_wait(c->res, ms, resume, c));
}

/* A stopping server lets its waiting calls run, so that a rolling restart fails none. */
static void resume(void *call, struct http_request *req UNUSED, struct http_response *res,
		   enum http_wake why)
{
	struct call *c = call;
	const int64_t now = now_of(c);
	const bool gives_up = now >= c->delayed_until + PACE_QUEUE_MAX_US;
	const enum pace_urgency by_time = now >= c->delayed_until ? PACE_OVERDUE : PACE_IN_TURN;
	const bool at_once = gives_up || http_response_unwanted(res);
	void *token;
	const bool runs =
		pace_poll(c->api->pace, &c->turn, at_once ? PACE_AT_ONCE : by_time, now, &token);

	if (token)
		http_token_release(token);
	if (!runs) {
		sleep_until_turn(c);
		return;
	}
	c->pacing = PACING_RUNS;
	if (why == HTTP_GONE)
		call_resume(c, CALL_LEFT_TEXT);
	else
		call_resume(
			c,
			gives_up
				? "this owner has too many changes in progress; nothing was changed"
				: NULL);
}

bool call_must_wait(struct call *c)
{
	if (!c->api->pace || c->pacing != PACING_NONE || call_takes_down(c))
		return false;
	if (pace_enter(c->api->pace, &c->turn, c->owner, now_of(c))) {
		c->pacing = PACING_RUNS;
		return false;
	}
	c->pacing = PACING_WAITS;
	c->span_ref = span_current();
	c->delayed_until = now_of(c) + PACE_DELAY_MAX_US;
	metrics_add(c->api->options.metrics, METRIC_HTTP_DELAYED, 0, 0, 1);
	sleep_until_turn(c);
	return true;
}

void call_end_turn(struct call *c)
{
	if (c->pacing == PACING_RUNS)
		pace_leave(c->api->pace, &c->turn, now_of(c));
	c->pacing = PACING_OVER;
}
