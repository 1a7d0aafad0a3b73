/*
 * restored.h -- the mark of a store that was restored from a backup.
 *
 * Restore mode lasts while the mark stands.  Roles use recovery.h, which builds on it.
 */
#pragma once

#include "store/store.h"

/* Durable when it returns true. */
bool restored_mark(struct store *store, int64_t now_us, struct err *err) MUST_CHECK;
bool restored_clear(struct store *store, struct err *err) MUST_CHECK;

/* When the store was restored (us); 0: it was not, or the mark was taken off. */
bool restored_at(struct store *store, int64_t *at_us, struct err *err) MUST_CHECK;
