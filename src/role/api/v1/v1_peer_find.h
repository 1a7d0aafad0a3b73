/* v1_peer_find.h -- the peer that a path names, and what is shown of its node. */
#pragma once

#include "role/api/call.h"

/* By its id (either text of it), else its number, else its name, else, for operators, the URL where
 * it answered last; a peer that was sent away is not found.  NULL in *out: it was replied to, 404
 * or, for a name or URL that several have, 409. */
bool v1_peer_find(struct call *c, struct peer_row **out, struct err *err) MUST_CHECK;

/* The same for a word of a query; NULL in *out: *why (ERR_INVALID) says what is wrong with it. */
bool v1_peer_named(struct call *c, struct slice word, struct peer_row **out, struct err *why,
		   struct err *err) MUST_CHECK;

/* A member `unreached_nodes`, for operators alone: the nodes driven here that did not answer yet,
 * and why.  Where one of the `n` peers answered last it is named, once the node was asked in vain.
 * Nothing where there are none. */
void v1_write_unreached(struct call *c, struct json_writer *w, const struct peer_row *rows,
			size_t n);

/* A member `down_peers`: those of `rows` that do not answer now. */
void v1_write_down(struct call *c, struct json_writer *w, const struct peer_row *rows, size_t n);

/* Members about the pins of its node that no other row tells: those of others, and those that
 * were lost.  Nothing where the node is not driven here, or was not compared yet. */
void v1_write_strays(struct call *c, struct json_writer *w, uint32_t peer_no);

/* The administrative state as the API spells it: "active", "paused", ... */
const char *v1_wish_name(enum peer_wish wish);

enum collection_state {
	COLLECTION_RUNNING,
	COLLECTION_POSTPONED,
	COLLECTION_DONE,
	COLLECTION_FAILED
};

/* The name of such a state; NULL after the last. */
const char *v1_collection_state_name(unsigned state);

/* What /v1/drift calls the work that is open on a copy. */
static inline const char *v1_drift_op_name(bool desired)
{
	return desired ? "pin" : "unpin";
}

/* As v1_peer_find(), and also a peer that was removed. */
bool v1_peer_find_any(struct call *c, struct peer_row **out, struct err *err) MUST_CHECK;
