/*
 * forward.h -- sends a request to the HTTP gateway of a holder, and fails over until its reply begins.
 *
 * The blocks of the reply are first verified on that holder.  So the reply is right, and the node fetches nothing.
 */
#pragma once

#include "content/precheck.h"
#include "kubo/gateway_call.h"

#define FORWARD_ORIGIN "localhost:8080" /* a node is asked for an own origin below this host */

struct forward_request {
	bool head;
	const char *root;     /* a CID */
	bool own_origin;      /* the client used a subdomain; `root` is a DNS label */
	struct slice path;    /* below the root, escaped; with the query */
	struct slice headers; /* each as "\nName: value" */

	bool is_checked; /* the reply needs no block, or each holder has just given its blocks */
	struct slice checked_path; /* otherwise these are verified; of dag_path_clean() */
	enum precheck_scope scope;
};

struct forward { /* zeroed at first, but for `failover` */
	struct failover failover;
	struct gateway_head head;
	bool end;        /* `body` is all that is left */
	struct buf body; /* read and not yet taken */
	struct node_call *call;
};

/* Fills f->head.  If all holders answer with a server error, it is the last one's.  The error has a text for the client. */
bool forward_start(struct forward *f, const struct forward_request *request, struct arena *mem,
		   struct err *err) MUST_CHECK;

/* Appends the next piece of the body, which may be empty. */
bool forward_read(struct forward *f, struct buf *out, bool *end, struct err *err) MUST_CHECK;

/* Releases what it holds.  It may be called again. */
void forward_close(struct forward *f);
