/* usage_writes.h -- how changes and repairs write usage events (usage_log.h); private to store/. */
#pragma once

#include "store/derive.h"

/* Adds the event, if any, for the pin `key`, whose stored row `was` gives way to `is`.  Either may be
 * NULL. */
void usage_writes(const struct derivation *how, const struct cid_view *view,
		  const struct owner_pin *key, const struct owner_pin *was,
		  const struct owner_pin *is, int64_t now_us);

/* Restates the size of each pin of a CID whose rows are right.  For a cluster, after a crash that
 * may have left an event without its row. */
void usage_restate(const struct folded_view *view, const struct derive_now *now,
		   struct write_list *out);

/* Writes the list's usage events, and then the rest. */
bool write_usage_first(struct store *store, const struct write_list *list,
		       struct err *err) MUST_CHECK;
