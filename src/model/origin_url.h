/*
 * origin_url.h -- origins that are HTTP gateways.  Pure.
 *
 * A pin stores its URLs in one list with its multiaddrs.  Clients parse `origins` as multiaddrs, so /v1 has the URLs
 * in a member of their own, and the other APIs neither take nor show them.
 */
#pragma once

#include "base/err.h"
#include "model/pin.h"

#define ORIGIN_URLS    "origin_urls" /* that member */
#define ORIGIN_URL_MAX 512

/* Whether the text starts with http:// or https://, in either case. */
bool origin_is_url(struct slice origin);

/* ERR_INVALID unless it is such a URL with a host, and without credentials, a query or a fragment. */
bool origin_url_check(struct slice url, struct err *err) MUST_CHECK;

/* The URL to which "/ipfs/CID" is appended, for a URL or a multiaddr of HTTP.  NULL for any other origin. */
const char *origin_gateway(struct slice origin, struct arena *mem);

/* Either the URLs or the multiaddrs of a list. */
struct slice_list origins_urls(struct slice_list origins, struct arena *mem);
struct slice_list origins_multiaddrs(struct slice_list origins, struct arena *mem);

/* ERR_INVALID if the list has a URL. */
bool origins_refuse_urls(struct slice_list origins, struct err *err) MUST_CHECK;
