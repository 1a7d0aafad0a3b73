/* gc_facts.h -- reads what the store knows for gc_rules.h. */
#pragma once

#include "service/documents.h"
#include "service/gc_rules.h"

struct gc_settings {
	int64_t keep_removed_us;
	uint64_t keep_free_bytes;
};

/* `other_stores` has the ids that the worker has seen on the node, each followed by a space. */
bool gc_facts_read(const struct documents *docs, struct gc_settings settings, uint32_t peer_no,
		   struct slice other_stores, struct gc_store_facts *out,
		   struct err *err) MUST_CHECK;
