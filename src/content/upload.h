/*
 * upload.h -- streams files or CARs into the Kubo nodes of their pin, local or remote, and pins their roots.
 *
 *	1. The gate checks all that it can without a CID, and the nodes are borrowed.  Pinfold starts no
 *	   garbage collection on them until the upload ends.
 *	2. Pinfold builds the DAG and pushes its blocks, or the client's CARs, to all nodes.  Where the
 *	   builder does not apply, Kubo builds the DAG on one node.  Nothing is pinned yet, because that would
 *	   rename a foreign pin.  Each entry, and each block of a CAR, is checked against the deny list.
 *	3. Each root is read back from one node, which may have kept a corrupt block from before.  The blocks
 *	   of a CAR's roots are looked up, and a dry run of each request asks the gate again, with the CID.
 *	4. A root is pinned on the nodes.  One of them is enough.
 *	5. Its request is stored, with the nodes.  It comes last so that the workers do not pin at the same
 *	   time, and so that an incomplete version replaces nothing.
 *
 * An owner whose quota is used up can repeat an upload of files if `repeat_over_quota` is set.  Only
 * the CIDs are computed then, and the upload is refused unless each root is pinned already.  An upload
 * whose idempotency key has a result stores nothing either.
 *
 * An upload never unpins, because another request for the same CID may already rely on the pin.  If step 5 is
 * refused, it stores a request that has ended, and the planner decides.  After a fault, the inventory check
 * finds the pin.
 *
 * An upload belongs to one thread at a time.  Faults are a struct err, and refusals are a state.
 */
#pragma once

#include "content/denied_blocks.h"
#include "content/import_settings.h"
#include "content/memo.h"
#include "content/push.h"
#include "interop/upload_body.h"
#include "kubo/import_profile.h"
#include "nodes/pool.h"
#include "service/pins/pins.h"

#define UPLOAD_ROOTS_MAX 1000

enum upload_kind { /* of what is not a CAR */
		   UPLOAD_FILES,
		   UPLOAD_BLOCKS,    /* by Kubo's block/put; each part is a root */
		   UPLOAD_DAG_NODES, /* by its dag/put; likewise */
};

struct upload_options {
	enum upload_kind kind;
	bool several_roots; /* without `wrap`, each top-level entry gets a pin */
	bool car, wrap;
	bool is_from_page;  /* as in struct upload_body_options */
	bool unwrap_single; /* with `wrap`: if there is only one top-level entry, it is the root */
	uint64_t max_file_bytes; /* of all files together, unless `verbatim`; 0: no limit */
	bool only_hash;          /* compute the CID, and store nothing */
	bool verbatim; /* Kubo gets a form of files unchanged, so `names` does not apply */
	bool partial; /* a CAR, block or node may link to missing blocks, which the worker then fetches */
	bool delta;             /* the CAR leaves out the blocks of the replaced pin */
	bool name_roots;        /* each root's pin is named after the file of its CAR */
	bool reuses_pin;        /* `pin` changes the owner's pin of the CID if there is one */
	bool repeat_over_quota; /* with `reuses_pin`; a refusal for the quota then follows the body */
	enum upload_names names;
	const struct cid *root;      /* of CARs, instead of those in their headers; may be NULL */
	const struct ulid *replaced; /* the pin that `pin` replaces; may be NULL */
	bool is_version; /* of a site, so it has one root, and a delta builds on ask.previous_version */
	struct owner_credit leaving; /* as in struct pins_call */
	const char *add_query; /* further options of Kubo's command, each with a leading '&' */
	enum import_profile profile; /* supplies the options of files that `add_query` lacks */
	struct pin_ask ask;          /* without the CID */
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

struct upload_shared { /* by all uploads of a server */
	struct import_settings *import_settings;
	struct memo *failed_nodes; /* by owner: where an upload has just met a corrupt block */
	struct thread_cache *threads;
};

/* `clock` outlives it. */
struct upload_shared *upload_shared_new(struct clock *clock);
void upload_shared_free(struct upload_shared *shared); /* after its uploads */

struct upload_request { /* what it points to outlives the upload */
	struct pins *pins;
	struct node_pool *pool;
	const struct upload_shared *shared;
	struct denied_blocks *denied_blocks; /* may be NULL */
	uint64_t max_bytes, keep_free_bytes;

	struct pins_call call;
	struct upload_options options;
	const char
		*content_type; /* multipart/form-data with its boundary, or any other for one CAR */
	uint64_t announced_bytes; /* 0: unknown */

	void *ctx;
	/* For each entry but the root.  False: refuse the upload as too large.  May be NULL. */
	bool (*entry)(void *ctx, const struct upload_entry *entry);
	/* Runs the verb that stores the request, durably.  For each root, first as a dry run. */
	bool (*pin)(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		    struct pins_result *result, struct err *err);
};

enum upload_state {
	UPLOAD_RUNNING,
	UPLOAD_DONE,
	UPLOAD_REFUSED, /* `result.outcome` says how */
	UPLOAD_TOO_LARGE,
	UPLOAD_UNAVAILABLE,  /* the node is to blame, so the same upload may succeed later */
	UPLOAD_NODE_REFUSED, /* by its credentials or a proxy, until an operator acts */
	UPLOAD_NO_NODE,      /* none has ever answered */
	UPLOAD_INCOMPLETE,   /* a delta is not enough */
	UPLOAD_PARTLY_DONE,  /* some of several roots were pinned */
};

struct upload_root {
	struct upload_entry entry;
	const struct owner_pin *pin; /* NULL with only_hash */
	bool is_replay; /* an earlier upload with the same idempotency key has made it */
	struct push_totals imported; /* of the whole upload */
};

struct upload_status {
	enum upload_state state;
	struct pins_result result;       /* `why` of every refusal */
	const char *denied_cid;          /* the part that is on the deny list; NULL: none */
	const struct upload_root *roots; /* when it is done: at least one */
	size_t n_roots;
	bool nodes_have_failed; /* it was refused for that, and not for what it asked of them */
};

struct upload;

/* The upload lives in `mem`, and must be closed. */
struct upload *upload_new(const struct upload_request *request, struct arena *mem);

/* Refuses the upload if its options and announced size show that it cannot succeed. */
bool upload_check(struct upload *u, struct err *err) MUST_CHECK;

/* Borrows the nodes for a running upload that was checked. */
bool upload_start(struct upload *u, struct err *err) MUST_CHECK;

/* Instead of that, asks the first of those nodes as import_settings_read() does, or refuses the upload. */
bool upload_build_options(struct upload *u, struct build_options *out, bool *applies,
			  struct err *err) MUST_CHECK;

/* Sends the next part of the body of a running upload.  After the last, it is no longer running. */
bool upload_write(struct upload *u, struct slice bytes, bool last, struct err *err) MUST_CHECK;

/* Valid until the upload is closed. */
const struct upload_status *upload_status(const struct upload *u);

/* Aborts an upload that is running, and returns the nodes.  It may be called again. */
void upload_close(struct upload *u);
