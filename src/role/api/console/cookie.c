/* The console's session cookie. */
#include "role/api/console/console.h"
#include "service/access/sessions.h"

#define COOKIE "pinfold_session"

bool console_is_caller(const struct call *c)
{
	const struct slice *site = http_header_get(c->req, "Sec-Fetch-Site");

	return !c->ipfs_cluster && http_header_get(c->req, "Pinfold-Console") &&
	       (!site || slice_eq_str(*site, "same-origin"));
}

bool console_cookie(const struct call *c, struct slice *token)
{
	return console_is_caller(c) && http_cookie_get(c->req, COOKIE, token) &&
	       slice_starts_with(*token, SESSION_PREFIX);
}

void console_set_cookie(struct call *c, const char *token, int64_t expires_at)
{
	/* Behind a proxy that terminates TLS, only Origin shows the browser's scheme. */
	const struct slice *origin = http_header_get(c->req, "Origin");
	bool secure = c->req->tls || (origin && slice_starts_with(*origin, "https://"));
	int64_t left_us = *token ? expires_at - clock_wall_us(c->api->options.clock) : 0;

	http_response_header(
		c->res, "Set-Cookie",
		slice_str(arena_printf(
			c->mem, COOKIE "=%s; Max-Age=%lld; Path=/v1; HttpOnly; SameSite=Strict%s",
			token, (long long)(left_us / US_PER_S), secure ? "; Secure" : "")));
}
