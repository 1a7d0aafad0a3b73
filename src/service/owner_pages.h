/* owner_pages.h -- joins the listings of all owners into one, owner by owner. */
#pragma once

#include "store/store.h"

/* Adds an owner's rows from *cursor on to the page.  It sets *cursor to where that owner's listing goes
 * on, or to empty at its end, and sets *full if the page has no more room. */
typedef bool owner_page_fn(void *ctx, struct slice owner, struct slice *cursor, bool *full,
			   struct err *err);

/* Reads one page.  `cursor` is empty or the previous page's *next, which is empty after the last page.
 * An altered cursor is ERR_INVALID. */
bool owner_pages_read(struct store *store, struct slice cursor, owner_page_fn *each, void *ctx,
		      struct arena *mem, struct slice *next, struct err *err) MUST_CHECK;
