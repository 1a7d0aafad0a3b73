#include "kubo/route.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/loopback.h"

static bool is_name(const char *host)
{
	struct in_addr ip;

	if (*host == '[' || inet_pton(AF_INET, host, &ip) == 1)
		return false;
	return !host_is_loopback(slice_str(host));
}

char *route_host_of(const char *url)
{
	CURLU *parts = curl_url();
	char *host = NULL, *name = NULL;

	if (!parts)
		alloc_failed(strlen(url));
	if (curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
	    curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK && is_name(host))
		name = xstrdup(host);
	curl_free(host);
	curl_url_cleanup(parts);
	return name;
}

struct kubo_route route_of(const char *peer_id, const char *address)
{
	struct kubo_route route = { 0 };

	(void)snprintf(route.peer_id, sizeof(route.peer_id), "%s", peer_id);
	/* The text of a link-local address lacks its interface. */
	if (address && !slice_starts_with(slice_str(address), "fe80:"))
		(void)snprintf(route.address, sizeof(route.address), "%s", address);
	return route;
}

void route_apply(CURL *easy, const char *host, const struct kubo_route *route,
		 struct route_option *option)
{
	const bool is_ipv6 = strchr(route->address, ':');

	(void)snprintf(option->text, sizeof(option->text), "%s::%s%s%s:", host, is_ipv6 ? "[" : "",
		       route->address, is_ipv6 ? "]" : "");
	option->list = (struct curl_slist){ .data = option->text };
	curl_easy_setopt(easy, CURLOPT_CONNECT_TO, *route->address ? &option->list : NULL);
	curl_easy_setopt(easy, CURLOPT_DNS_CACHE_TIMEOUT, 0L);
}
