#include "base/protocol_number.h"
#include "role/api/api.h"

#include <assert.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/single_flight.h"
#include "base/thread_cache.h"
#include "content/fair_cache.h"
#include "content/links.h"
#include "content/published.h"
#include "content/stored.h"
#include "content/upload.h"
#include "net/url.h"
#include "role/api/call.h"
#include "role/api/ipfs_cluster/proxy.h"
#include "role/api/once.h"
#include "role/api/query_names.h"

#define CACHE_THREADS_IDLE 16

static uint64_t random_secret(void)
{
	struct rand rand;

	rand_init_system(&rand);
	return rand_u64(&rand);
}

static void wake_call(void *token)
{
	http_token_wake(token);
}

struct api *api_new(const struct api_options *options)
{
	struct api *api = xcalloc(1, sizeof(*api));

	api->options = *options;
	api->main.api = api;
	api->main.table.routes = api_routes(&api->main.table.n);
	api->ipfs_cluster = (struct api_listener){ api, ic_routes, true };
	api->ipfs_proxy = (struct api_listener){ api, proxy_routes, true, true };
	if (api->options.search_us == 0)
		api->options.search_us = 500 * US_PER_MS;
	if (api->options.peer_up_us == 0)
		api->options.peer_up_us = 90 * US_PER_S;
	pthread_mutex_init(&api->lock, NULL);
	api->rate = rate_new();
	api->verify_rate = rate_new();
	api->guess_rate = rate_new();
	api->users = users_new(options->users, options->n_users);
	api->psa_counts = psa_counts_new();
	api->waiters = waiters_new();
	api->upload_shared = upload_shared_new(options->clock);
	api->node_pool = node_pool_new(options->nodes, options->store, options->clock,
				       options->upload_slots);
	api->node_loads = node_loads_new(options->nodes, options->clock, options->metrics);
	api->download_slots = slots_new(options->download_slots);
	api->gateway_slots = slots_new(options->gateway.slots);
	api->gateway_rate = rate_new();
	api->published =
		published_new((struct documents){ options->store, options->clock },
			      options->traffic, &pins_options_of(options->pins)->gateway_gaps,
			      options->gateway.public_url);
	api->links = links_new(LINKS_BYTES, random_secret());
	api->gateway_replies = fair_cache_new(options->gateway.cache_bytes, random_secret());
	api->proxy_paths = fair_cache_new(PROXY_PATHS_BYTES, random_secret());
	api->stored = stored_new(options->nodes, api->node_loads, options->clock);
	api->cache_loads = single_flight_new();
	api->cache_threads = thread_cache_new(CACHE_THREADS_IDLE);
	if (options->calls_per_owner > 0)
		api->pace = pace_new(options->calls_per_owner, wake_call);
	api->delegates = delegates_new(options->store, options->clock, api->options.peer_up_us);
	delegates_follow(api->delegates, options->peer_watch, options->reservations);
	return api;
}

void api_free(struct api *api)
{
	if (!api)
		return;
	pace_free(api->pace);
	single_flight_free(api->cache_loads);
	thread_cache_free(api->cache_threads);
	delegates_free(api->delegates);
	upload_shared_free(api->upload_shared);
	node_pool_free(api->node_pool);
	node_loads_free(api->node_loads);
	slots_free(api->download_slots);
	slots_free(api->gateway_slots);
	rate_free(api->gateway_rate);
	published_free(api->published);
	links_free(api->links);
	fair_cache_free(api->gateway_replies);
	fair_cache_free(api->proxy_paths);
	stored_free(api->stored);
	waiters_free(api->waiters);
	rate_free(api->rate);
	rate_free(api->verify_rate);
	rate_free(api->guess_rate);
	users_free(api->users);
	psa_counts_free(api->psa_counts);
	pthread_mutex_destroy(&api->lock);
	xfree(api);
}

void api_set_servers(struct api *api, unsigned n)
{
	rate_set_servers(api->rate, n);
	rate_set_servers(api->verify_rate, n);
}

void api_set_behind(struct api *api, unsigned source, struct slice_list owners)
{
	if (api->pace)
		pace_set_behind(api->pace, source, owners, clock_mono_us(api->options.clock));
}

void api_refuse_transfers(struct api *api)
{
	api->refuses_transfers = true;
}

bool api_has_transfers(struct api *api)
{
	return slots_held(node_pool_uploads(api->node_pool)) > 0 ||
	       slots_held(api->download_slots) > 0 || slots_held(api->gateway_slots) > 0;
}

