/*
 * upload_steps.h -- the state of an upload; private to this folder.
 *
 * upload.c checks it and chooses its nodes, upload_feed.c passes its body on, and upload_finish.c pins its roots.
 */
#pragma once

#include "content/push.h"
#include "content/upload.h"
#include "interop/car_form.h"
#include "interop/form_dag.h"
#include "service/pins/gate.h"
#include "service/pins/pin_upload.h"

#define SAMPLES_MAX 32

struct root {
	struct cid cid;
	struct slice text;
	struct pin_ask ask;
	struct pins_reservation reservation;
	struct upload_entry entry;
	const struct target *read_on; /* where it was read back intact; NULL: nowhere */
	bool incomplete;              /* of a partial CAR */
	bool is_pinned;               /* on the nodes */
	bool is_held;                 /* the request changes a pin whose copies are complete */
	bool is_replay;               /* its idempotency key has a result */
};

struct upload {
	struct upload_request request;
	struct arena *mem;
	struct upload_status status;
	struct pins_prospect prospect;
	struct upload_claim claim; /* open while it has nodes and its owner has a storage quota */
	const char *over_quota;    /* why only a repetition is accepted; NULL: there is room */
	bool is_replay;            /* its idempotency key had a result before the body */

	struct targets targets;
	struct upload_body *body; /* NULL: it is passed on verbatim */
	struct form_dag *dag;     /* NULL: Pinfold does not build the DAG */
	struct car_form form;     /* around the blocks of `dag` */
	struct buf blocks;        /* of `dag` that are not pushed yet */
	int64_t pushed_at;        /* mono */
	struct push *push;
	struct node_call *call; /* instead of a push, if Kubo builds the DAG */
	struct kubo_objects entries;
	struct gate deny_gate;
	struct err fault; /* the first one of a callback */
	uint64_t received, sent;
	bool node_failed;        /* so what is left is not the owner's fault */
	bool is_blamed_by_words; /* of Kubo's error, which may only repeat the client's */
	bool has_unpinned;       /* a root that is not pinned yet */
	struct buf name, cid;    /* of the newest entry, which is the root in the end */
	uint64_t size;
	size_t n_top_level;
	struct upload_entry first_top_level; /* only with unwrap_single */
	struct root *roots;
	size_t n_roots, roots_cap;
	struct cid *samples; /* blocks 1, 2, 4, 8 and so on of the CARs */
	size_t n_samples;
	uint64_t n_blocks;
};

/* Whether it is neither done nor refused. */
static inline bool upload_is_running(const struct upload *u)
{
	return u->status.state == UPLOAD_RUNNING;
}

/* Whether only its CIDs are needed. */
static inline bool upload_stores_nothing(const struct upload *u)
{
	return u->request.options.only_hash || u->over_quota || u->is_replay;
}

/* Tools write bafkqaaa where the format demands a root and they have none. */
static inline bool root_is_placeholder(const struct cid *cid)
{
	return slice_eq(cid_multihash(cid), SLICE_LIT("\0\0"));
}

/* These end the upload, and return true. */
bool upload_refuse(struct upload *u, enum upload_state state, const char *why);
bool upload_refuse_for_quota(struct upload *u, const char *why);
bool upload_refuse_as_collected(struct upload *u);

/* Refuses the upload unless it may have this many bytes. */
bool upload_fits(struct upload *u, uint64_t bytes);
bool upload_files_fit(struct upload *u, uint64_t bytes);
bool upload_fits_quota(struct upload *u, uint64_t bytes);

/* Whether the quota has room for so many bytes, which the upload then holds until it is pinned. */
bool upload_holds_quota(struct upload *u, uint64_t bytes);

/* Like upload_fits_quota(), for the bytes that it has claimed so far.  No other upload can take them afterwards. */
bool upload_settles_quota(struct upload *u);

/* Refuses the upload if that part of it is on the deny list.  It may set u->fault. */
void upload_check_denied(struct upload *u, const struct cid *cid, struct slice name);

/* Refuses the upload and returns true if the error of a call is the node's fault. */
bool upload_blame_node(struct upload *u, const struct err *err);

/* The options of Kubo's add that shape the DAG. */
const char *upload_add_options(const struct upload *u);

/* Prepares for the body.  `build` is NULL unless Pinfold builds the DAG. */
bool upload_feed_open(struct upload *u, const struct build_options *build,
		      struct err *err) MUST_CHECK;

/* Pins the roots, after the whole body. */
bool upload_finish(struct upload *u, struct err *err) MUST_CHECK;
