#include "cli/sync/entry_index.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "auth/bytes.h"
#include "base/alloc.h"

struct entry_key entry_key_of(struct slice cid, struct slice name)
{
	const struct digest of_cid = digest_of(cid), of_name = digest_of(name);
	struct entry_key key;

	memcpy(key.name, of_name.bytes, sizeof(key.name));
	memcpy(key.cid, of_cid.bytes, sizeof(key.cid));
	return key;
}

bool entry_key_eq(const struct entry_key *a, const struct entry_key *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

void entry_index_add(struct entry_index *index, struct entry_key key, uint64_t offset, uint32_t len)
{
	assert(index->n < ENTRY_INDEX_MAX);
	if (index->n == index->cap) {
		index->cap = index->cap ? 2 * index->cap : 1024;
		index->at = xrealloc(index->at, index->cap * sizeof(*index->at));
	}
	index->at[index->n++] = (struct indexed_entry){ .key = key, .offset = offset, .len = len };
}

/* Compares the half of the keys that the order starts with. */
static int compare_first(enum entry_order order, const struct entry_key *a,
			 const struct entry_key *b)
{
	return order == ENTRIES_BY_NAME ? memcmp(a->name, b->name, sizeof(a->name))
					: memcmp(a->cid, b->cid, sizeof(a->cid));
}

static int compare_keys(enum entry_order order, const struct entry_key *a,
			const struct entry_key *b)
{
	const int first = compare_first(order, a, b);

	return first ? first : memcmp(a, b, sizeof(*a));
}

static int compare_entries(const void *a, const void *b, void *ctx)
{
	const enum entry_order order = *(const enum entry_order *)ctx;
	const struct indexed_entry *x = a, *y = b;
	const int by_key = order == ENTRIES_AS_LISTED ? 0 : compare_keys(order, &x->key, &y->key);

	return by_key ? by_key : (x->offset > y->offset) - (x->offset < y->offset);
}

void entry_index_sort(struct entry_index *index, enum entry_order order)
{
	size_t n = 0;

	for (size_t i = 0; i < index->n; i++) {
		index->at[i].n_taken = 0;
		if (!index->at[i].is_taken)
			index->at[n++] = index->at[i];
	}
	index->n = n;
	index->order = order;
	if (n > 1)
		qsort_r(index->at, n, sizeof(*index->at), compare_entries, &order);
}

typedef int key_compare(enum entry_order order, const struct entry_key *a,
			const struct entry_key *b);

/* The first entry that compares equal to `key`, or NULL. */
static struct indexed_entry *find(const struct entry_index *index, const struct entry_key *key,
				  key_compare *compare)
{
	size_t low = 0, high = index->n;

	assert(index->order != ENTRIES_AS_LISTED);
	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (compare(index->order, &index->at[middle].key, key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (low == index->n || compare(index->order, &index->at[low].key, key) != 0)
		return NULL;
	return &index->at[low];
}

struct indexed_entry *entry_index_find(const struct entry_index *index, struct entry_key key)
{
	return find(index, &key, compare_keys);
}

struct indexed_entry *entry_index_take_alike(struct entry_index *index, struct entry_key key)
{
	struct indexed_entry *first = find(index, &key, compare_first);

	if (!first)
		return NULL;
	for (struct indexed_entry *entry = first + first->n_taken; entry < index->at + index->n;
	     entry++) {
		if (compare_first(index->order, &entry->key, &key) != 0)
			break;
		first->n_taken++;
		if (!entry->is_taken) {
			entry->is_taken = true;
			return entry;
		}
	}
	return NULL;
}

void entry_index_free(struct entry_index *index)
{
	xfree(index->at);
	*index = (struct entry_index){ 0 };
}
