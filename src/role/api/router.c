#include "role/api/api.h"

#include <assert.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "model/excerpt.h"
#include "net/url.h"
#include "role/api/call.h"
#include "role/api/console/console.h"
#include "role/api/ipfs_cluster/ic.h"
#include "role/api/once.h"
#include "role/api/v1/v1_billing.h"

static const struct route routes[] = {
	{ METHOD_POST, "/pins", ACTION_PINS_WRITE, false, create_pin },
	{ METHOD_GET, "/pins", ACTION_PINS_READ, false, psa_list },
	{ METHOD_GET, "/pins/{requestid}", ACTION_PINS_READ, false, psa_get },
	{ METHOD_POST, "/pins/{requestid}", ACTION_PINS_WRITE, false, replace_pin },
	{ METHOD_DELETE, "/pins/{requestid}", ACTION_PINS_DELETE, false, delete_pin },
	{ METHOD_POST, "/v1/pins", ACTION_PINS_WRITE, false, create_pin },
	{ METHOD_GET, "/v1/pins", ACTION_PINS_READ, false, v1_list_pins },
	{ METHOD_GET, "/v1/pins/{id}", ACTION_PINS_READ, false, v1_get_pin },
	{ METHOD_PATCH, "/v1/pins/{id}", ACTION_PINS_WRITE, false, patch_pin },
	{ METHOD_DELETE, "/v1/pins/{id}", ACTION_PINS_DELETE, false, delete_pin },
	{ METHOD_POST, "/v1/pins/{id}/retry", ACTION_PINS_WRITE, false, retry_pin },
	{ METHOD_POST, "/v1/bulk/create", ACTION_PINS_WRITE, true, v1_bulk_create, REPEAT_LINES },
	{ METHOD_POST, "/v1/bulk/delete", ACTION_PINS_DELETE, true, v1_bulk_delete, REPEAT_LINES },
	{ METHOD_POST, "/v1/bulk/deny", ACTION_CLUSTER_WRITE, true, v1_bulk_deny, REPEAT_LINES },
	{ METHOD_POST, "/v1/add", ACTION_PINS_WRITE, true, v1_add, REPEAT_NEVER },
	{ METHOD_GET, "/v1/events", ACTION_PINS_READ, false, v1_events },
	{ METHOD_GET, "/v1/usage", ACTION_USAGE_READ, false, v1_usage },
	{ METHOD_GET, "/v1/status", ACTION_STATUS_READ, false, v1_status },
	{ METHOD_GET, "/v1/peers", ACTION_STATUS_READ, false, v1_list_peers },
	{ METHOD_POST, "/v1/peers", ACTION_CLUSTER_WRITE, false, v1_add_peer, REPEAT_SAME },
	{ METHOD_GET, "/v1/peers/{peer}", ACTION_STATUS_READ, false, v1_get_peer },
	{ METHOD_PATCH, "/v1/peers/{peer}", ACTION_CLUSTER_WRITE, false, v1_patch_peer,
	  REPEAT_SAME },
	{ METHOD_DELETE, "/v1/peers/{peer}", ACTION_CLUSTER_WRITE, false, v1_remove_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/peers/{peer}/drain", ACTION_CLUSTER_WRITE, false, v1_drain_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/peers/{peer}/pause", ACTION_CLUSTER_WRITE, false, v1_pause_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/peers/{peer}/resume", ACTION_CLUSTER_WRITE, false, v1_resume_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/peers/{peer}/forget", ACTION_CLUSTER_WRITE, false, v1_forget_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/peers/{peer}/gc", ACTION_CLUSTER_WRITE, false, v1_gc_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/peers/{peer}/verify", ACTION_CLUSTER_WRITE, false, v1_verify_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/peers/{peer}/unbind", ACTION_CLUSTER_WRITE, false, v1_unbind_peer,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/rebalance", ACTION_CLUSTER_WRITE, false, v1_rebalance, REPEAT_SAME },
	{ METHOD_GET, "/v1/drift", ACTION_CLUSTER_READ, false, v1_drift },
	{ METHOD_GET, "/v1/drift/foreign", ACTION_CLUSTER_READ, false, v1_foreign },
	{ METHOD_GET, "/v1/drift/held-back", ACTION_CLUSTER_READ, false, v1_list_held_back },
	{ METHOD_POST, "/v1/drift/release", ACTION_CLUSTER_WRITE, false, v1_release_held_back,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/buckets", ACTION_CLUSTER_READ, false, v1_buckets },
	{ METHOD_GET, "/v1/slo", ACTION_CLUSTER_READ, false, v1_slo },
	{ METHOD_POST, "/v1/store/backup", ACTION_STORE_READ, false, v1_store_backup, REPEAT_SAME },
	{ METHOD_POST, "/v1/store/check", ACTION_STORE_READ, false, v1_store_check, REPEAT_SAME },
	{ METHOD_POST, "/v1/migration/pins", ACTION_STORE_WRITE, false, v1_migration_pins,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/migration/peers", ACTION_STORE_WRITE, false, v1_migration_peers,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/migration/accounts", ACTION_STORE_WRITE, false, v1_migration_accounts,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/migration/finish", ACTION_STORE_WRITE, false, v1_migration_finish,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/migration/export", ACTION_STORE_READ, false, v1_migration_export,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/owners", ACTION_OWNERS_READ, false, v1_list_owners },
	{ METHOD_GET, "/v1/owners/{owner}", ACTION_OWNERS_READ, false, v1_get_owner },
	{ METHOD_PATCH, "/v1/owners/{owner}", ACTION_OWNERS_WRITE, false, v1_patch_owner,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/keys", ACTION_KEYS_READ, false, v1_list_keys },
	{ METHOD_POST, "/v1/keys", ACTION_KEYS_WRITE, false, v1_create_key, REPEAT_SECRET },
	{ METHOD_DELETE, "/v1/keys/{keyid}", ACTION_KEYS_WRITE, false, v1_revoke_key, REPEAT_SAME },
	{ METHOD_POST, "/v1/keys/{keyid}/rotate", ACTION_KEYS_WRITE, false, v1_rotate_key,
	  REPEAT_SECRET },
	{ METHOD_GET, "/v1/auth/methods", ACTION_PUBLIC, false, v1_auth_methods },
	{ METHOD_POST, "/v1/auth/challenge", ACTION_SIGN_IN, false, v1_auth_challenge,
	  REPEAT_NEVER },
	{ METHOD_POST, "/v1/auth/login", ACTION_SIGN_IN, false, v1_auth_login, REPEAT_NEVER },
	{ METHOD_POST, "/v1/auth/links", ACTION_SELF_WRITE, false, v1_create_link, REPEAT_NEVER },
	{ METHOD_POST, "/v1/auth/redeem", ACTION_SIGN_IN, false, v1_redeem_link, REPEAT_NEVER },
	{ METHOD_GET, "/v1/auth/whoami", ACTION_SELF_READ, false, v1_whoami },
	{ METHOD_POST, "/v1/auth/check", ACTION_SELF_READ, false, v1_auth_check, REPEAT_NEVER },
	{ METHOD_POST, "/v1/auth/totp", ACTION_TOTP_WRITE, false, v1_enrol_totp, REPEAT_NEVER },
	{ METHOD_POST, "/v1/auth/totp/confirm", ACTION_TOTP_WRITE, false, v1_confirm_totp,
	  REPEAT_NEVER },
	{ METHOD_DELETE, "/v1/auth/totp", ACTION_TOTP_WRITE, false, v1_remove_totp, REPEAT_NEVER },
	{ METHOD_GET, "/v1/sessions", ACTION_SELF_READ, false, v1_list_sessions },
	{ METHOD_POST, "/v1/sessions", ACTION_SELF_WRITE, false, v1_create_session, REPEAT_NEVER },
	{ METHOD_DELETE, "/v1/sessions/{session}", ACTION_SELF_WRITE, false, v1_revoke_session,
	  REPEAT_NEVER },
	{ METHOD_GET, "/v1/members", ACTION_MEMBERS_READ, false, v1_list_members },
	{ METHOD_PATCH, "/v1/members/{subject}", ACTION_MEMBERS_WRITE, false, v1_patch_member,
	  REPEAT_NEVER },
	{ METHOD_DELETE, "/v1/members/{subject}", ACTION_MEMBERS_WRITE, false, v1_remove_member,
	  REPEAT_NEVER },
	{ METHOD_GET, "/v1/policy", ACTION_POLICY_READ, false, v1_get_policy },
	{ METHOD_PUT, "/v1/policy", ACTION_POLICY_WRITE, false, v1_put_policy, REPEAT_SAME },
	{ METHOD_GET, "/v1/audit", ACTION_AUDIT_READ, false, v1_list_audit },
	{ METHOD_GET, "/v1/audit/verify", ACTION_AUDIT_VERIFY, false, v1_verify_audit },
	{ METHOD_POST, "/v1/audit/erase", ACTION_AUDIT_ERASE, false, v1_erase_audit, REPEAT_SAME },
	{ METHOD_GET, "/v1/usage/daily", ACTION_USAGE_READ, false, v1_usage_daily },
	{ METHOD_GET, "/v1/usage/check", ACTION_BILLING_READ, false, v1_usage_check },
	{ METHOD_POST, "/v1/usage/recompute", ACTION_BILLING_WRITE, false, v1_usage_recompute,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/prices", ACTION_BILLING_READ, false, v1_list_prices },
	{ METHOD_POST, "/v1/prices", ACTION_BILLING_WRITE, false, v1_add_price, REPEAT_SAME },
	{ METHOD_POST, "/v1/prices/{price}/assign", ACTION_BILLING_WRITE, false, v1_assign_price,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/invoices", ACTION_BILLING_READ, false, v1_list_invoices },
	{ METHOD_POST, "/v1/invoices", ACTION_BILLING_WRITE, false, v1_issue_invoice, REPEAT_SAME },
	{ METHOD_GET, "/v1/invoices/preview", ACTION_BILLING_READ, false, v1_preview_invoice },
	{ METHOD_GET, "/v1/invoices/{number}", ACTION_BILLING_READ, false, v1_get_invoice },
	{ METHOD_POST, "/v1/invoices/{number}/void", ACTION_BILLING_WRITE, false, v1_void_invoice,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/invoices/{number}/mark-paid", ACTION_BILLING_WRITE, false,
	  v1_pay_invoice, REPEAT_SAME },
	{ METHOD_GET, "/v1/account", ACTION_BILLING_READ, false, v1_get_account },
	{ METHOD_PATCH, "/v1/account", ACTION_BILLING_WRITE, false, v1_patch_account, REPEAT_SAME },
	{ METHOD_POST, "/v1/payment-webhooks/{provider}", ACTION_SIGN_IN, false, v1_payment_webhook,
	  REPEAT_NEVER },
	{ METHOD_GET, "/v1/webhooks", ACTION_WEBHOOKS_READ, false, v1_list_webhooks },
	{ METHOD_POST, "/v1/webhooks", ACTION_WEBHOOKS_WRITE, false, v1_add_webhook,
	  REPEAT_SECRET },
	{ METHOD_DELETE, "/v1/webhooks/{webhook}", ACTION_WEBHOOKS_WRITE, false, v1_remove_webhook,
	  REPEAT_SAME },
	{ METHOD_POST, "/v1/webhooks/{webhook}/test", ACTION_WEBHOOKS_WRITE, false, v1_test_webhook,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/webhooks/{webhook}/log", ACTION_WEBHOOKS_READ, false, v1_webhook_log },
	{ METHOD_POST, "/v1/webhooks/{webhook}/replay", ACTION_WEBHOOKS_WRITE, false,
	  v1_replay_webhook, REPEAT_SAME },
	{ METHOD_GET, "/v1/deny", ACTION_CLUSTER_READ, false, v1_list_deny },
	{ METHOD_POST, "/v1/deny", ACTION_CLUSTER_WRITE, false, v1_add_deny, REPEAT_SAME },
	{ METHOD_DELETE, "/v1/deny/{digest}", ACTION_CLUSTER_WRITE, false, v1_remove_deny,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/throttles", ACTION_CLUSTER_READ, false, v1_list_throttles },
	{ METHOD_POST, "/v1/throttles", ACTION_CLUSTER_WRITE, false, v1_add_throttle, REPEAT_SAME },
	{ METHOD_DELETE, "/v1/throttles/{prefix}", ACTION_CLUSTER_WRITE, false, v1_remove_throttle,
	  REPEAT_SAME },
	{ METHOD_GET, "/v1/openapi.json", ACTION_PUBLIC, false, v1_openapi },
	{ METHOD_GET, "/healthz", ACTION_PUBLIC, false, get_health },
	{ METHOD_GET, "/readyz", ACTION_PUBLIC, false, get_ready },
	{ METHOD_GET, "/metrics", ACTION_METRICS_READ, false, get_metrics },
	{ METHOD_GET, "/", ACTION_PUBLIC, false, console_page },
	{ METHOD_GET, "/console/{file}", ACTION_PUBLIC, false, console_file },
};

const struct route *api_routes(size_t *n)
{
	*n = ARRAY_LEN(routes);
	return routes;
}

struct api *api_new(const struct api_options *options)
{
	struct api *api = xcalloc(1, sizeof(*api));

	api->options = *options;
	api->main = (struct api_listener){ api, { routes, ARRAY_LEN(routes) }, false };
	api->ipfs_cluster = (struct api_listener){ api, ic_routes, true };
	if (api->options.search_us == 0)
		api->options.search_us = 500 * US_PER_MS;
	if (api->options.peer_up_us == 0)
		api->options.peer_up_us = 90 * US_PER_S;
	pthread_mutex_init(&api->lock, NULL);
	api->rate = rate_new();
	api->psa_counts = psa_counts_new();
	api->waiters = waiters_new();
	api->delegates = delegates_new(options->store, options->clock, api->options.peer_up_us);
	return api;
}

void api_free(struct api *api)
{
	if (!api)
		return;
	delegates_free(api->delegates);
	waiters_free(api->waiters);
	rate_free(api->rate);
	psa_counts_free(api->psa_counts);
	pthread_mutex_destroy(&api->lock);
	xfree(api);
}

void api_set_servers(struct api *api, unsigned n)
{
	rate_set_servers(api->rate, n);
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
		return API_SHAPE_IPFS_CLUSTER;
	if (path.len == 0)
		return API_SHAPE_BOTH;
	return begins(path, "/pins") ? API_SHAPE_PSA : API_SHAPE_PROBLEM;
}

/* ---- replies ---------------------------------------------------------------------------- */

static void header(struct call *c, const char *name, const char *value)
{
	http_response_header(c->res, name, slice_str(value));
}

bool reply_error(struct call *c, enum api_error error, const char *detail)
{
	enum api_shape shape = c->ipfs_cluster ? API_SHAPE_IPFS_CLUSTER
			       : c->psa        ? API_SHAPE_PSA
					       : API_SHAPE_PROBLEM;
	const char *retry = api_error_retry(error);

	c->refused = api_error_code(error);
	c->res->body.len = 0;
	c->res->status = api_error_status(error);
	c->res->content_type = api_error_body(shape, error, c->res->status, detail, &c->res->body);
	if (retry && error != API_RATE)
		header(c, "Retry-After", retry);
	if (error == API_UNAUTHORIZED)
		header(c, "WWW-Authenticate",
		       c->ipfs_cluster ? "Basic realm=\"Pinfold\"" : "Bearer");
	if (error == API_STEP_UP) /* RFC 9470 */
		header(c, "WWW-Authenticate", "Bearer error=\"insufficient_user_authentication\"");
	return true;
}

bool reply_missing(struct call *c, const char *what)
{
	return reply_error(c, API_NOT_FOUND,
			   c->psa ? ""
				  : arena_printf(c->mem, "%s \"%s\" not found", what,
						 excerpt(c->params[0]).text));
}

bool reply_outcome(struct call *c, const struct pins_result *result)
{
	if (result->outcome == PINS_NOT_FOUND && c->params[0].len > 0 && !*result->why)
		return reply_missing(c, "pin");
	return reply_error(c, api_error_outcome(result->outcome), result->why);
}

bool reply_json(struct call *c, unsigned status)
{
	c->res->status = status;
	c->res->content_type = "application/json";
	return true;
}

bool reply_empty(struct call *c, unsigned status)
{
	c->res->status = status;
	return true;
}

void reply_fault(struct call *c, const struct err *err)
{
	enum api_error error = api_error_fault(err->code);

	/* That the disk is full the store has said once. */
	if (error != API_INVALID && error != API_NO_SPACE)
		log_err(error == API_INTERNAL ? LOG_ERROR : LOG_WARN, err, c->route->pattern);
	reply_error(c, error, api_error_detail(error, err));
}

/* ---- durability ------------------------------------------------------------------------- */

static void not_durable(struct http_token *token, enum api_shape shape, const struct err *failed)
{
	unsigned status = api_error_status(API_UNKNOWN);
	struct buf body = { 0 };
	const char *type = api_error_body(shape, API_UNKNOWN, status, "", &body);

	log_err(LOG_ERROR, failed, "cannot make a write durable");
	http_token_reply(token, status, type, buf_slice(&body));
	buf_free(&body);
}

static void durable_psa(void *ctx, const struct err *failed)
{
	if (failed)
		not_durable(ctx, API_SHAPE_PSA, failed);
	else
		http_token_release(ctx);
}

static void durable_v1(void *ctx, const struct err *failed)
{
	if (failed)
		not_durable(ctx, API_SHAPE_PROBLEM, failed);
	else
		http_token_release(ctx);
}

static void durable_ipfs_cluster(void *ctx, const struct err *failed)
{
	if (failed)
		not_durable(ctx, API_SHAPE_IPFS_CLUSTER, failed);
	else
		http_token_release(ctx);
}

void reply_when_durable(struct call *c, uint64_t mark)
{
	store_when_durable(c->api->options.store, mark,
			   c->ipfs_cluster ? durable_ipfs_cluster
			   : c->psa        ? durable_psa
					   : durable_v1,
			   http_response_hold(c->res));
}

/* ---- requests --------------------------------------------------------------------------- */

static bool is_json(struct slice type)
{
	size_t n = 0;

	while (n < type.len && type.ptr[n] != ';' && type.ptr[n] != ' ')
		n++;
	return http_name_is(SLICE_OF(type.ptr, n), "application/json");
}

struct json_doc *call_json(struct call *c)
{
	static const struct json_limits limits = { .max_depth = 8 };
	const struct slice *type = http_header_get(c->req, "Content-Type");
	struct json_doc *doc = NULL;
	struct err why = { 0 };

	/* The standard's clients may leave it out or send something else; /v1 is exact. */
	if (!c->psa && !c->ipfs_cluster && type && !is_json(*type)) {
		reply_error(c, API_MEDIA_TYPE,
			    arena_printf(c->mem,
					 "Content-Type is \"%s\"; it must be "
					 "application/json",
					 excerpt(*type).text));
		return NULL;
	}
	if (!json_parse(c->req->body, &limits, &doc, &why))
		reply_error(c, API_INVALID, why.text);
	return doc;
}

static bool is_key(struct slice key)
{
	for (size_t i = 0; i < key.len; i++)
		if (key.ptr[i] < ' ' || key.ptr[i] > '~' || key.ptr[i] == '"' || key.ptr[i] == '\\')
			return false;
	return key.len > 0;
}

bool call_key(struct call *c, struct slice *out)
{
	const struct slice *value = http_header_get(c->req, "Idempotency-Key");
	struct slice key;

	*out = (struct slice){ NULL, 0 };
	if (!value)
		return true;
	key = *value;
	if (key.len >= 2 && key.ptr[0] == '"' && key.ptr[key.len - 1] == '"')
		key = SLICE_OF(key.ptr + 1, key.len - 2);
	if (value->len > IDEMPOTENCY_KEY_MAX || !is_key(key))
		return reply_error(c, API_INVALID,
				   arena_printf(c->mem,
						"Idempotency-Key is \"%s\"; it must be 1 to %d "
						"printable ASCII characters without quotes or "
						"backslashes, optionally in double quotes",
						excerpt(*value).text, IDEMPOTENCY_KEY_MAX)),
		       false;
	*out = key;
	return true;
}

bool call_ulid(struct call *c, struct ulid *out)
{
	struct err ignored;

	if (!ulid_parse(c->params[0], out, &ignored))
		return reply_missing(c, "pin"), false;
	c->id = *out;
	return true;
}

struct pins_call call_pins(struct call *c)
{
	return (struct pins_call){
		.owner = c->owner,
		.route = slice_str(arena_printf(c->mem, "%s %s", http_method_name(c->route->method),
						c->route->pattern)),
		.guard = call_guard(c),
	};
}

/* ---- before the handler ----------------------------------------------------------------- */

/* Any origin may ask, but never with the console's cookie: see console/console.h. */
static const char cors[] =
	"Access-Control-Allow-Origin: *\r\n"
	"Access-Control-Expose-Headers: Retry-After, X-RateLimit-Limit, X-RateLimit-Remaining, "
	"X-RateLimit-Reset, Link, ETag, Idempotency-Replayed\r\n";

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
	header(c, "Allow", methods);
	header(c, "Access-Control-Allow-Methods", methods);
	header(c, "Access-Control-Allow-Headers",
	       "Authorization, Content-Type, Idempotency-Key, If-Match, Pinfold-Owner, "
	       "Last-Event-ID, traceparent, tracestate");
	header(c, "Access-Control-Max-Age", "86400");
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
			return reply_error(c, API_INVALID,
					   c->route->stream
						   ? "uploads do not support Idempotency-Key"
						   : "this route does not support Idempotency-Key");
		break;
	case REPEAT_OWN:
		break;
	}
	return c->route->handler(c, err);
}

static void answer(struct call *c)
{
	struct err err = { 0 };
	bool go, ok = call_admit(c, &go, &err);

	request_trace_start(c, ok && go);

	SPAN_SCOPE(c->span);

	if (!ok || (go && (!decode_params(c, &err) || !run_handler(c, &err))))
		reply_fault(c, &err);
	call_audit(c);
}

static void handle(void *ctx, struct http_request *req, struct http_response *res)
{
	struct call *c = arena_new_of(req->mem, struct call);
	const struct api_listener *l = ctx;
	unsigned allowed;

	*c = (struct call){ .api = l->api, .req = req, .res = res, .mem = req->mem };
	req->call = c;
	c->ipfs_cluster = l->ipfs_cluster;
	c->psa = shape_of(l, req->path) == API_SHAPE_PSA;
	c->route = find_route(l, req->method, req->path, c->params, &allowed);
	if (!c->route && allowed && req->method == METHOD_OPTIONS) {
		preflight(c, allowed);
	} else if (!c->route && allowed) {
		reply_error(c, API_METHOD, "");
		header(c, "Allow", allow_text(c, allowed));
	} else if (!c->route) {
		reply_error(c, API_NOT_FOUND, "");
	} else {
		answer(c);
	}
}

static enum http_way way(void *ctx, struct http_request *req)
{
	const struct api_listener *l = ctx;
	struct call c = { .api = l->api, .req = req };
	unsigned allowed;

	c.route = find_route(l, req->method, req->path, c.params, &allowed);
	if (!c.route)
		return HTTP_USUAL;
	if (c.route->handler == get_health) /* whoever waits for it in vain ends the server */
		return HTTP_ON_LOOP;
	return c.route->stream ? HTTP_STREAM : call_is_at_once(&c) ? HTTP_AT_ONCE : HTTP_USUAL;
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
		.headers = cors,
		.answered = answered,
		.ended = ended,
	};
}

void api_ipfs_cluster_app(struct api *api, struct http_app *out)
{
	api_app(api, out);
	out->ctx = &api->ipfs_cluster;
	out->headers = NULL;
}