void api_pin_changed(struct api *api, struct slice cid)
{
	waiters_wake(api->waiters, cid);
}

/* ---- finding the route ------------------------------------------------------------------ */

static bool matches(const char *pattern, struct slice path, struct slice params[ROUTE_PARAMS])
{
	const uint8_t *p = path.ptr, *end = p + path.len;
	size_t n = 0;

	while (*pattern) {
		const uint8_t *from = p;

		if (*pattern != '{') {
			if (p == end || *p++ != (uint8_t)*pattern++)
				return false;
			continue;
		}
		while (p < end && (*p != '/' || pattern[1] == '*'))
			p++;
		if (p == from)
			return false;
		params[n++] = SLICE_OF(from, (size_t)(p - from));
		pattern = strchr(pattern, '}') + 1;
	}
	return p == end;
}

/* *allowed gets a bit for each method that the path has. */
static const struct route *find_route(const struct api_listener *l, enum http_method method,
				      struct slice path, struct slice params[ROUTE_PARAMS],
				      unsigned *allowed)
{
	const struct route *table = l->table.routes;

	if (l->ipfs_cluster && slice_ends_with(path, "/"))
		path.len--;
	if (method == METHOD_HEAD)
		method = METHOD_GET;
	*allowed = 0;
	for (size_t i = 0; i < l->table.n; i++) {
		struct slice found[ROUTE_PARAMS] = { 0 };

		if (!matches(table[i].pattern, path, found))
			continue;
		*allowed |= 1U << table[i].method;
		if (table[i].method == method) {
			memcpy(params, found, sizeof(found));
			return &table[i];
		}
	}
	return NULL;
}

static bool begins(struct slice path, const char *prefix)
{
	size_t n = strlen(prefix);

	return path.len >= n && memcmp(path.ptr, prefix, n) == 0;
}

static enum api_shape shape_of(const struct api_listener *l, struct slice path)
{
	if (l->ipfs_cluster)
		return l->ipfs_proxy ? API_SHAPE_KUBO : API_SHAPE_IPFS_CLUSTER;
	if (path.len == 0)
		return API_SHAPE_BOTH;
	return begins(path, "/pins") ? API_SHAPE_PSA : API_SHAPE_PROBLEM;
}

/* ---- before the handler ----------------------------------------------------------------- */

#define QUOTED(token)      #token
#define NUMBER_TEXT(macro) QUOTED(macro)

/* Any origin may ask, but never with the console's cookie: see console/console.h. */
static const char main_headers[] = "Pinfold-Protocol: " NUMBER_TEXT(
	PINFOLD_PROTOCOL) "\r\n"
			  "Access-Control-Allow-Origin: *\r\n"
			  "Access-Control-Expose-Headers: Retry-After, X-RateLimit-Limit, "
			  "X-RateLimit-Remaining, "
			  "X-RateLimit-Reset, Link, ETag, Idempotency-Replayed\r\n";

/* A request with an Origin needs a bearer token here: see credentials.c.  Vary keeps a page from
 * reading, out of the browser's cache, the reply to a request that had no Origin. */
static const char ipfs_cluster_cors[] =
	"Vary: Origin\r\n"
	"Access-Control-Allow-Origin: *\r\n"
	"Access-Control-Expose-Headers: Retry-After, X-Chunked-Output, X-Stream-Error, "
	"X-Stream-Output, X-Content-Length\r\n";

/* Which methods a path has: for Allow. */
static const char *allow_text(struct call *c, unsigned allowed)
{
	char *text = arena_alloc(c->mem, 64);
	size_t len = 0;

	for (unsigned m = METHOD_GET; m <= METHOD_OPTIONS; m++) {
		bool has = allowed >> m & 1 || m == METHOD_OPTIONS ||
			   (m == METHOD_HEAD && allowed >> METHOD_GET & 1);

		if (has)
			len += (size_t)snprintf(text + len, 64 - len, "%s%s", len ? ", " : "",
						http_method_name((enum http_method)m));
	}
	return text;
}

static void preflight(struct call *c, unsigned allowed)
{
	const char *methods = allow_text(c, allowed);

	c->res->status = 204;
	reply_header(c, "Allow", methods);
	reply_header(c, "Access-Control-Allow-Methods", methods);
	reply_header(c, "Access-Control-Allow-Headers",
		     "Authorization, Content-Type, Idempotency-Key, If-Match, Pinfold-Owner, "
		     "Last-Event-ID, traceparent, tracestate, Cache-Control, X-Requested-With");
	reply_header(c, "Access-Control-Max-Age", "86400");
}

