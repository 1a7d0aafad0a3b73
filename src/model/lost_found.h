/*
 * lost_found.h -- the built-in owner of Kubo pins that no record explains (rule R17).
 *
 * A request of this owner is an *entry*.  It keeps copies that were found, and is never fetched from the network.
 */
#pragma once

#include "model/request.h"

#define LOST_FOUND "lost+found"

/* Whether this is the built-in owner. */
static inline bool owner_is_lost_found(struct slice owner)
{
	return slice_eq_str(owner, LOST_FOUND);
}

/* Whether a request is an entry. */
static inline bool request_is_entry(const struct request *r)
{
	return r->create && owner_is_lost_found(r->create->owner);
}

/* The metadata of an entry that stands for a pin of the off-site index. */
#define META_FORMER_ID    "former_id"
#define META_FORMER_OWNER "former_owner"

#define ENTRY_TAG_OFFSITE "offsite" /* the off-site copy has its content, and is to supply it */

/* Whether the request only keeps the copies that exist.  An entry from the off-site copy is placed like a pin. */
static inline bool request_only_keeps(const struct request *r)
{
	return request_is_entry(r) &&
	       !slice_list_has(r->revision->tags, SLICE_LIT(ENTRY_TAG_OFFSITE));
}
