/* build_directory.h -- builds one directory, as a single block or as shards.  Pure. */
#pragma once

#include "dag/build.h"

struct directory_entry {
	struct slice name;
	struct built built;
	bool is_directory;
	uint64_t name_hash; /* private */
};

/* The entries have distinct names and come in the order of their arrival, which it changes.  ERR_INVALID if two
 * names have the same hash, so that no shard can hold both. */
bool build_directory(struct builder *b, struct directory_entry *entries, size_t n,
		     struct built *out, struct err *err) MUST_CHECK;