static bool decode_params(struct call *c, struct err *err)
{
	for (size_t i = 0; i < ROUTE_PARAMS; i++) {
		if (c->params[i].len > 0 && !url_decode(c->mem, c->params[i], &c->params[i], err))
			return false;
	}
	return true;
}

/* As the route treats repetitions. */
static bool run_handler(struct call *c, struct err *err)
{
	switch (c->route->repeat) {
	case REPEAT_SAME:
	case REPEAT_SECRET:
	case REPEAT_CALLER:
		return handle_once(c, err);
	case REPEAT_LINES:
		if (http_header_get(c->req, "Idempotency-Key"))
			return reply_error(
				c, API_INVALID,
				"bulk calls do not accept Idempotency-Key; put an idempotency key "
				"into each line of the body, as the field \"key\"");
		break;
	case REPEAT_NEVER:
		if (http_header_get(c->req, "Idempotency-Key"))
			return reply_error(c, API_KEY_UNSUPPORTED, "");
		break;
	case REPEAT_OWN:
		break;
	}
	return c->route->handler(c, err);
}

/* A bulk call waits before each piece instead, and the handler of an upload link finds its owner first. */
static bool run_in_turn(struct call *c, struct err *err)
{
	const bool paces_itself = c->route->repeat == REPEAT_LINES || call_is_by_upload_link(c);

	if (call_changes_pins(c) && !paces_itself && call_must_wait(c))
		return true;
	return run_handler(c, err);
}

static bool run_admitted(struct call *c, struct err *err)
{
	if (!query_names_check(c->route->method, c->route->pattern, c->req->query, c->mem, err))
		return reply_error(c, API_INVALID, err->text);
	return decode_params(c, err) && run_in_turn(c, err);
}

static void finish(struct call *c, bool ok, const struct err *err)
{
	if (c->pacing == PACING_WAITS)
		return;
	call_end_turn(c);
	if (!ok)
		reply_fault(c, err);
	call_audit(c);
}

static void answer(struct call *c)
{
	struct err err = { 0 };
	bool go, ok = call_admit(c, &go, &err);

	request_trace_start(c, ok && go);

	SPAN_SCOPE(c->span);

	finish(c, ok && (!go || run_admitted(c, &err)), &err);
}

static bool refuse_without_database(struct call *c)
{
	if (readiness_admit(c->api->options.readiness, c->res))
		return false;
	availability_fail(&c->counted);
	return reply_error(c, API_NO_DATABASE, "");
}

static bool run_after_wait(struct call *c, struct err *err)
{
	bool good = true;

	if (refuse_without_database(c))
		return true;
	if (!call_is_by_upload_link(c) && !call_key_is_good(c, &good, err))
		return false;
	if (!good)
		return reply_unauthenticated(
			c, "the credential or its role ended while the call waited");
	return run_handler(c, err);
}

void call_resume(struct call *c, const char *refusal)
{
	struct err err = { 0 };
	SPAN_REF_SCOPE(c->span_ref);

	if (refusal)
		reply_error(c, API_UNAVAILABLE, refusal);
	finish(c, refusal || run_after_wait(c, &err), &err);
}

static bool serves_clients(const struct route *route)
{
	return route->action != ACTION_PUBLIC && route->action != ACTION_METRICS_READ;
}

static void handle(void *ctx, struct http_request *req, struct http_response *res)
{
	struct call *c = arena_new_of(req->mem, struct call);
	const struct api_listener *l = ctx;
	unsigned allowed;

	*c = (struct call){ .api = l->api, .req = req, .res = res, .mem = req->mem };
	req->call = c;
	c->ipfs_cluster = l->ipfs_cluster;
	c->ipfs_proxy = l->ipfs_proxy;
	c->psa = shape_of(l, req->path) == API_SHAPE_PSA;
	c->route = find_route(l, req->method, req->path, c->params, &allowed);
	if (c->route && serves_clients(c->route))
		c->counted = availability_count(l->api, SERVICE_API);
	if (!c->route && allowed && req->method == METHOD_OPTIONS) {
		preflight(c, allowed);
	} else if (!c->route && allowed) {
		reply_error(c, API_METHOD, "");
		reply_header(c, "Allow", allow_text(c, allowed));
	} else if (!c->route && l->ipfs_proxy) {
		reply_error(c, API_FORBIDDEN, PROXY_REFUSAL);
	} else if (!c->route) {
		reply_error(c, API_NOT_FOUND, "");
	} else if (call_is_at_once(c) || !refuse_without_database(c)) {
		answer(c);
	}
}

