/*
 * ic.h -- the REST API of ipfs-cluster 1.1.6, served on its own listener.
 *
 * Each Kubo node appears as one cluster peer with the node's own peer id.  The first node that is
 * up plays the local peer.  ipfs-cluster has one pin per CID, so a caller sees the newest of its
 * owner's requests for a CID, and unpinning removes them all.
 */
#pragma once

#include "model/cid.h"
#include "role/api/call.h"
#include "role/api/pin_json.h"

#define IC_NOT_FOUND  "pin is not part of the pinset" /* clients compare this text */
#define IC_NOT_PINNED "path '%s' is not pinned" /* Kubo's clients look for the last three words */

extern const struct route_table ic_routes;

route_handler ic_id, ic_version, ic_peers, ic_add_peer, ic_remove_peer, ic_gc;
route_handler ic_health, ic_graph, ic_alerts, ic_bandwidth, ic_metric_names, ic_metric, ic_token;
route_handler ic_allocations, ic_allocation, ic_statuses, ic_status, ic_recover_all, ic_recover;
route_handler ic_pin, ic_unpin, ic_add;

/* ---- ic_query.c: parameters ------------------------------------------------------------- */

struct ic_query {
	struct pair_list all; /* decoded, in order */
};

bool ic_query_read(struct call *c, struct ic_query *out, struct err *err) MUST_CHECK;
/* Empty if it is not there. */
struct slice ic_query_get(const struct ic_query *q, const char *name);
bool ic_query_is_true(const struct ic_query *q, const char *name);
/* The pin options, without the CID.  A replication bound that is not given is 0. */
bool ic_query_pin(const struct ic_query *q, struct arena *mem, struct pin_ask *out,
		  struct err *err) MUST_CHECK;
/* If only one bound is given, the other is its default, or the same if the default contradicts it. */
void ic_complete_replicas(struct pin_ask *ask, int32_t default_min, int32_t default_max);

/* ---- ic_view.c: pins and peers in ipfs-cluster's shapes ---------------------------------- */

struct ic_peers {
	const struct peer_row *at; /* without forgotten ones; the local peer comes first */
	size_t n;
};

/* With `local`, only the local peer. */
bool ic_peers_read(struct call *c, bool local, struct ic_peers *out, struct err *err) MUST_CHECK;
/* Its name, else its id. */
struct slice ic_peer_name(const struct peer_row *peer);

struct ic_pin {
	struct slice cid;
	const struct owner_pin *row;   /* NULL: the owner has no pin of this CID */
	struct request request;        /* of `row` */
	const struct cid_view *copies; /* those that the owner is shown */
	struct slice_list allocations; /* peer ids; empty for a pin on every peer */
};

/* `row` NULL finds the owner's newest request for the CID.  Otherwise out->row is NULL unless
 * `row` is that request. */
bool ic_pin_read(struct call *c, struct slice cid, const struct owner_pin *row, struct arena *mem,
		 struct ic_pin *out, struct err *err) MUST_CHECK;

/* Appends a Pin and a newline. */
void ic_write_pin(const struct ic_pin *pin, struct arena *mem, struct buf *out);

/* A comma-separated list of statuses as a mask; 0 if it names none. */
unsigned ic_status_filter(struct slice names);

/* Appends a GlobalPinInfo and a newline, with the peers whose status is in `filter` (0: all).
 * Appends nothing if a filter leaves no peer. */
void ic_write_status(const struct call *c, const struct ic_pin *pin, const struct ic_peers *peers,
		     unsigned filter, struct buf *out);

/* ---- ic_pins.c --------------------------------------------------------------------------- */

/* As ic_query_pin(), with the owner's default for a missing replication bound, and with the peers of
 * a migrated cluster translated to their Kubo nodes. */
bool ic_pin_options(struct call *c, const struct ic_query *q, struct pin_ask *out,
		    struct err *err) MUST_CHECK;

enum ic_path_use {
	IC_PATH_TO_PIN,
	IC_PATH_PINNED, /* a path that leads to none of the owner's pins is refused as not found */
};

/* Sets the CID from a CID or an IPFS path without its first slash, unless it sets c->refused.  A
 * path can lead through other owners' content, so no error shows a CID that it resolves to. */
bool ic_read_path(struct call *c, struct slice path, enum ic_path_use use, struct pin_ask *out,
		  struct err *err) MUST_CHECK;

/* For an update: the new pin copies an existing one, apart from a given name and expiry. */
bool ic_copy_options(const struct ic_pin *from, struct pin_ask *ask, struct arena *mem,
		     struct err *err) MUST_CHECK;

/* The same for an `ask` that replaces `from`, and so inherits its settings. */
void ic_update_from(const struct ic_pin *from, struct pin_ask *ask);

/* Removes all of the owner's pins of a CID.  The result is the first refusal, if there is one. */
bool ic_remove_pins(struct call *c, const struct pins_call *call, struct slice cid,
		    struct pins_result *result, uint64_t *mark, struct err *err) MUST_CHECK;

/* Creates the owner's pin of the CID or updates it, durably. */
bool ic_put_pin(struct call *c, const struct pins_call *call, const struct pin_ask *ask,
		struct pins_result *result, struct err *err) MUST_CHECK;

/* Asks for the failed copies of a pin to be retried now, if it has any.  The outcome is
 * PINS_NOT_FOUND if it has none. */
bool ic_retry(struct call *c, const struct ic_pin *pin, struct arena *mem,
	      struct pins_result *result, struct err *err) MUST_CHECK;

/* ---- ic_lists.c -------------------------------------------------------------------------- */

/* Replies with status 200 and a stream, and announces its trailer. */
bool ic_reply_stream(struct call *c, const struct http_stream_ops *ops, void *arg);

/* Ends a stream with the X-Stream-Error trailer; `failure` is NULL after success. */
void ic_end_stream(struct call *c, const struct err *failure, enum http_next *then);

/* For streams whose state is all in the request's arena. */
static inline void ic_close_nothing(void *arg UNUSED)
{
}
