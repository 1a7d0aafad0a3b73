/* The replies of the gateway that come from no node. */
#include <inttypes.h>

#include "auth/bytes.h"
#include "role/api/ipfs_gateway/serving.h"

#define METHODS    "GET, HEAD, OPTIONS"
#define TEXT_PLAIN "text/plain; charset=utf-8"

/* The header of a CAR whose root is bafkqaaa.  A CAR omits inline blocks. */
#define PROBE_CAR                                               \
	"\x19\xa2\x65roots\x81\xd8\x2a\x45\x00\x01\x55\x00\x00" \
	"\x67version\x01"

static void start_reply(struct serving *s, unsigned status, const char *type, const char *caching)
{
	http_response_clear(s->res);
	s->res->status = status;
	s->res->content_type = type;
	http_response_header(s->res, "Access-Control-Allow-Origin", SLICE_LIT("*"));
	http_response_header(s->res, "Cache-Control", slice_str(caching));
	http_response_header(s->res, "X-Content-Type-Options", SLICE_LIT("nosniff"));
}

bool serving_text(struct serving *s, unsigned status, const char *text)
{
	start_reply(s, status, TEXT_PLAIN, "no-store");
	buf_printf(&s->res->body, "%s\n", text);
	if (status == 429 || status == 503)
		http_response_header(s->res, "Retry-After", SLICE_LIT("1"));
	return true;
}

bool serving_refuse(struct serving *s, enum metric_gateway_refused reason, unsigned status,
		    const char *text)
{
	metrics_add(s->api->options.metrics, METRIC_GATEWAY_REFUSED, reason, 0, 1);
	return serving_text(s, status, text);
}

bool serving_not_found(struct serving *s)
{
	return serving_refuse(s, GATEWAY_NOT_PINNED, gateway_only_if_cached(s->req) ? 412 : 404,
			      "Not found. This gateway serves only content that is pinned here.");
}

bool serving_capped(struct serving *s)
{
	metrics_add(s->api->options.metrics, METRIC_GATEWAY_REFUSED, GATEWAY_CAPPED, 0, 1);
	start_reply(s, 429, TEXT_PLAIN, "no-store");
	buf_add_str(&s->res->body, "This content has reached its monthly traffic limit.\n");
	http_response_header(s->res, "Retry-After", SLICE_LIT("3600"));
	return true;
}

bool serving_gone(struct serving *s)
{
	return serving_refuse(s, GATEWAY_DENIED, 410, "This content is on the deny list.");
}

bool serving_bad_gateway(struct serving *s, const struct err *err)
{
	if (err->code != ERR_CORRUPT && err->code != ERR_INVALID && err->code != ERR_TOO_MUCH)
		availability_fail(&s->counted);
	return serving_text(s, 502, arena_printf(s->req->mem, "Bad gateway: %s.", err->text));
}

bool serving_unread(struct serving *s, const struct err *err)
{
	switch (download_fault(s->download)) {
	case CONTENT_STORE:
		return false;
	case CONTENT_DENIED:
		return serving_gone(s);
	case CONTENT_ABSENT:
		if (s->unpinned || gateway_only_if_cached(s->req))
			return serving_not_found(s);
		break;
	case CONTENT_NODES:
	case CONTENT_MALFORMED:
		break;
	}
	return serving_bad_gateway(s, err);
}

bool serving_methods(struct serving *s)
{
	const bool asked = s->req->method == METHOD_OPTIONS;

	serving_text(s, asked ? 204 : 405, "This gateway is read-only.");
	http_response_header(s->res, "Allow", SLICE_LIT(METHODS));
	http_response_header(s->res, "Access-Control-Allow-Methods", SLICE_LIT(METHODS));
	http_response_header(s->res, "Access-Control-Allow-Headers", SLICE_LIT("*"));
	return true;
}

bool serving_subdomain(struct serving *s, const char *label)
{
	const struct api_options *o = &s->api->options;
	const char *scheme =
		gateway_scheme(s->req, client_is_proxy(s->req, &o->proxies), o->gateway.public_url);
	const struct slice path = s->request.path;

	serving_text(s, 301, "This content has an origin of its own.");
	http_response_header(s->res, "Location",
			     slice_str(arena_printf(s->req->mem, "%s//%s.%s.%s%s%s%.*s", scheme,
						    label, s->target.is_name ? "ipns" : "ipfs",
						    o->gateway.domain, s->target.port,
						    slice_starts_with(path, "/") ? "" : "/",
						    SLICE_FMT(path))));
	return true;
}

/* It is not cached, so that it shows whether the gateway answers now. */
bool serving_probe(struct serving *s)
{
	const char *type = TEXT_PLAIN;

	if (s->form.format == FORMAT_RAW)
		type = "application/vnd.ipld.raw";
	if (s->form.format == FORMAT_CAR)
		type = "application/vnd.ipld.car; version=1; order=dfs; dups=n";
	start_reply(s, 200, type, "no-store");
	if (s->form.format == FORMAT_CAR)
		buf_add_slice(&s->res->body, SLICE_LIT(PROBE_CAR));
	return true;
}

bool serving_record(struct serving *s, const struct signed_record *record)
{
	struct arena *mem = s->req->mem;
	const int64_t left_us = record->valid_until - clock_wall_us(s->api->options.clock);
	const int64_t fresh_us = record->ttl_us < left_us ? record->ttl_us : left_us;
	const struct digest hash = digest_of(record->bytes);
	const char *etag = arena_printf(mem, "\"%s\"", hex_text(SLICE_OF(hash.bytes, 16), mem));
	struct slice filename = gateway_query_value(s->req, "filename");

	if (!s->name.is_key || s->target.dag_path.len > 0)
		return serving_text(s, 400,
				    "An IPNS record exists only for a key, without a path.");
	if (record->bytes.len == 0 || left_us <= 0)
		return serving_text(s, 404, "No valid record is known for the pinned version.");
	start_reply(s, http_header_has_token(s->req, "If-None-Match", etag) ? 304 : 200,
		    "application/vnd.ipfs.ipns-record",
		    arena_printf(mem, "public, max-age=%" PRId64, fresh_us / US_PER_S));
	http_response_header(s->res, "Etag", slice_str(etag));
	http_response_header(s->res, "Vary", SLICE_LIT("Accept"));
	if (filename.len == 0)
		filename = slice_str(arena_printf(mem, "%s.ipns-record", s->name.text));
	http_response_header(s->res, "Content-Disposition",
			     slice_str(gateway_disposition("attachment", filename, mem)));
	if (s->res->status == 200)
		buf_add_slice(&s->res->body, record->bytes);
	return true;
}
