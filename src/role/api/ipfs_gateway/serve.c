/* The listener of the IPFS gateway: decides what may be served, and forwards it to a holder. */
#include "content/car_screen.h"
#include "content/forward.h"
#include "content/published.h"
#include "role/api/ipfs_gateway/target.h"
#include "role/api/relay.h"
#include "service/deny.h"

#define METHODS    "GET, HEAD, OPTIONS"
#define TEXT_PLAIN "text/plain; charset=utf-8"

struct serving { /* in the arena of its request */
	struct api *api;
	struct http_request *req;
	struct http_response *res;
	struct slice host;
	struct gateway_target target;
	struct ipns_name name; /* if the target is one */
	struct cid root;
	struct forward_request request;
	struct forward forward;
	struct car_screen screen;
	struct relay relay;
};

/* ---- replies of its own ---- */

static bool reply_text(struct serving *s, unsigned status, const char *text)
{
	http_response_clear(s->res);
	s->res->status = status;
	s->res->content_type = TEXT_PLAIN;
	buf_printf(&s->res->body, "%s\n", text);
	http_response_header(s->res, "Access-Control-Allow-Origin", SLICE_LIT("*"));
	http_response_header(s->res, "Cache-Control", SLICE_LIT("no-store"));
	http_response_header(s->res, "X-Content-Type-Options", SLICE_LIT("nosniff"));
	if (status == 429 || status == 503)
		http_response_header(s->res, "Retry-After", SLICE_LIT("1"));
	return true;
}

static bool reply_refusal(struct serving *s, enum metric_gateway_refused reason, unsigned status,
			  const char *text)
{
	metrics_add(s->api->options.metrics, METRIC_GATEWAY_REFUSED, reason, 0, 1);
	return reply_text(s, status, text);
}

static bool reply_not_pinned(struct serving *s)
{
	return reply_refusal(s, GATEWAY_NOT_PINNED, 404,
			     "Not found. This gateway serves only content that is pinned here.");
}

static bool reply_gone(struct serving *s)
{
	return reply_refusal(s, GATEWAY_DENIED, 410, "This content is on the deny list.");
}

static void reply_failure(struct serving *s, const struct err *err)
{
	log_err(LOG_WARN, err, "gateway");
	reply_text(s, 503, "The gateway cannot answer now. Retry later.");
}

static bool reply_methods(struct serving *s)
{
	const bool asked = s->req->method == METHOD_OPTIONS;

	reply_text(s, asked ? 204 : 405, "This gateway is read-only.");
	http_response_header(s->res, "Allow", SLICE_LIT(METHODS));
	http_response_header(s->res, "Access-Control-Allow-Methods", SLICE_LIT(METHODS));
	http_response_header(s->res, "Access-Control-Allow-Headers", SLICE_LIT("*"));
	return true;
}

/* The location has no scheme, because a proxy may have ended TLS. */
static bool reply_subdomain(struct serving *s, const char *label)
{
	const struct slice path = s->request.path;

	reply_text(s, 301, "This content has an origin of its own.");
	http_response_header(
		s->res, "Location",
		slice_str(arena_printf(s->req->mem, "//%s.%s.%.*s%s%.*s", label,
				       s->target.is_name ? "ipns" : "ipfs", SLICE_FMT(s->host),
				       slice_starts_with(path, "/") ? "" : "/", SLICE_FMT(path))));
	return true;
}

/* ---- the node's reply ---- */

static bool note_denied(struct serving *s, const struct cid *cid, bool *denied, struct err *err)
{
	const struct deny *entry;

	if (!deny_find(s->api->options.store, cid, s->req->mem, &entry, err))
		return false;
	*denied |= entry != NULL;
	return true;
}

static bool note_denied_at(struct serving *s, const char *suffix, bool *denied, struct err *err)
{
	struct arena *mem = s->req->mem;
	const char *path = arena_printf(mem, "%.*s%s", SLICE_FMT(s->target.dag_path), suffix);
	struct cid cid;

	return forward_resolve(&s->forward, s->request.root, slice_str(path), mem, &cid, err) &&
	       (cid.len == 0 || note_denied(s, &cid, denied, err));
}

static bool note_denied_path(struct serving *s, bool *denied, struct err *err)
{
	const struct slice *roots;
	struct slice rest, text;
	struct cid cid;

	if (!forward_roots(&s->forward, &s->request, s->req->mem, &roots, err))
		return false;
	if (!roots)
		return note_denied_at(s, "", denied, err);
	for (rest = *roots; http_list_next(&rest, &text);)
		if (!cid_parse(text, &cid, NULL, err) || !note_denied(s, &cid, denied, err))
			return false;
	return true;
}

enum screening { SCREEN_PASSED, SCREEN_DENIED, SCREEN_IMPOSSIBLE };

