/* What is neither pins nor settings: status, the interface's description, health, metrics. */
#include "base/log.h"
#include "model/time_text.h"
#include "role/api/call.h"
#include "role/api/pin_json.h"
#include "role/api/relay.h"
#include "role/api/v1/v1_peer_find.h"
#include "role/api/v1/v1_recovery.h"

extern const unsigned char openapi_json[];
extern const unsigned openapi_json_len;

bool v1_openapi(struct call *c, struct err *err UNUSED)
{
	buf_add(&c->res->body, openapi_json, openapi_json_len);
	return reply_json(c, 200);
}

/* A caller without an API key is shown the scope that comes closest to its roles. */
static const char *scope_of(const struct call *c)
{
	struct grants grants = c->decision.grants;

	if (grants.scopes)
		return key_scope_name(grants.scopes);
	return key_scope_name(grants.everywhere & ROLE_BIT(USER_ADMIN)  ? SCOPE_ADMIN
			      : grants_allow(grants, ACTION_PINS_WRITE) ? SCOPE_WRITE
									: SCOPE_READ);
}

static void write_servers(struct call *c, struct json_writer *w)
{
	const struct api_orders *o = &c->api->options.orders;
	struct roster_view *view = arena_new_of(c->mem, struct roster_view);

	if (!o->members || !o->members(o->ctx, view))
		return;
	json_key(w, "servers");
	json_begin_array(w);
	for (unsigned i = 0; i < MEMBERS_MAX; i++) {
		uint64_t shards = roster_shards(view->present, i);

		if (!shards)
			continue;
		json_begin_object(w);
		json_key_cstr(w, "address", view->addresses[i]);
		json_key_i64(w, "first_shard", __builtin_ctzll(shards));
		json_key_i64(w, "shards", __builtin_popcountll(shards));
		json_key_bool(w, "self", i == view->self);
		json_end_object(w);
	}
	json_end_array(w);
}

static void write_sweep(const struct api_orders *o, struct json_writer *w)
{
	struct reconciler_state state;

	if (!o->sweeps)
		return;
	o->sweeps(o->ctx, &state);
	json_key(w, "sweep");
	json_begin_object(w);
	json_key_bool(w, "running", state.progress.runs);
	if (state.progress.runs)
		json_key_u64(w, "percent", (uint64_t)(100 * state.progress.share));
	if (state.progress.expected_us > 0)
		json_key_i64(w, "expected_seconds",
			     (state.progress.expected_us + US_PER_S - 1) / US_PER_S);
	json_key_time_if(w, "ended", state.swept_at);
	json_key_time_if(w, "gauges_counted", state.totals.counted_at);
	json_end_object(w);
}

bool v1_status(struct call *c, struct err *err)
{
	const struct api_orders *o = &c->api->options.orders;
	struct store *store = c->api->options.store;
	struct json_writer w = reply_writer(c);
	struct store_counters counters;
	struct peer_row *peers;
	struct holds holds;
	bool is_closed;
	size_t n;

	if (!v1_read_holds(c, &holds, err) || !store_recent_peers(store, c->mem, &peers, &n, err) ||
	    !closed_watch_read(c->api->options.closed, store, &is_closed, err))
		return false;
	store_counters(store, &counters);
	json_begin_object(&w);
	json_key_cstr(&w, "version", PINFOLD_VERSION);
	json_key_cstr(&w, "store", store_backend_name(store));
	json_key_cstr(&w, "store_id", store_id(store));
	json_key_time(&w, "time", clock_wall_us(c->api->options.clock));
	json_key_str(&w, "owner", c->owner);
	json_key_cstr(&w, "scope", scope_of(c));
	json_key_bool(&w, "read_only", counters.read_only);
	json_key_cstr(&w, "attention_url", "/v1/attention");
	if (holds.restored_at > 0)
		json_key_time(&w, "restored", holds.restored_at);
	if (is_closed)
		json_key_bool(&w, "closed", true);
	if (call_is_operator(c)) {
		v1_write_down(c, &w, peers, n);
		write_servers(c, &w);
		write_sweep(o, &w);
		v1_write_holds(c, &w, &holds);
		v1_write_outstanding(&w, &holds, peers, n);
		if (!v1_write_held_back(c, &w, &holds, err))
			return false;
	}
	v1_write_unreached(c, &w, peers, n);
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool reply_text(struct call *c, unsigned status, const char *text)
{
	buf_add_str(&c->res->body, text);
	c->res->status = status;
	c->res->content_type = "text/plain; charset=utf-8";
	return true;
}

bool get_health(struct call *c, struct err *err UNUSED)
{
	return reply_text(c, 200, "ok\n");
}

bool get_ready(struct call *c, struct err *err UNUSED)
{
	const char *problem = readiness_problem(c->api->options.readiness);
	struct store_counters counters;

	if (problem)
		return reply_text(c, 503, arena_printf(c->mem, "%s\n", problem));
	store_counters(c->api->options.store, &counters);
	if (!counters.read_only)
		return reply_text(c, 200, "ready\n");
	/* Anybody may ask, as often as he likes: paths and the system's words are not for him, and
	 * the log has had them from who met the failure. */
	if (counters.damaged)
		return reply_text(
			c, 503,
			"read-only: the store is damaged or was moved. Stop the server, then "
			"restore a backup or move the store back; the log says which\n");
	http_response_header(c->res, "Retry-After", SLICE_LIT("1"));
	return reply_text(c, 503, "read-only: the disk is full or has failed\n");
}

bool get_metrics(struct call *c, struct err *err UNUSED)
{
	const struct slice *accept = http_header_get(c->req, "Accept");
	enum metrics_format format = metrics_negotiate(accept ? *accept : (struct slice){ 0 });

	relay_count_active(c->api);
	metrics_write(c->api->options.metrics, format, &c->res->body);
	c->res->status = 200;
	c->res->content_type = metrics_content_type(format);
	return true;
}
