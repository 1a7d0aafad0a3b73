#include "hub_harness.h"

#include <assert.h>

#include "base/log.h"
#include "bus/local/bus_local.h"

#define QUEUE_MAX 16

/* The linker sends a poll's wait here, where it ends at once. */
typedef void resume_fn(void *arg, struct http_request *req, struct http_response *res,
		       enum http_wake why);

struct http_token {
	struct http_response res;
	resume_fn *resume;
	void *arg;
	unsigned returned;
};

struct http_token *__wrap_http_response_wait(struct http_response *res, unsigned ms,
					     resume_fn *resume, void *arg);
void __wrap_http_token_wake(struct http_token *token);
void __wrap_http_token_release(struct http_token *token);
void __wrap_http_response_keep_connection(struct http_response *res);

void __wrap_http_response_keep_connection(struct http_response *res UNUSED)
{
}

struct http_token *__wrap_http_response_wait(struct http_response *res, unsigned ms UNUSED,
					     resume_fn *resume, void *arg)
{
	struct http_token *token = CONTAINER_OF(res, struct http_token, res);

	token->resume = resume;
	token->arg = arg;
	return token;
}

void __wrap_http_token_wake(struct http_token *token)
{
	token->returned++;
}

void __wrap_http_token_release(struct http_token *token)
{
	token->returned++;
}

static int64_t fixed_time(struct clock *clock UNUSED)
{
	return HARNESS_NOW_US;
}

static struct ip no_address(void *ctx UNUSED, const struct http_request *req UNUSED)
{
	return (struct ip){ 0 };
}

static void check_changed(void *ctx UNUSED, struct slice bytes)
{
	struct err err;
	struct cid cid;

	assert(cid_decode(bytes, &cid, &err));
}

static void summarize(void *ctx UNUSED, const PbSummaryQuery *query, PbSummary *out,
		      struct arena *mem UNUSED)
{
	out->unplaced = query->unplaced_limit;
}

static void add_peer(struct hub_harness *h, const char *peer_id, uint32_t wanted,
		     const char *credential)
{
	const struct documents docs = { h->options.store, &h->clock };
	uint32_t peer_no = 0;
	struct err err;
	bool ok = cluster_join(h->options.cluster, slice_str(peer_id), &peer_no, &err) &&
		  binding_claim(&docs, peer_no, credential, &err);

	assert(ok && peer_no == wanted);
}

static void attach_other_worker(struct hub_harness *h)
{
	PbWorkerState *state = PB_NEW(worker_state, h->mem);
	PbNodeState *node = pb_of_node(
		&(struct worker_node){ .state = NODE_UP, .peer_no = OTHER_PEER }, h->mem);

	state->worker = OTHER_WORKER;
	state->nodes = &node;
	state->n_nodes = 1;
	fleet_set_state(hub_fleet(h->hub), state);
	(void)fleet_attach(hub_fleet(h->hub), &(PbAttachment){ .worker = OTHER_WORKER, .poll = 1 },
			   FLEET_HERE);
}

/* All inputs share one ring, which is too large to make for each. */
static struct events *shared_events(struct rand *rand)
{
	static struct clock clock = { fixed_time, fixed_time };
	static struct events *events;

	if (!events)
		events = events_new(&clock, rand);
	return events;
}

