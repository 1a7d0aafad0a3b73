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
	uint8_t name[12];
	uint8_t cid[12];
};

struct indexed_entry {
	struct entry_key key;
	uint64_t offset; /* of its text; it grows from entry to entry */
	uint64_t rank;   /* for the caller */
	uint32_t len;
	uint32_t n_taken : 31; /* private: the length of a run of taken entries that starts here */
	uint32_t is_taken : 1; /* the caller has dealt with it */
};

enum entry_order { ENTRIES_BY_NAME, ENTRIES_BY_CID, ENTRIES_AS_LISTED };

struct entry_index {
	struct indexed_entry *at;
	size_t n, cap;
	enum entry_order order;
};

/* `cid` is binary. */
struct entry_key entry_key_of(struct slice cid, struct slice name);

/* Whether two keys are those of one CID and name. */
bool entry_key_eq(const struct entry_key *a, const struct entry_key *b);

/* The index must hold fewer than ENTRY_INDEX_MAX entries. */
void entry_index_add(struct entry_index *index, struct entry_key key, uint64_t offset,
		     uint32_t len);

/* Drops the entries that are taken, and sorts the others.  Those with one key stay in the order of the list. */
void entry_index_sort(struct entry_index *index, enum entry_order order);

/* The first entry with this key, or NULL.  The order must be by name or by CID. */
struct indexed_entry *entry_index_find(const struct entry_index *index, struct entry_key key);

/* Takes any entry that is not taken yet and has the name or, in the order by CID, the CID of `key`.  NULL if there is none. */
struct indexed_entry *entry_index_take_alike(struct entry_index *index, struct entry_key key);

/* Leaves an empty index. */
void entry_index_free(struct entry_index *index);
