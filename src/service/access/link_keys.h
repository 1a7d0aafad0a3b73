/*
 * link_keys.h -- lets the links of a store work in the store that it has moved to.
 *
 * A link is sealed with a key that is derived from the pepper of its store.  The pepper stays behind, and the two derived
 * keys move as documents that expire with the last link.
 */
#pragma once

#include "service/documents.h"
#include "service/keys.h"

#define UPLOAD_LINK_PURPOSE   "upload link"
#define DOWNLOAD_LINK_PURPOSE "download link"
#define UPLOAD_LINK_MAX_US    (7 * US_PER_DAY)
#define DOWNLOAD_LINK_MAX_US  US_PER_H
#define LINK_KEYS             2

/* The documents, in `mem`, for a store that has made no link since `stopped_at`.  Pure. */
void link_keys_export(const struct keys *keys, const char *store_id, int64_t stopped_at,
		      struct arena *mem, struct document out[LINK_KEYS]);

/* Tries the keys that have moved here.  If one opens the token, *plain is its content in `mem`, and else its `ptr` is NULL. */
bool link_keys_unseal(const struct documents *docs, const char *purpose, struct slice token,
		      struct arena *mem, struct slice *plain, struct err *err) MUST_CHECK;
