/* The listener of the IPFS gateway: decides what may be served, and streams the reply. */
#include "role/api/ipfs_gateway/serving.h"

#define PROBE_CID "bafkqaaa"

/* Kubo pauses for a minute after a 429, and gives up on a reply after 10 s. */
#define RATE_WAIT_US (5 * US_PER_S)

static void reply_failure(struct serving *s, const struct err *err)
{
	log_err(LOG_WARN, err, "gateway");
	availability_fault(&s->counted, err);
	serving_text(s, 503, "The gateway cannot answer now. Retry later.");
}

/* ---- the reply with content ---- */

static void pass_reply(struct serving *s)
{
	const struct gateway_head *head = &s->head;

	gateway_reply_head(head, &s->target, s->request.root, s->req->mem, s->res);
	if (s->status && head->status == 200)
		s->res->status = s->status;
	if (s->varies_by_accept)
		http_response_header(s->res, "Vary", SLICE_LIT("Accept"));
	if (gateway_reply_needs_sandbox(head, &s->target))
		http_response_header(s->res, "Content-Security-Policy", SLICE_LIT(GATEWAY_SANDBOX));
	site_correct_links(s);
	if (!s->end || (s->request.head && head->status != 304)) {
		relay_stream(&s->relay,
			     head->sized && s->page_links.n_rules == 0 ? &head->length : NULL);
		return;
	}
	reply_cache_feed(s, buf_slice(&s->body));
	kubo_bytes_move(&s->res->body, &s->body);
	page_links_rewrite(&s->page_links, &s->res->body, true);
	relay_count(&s->relay, s->res->body.len);
}

/* An archive has blocks beside those of its path. */
static bool open_source(struct serving *s, struct err *err)
{
	const bool is_archive = s->form.format == FORMAT_CAR || s->form.format == FORMAT_TAR;
	bool is_screened = false;

	if (is_archive && !store_deny_list_used(s->api->options.store, &is_screened, err))
		return false;
	source_open(s, is_screened);
	return true;
}

static bool reply_from_node(struct serving *s, struct err *err)
{
	bool replied, denied = false;

	if (s->unpinned && !source_search(s, err))
		return serving_bad_gateway(s, err);
	if (s->source.holders.n == 0)
		return serving_not_found(s);
	if (!open_source(s, err))
		return false;
	if (!source_resolve(s, err))
		return serving_unread(s, err);
	if (!site_apply_rules(s, &replied, err))
		return false;
	if (replied)
		return true;
	if (!screen_found(s, &denied, err))
		return false;
	if (denied)
		return serving_gone(s);
	if (!render_reply(s, &replied, err))
		return false;
	if (!replied)
		pass_reply(s);
	return true;
}

static void begin(void *ctx)
{
	struct err err = { 0 };

	if (!reply_from_node(ctx, &err))
		reply_failure(ctx, &err);
}

static void refuse(void *ctx, bool own_fault, const char *why)
{
	struct serving *s = ctx;

	serving_refuse(s, GATEWAY_BUSY, own_fault ? 429 : 503,
		       arena_printf(s->req->mem, "Retry later: %s.", why));
}

static bool read_body(struct serving *s, struct buf *out, struct err *err)
{
	if (s->body.len > 0 || s->end) {
		kubo_bytes_move(out, &s->body);
		return true;
	}
	return s->forward.call ? forward_read(&s->forward, out, &s->end, err)
			       : download_read(s->download, out, &s->end, err);
}

static bool read_piece(void *ctx, struct buf *out, bool *end, struct err *err)
{
	struct serving *s = ctx;

	if (!read_body(s, out, err))
		return false;
	*end = s->end;
	if (out->len > 0 && !source_keep_payer(s, err))
		return false;
	reply_cache_feed(s, buf_slice(out));
	page_links_rewrite(&s->page_links, out, *end);
	return true;
}

static void close_sources(void *ctx)
{
	struct serving *s = ctx;

	forward_close(&s->forward);
	download_close(s->download);
	buf_free(&s->body);
	page_links_close(&s->page_links);
	reply_cache_close(s);
}

