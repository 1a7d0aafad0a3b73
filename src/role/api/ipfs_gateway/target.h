/* target.h -- what a request to the gateway names, and which headers cross it.  Pure. */
#pragma once

#include "kubo/gateway_call.h"
#include "model/cid.h"
#include "model/ipns.h"

#define DNS_LABEL_MAX 63

enum target_host {
	HOST_OTHER,     /* /ipfs/CID/PATH on any other host */
	HOST_DOMAIN,    /* the same on the gateway's domain, where it is redirected */
	HOST_SUBDOMAIN, /* CID.ipfs.DOMAIN/PATH */
	HOST_SITE,      /* /PATH on a followed domain */
};

struct gateway_target {
	enum target_host host;
	const char
		*host_name; /* in lower case; empty unless it has only the characters of a domain */
	const char *port;   /* with its colon; empty unless it is a number */
	bool is_name;       /* below ipns, not ipfs */
	bool is_published;  /* a name whose updates must show at the next page load */
	struct slice root;  /* a CID or a name, with a NUL */
	struct slice path;  /* below it, escaped as it came */
	struct slice dag_path; /* the same of dag_path_clean() */
};

/* `host` is the Host header, and `domain` may be empty.  False if the request names no root, or its
 * path could lead to another; the members about the host are set even then. */
bool gateway_target_parse(struct slice host, struct slice path, const char *domain,
			  struct arena *mem, struct gateway_target *out) MUST_CHECK;

/* Replaces the path below the root.  False if it could lead to another root. */
bool gateway_target_set_path(struct gateway_target *target, struct slice path,
			     struct arena *mem) MUST_CHECK;

/* The host of a URL, which points into it; empty if there is none. */
struct slice gateway_url_host(const char *url);

/* The URL of a host that the gateway serves, with the scheme and the port of `public_url`. */
const char *gateway_url_of_host(const char *host, const char *public_url, struct arena *mem);

/* The address of a published name.  Without `public_url` it is an ipns:// URL. */
const char *gateway_url_of_key(const struct ipns_name *key, const char *domain,
			       const char *public_url, struct arena *mem);

enum gateway_host_kind {
	GATEWAY_HOST_FOREIGN,
	GATEWAY_HOST_OWN,   /* gateway.domain, or the host of gateway.public_url */
	GATEWAY_HOST_BELOW, /* gateway.domain */
};

/* `host` is in lower case.  `domain` and `public_url` may be empty. */
enum gateway_host_kind gateway_host_kind(const char *host, const char *domain,
					 const char *public_url);

/* Whether the host would be a site of its own if it were followed; *domain is then its name.  The
 * gateway's own hosts never are. */
bool gateway_target_may_be_site(const struct gateway_target *target, const char *public_url,
				struct ipns_name *domain);

/* Makes the target `path` on the site of its host.  False as gateway_target_set_path(). */
bool gateway_target_set_site(struct gateway_target *target, struct slice path,
			     struct arena *mem) MUST_CHECK;

/* Whether no other root is served under the target's host. */
static inline bool gateway_target_has_origin(const struct gateway_target *target)
{
	return target->host == HOST_SUBDOMAIN || target->host == HOST_SITE;
}

/* The DNS label of a CID, or NULL if it is too long for one. */
const char *gateway_cid_label(const struct cid *cid, struct arena *mem);

/* The same for an IPNS or DNSLink name.  It is also NULL if the name has capital letters. */
const char *gateway_name_label(struct slice name, struct arena *mem);

/* Appends a path or a query, and escapes what a request line cannot hold. */
void gateway_add_escaped(struct buf *out, struct slice text);

/* Appends "\nName: value" for each header that a node needs.  None of them identifies the client. */
void gateway_request_headers(const struct http_request *req, struct buf *out);

/* The decoded value of the first query parameter of that name; empty if there is none. */
struct slice gateway_query_value(const struct http_request *req, const char *name);

/* Whether Accept names HTML, as it does when a browser opens a page. */
bool gateway_accepts_html(const struct http_request *req);

/* Whether the client wants only what is here already. */
bool gateway_only_if_cached(const struct http_request *req);

/* The entry of an X-Forwarded- header that the nearest proxy has added; empty if there is none. */
struct slice gateway_forwarded_value(const struct http_request *req, const char *name);

/* "http:" or "https:", as the client has used it.  It is empty if a proxy hides that, because a guess
 * could take the client off TLS. */
const char *gateway_scheme(const struct http_request *req, bool proxied, const char *public_url);

/* It allows everything except allow-same-origin, so a page runs but has no origin to share. */
#define GATEWAY_SANDBOX                                                                      \
	"sandbox allow-downloads allow-forms allow-modals allow-orientation-lock "           \
	"allow-pointer-lock allow-popups allow-popups-to-escape-sandbox allow-presentation " \
	"allow-scripts allow-storage-access-by-user-activation allow-top-navigation "        \
	"allow-top-navigation-to-custom-protocols"

/* Whether a browser could run the reply's scripts in an origin that other roots share. */
bool gateway_reply_needs_sandbox(const struct gateway_head *head,
				 const struct gateway_target *target);

/* Whether the reply is a page that Kubo has made of a directory or of a DAG node. */
bool gateway_reply_is_generated(const struct gateway_head *head);

/* Copies the status and the end-to-end headers of a node's reply.  `root` is the CID that it was
 * asked for: for a name, redirects stay below the name and the reply is cached only briefly. */
void gateway_reply_head(const struct gateway_head *head, const struct gateway_target *target,
			const char *root, struct arena *mem, struct http_response *res);
