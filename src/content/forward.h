/*
 * forward.h -- sends a request to the HTTP gateway of a holder, and fails over until its reply begins.
 *
 * A request goes out with "Cache-Control: only-if-cached".  Kubo then answers a HEAD without its
 * headers, and gives 412 both for a lost block and for a path that does not exist.  So in these cases
 * the request is repeated without that header, once the node has shown offline that it need not fetch.
 * The header also makes Kubo resolve the path twice, so it is left out for a path that the node has
 * just served.
 */
#pragma once

#include "content/precheck.h"
#include "kubo/gateway_call.h"

#define FORWARD_ORIGIN "localhost:8080" /* a node is asked for an own origin below this host */

struct forward_request {
	bool head;
	bool only_if_cached;      /* the client has asked for that itself */
	bool unpinned;            /* its DAG may be incomplete, which is no fault of the node */
	const char *root;         /* a CID */
	bool own_origin;          /* the client used a subdomain; `root` is a DNS label */
	struct slice path;        /* below the root, escaped; with the query */
	struct slice dag_path;    /* the same of dag_path_clean() */
	struct slice headers;     /* each as "\nName: value" */
	struct precheck precheck; /* what is verified before a damaged copy answers */
};

struct forward { /* zeroed at first, but for `failover` */
	struct failover failover;
	struct gateway_head head;
	bool end;         /* `body` is all that is left */
	bool bad_content; /* the last holder has failed for the content, and not by its own fault */
	struct buf body;  /* read and not yet taken */
	struct node_call *call;
	int64_t read_at; /* mono; of the last forward_read() */
	bool paused;     /* the client has been slow, which makes Kubo cut a reply */
};

/* Fills f->head.  If all holders answer with a server error, it is the last one's.  ERR_UNAVAILABLE
 * has a text for the client. */
bool forward_start(struct forward *f, const struct forward_request *request, struct arena *mem,
		   struct err *err) MUST_CHECK;

/* The CID at a path below the root, as the holder that has answered finds it offline.  out->len is 0
 * if there is none. */
bool forward_resolve(struct forward *f, const char *root, struct slice dag_path, struct arena *mem,
		     struct cid *out, struct err *err) MUST_CHECK;

/* The CIDs along the path, as X-Ipfs-Roots lists them.  A 304 lacks that header, so the holder is then
 * asked for it.  *out is NULL if it does not say. */
bool forward_roots(struct forward *f, const struct forward_request *request, struct arena *mem,
		   const struct slice **out, struct err *err) MUST_CHECK;

/* Appends up to `max` bytes of a file, as the holder that has answered reads it offline.  ERR_INVALID
 * if it is no file or is incomplete. */
bool forward_cat(struct forward *f, const struct cid *file, size_t max, struct buf *out,
		 struct err *err) MUST_CHECK;

/* Reads until f->body is the whole body, or has more than `max` bytes. */
bool forward_read_ahead(struct forward *f, size_t max, struct err *err) MUST_CHECK;

/* Appends the next piece of the body, which may be empty. */
bool forward_read(struct forward *f, struct buf *out, bool *end, struct err *err) MUST_CHECK;

/* Releases what it holds.  It may be called again. */
void forward_close(struct forward *f);