/* A cached reply needs no node, and so no slot. */
static bool reply_with_content(struct serving *s, struct err *err)
{
	bool is_cached;

	if (!reply_cache_find(s, &is_cached, err))
		return false;
	if (!is_cached) {
		relay_run(&s->relay, s->client);
		return true;
	}
	metrics_add(s->api->options.metrics, METRIC_GATEWAY_CACHE_HITS, 0, 0, 1);
	pass_reply(s);
	close_sources(s);
	return true;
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

static bool take_turn(const struct serving *s, struct rate_answer *turn)
{
	const struct api_options *o = &s->api->options;

	return o->gateway.requests_per_s == 0 ||
	       rate_reserve(s->api->gateway_rate, s->client, o->gateway.requests_per_s,
			    clock_mono_us(o->clock), RATE_WAIT_US, turn);
}

/* The host that the client has asked for. */
static struct slice host_of(const struct serving *s)
{
	const struct api_options *o = &s->api->options;
	const struct slice *host = http_header_get(s->req, "Host");
	struct slice forwarded = { 0 };

	if (o->gateway.forwarded_host && client_is_proxy(s->req, &o->proxies))
		forwarded = gateway_forwarded_value(s->req, "X-Forwarded-Host");
	if (forwarded.len > 0)
		return forwarded;
	return host ? *host : SLICE_LIT("");
}

/* Makes the target a path of the site if the host is a followed domain.  That holds for /ipfs/ too,
 * or any tenant's page could run in the site's origin. */
static bool find_site(struct serving *s, struct err *err)
{
	struct ipns_name domain;
	bool followed;

	if (!gateway_target_may_be_site(&s->target, s->api->options.gateway.public_url, &domain))
		return true;
	if (!published_domain(s->api->published, &domain, &followed, err))
		return false;
	if (followed)
		s->has_target = gateway_target_set_site(&s->target, s->req->path, s->req->mem);
	return true;
}

/* Sets s->root.  A name is never resolved here: it leads to what its follows have pinned. */
static bool find_root(struct serving *s, struct published_version *version, struct err *err)
{
	struct err ignored;

	if (!s->target.is_name) {
		if (!cid_parse(s->target.root, &s->root, NULL, &ignored))
			s->root.len = 0;
		return true;
	}
	if (ipns_name_parse(s->target.root, &s->name, &ignored) &&
	    !published_name(s->api->published, &s->name, s->req->mem, version, err))
		return false;
	s->root = version->root;
	s->target.is_published = version->is_site;
	return true;
}

static bool is_probe(const struct serving *s)
{
	return !s->target.is_name && s->target.dag_path.len == 0 &&
	       slice_eq_str(s->target.root, PROBE_CID);
}

static void make_request(struct serving *s, const char *label)
{
	struct forward_request *r = &s->request;
	CLEANUP(buf_free) struct buf text = { 0 };
	struct arena *mem = s->req->mem;
	char *root = arena_alloc(mem, CID_TEXT_MAX);

	cid_text(&s->root, 0, root);
	r->head = s->req->method == METHOD_HEAD;
	r->own_origin = gateway_target_has_origin(&s->target) && label;
	r->root = r->own_origin       ? label
		  : s->target.is_name ? root
				      : (const char *)s->target.root.ptr;
	gateway_add_escaped(&text, s->target.path);
	if (s->req->query.len > 0) {
		buf_add_byte(&text, '?');
		gateway_add_escaped(&text, s->req->query);
	}
	r->path = arena_copy(mem, buf_slice(&text));
	text.len = 0;
	gateway_request_headers(s->req, &text);
	r->headers = arena_copy(mem, buf_slice(&text));
}

static bool serve_target(struct serving *s, struct err *err)
{
	static const struct relay_ops ops = { begin, refuse, read_piece, close_sources };
	struct published_version version = { 0 };
	struct arena *mem = s->req->mem;
	bool denied = false, is_closed;
	const char *label;

	s->form = gateway_form_of(s->req);
	s->conditions = file_conditions_of(s->req);
	if (is_probe(s))
		return serving_probe(s);
	if (!find_root(s, &version, err) ||
	    !closed_watch_read(s->api->options.closed, s->api->options.store, &is_closed, err))
		return false;
	if (is_closed && !version.is_site) {
		availability_fail(&s->counted);
		return serving_text(s, 503,
				    "The gateway cannot answer now: " CLOSED_AFTER_RESTORE ".");
	}
	if (version.is_denied)
		return serving_gone(s);
	if (s->root.len == 0)
		return version.capped ? serving_capped(s) : serving_not_found(s);
	if (!screen_cid(s, &s->root, &denied, err))
		return false;
	if (denied)
		return serving_gone(s);
	if (s->target.is_name && s->form.format == FORMAT_IPNS_RECORD)
		return serving_record(s, &version.record);
	if (!source_find(s, err))
		return false;
	if (s->source.holders.n == 0 && !s->unpinned)
		return serving_not_found(s);
	if (s->source.payer.len == 0 && !s->unpinned)
		return serving_capped(s);
	label = s->target.host == HOST_OTHER ? NULL : gateway_cid_label(&s->root, mem);
	make_request(s, label);
	s->varies_by_accept = site_varies_by_accept(s);
	if (s->target.is_name)
		label = gateway_name_label(slice_str(s->name.text), mem);
	if (s->target.host == HOST_DOMAIN && label)
		return serving_subdomain(s, label);
	s->relay =
		(struct relay){ .api = s->api,
				.res = s->res,
				.via = VIA_GATEWAY,
				.ops = &ops,
				.ctx = s,
				.traffic = TRAFFIC_GATEWAY,
				.payer = s->target.is_name ? version.follower : s->source.payer };
	return reply_with_content(s, err);
}

static bool reply_health(struct serving *s)
{
	const char *problem = slice_eq_str(s->req->path, "/readyz")
				      ? readiness_problem(s->api->options.readiness)
				      : NULL;

	return serving_text(s, problem ? 503 : 200, problem ? problem : "ok");
}

/* Caddy asks this before it gets a certificate for a host. */
static bool reply_tls_check(struct serving *s, struct err *err)
{
	const struct api_gateway *o = &s->api->options.gateway;
	struct published_version version = { 0 };
	enum gateway_host_kind kind;
	struct ipns_name host;

	if (!ipns_name_parse(gateway_query_value(s->req, "domain"), &host, &(struct err){ 0 }) ||
	    host.is_key)
		return serving_text(s, 400, "The parameter domain must be a host name.");
	kind = gateway_host_kind(host.text, o->domain, o->public_url);
	if (kind == GATEWAY_HOST_BELOW)
		return serving_text(s, 403,
				    "Hosts below the gateway's domain use a wildcard certificate.");
	if (kind == GATEWAY_HOST_FOREIGN &&
	    !published_name(s->api->published, &host, s->req->mem, &version, err))
		return false;
	if (kind == GATEWAY_HOST_OWN || version.root.len > 0 || version.capped)
		return serving_text(s, 200, "This gateway serves that host.");
	return serving_text(s, 404, "This gateway serves no site on that host.");
}

static bool serve(struct serving *s, struct err *err)
{
	if (s->req->method != METHOD_GET && s->req->method != METHOD_HEAD)
		return serving_methods(s);
	s->counted = availability_count(s->api, SERVICE_GATEWAY);
	if (!readiness_admit(s->api->options.readiness, s->res)) {
		availability_fail(&s->counted);
		return serving_text(s, 503,
				    "The gateway cannot answer now: " READINESS_NO_DATABASE ".");
	}
	if (!find_site(s, err))
		return false;
	if (s->has_target)
		return serve_target(s, err);
	return slice_eq_str(s->req->path, "/tls-check") ? reply_tls_check(s, err)
							: serving_not_found(s);
}

static void refuse_for_rate(struct serving *s)
{
	serving_refuse(s, GATEWAY_RATE, 429, "Rate limit exceeded. Retry in 1 s.");
}

/* A client that has only closed its own direction must not skip its wait. */
static void serve_in_turn(void *serving, struct http_request *req UNUSED,
			  struct http_response *res UNUSED, enum http_wake why)
{
	struct err err = { 0 };

	if (why == HTTP_GONE)
		refuse_for_rate(serving);
	else if (!serve(serving, &err))
		reply_failure(serving, &err);
}

static void handle(void *api, struct http_request *req, struct http_response *res)
{
	struct serving *s = arena_new_of(req->mem, struct serving);
	struct rate_answer turn = { 0 };

	*s = (struct serving){ .api = api, .req = req, .res = res };
	s->client = client_of(s);
	s->has_target = gateway_target_parse(host_of(s), req->path, s->api->options.gateway.domain,
					     req->mem, &s->target);
	if (s->target.host == HOST_DOMAIN && s->api->options.gateway.redirects_only_pages &&
	    !gateway_accepts_html(req))
		s->target.host = HOST_OTHER;
	if (!s->has_target &&
	    (slice_eq_str(req->path, "/healthz") || slice_eq_str(req->path, "/readyz")))
		reply_health(s);
	else if (!take_turn(s, &turn))
		refuse_for_rate(s);
	else if (turn.wait_us >= US_PER_MS)
		http_token_release(http_response_wait(res, (unsigned)(turn.wait_us / US_PER_MS),
						      serve_in_turn, s));
	else
		serve_in_turn(s, req, res, HTTP_TIME_UP);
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
