#include "model/origin_url.h"

#include <strings.h>

#include "base/percent.h"
#include "model/origin_filter.h"

static size_t scheme_length(struct slice text)
{
	static const char *const schemes[] = { "http://", "https://" };

	for (size_t i = 0; i < ARRAY_LEN(schemes); i++) {
		const size_t n = strlen(schemes[i]);

		if (text.len >= n && strncasecmp((const char *)text.ptr, schemes[i], n) == 0)
			return n;
	}
	return 0;
}

bool origin_is_url(struct slice origin)
{
	return scheme_length(origin) > 0;
}

bool origin_url_check(struct slice url, struct err *err)
{
	const size_t host = scheme_length(url);

	if (host == 0 || host == url.len || strchr("/:", url.ptr[host]))
		return err_set(err, ERR_INVALID, "a gateway's URL has the form https://HOST");
	if (url.len > ORIGIN_URL_MAX)
		return err_set(err, ERR_INVALID, "a gateway's URL has at most %d characters",
			       ORIGIN_URL_MAX);
	for (size_t i = 0; i < url.len; i++) {
		if (url.ptr[i] <= ' ' || url.ptr[i] > '~' || strchr("\"<>\\", url.ptr[i]))
			return err_set(err, ERR_INVALID,
				       "a gateway's URL must be ASCII, without spaces, quotes, <, "
				       "> or \\");
		if (strchr("@?#", url.ptr[i]))
			return err_set(
				err, ERR_INVALID,
				"a gateway's URL cannot have credentials, a query or a fragment");
	}
	return true;
}

/* People paste the URL of the content, or one that ends with /ipfs/. */
static const char *base_of(struct slice url, struct arena *mem)
{
	char *base = arena_printf(mem, "%.*s/", SLICE_FMT(url));
	char *end = strstr(base + scheme_length(url), "/ipfs/");

	if (!origin_url_check(url, &(struct err){ 0 }))
		return NULL;
	if (!end)
		end = base + url.len;
	while (end[-1] == '/')
		end--;
	*end = '\0';
	return base;
}

static const char *host_of(struct multiaddr_part part, struct arena *mem)
{
	struct ip ip;

	if (part.code == MULTIADDR_DNS || part.code == MULTIADDR_DNS4 ||
	    part.code == MULTIADDR_DNS6)
		return percent_encode(part.value, mem);
	if (part.code != MULTIADDR_IP4 && part.code != MULTIADDR_IP6)
		return NULL;
	ip = part.code == MULTIADDR_IP4 ? ip_from_v4(part.value.ptr) : ip_from_v6(part.value.ptr);
	return arena_printf(mem, strchr(ip_text(&ip).text, ':') ? "[%s]" : "%s", ip_text(&ip).text);
}

static const char *gateway_of_multiaddr(const struct multiaddr *addr, struct arena *mem)
{
	struct slice rest = multiaddr_slice(addr), path = SLICE_LIT("");
	bool has_tls = false, has_http = false;
	struct multiaddr_part part;
	const char *host = multiaddr_next(&rest, &part) ? host_of(part, mem) : NULL, *port = "";

	while (multiaddr_next(&rest, &part)) {
		has_tls |= part.code == MULTIADDR_TLS || part.code == MULTIADDR_HTTPS;
		has_http |= part.code == MULTIADDR_HTTP || part.code == MULTIADDR_HTTPS;
		if (part.code == MULTIADDR_TCP)
			port = arena_printf(mem, ":%d", part.value.ptr[0] << 8 | part.value.ptr[1]);
		if (part.code == MULTIADDR_HTTP_PATH)
			path = part.value;
		if (part.code == MULTIADDR_P2P_CIRCUIT || part.code == MULTIADDR_UDP)
			return NULL;
	}
	if (!host || !has_http)
		return NULL;
	if (strcmp(port, has_tls ? ":443" : ":80") == 0)
		port = "";
	return base_of(slice_str(arena_printf(mem, "%s://%s%s%s%.*s", has_tls ? "https" : "http",
					      host, port, slice_starts_with(path, "/") ? "" : "/",
					      SLICE_FMT(path))),
		       mem);
}

const char *origin_gateway(struct slice origin, struct arena *mem)
{
	struct multiaddr addr;

	if (origin_is_url(origin))
		return base_of(origin, mem);
	/* Parsing is slow, and every reconcile pass asks. */
	if (origin.len == 0 || !memmem(origin.ptr, origin.len, "/http", strlen("/http")))
		return NULL;
	return multiaddr_parse(origin, &addr, &(struct err){ 0 }) ? gateway_of_multiaddr(&addr, mem)
								  : NULL;
}

static struct slice_list filter(struct slice_list origins, bool urls, struct arena *mem)
{
	struct slice_list kept = { .at = arena_new_array(mem, struct slice, origins.n) };

	for (size_t i = 0; i < origins.n; i++)
		if (origin_is_url(origins.at[i]) == urls)
			kept.at[kept.n++] = origins.at[i];
	return kept;
}

struct slice_list origins_urls(struct slice_list origins, struct arena *mem)
{
	return filter(origins, true, mem);
}

struct slice_list origins_multiaddrs(struct slice_list origins, struct arena *mem)
{
	return filter(origins, false, mem);
}

bool origins_refuse_urls(struct slice_list origins, struct err *err)
{
	for (size_t i = 0; i < origins.n; i++)
		if (origin_is_url(origins.at[i]))
			return err_set(err, ERR_INVALID,
				       "origins[%zu] is a URL; write it as a multiaddr, such as "
				       "/dns4/HOST/tcp/443/tls/http/p2p/ID, or use " ORIGIN_URLS
				       " of /v1",
				       i);
	return true;
}