static bool waits_for_node(const struct route *route)
{
	static route_handler *const readers[] = {
		v1_pin_content,    v1_pin_stat,     v1_pin_entries,   v1_download,
		proxy_cat,         proxy_get,       proxy_ls,         proxy_block_get,
		proxy_block_stat,  proxy_dag_get,   proxy_dag_export, proxy_dag_stat,
		proxy_files_stat,  v1_pin_missing,  v1_add_settings,  v1_system,
		v1_remove_offsite, v1_pin_contains,
	};

	for (size_t i = 0; i < ARRAY_LEN(readers); i++)
		if (route->handler == readers[i])
			return true;
	return false;
}

static enum http_way way(void *ctx, struct http_request *req)
{
	const struct api_listener *l = ctx;
	struct call c = { .api = l->api, .req = req };
	unsigned allowed;

	c.route = find_route(l, req->method, req->path, c.params, &allowed);
	if (!c.route) /* the proxy's refusal names the command, however long the body is */
		return l->ipfs_proxy ? HTTP_STREAM : HTTP_USUAL;
	if (c.route->handler == get_health) /* whoever waits for it in vain ends the server */
		return HTTP_ON_LOOP;
	if (c.route->stream)
		return HTTP_STREAM;
	if (waits_for_node(c.route))
		return HTTP_SLOW;
	/* Without a database it is refused, and the usual threads may all be waiting. */
	return call_is_at_once(&c) || readiness_refuses(l->api->options.readiness) ? HTTP_AT_ONCE
										   : HTTP_USUAL;
}

static void error_body(void *ctx, unsigned status, const char *why, struct slice path,
		       struct buf *out, const char **content_type)
{
	*content_type =
		api_error_body(shape_of(ctx, path), api_error_http(status), status, why, out);
}

static void answered(void *ctx, const struct http_answer *answer)
{
	const struct api_listener *l = ctx;
	struct metrics *m = l->api->options.metrics;
	enum metric_api api = l->ipfs_cluster || begins(answer->path, "/pins") ? API_PINS
			      : begins(answer->path, "/v1")                    ? API_V1
									       : API_OPS;

	if (answer->status < 200 || answer->status > 599)
		return;
	metrics_add(m, METRIC_HTTP_REQUESTS, api, CLASS_2XX + answer->status / 100 - 2, 1);
	if (answer->us >= 0)
		metrics_observe(m, METRIC_HTTP_SECONDS, api, 0, answer->us);
}

/* Did the server fail, and nobody has said so yet?  A full disk (507, and /readyz) and overload
 * (503) last, anybody may ask meanwhile, and who noticed them has said it once. */
static bool is_fault(const struct http_answer *a)
{
	return a->failed || a->stopped || a->status == 500 || a->status == 504;
}

static void ended(void *ctx, const struct http_answer *answer)
{
	enum log_level level = is_fault(answer) ? LOG_ERROR : LOG_DEBUG;
	const struct call *call = answer->call;
	const struct route *route = call ? call->route : NULL;
	struct slice params[ROUTE_PARAMS];
	unsigned allowed;
	SPAN_SCOPE(call ? call->span : NULL);

	request_trace_end(answer);
	if (!log_enabled(level))
		return;
	if (!call && answer->path.len > 0)
		route = find_route(ctx, answer->method, answer->path, params, &allowed);
	request_log(level, route, answer);
}

void api_app(struct api *api, struct http_app *out)
{
	*out = (struct http_app){
		.ctx = &api->main,
		.handler = handle,
		.way = way,
		.error_body = error_body,
		.headers = main_headers,
		.answered = answered,
		.ended = ended,
	};
}

void api_ipfs_cluster_app(struct api *api, struct http_app *out)
{
	api_app(api, out);
	out->ctx = &api->ipfs_cluster;
	out->headers = ipfs_cluster_cors;
}

void api_ipfs_proxy_app(struct api *api, struct http_app *out)
{
	api_ipfs_cluster_app(api, out);
	out->ctx = &api->ipfs_proxy;
}
