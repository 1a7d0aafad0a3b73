#include "server/worker_metrics.h"

#include "base/alloc.h"
#include "base/log.h"
#include "config/listen_address.h"
#include "net/http_server.h"
#include "server/process_metrics.h"

#define CONNECTIONS_MAX 64

struct worker_metrics {
	struct metrics *metrics;
	struct http_server *http;
	struct worker_parts parts;
	atomic_bool has_parts;
};

static void collect(void *ctx, struct metrics *m)
{
	const struct worker_metrics *w = ctx;
	struct worker_node node, all = { 0 };
	int64_t up = 0, down = 0;

	if (!w->has_parts)
		return;
	for (unsigned i = 0; worker_node_at(w->parts.worker, i, &node); i++) {
		up += node.state == NODE_UP;
		down += node.state == NODE_DOWN || node.state == NODE_UNKNOWN;
		all.queued += node.queued;
		all.retrying += node.retrying;
		all.active += node.active;
		all.pinned += node.pinned;
		all.unpinned += node.unpinned;
		all.failed += node.failed;
	}
	metrics_set(m, METRIC_WORKER_NODES, METRIC_NODE_UP, 0, up);
	metrics_set(m, METRIC_WORKER_NODES, METRIC_NODE_DOWN, 0, down);
	metrics_set(m, METRIC_WORKER_TASKS, METRIC_TASK_QUEUED, 0, all.queued);
	metrics_set(m, METRIC_WORKER_TASKS, METRIC_TASK_RETRYING, 0, all.retrying);
	metrics_set(m, METRIC_WORKER_TASKS, METRIC_TASK_ACTIVE, 0, all.active);
	metrics_set(m, METRIC_WORKER_ATTEMPTS, METRIC_ATTEMPT_PINNED, 0, (int64_t)all.pinned);
	metrics_set(m, METRIC_WORKER_ATTEMPTS, METRIC_ATTEMPT_UNPINNED, 0, (int64_t)all.unpinned);
	metrics_set(m, METRIC_WORKER_ATTEMPTS, METRIC_ATTEMPT_FAILED, 0, (int64_t)all.failed);
	process_metrics_bus(m, w->parts.bus, agent_nats(w->parts.agent));
}

static void reply_plain(struct http_response *res, unsigned status, const char *text)
{
	res->status = status;
	res->content_type = "text/plain; charset=utf-8";
	buf_add_str(&res->body, text);
}

static void handle(void *ctx, struct http_request *req, struct http_response *res)
{
	const struct slice *accept = http_header_get(req, "Accept");
	const enum metrics_format format =
		metrics_negotiate(accept ? *accept : (struct slice){ 0 });

	if (req->method != METHOD_GET && req->method != METHOD_HEAD) {
		http_response_header(res, "Allow", SLICE_LIT("GET, HEAD"));
		reply_plain(res, 405, "Only GET and HEAD are allowed.\n");
	} else if (slice_eq_str(req->path, "/metrics")) {
		metrics_write(((struct worker_metrics *)ctx)->metrics, format, &res->body);
		res->status = 200;
		res->content_type = metrics_content_type(format);
	} else if (slice_eq_str(req->path, "/healthz")) {
		reply_plain(res, 200, "ok\n");
	} else {
		reply_plain(res, 404, "A worker serves only /metrics and /healthz.\n");
	}
}

bool worker_metrics_start(const char *listen, struct metrics *metrics, struct clock *clock,
			  struct worker_metrics **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct http_server_options options = { .app.handler = handle,
					       .workers = 1,
					       .max_connections = CONNECTIONS_MAX };
	struct worker_metrics *w;

	*out = NULL;
	if (!*listen)
		return true;
	w = xcalloc(1, sizeof(*w));
	w->metrics = metrics;
	process_metrics_start(metrics, clock);
	metrics_collect(metrics, collect, w);
	options.app.ctx = w;
	if (!listen_address(listen, mem, &options.host, &options.port, err) ||
	    !http_server_start(&options, &w->http, err)) {
		xfree(w);
		return err_wrap(err, "cannot use worker.metrics_listen");
	}
	log_info("serving metrics on port %u", http_server_port(w->http));
	*out = w;
	return true;
}

void worker_metrics_watch(struct worker_metrics *w, struct worker_parts parts)
{
	if (!w)
		return;
	w->parts = parts;
	w->has_parts = true;
}

void worker_metrics_free(struct worker_metrics *w)
{
	if (!w)
		return;
	http_server_free(w->http);
	xfree(w);
}
