/* key_check.h -- detects rows that were written under another cluster key than the store's. */
#pragma once

#include "store/store.h"

/* Fails with ERR_CORRUPT if one of the first request records is not in the bucket that the store's
 * key gives its CID.  Buckets are hashes, so those records are a random sample. */
bool store_check_key(struct store *store, struct err *err) MUST_CHECK;
