/*
 * upload.h -- streams a multipart body into one Kubo node, local or remote, and pins the root.
 *
 *	1. The gate checks all that it can without a CID, and a node is borrowed.
 *	2. Kubo builds the DAG without pinning it, because adding with a pin would rename a pin that
 *	   someone else has on the same CID.  Pinfold starts no garbage collection meanwhile.
 *	3. All blocks are looked up, and a dry run of the request asks the gate again, with the CID.
 *	4. The root is pinned on the node.
 *	5. The request is stored.  It comes last so that the worker does not pin at the same time.
 *
 * If step 5 fails, the inventory check finds the pin.  Removing it here would be unsafe, because
 * another request for the same CID may already rely on it.
 *
 * An upload belongs to one thread at a time.  Faults are a struct err, and refusals are a state.
 */
#pragma once

#include "nodes/pool.h"
#include "service/pins/pins.h"

struct upload_options {
	bool car, wrap;
	const char *add_query; /* further options of Kubo's add, each with a leading '&' */
	struct pin_ask ask;    /* without the CID */
};

/* Takes a parameter that is an option of Kubo's add, or `format`.  *known tells whether it was one.
 * ERR_INVALID for a bad value. */
bool upload_option(struct upload_options *o, struct slice name, struct slice value,
		   struct arena *mem, bool *known, struct err *err) MUST_CHECK;

/* One file or directory that Kubo has added. */
struct upload_entry {
	struct slice name, cid;
	uint64_t size; /* of its DAG; 0: unknown */
};

struct upload_request { /* what it points to outlives the upload */
	struct pins *pins;
	struct node_pool *pool;
	uint64_t max_bytes;

	struct pins_call call;
	struct upload_options options;
	const char *content_type; /* multipart/form-data, with its boundary */
	uint64_t announced_bytes; /* 0: unknown */

	void *ctx;
	/* For each entry but the root.  False: refuse the upload as too large.  May be NULL. */
	bool (*entry)(void *ctx, const struct upload_entry *entry);
	/* Runs the verb that stores the request, durably.  It is called twice, first as a dry run. */
	bool (*pin)(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		    struct pins_result *result, struct err *err);
};

enum upload_state {
	UPLOAD_RUNNING,
	UPLOAD_DONE,
	UPLOAD_REFUSED, /* `result.outcome` says how */
	UPLOAD_TOO_LARGE,
	UPLOAD_NO_NODE,
};

struct upload_status {
	enum upload_state state;
	struct pins_result result; /* `why` of every refusal, and `pin` when it is done */
	struct upload_entry root;  /* when it is done */
};

struct upload;

/* The upload lives in `mem`.  It must be closed unless this fails. */
bool upload_open(const struct upload_request *request, struct arena *mem, struct upload **out,
		 struct err *err) MUST_CHECK;

/* Sends the next part of the body of a running upload.  After the last, it is no longer running. */
bool upload_write(struct upload *u, struct slice bytes, bool last, struct err *err) MUST_CHECK;

/* Valid until the upload is closed. */
const struct upload_status *upload_status(const struct upload *u);

/* Aborts an upload that is running, and returns the node. */
void upload_close(struct upload *u);
