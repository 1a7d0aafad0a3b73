/*
 * entry_index.h -- finds the entries of a list by CID and name, with a fixed size for each entry.  Pure.
 *
 * The index holds digests, and the place where the caller keeps the entry's text.  Add all entries, sort them, and
 * then look them up.  A zeroed index is empty.
 */
#pragma once

#include "base/slice.h"

#define ENTRY_INDEX_MAX 10000000

struct entry_key {
	uint8_t name[8];
	uint8_t cid[16];
};

struct indexed_entry {
	struct entry_key key;
	uint64_t offset; /* of its text; it grows from entry to entry */
	uint32_t len;
	uint32_t n_taken : 31; /* private: the length of a run of taken entries that starts here */
	uint32_t is_taken : 1; /* the caller has dealt with it */
};

struct entry_index {
	struct indexed_entry *at;
	size_t n, cap;
};

/* `cid` is binary. */
struct entry_key entry_key_of(struct slice cid, struct slice name);

bool entry_key_eq(const struct entry_key *a, const struct entry_key *b);

/* The index must hold fewer than ENTRY_INDEX_MAX entries. */
void entry_index_add(struct entry_index *index, struct entry_key key, uint64_t offset,
		     uint32_t len);

/* Entries with one key become neighbours, in the order of the list. */
void entry_index_sort(struct entry_index *index);

/* Takes the first entry with this key.  NULL if there is none, or if it is taken already. */
struct indexed_entry *entry_index_take(struct entry_index *index, struct entry_key key);

/* Takes any entry that has the name of `key` and is not taken yet.  NULL if there is none. */
struct indexed_entry *entry_index_take_named(struct entry_index *index, struct entry_key key);

/* Keeps only the entries that are not taken, in the order of the list.  No lookup may follow. */
void entry_index_keep_untaken(struct entry_index *index);

/* Leaves an empty index. */
void entry_index_free(struct entry_index *index);
