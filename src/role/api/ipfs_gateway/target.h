/* target.h -- what a request to the gateway names, and which headers cross it.  Pure. */
#pragma once

#include "kubo/gateway_call.h"
#include "model/cid.h"

#define DNS_LABEL_MAX 63

enum target_host {
	HOST_OTHER,     /* /ipfs/CID/PATH on any other host */
	HOST_DOMAIN,    /* the same on the gateway's domain, where it is redirected */
	HOST_SUBDOMAIN, /* CID.ipfs.DOMAIN/PATH */
};

struct gateway_target {
	enum target_host host;
	bool is_name;          /* below ipns, not ipfs */
	struct slice root;     /* a CID or a name, with a NUL */
	struct slice path;     /* below it, escaped as it came */
	struct slice dag_path; /* the same of dag_path_clean() */
};

/* `host` is the Host header, and `domain` may be empty.  False if the request names no root, or its
 * path could lead to another. */
bool gateway_target_parse(struct slice host, struct slice path, const char *domain,
			  struct arena *mem, struct gateway_target *out) MUST_CHECK;

/* The DNS label of a CID, or NULL if it is too long for one. */
const char *gateway_cid_label(const struct cid *cid, struct arena *mem);

/* The same for an IPNS or DNSLink name.  It is also NULL if the name has capital letters. */
const char *gateway_name_label(struct slice name, struct arena *mem);

/* Appends a path or a query, and escapes what a request line cannot hold. */
void gateway_add_escaped(struct buf *out, struct slice text);

/* Appends "\nName: value" for each header that a node needs.  None of them identifies the client. */
void gateway_request_headers(const struct http_request *req, struct buf *out);

enum reply_form {
	REPLY_PLAIN,
	REPLY_MAY_BE_INDEX, /* of a directory; its CID is not among those of the path */
	REPLY_CAR,
	REPLY_TAR,
};

/* What a node's reply of status 2xx or 304 holds. */
enum reply_form gateway_reply_form(const struct gateway_head *head);

/* Copies the status and the end-to-end headers of a node's reply.  `root` is the CID that it was
 * asked for: for a name, redirects stay below the name and the reply is cached only briefly. */
void gateway_reply_head(const struct gateway_head *head, const struct gateway_target *target,
			const char *root, struct arena *mem, struct http_response *res);