/* Applies the deny list to the node's reply.  A 304 counts, because it lets a cache go on serving. */
static bool screen_reply(struct serving *s, enum screening *out, struct err *err)
{
	struct store *store = s->api->options.store;
	struct forward *f = &s->forward;
	enum reply_form form;
	bool used, denied = false;

	*out = SCREEN_PASSED;
	if (!store_deny_list_used(store, &used, err))
		return false;
	if (!used || (f->head.status / 100 != 2 && f->head.status != 304))
		return true;
	form = gateway_reply_form(&f->head);
	if (!note_denied_path(s, &denied, err) ||
	    (form == REPLY_MAY_BE_INDEX && !note_denied_at(s, "/index.html", &denied, err)) ||
	    (form == REPLY_CAR && !car_screen_start(&s->screen, store, err)) ||
	    (f->end && !car_screen_check(&s->screen, &f->body, err) && !s->screen.denied))
		return false;
	if (denied || s->screen.denied)
		*out = SCREEN_DENIED;
	else if (form == REPLY_TAR)
		*out = SCREEN_IMPOSSIBLE;
	return true;
}

static void pass_reply(struct serving *s)
{
	const struct gateway_head *head = &s->forward.head;

	gateway_reply_head(head, &s->target, s->request.root, s->req->mem, s->res);
	if (s->target.host == HOST_DOMAIN) /* it is too long for an origin of its own */
		http_response_header(s->res, "Content-Security-Policy",
				     SLICE_LIT("sandbox allow-scripts"));
	if (!s->forward.end || (s->request.head && head->status != 304)) {
		relay_stream(&s->relay, head->sized ? &head->length : NULL);
		return;
	}
	kubo_bytes_move(&s->res->body, &s->forward.body);
	metrics_add(s->api->options.metrics, METRIC_CONTENT_BYTES, VIA_GATEWAY, 0,
		    s->res->body.len);
}

static void begin(void *ctx)
{
	struct serving *s = ctx;
	enum screening screening;
	struct err err = { 0 };

	if (!forward_start(&s->forward, &s->request, s->req->mem, &err))
		reply_text(s, 502, arena_printf(s->req->mem, "Bad gateway: %s.", err.text));
	else if (!screen_reply(s, &screening, &err))
		reply_failure(s, &err);
	else if (screening == SCREEN_DENIED)
		reply_gone(s);
	else if (screening == SCREEN_IMPOSSIBLE)
		reply_text(s, 406,
			   "This gateway has a deny list, which it cannot apply to a tar. Use "
			   "format=car.");
	else
		pass_reply(s);
}

static void refuse(void *ctx, bool own_fault, const char *why)
{
	struct serving *s = ctx;

	reply_refusal(s, GATEWAY_BUSY, own_fault ? 429 : 503,
		      arena_printf(s->req->mem, "Retry later: %s.", why));
}

static bool read_piece(void *ctx, struct buf *out, bool *end, struct err *err)
{
	struct serving *s = ctx;

	return forward_read(&s->forward, out, end, err) && car_screen_check(&s->screen, out, err);
}

static void close_forward(void *ctx)
{
	struct serving *s = ctx;

	forward_close(&s->forward);
	car_screen_close(&s->screen);
}

/* ---- the request ---- */

/* An IPv4 address, or the /64 of an IPv6 address. */
static struct slice client_of(const struct serving *s)
{
	static const uint8_t mapped[12] = { [10] = 0xff, 0xff };
	const struct ip ip = client_address(s->req, &s->api->options.proxies);

	return arena_copy(s->req->mem,
			  SLICE_OF(ip.bytes, memcmp(ip.bytes, mapped, sizeof(mapped)) ? 8 : 16));
}

static bool within_rate(const struct serving *s, struct slice client)
{
	const struct api_options *o = &s->api->options;
	struct rate_answer answer;

	return o->gateway.requests_per_s == 0 ||
	       rate_take(s->api->gateway_rate, client, o->gateway.requests_per_s,
			 clock_mono_us(o->clock), &answer);
}

/* Sets s->root.  A name is never resolved here: it leads to what its follows have pinned. */
static bool find_root(struct serving *s, bool *found, struct err *err)
{
	struct err ignored;

	if (!s->target.is_name) {
		*found = cid_parse(s->target.root, &s->root, NULL, &ignored);
		return true;
	}
	*found = ipns_name_parse(s->target.root, &s->name, &ignored);
	return !*found || published_name(s->api->published, &s->name, &s->root, found, err);
}

/* All that a direct pin holds. */
static bool asks_for_root_block(const struct serving *s)
{
	const struct slice *accept = http_header_get(s->req, "Accept");
	const bool accepts_raw = accept && slice_eq_str(*accept, "application/vnd.ipld.raw");

	if (s->target.dag_path.len > 0)
		return false;
	if (cid_codec(&s->root) == CODEC_RAW)
		return true;
	if (s->req->query.len == 0)
		return accepts_raw;
	return slice_eq_str(s->req->query, "format=raw");
}

