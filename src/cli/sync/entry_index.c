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

static int by_offset(const void *a, const void *b)
{
	const struct indexed_entry *x = a, *y = b;

	return (x->offset > y->offset) - (x->offset < y->offset);
}

static int by_key(const void *a, const void *b)
{
	const struct indexed_entry *x = a, *y = b;
	const int order = memcmp(&x->key, &y->key, sizeof(x->key));

	return order ? order : by_offset(a, b);
}

void entry_index_sort(struct entry_index *index)
{
	if (index->n > 1)
		qsort(index->at, index->n, sizeof(*index->at), by_key);
}

/* The first entry whose key starts with the first `len` bytes of `key`; index->n if there is none. */
static size_t find(const struct entry_index *index, const struct entry_key *key, size_t len)
{
	size_t low = 0, high = index->n;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (memcmp(&index->at[middle].key, key, len) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low < index->n && memcmp(&index->at[low].key, key, len) == 0 ? low : index->n;
}

struct indexed_entry *entry_index_take(struct entry_index *index, struct entry_key key)
{
	const size_t i = find(index, &key, sizeof(key));

	if (i == index->n || index->at[i].is_taken)
		return NULL;
	index->at[i].is_taken = true;
	return &index->at[i];
}

struct indexed_entry *entry_index_take_named(struct entry_index *index, struct entry_key key)
{
	const size_t first = find(index, &key, sizeof(key.name));

	if (first == index->n)
		return NULL;
	for (size_t i = first + index->at[first].n_taken; i < index->n; i++) {
		struct indexed_entry *entry = &index->at[i];

		if (memcmp(entry->key.name, key.name, sizeof(key.name)) != 0)
			break;
		index->at[first].n_taken++;
		if (!entry->is_taken) {
			entry->is_taken = true;
			return entry;
		}
	}
	return NULL;
}

void entry_index_keep_untaken(struct entry_index *index)
{
	size_t n = 0;

	for (size_t i = 0; i < index->n; i++)
		if (!index->at[i].is_taken)
			index->at[n++] = index->at[i];
	index->n = n;
	if (n > 1)
		qsort(index->at, n, sizeof(*index->at), by_offset);
}

void entry_index_free(struct entry_index *index)
{
	xfree(index->at);
	*index = (struct entry_index){ 0 };
}
