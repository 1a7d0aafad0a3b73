/*
 * kept.h -- finds kept content, and the pin that keeps it.
 *
 * The content of a replaced pin is kept until the replacement is pinned, and has a hidden row meanwhile
 * (row_is_kept()).  A replacement may be replaced in turn, so the requests form a chain that ends in
 * one live pin.  Each function sets *out to NULL if it finds nothing.
 */
#pragma once

#include "store/store.h"

/* The hidden row of the replaced request `id`. */
bool store_kept_row(struct store *store, struct slice owner, struct ulid id, struct arena *mem,
		    const struct owner_pin **out, struct err *err) MUST_CHECK;

/* The row of the newest content that is kept until `pin` is pinned: that of the request which it has
 * replaced, or of an earlier one.  Lost content may come back with its node, so it is returned if no other
 * content has a copy. */
bool store_find_kept(struct store *store, const struct owner_pin *pin, struct arena *mem,
		     const struct owner_pin **out, struct err *err) MUST_CHECK;

/* The size of all content that is kept until `pin` is pinned. */
bool store_kept_bytes(struct store *store, const struct owner_pin *pin, struct arena *mem,
		      uint64_t *out, struct err *err) MUST_CHECK;

struct request_ref {
	struct slice cid, owner;
	struct ulid id;
};

/* The reference to the request of a row. */
static inline struct request_ref request_ref_of_row(const struct owner_pin *row)
{
	return (struct request_ref){ .cid = row->cid, .owner = row->owner, .id = row->request_id };
}

/* The reference to the request that has replaced `r`. */
static inline struct request_ref request_ref_of_replacement(const struct request *r)
{
	return (struct request_ref){ .cid = r->end->heir_cid,
				     .owner = r->create->owner,
				     .id = r->end->replaced_by };
}

/* The last request of the chain that goes through `from`.  It is live or has ended. */
bool store_last_replacement(struct store *store, struct request_ref from, struct arena *mem,
			    const struct request **out, struct err *err) MUST_CHECK;

/* The row of that request if it is live: the pin that keeps the content of the chain. */
bool store_find_keeper(struct store *store, struct request_ref from, struct arena *mem,
		       const struct owner_pin **out, struct err *err) MUST_CHECK;

/* The id of the pin that a request with a row belongs to: its own or, for kept content, that of the pin
 * that keeps it. */
bool store_pin_id_of(struct store *store, const struct request *r, struct arena *mem,
		     const struct ulid **out, struct err *err) MUST_CHECK;
