/*
 * block_links.h -- finds the links in a block of DAG-PB, DAG-CBOR or DAG-JSON.  Pure.
 *
 * Only what the codec's specification defines as a link counts, so that a node which has pinned the
 * block recursively holds every block that is found here.
 */
#pragma once

#include "model/cid.h"

/* Whether block_links() can find a link in a block with this CID. */
bool block_may_have_links(const struct cid *cid);

/* False for a codec whose links only Kubo can find, such as Git's. */
bool block_links_are_known(const struct cid *cid);

/* Takes one link. */
typedef void block_link_fn(void *ctx, const struct cid *link);

/* Calls `each` for every link.  An inline block is replaced by its own links.  False if a block is
 * malformed; the links that were reported are then void. */
bool block_links(const struct cid *cid, struct slice block, block_link_fn *each,
		 void *ctx) MUST_CHECK;

/* The same, but a link to an inline block is reported like any other. */
bool block_direct_links(uint64_t codec, struct slice block, block_link_fn *each,
			void *ctx) MUST_CHECK;
