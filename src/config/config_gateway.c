#include "config/config_gateway.h"

#include "base/loopback.h"
#include "config/listen_address.h"

struct endpoint {
	const char *host;
	uint16_t port; /* 0: there is none */
};

bool config_gateway_has_tls(const struct config *c)
{
	return *c->tls.cert_file && c->gateway.tls != GATEWAY_TLS_OFF;
}

static struct endpoint endpoint_of(const char *address, struct arena *mem)
{
	struct endpoint out;

	return listen_address(address, mem, &out.host, &out.port, &(struct err){ 0 })
		       ? out
		       : (struct endpoint){ .host = "" };
}

static struct endpoint endpoint_of_url(struct slice url, bool is_https, struct arena *mem)
{
	struct endpoint out;
	struct slice authority;

	slice_cut(&url, '/');
	slice_cut(&url, '/');
	authority = slice_cut(&url, '/');
	out = endpoint_of(arena_printf(mem, "%.*s", SLICE_FMT(authority)), mem);
	if (out.port == 0)
		out = endpoint_of(arena_printf(mem, "%.*s:%d", SLICE_FMT(authority),
					       is_https ? 443 : 80),
				  mem);
	return out;
}

/* A certificate would not cover the names below localhost, and a path means that there is a proxy. */
bool config_gateway_is_at_localhost(const struct config *c, struct arena *mem)
{
	struct slice url = slice_str(c->gateway.public_url);
	const char *host;

	url.len -= slice_ends_with(url, "/");
	if (!*c->gateway.listen || !slice_starts_with(url, "http://") || slice_count(url, '/') > 2)
		return false;
	host = endpoint_of_url(url, false, mem).host;
	return strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0 ||
	       strcmp(host, "::1") == 0;
}

const char *config_gateway_link_url(const struct config *c, struct arena *mem)
{
	if (!c->gateway.has_default_domain)
		return c->gateway.public_url;
	return arena_printf(mem, "http://localhost:%u",
			    endpoint_of_url(slice_str(c->gateway.public_url), false, mem).port);
}

/* No proxy can be in between. */
static bool reaches(struct endpoint url, struct endpoint listener)
{
	return url.port == listener.port &&
	       (host_is_loopback(slice_str(url.host)) || strcmp(url.host, listener.host) == 0);
}

/* What is only likely to be wrong is reported until gateway.tls is set. */
const char *config_gateway_url_problem(const struct config *c, struct arena *mem)
{
	const struct slice text = slice_str(c->gateway.public_url);
	const bool is_https = slice_starts_with(text, "https:"),
		   has_tls = config_gateway_has_tls(c);
	const struct endpoint url = endpoint_of_url(text, is_https, mem),
			      gateway = endpoint_of(c->gateway.listen, mem);
	/* A proxy on another machine may add TLS on the same port, but none would remove it. */
	const bool is_direct = reaches(url, gateway) || (has_tls && url.port == gateway.port);

	if (text.len == 0 || gateway.port == 0)
		return NULL;
	if (reaches(url, endpoint_of(c->listen, mem)))
		return "It has the port of the API; use that of gateway.listen.";
	if (!is_direct && c->gateway.tls != GATEWAY_TLS_AUTO)
		return NULL;
	if (has_tls && !is_https)
		return "It starts with http://, but the gateway serves HTTPS with the API's "
		       "certificate; set gateway.tls to off, or use https://.";
	if (!has_tls && is_https && url.port == gateway.port)
		return "It starts with https://, but the gateway serves plain HTTP on that port; "
		       "use http://, or set gateway.tls to off if a proxy adds TLS.";
	if (has_tls && url.port != gateway.port && host_is_loopback(slice_str(gateway.host)))
		return "The gateway serves HTTPS with the API's certificate, so a local proxy that "
		       "speaks HTTP gets 502; set gateway.tls to off, or to on if the proxy speaks "
		       "HTTPS.";
	return NULL;
}
