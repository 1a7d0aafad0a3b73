/*
 * kept_content.h -- what a merge makes of the source's kept content (store/kept.h).
 *
 * In a merge the pins get new ids, so the content moves as an entry of lost+found.
 */
#pragma once

#include "cli/migrate/store_move.h"

/* The entry for a replaced request that is still wanted, in `mem`.  NULL if its content never arrived,
 * or moves with its replacement. */
const struct request *kept_content_entry(const struct request *replaced,
					 const struct cid_view *view, struct arena *mem);

/* Names the content and the pin that keeps it, and says what to do. */
bool kept_content_warn(struct store_move *s, const struct request *replaced, struct arena *mem,
		       struct err *err) MUST_CHECK;
