/* The server span of an API request. */
#include "role/api/call.h"

void request_trace_start(struct call *c, bool admitted)
{
	struct tracer *tracer = c->api->options.tracer;
	const struct slice *header;
	struct trace_context remote;
	bool has_remote;

	if (!tracer || c->route->action == ACTION_PUBLIC || c->route->action == ACTION_METRICS_READ)
		return;
	/* A caller without a valid key must not be able to force sampling or join a trace. */
	header = admitted ? http_header_get(c->req, "traceparent") : NULL;
	has_remote = header && traceparent_parse(*header, &remote);
	c->span = arena_new_of(c->mem, struct span);
	span_start_server(c->span, tracer, has_remote ? &remote : NULL);
}

void request_trace_end(const struct http_answer *answer)
{
	static const struct ulid no_id;
	const struct call *c = answer->call;
	const char *method;

	if (!c || !c->span)
		return;
	method = http_method_name(answer->method);
	span_backdate(c->span, answer->us); /* include queueing and authentication */
	span_set_text(c->span, "http.request.method", slice_str(method));
	span_set_text(c->span, "http.route", slice_str(c->route->pattern));
	if (answer->status > 0)
		span_set_number(c->span, "http.response.status_code", answer->status);
	if (c->owner.len > 0)
		span_set_text(c->span, "pinfold.owner", c->owner);
	if (ulid_cmp(&c->id, &no_id) != 0) {
		char id[ULID_TEXT_MAX];

		ulid_text(&c->id, id);
		span_set_text(c->span, "pinfold.request_id", slice_str(id));
	}
	if (answer->status >= 500 || answer->failed || answer->stopped)
		span_set_error(c->span, c->refused ? c->refused : "the response was not completed");
	span_end(c->span, "%s %s", method, c->route->pattern);
}
