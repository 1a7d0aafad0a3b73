/*
 * restored.h -- the mark of a store that was restored from a backup.
 *
 * Restore mode lasts while the mark stands.  Roles use recovery.h, which builds on it.
 */
#pragma once

#include <stdatomic.h>

#include "store/store.h"

/* Durable when it returns true. */
bool restored_mark(struct store *store, int64_t now_us, struct err *err) MUST_CHECK;
bool restored_clear(struct store *store, struct err *err) MUST_CHECK;

/* When the store was restored (us); 0: it was not, or the mark was taken off. */
bool restored_at(struct store *store, int64_t *at_us, struct err *err) MUST_CHECK;

/* A restored store that may lack revocations and opt-outs is also closed: its servers admit only those
 * who repair that, and serve only sites.  restored_clear() opens it too.  Durable when they return. */
bool restored_close(struct store *store, struct err *err) MUST_CHECK;
bool restored_open(struct store *store, struct err *err) MUST_CHECK;
bool restored_is_closed(struct store *store, bool *out, struct err *err) MUST_CHECK;

#define CLOSED_AFTER_RESTORE "the service is closed after a restore, until an operator opens it"

/* Spares a server's requests that read while the store is known to be open.  It starts zeroed, and is
 * for any thread.  A NULL watch is always open. */
struct closed_watch {
	_Atomic uint64_t doubts;
};

/* The store may have been closed. */
void closed_watch_raise(struct closed_watch *watch);

/* restored_is_closed(), if there has been a reason for doubt since the store was last seen open. */
bool closed_watch_read(struct closed_watch *watch, struct store *store, bool *is_closed,
		       struct err *err) MUST_CHECK;