static void make_request(struct serving *s, const char *label, bool root_only)
{
	const struct slice *cache = http_header_get(s->req, "Cache-Control");
	struct forward_request *r = &s->request;
	CLEANUP(buf_free) struct buf text = { 0 };
	struct arena *mem = s->req->mem;
	char *root = arena_alloc(mem, CID_TEXT_MAX);

	cid_text(&s->root, 0, root);
	r->head = s->req->method == METHOD_HEAD;
	r->only_if_cached = cache && slice_eq_str(*cache, "only-if-cached");
	r->own_origin = s->target.host == HOST_SUBDOMAIN && label;
	r->root = r->own_origin       ? label
		  : s->target.is_name ? root
				      : (const char *)s->target.root.ptr;
	r->dag_path = s->target.dag_path;
	gateway_add_escaped(&text, s->target.path);
	if (s->req->query.len > 0)
		buf_add_byte(&text, '?');
	gateway_add_escaped(&text, s->req->query);
	r->path = arena_copy(mem, buf_slice(&text));
	text.len = 0;
	if (root_only && cid_codec(&s->root) != CODEC_RAW)
		buf_add_str(&text, "\nAccept: application/vnd.ipld.raw");
	else
		gateway_request_headers(s->req, &text);
	r->headers = arena_copy(mem, buf_slice(&text));
}

static bool serve_target(struct serving *s, struct slice client, struct err *err)
{
	static const struct relay_ops ops = { begin, refuse, read_piece, close_forward };
	struct arena *mem = s->req->mem;
	struct publication publication;
	bool found, denied = false;
	const char *label;

	if (!find_root(s, &found, err))
		return false;
	if (!found)
		return reply_not_pinned(s);
	if (!note_denied(s, &s->root, &denied, err) ||
	    !published_find(s->api->published, &s->root, mem, &publication, err))
		return false;
	if (denied)
		return reply_gone(s);
	if (publication.holders.n == 0 || (publication.root_only && !asks_for_root_block(s)))
		return reply_not_pinned(s);
	label = s->target.host == HOST_OTHER ? NULL : gateway_cid_label(&s->root, mem);
	make_request(s, label, publication.root_only);
	if (s->target.is_name)
		label = gateway_name_label(slice_str(s->name.text), mem);
	if (s->target.host == HOST_DOMAIN && label)
		return reply_subdomain(s, label);
	s->forward.failover =
		(struct failover){ s->api->node_loads, VIA_GATEWAY, publication.holders };
	s->relay = (struct relay){ s->api, s->res, VIA_GATEWAY, &ops, s };
	relay_run(&s->relay, client);
	return true;
}

static bool reply_health(struct serving *s)
{
	const char *problem = slice_eq_str(s->req->path, "/readyz")
				      ? readiness_problem(s->api->options.readiness)
				      : NULL;

	return reply_text(s, problem ? 503 : 200, problem ? problem : "ok");
}

static bool serve(struct serving *s, struct err *err)
{
	const struct api_options *o = &s->api->options;
	const struct slice client = client_of(s), path = s->req->path;
	const bool named =
		gateway_target_parse(s->host, path, o->gateway.domain, s->req->mem, &s->target);

	if (!named && (slice_eq_str(path, "/healthz") || slice_eq_str(path, "/readyz")))
		return reply_health(s);
	if (!within_rate(s, client))
		return reply_refusal(s, GATEWAY_RATE, 429, "Rate limit exceeded. Retry in 1 s.");
	if (s->req->method != METHOD_GET && s->req->method != METHOD_HEAD)
		return reply_methods(s);
	if (!named)
		return reply_not_pinned(s);
	if (!readiness_admit(o->readiness, s->res))
		return reply_text(s, 503,
				  "The gateway cannot answer now: " READINESS_NO_DATABASE ".");
	return serve_target(s, client, err);
}

static void handle(void *api, struct http_request *req, struct http_response *res)
{
	struct serving *s = arena_new_of(req->mem, struct serving);
	const struct slice *host = http_header_get(req, "Host");
	struct err err = { 0 };

	*s = (struct serving){ api, req, res, host ? *host : SLICE_LIT("") };
	if (!serve(s, &err))
		reply_failure(s, &err);
}

static enum http_way way(void *api UNUSED, struct http_request *req UNUSED)
{
	return HTTP_SLOW;
}

static void answered(void *ctx, const struct http_answer *answer)
{
	struct metrics *m = ((struct api *)ctx)->options.metrics;

	if (answer->status < 200 || answer->status > 599)
		return;
	metrics_add(m, METRIC_GATEWAY_REQUESTS, CLASS_2XX + answer->status / 100 - 2, 0, 1);
	if (answer->us >= 0)
		metrics_observe(m, METRIC_GATEWAY_SECONDS, 0, 0, answer->us);
}

void api_gateway_app(struct api *api, struct http_app *out)
{
	*out = (struct http_app){ api, handle, way, .answered = answered };
}
