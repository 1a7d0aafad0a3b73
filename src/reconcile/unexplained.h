/*
 * unexplained.h -- which copies no record explains (rule R17).  Pure.
 *
 * Such a copy is never removed.  Once it is known to exist, it belongs into lost+found.
 */
#pragma once

#include "base/clock.h"
#include "reconcile/reconcile.h"

/* An upload pins its root before any order, and its worker reports that pin a moment later.  So the
 * end of a request also explains such a pin if it is reported within this time: a minute for the
 * report, and a minute by which the server's clock may be behind the worker's. */
#define END_EXPLAINS_US (2 * US_PER_MIN)

struct cid_records {
	struct slice cid;
	const struct wanted_request *requests;
	size_t n_requests;
	const struct place_peer *peers; /* without the copy's node, no allocation explains it */
	size_t n_peers;
	uint64_t restored_at; /* orders from before this time are in doubt (rule R13); 0: none is */
};

/* Whether the node may hold the copy, although neither a request nor an order to remove it accounts
 * for that.  A surplus copy of a CID that a tenant wants is explained, and so is the anchor
 * that a worker has left behind (model/root_block.h). */
bool copy_is_unexplained(const struct copy *copy, const struct cid_records *records);

/* Whether the copy is unexplained, and its worker has seen the pin. */
bool copy_needs_entry(const struct copy *copy, const struct cid_records *records);

/* Whether a worker must refuse to remove the copy.  An order from before a restore stands once an entry
 * keeps the CID, because the entry's copies are then confirmed first (rule R11). */
bool copy_lacks_order(const struct copy *copy, const struct cid_records *records);