void hub_harness_start(struct hub_harness *h)
{
	static const struct health_policy health = { US_PER_MIN, 2 * US_PER_MIN, US_PER_MIN };
	struct hub_options *o = &h->options;
	struct err err;
	bool ok;

	log_setup(LOG_ERROR, LOG_LOGFMT);
	*h = (struct hub_harness){ { fixed_time, fixed_time },
				   .mem = arena_new(),
				   .data = store_mem_new() };
	rand_init_seeded(&h->rand, 1);
	*o = (struct hub_options){ .clock = &h->clock,
				   .rand = &h->rand.base,
				   .clustered = true,
				   .queue_max = QUEUE_MAX,
				   .changed = check_changed,
				   .client_address = no_address,
				   .summarize = summarize };
	ok = store_open(store_mem_attach(h->data, NULL, 0, NULL),
			&(struct store_options){ 1, o->clock, o->rand }, &o->store, &err) &&
	     keys_open(o->store, o->clock, o->rand, &o->keys, &err);
	assert(ok);
	o->access = access_new(&(struct access_options){ o->store, o->clock, o->rand, o->keys });
	o->audit = audit_new(&(struct audit_options){ o->store, o->clock, o->rand });
	h->watch = peer_watch_new(&health, o->clock);
	o->cluster = cluster_new(o->store, o->clock, h->watch, 1);
	o->bus = bus_local_new(&(struct bus_local_options){ .queue_max = QUEUE_MAX });
	o->events = shared_events(o->rand);
	ok = hub_start(o, &h->hub, &err);
	assert(ok);
	add_peer(h, "QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN", OWN_PEER, "cert:own");
	add_peer(h, "QmQCU2EcMqAqQPR2i9bChDtGNJchTbq5TbXJJ16u19uLTa", OTHER_PEER, OTHER_CREDENTIAL);
	attach_other_worker(h);
}

void hub_harness_stop(struct hub_harness *h)
{
	cluster_free(h->options.cluster);
	peer_watch_free(h->watch);
	audit_free(h->options.audit);
	access_free(h->options.access);
	keys_free(h->options.keys);
	store_close(h->options.store);
	hub_free(h->hub);
	bus_close(h->options.bus);
	store_mem_free(h->data);
	arena_free(h->mem);
}

static bool has_header(const struct http_response *res, const char *text)
{
	return res->headers.len > 0 &&
	       memmem(res->headers.ptr, res->headers.len, text, strlen(text));
}

static void check_response(const struct http_response *res)
{
	struct slice rest = buf_slice(&res->body), message;

	assert(res->status == 200);
	if (has_header(res, "grpc-status: ")) {
		assert(rest.len == 0 && !has_header(res, "grpc-message: \r"));
		assert(!has_header(res, "grpc-status: 13\r")); /* bad input is no internal error */
	} else {
		enum grpc_frame frame = grpc_next_frame(&rest, &message);

		assert(frame == GRPC_FRAME_WHOLE && rest.len == 0);
	}
}

static void call(struct http_app app, struct http_request *req)
{
	struct http_token token = { 0 };

	(void)app.way(app.ctx, req);
	app.handler(app.ctx, req, &token.res);
	if (token.resume)
		token.resume(token.arg, req, &token.res, HTTP_TIME_UP);
	assert(token.returned == (token.resume != NULL));
	check_response(&token.res);
	buf_free(&token.res.body);
	buf_free(&token.res.headers);
}

void hub_harness_call(struct hub_harness *h, struct grpc_service service,
		      struct http_header credential, struct slice input)
{
	const struct http_header headers[] = {
		{ SLICE_LIT("content-type"), SLICE_LIT(GRPC_CONTENT_TYPE) },
		{ SLICE_LIT(MEMBER_HEADER),
		  slice_str(arena_printf(h->mem, "%d", PINFOLD_PROTOCOL)) },
		credential,
	};
	struct grpc_server server;

	grpc_server_init(&server, NULL);
	grpc_server_add(&server, service);
	while (input.len > 0) {
		const char *method = service.methods[input.ptr[0] % service.n_methods].name;
		struct slice body = SLICE_OF(input.ptr + 1, input.len - 1), message;

		input = body;
		if (grpc_next_frame(&input, &message) != GRPC_FRAME_WHOLE)
			input.len = 0;
		body.len -= input.len;
		call(grpc_server_app(&server),
		     &(struct http_request){ .mem = h->mem,
					     .method = METHOD_POST,
					     .path = slice_str(arena_printf(h->mem, "/%s/%s",
									    service.name, method)),
					     .headers = headers,
					     .n_headers = ARRAY_LEN(headers),
					     .body = body,
					     .http2 = true,
					     .client_name = SLICE_LIT("own") });
	}
}

void hub_harness_take(struct hub_harness *h, enum bus_topic topic, bus_handler *check)
{
	struct err err;
	size_t n;
	bool ok = bus_take(h->options.bus, topic, 0, QUEUE_MAX, check, h, &n, &err);

	assert(ok);
}
