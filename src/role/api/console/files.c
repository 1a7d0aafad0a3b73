/* The console's page and files, with their security headers. */
#include "role/api/console/assets.h"
#include "role/api/console/console.h"
#include "service/access/oidc.h"

static void header(struct call *c, const char *name, const char *value)
{
	http_response_header(c->res, name, slice_str(value));
}

/* The page may connect to the issuers, because it redeems OIDC authorization codes itself. */
static const char *security_policy(const struct call *c)
{
	const char *policy =
		"default-src 'none'; script-src 'self'; style-src 'self'; "
		"img-src 'self'; media-src 'self'; base-uri 'none'; form-action 'none'; "
		"frame-ancestors 'none'; require-trusted-types-for 'script'; "
		"trusted-types 'none'; connect-src 'self'";
	size_t n;
	const struct issuer *issuers = oidc_issuers(c->api->options.access->options.oidc, &n);

	for (size_t i = 0; i < n; i++) {
		const char *url = issuers[i].url, *host = strstr(url, "://") + 3;
		size_t origin_len = (size_t)(host - url) + strcspn(host, "/?#");

		if (*issuers[i].client_id)
			policy = arena_printf(c->mem, "%s %.*s", policy, (int)origin_len, url);
	}
	return policy;
}

static const struct console_asset *find_asset(struct slice name)
{
	for (size_t i = 0; i < console_assets_len; i++)
		if (slice_eq_str(name, console_assets[i].name))
			return &console_assets[i];
	return NULL;
}

static bool reply_asset(struct call *c, struct slice name)
{
	const struct console_asset *asset = find_asset(name);

	if (!asset)
		return reply_missing(c, "file");
	header(c, "Content-Security-Policy", security_policy(c));
	header(c, "X-Content-Type-Options", "nosniff");
	header(c, "Referrer-Policy", "same-origin");
	header(c, "Cache-Control", "no-cache");
	header(c, "ETag", asset->etag);
	if (http_header_has_token(c->req, "If-None-Match", asset->etag))
		return reply_empty(c, 304);
	buf_add(&c->res->body, asset->bytes, asset->len);
	c->res->content_type = asset->content_type;
	c->res->status = 200;
	return true;
}

bool console_page(struct call *c, struct err *err UNUSED)
{
	header(c, "Vary", "Accept");
	if (!http_header_has_token(c->req, "Accept", "text/html"))
		return reply_error(c, API_NOT_FOUND, "");
	return reply_asset(c, SLICE_LIT("index.html"));
}

bool console_file(struct call *c, struct err *err UNUSED)
{
	return reply_asset(c, c->params[0]);
}
