/* client_address.h -- finds the client of a request that came through reverse proxies.  Pure. */
#pragma once

#include "model/origin_filter.h"
#include "net/http.h"

enum proxy_header { PROXY_X_FORWARDED_FOR, PROXY_FORWARDED };

struct proxy_rules {
	const struct ip_net *trusted;
	size_t n_trusted;
	enum proxy_header header; /* the other one is ignored, because clients can set it */
};

/* Whether the request's peer is a trusted proxy. */
bool client_is_proxy(const struct http_request *req, const struct proxy_rules *rules);

/* The peer's address or, if that is a trusted proxy, the last one in the header that is not.  It is
 * ip_unreadable() if that entry is no address. */
struct ip client_address(const struct http_request *req, const struct proxy_rules *rules);
