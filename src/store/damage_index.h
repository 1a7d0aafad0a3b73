/*
 * damage_index.h -- the lists of CIDs whose content is lost or damaged, and whether a pin is lost.
 *
 * A list is derived like the open copies of a peer, and stored as those of a peer number that no node has.
 * It may name a CID that is sound again, so readers decide from the CID's view.
 */
#pragma once

#include "store/derive.h"
#include "store/store.h"

enum damage_index {
	INDEX_LOST,    /* a request may have no whole copy left */
	INDEX_DAMAGED, /* a desired copy is damaged, or could not be checked */
	DAMAGE_INDEXES
};

/* Sets the key of a CID's row in a list, and returns whether the row must exist.  Pure. */
bool derive_damage_row(const struct folded_view *view, enum damage_index list,
		       struct peer_open *out);

/* Whether a copy, desired or not, has a fault for which the CID may be in a list.  Pure. */
bool damage_may_be_listed(const struct cid_view *view);

/* The `peer_no` of a list's rows. */
static inline uint32_t damage_index_peer_no(enum damage_index list)
{
	return (uint32_t)INT32_MAX - (uint32_t)list;
}

/* Up to `limit` CIDs of a list, in order, after `after` (empty: from the first). */
bool store_damage_index(struct store *store, enum damage_index list, struct slice after,
			size_t limit, struct arena *mem, struct slice_list *out,
			struct err *err) MUST_CHECK;

/* Removes a CID from a list, unless it belongs there by now. */
bool store_damage_index_prune(struct store *store, enum damage_index list, struct slice cid,
			      struct err *err) MUST_CHECK;

/* False if the row alone shows that the pin is not lost. */
static inline bool row_may_be_lost(const struct owner_pin *row)
{
	return row->copies == 0 && row->status != STATUS_QUEUED;
}

/* Whether the pin had content and has no whole copy left.  `shown` is its shown_view().  Pure. */
bool row_is_lost(const struct owner_pin *row, const struct cid_view *shown);

/* The same from the store.  It reads the copies only if row_may_be_lost(). */
bool store_pin_is_lost(struct store *store, const struct owner_pin *row, bool *out,
		       struct err *err) MUST_CHECK;
