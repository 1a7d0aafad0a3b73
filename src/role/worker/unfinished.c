#include "role/worker/unfinished.h"

#include <stdlib.h>

#include "role/worker/task.h"

bool unfinished_may_have_blocks(const struct copy *copy, struct copy_partial facts)
{
	if (copy_was_held(copy) || copy_is_damaged(copy) || copy->state == COPY_PINNING)
		return true;
	if (facts.state == PARTIAL_UNKNOWN)
		return copy->attempts > 0;
	return facts.state != PARTIAL_NONE && facts.state != PARTIAL_COLLECTED;
}

static int compare(const void *left, const void *right)
{
	const struct unfinished *a = left, *b = right;

	if ((a->failure == FAILURE_NONE) != (b->failure == FAILURE_NONE))
		return a->failure == FAILURE_NONE ? 1 : -1;
	if (a->bytes != b->bytes)
		return a->bytes < b->bytes ? 1 : -1;
	return slice_cmp(cid_slice(&a->cid), cid_slice(&b->cid));
}

void unfinished_sort(struct unfinished *list, size_t n)
{
	if (n > 1)
		qsort(list, n, sizeof(*list), compare);
}

/* Kubo names the block, but not the entry that leads to it.  A fetch decodes each block as it arrives, though, and
 * then fails, unless it also waits for a missing block. */
size_t unfinished_blame(struct unfinished *list, size_t n)
{
	size_t blamed = 0;

	for (size_t i = 0; i < n; i++) {
		if (list[i].has_entry &&
		    (list[i].failure == FAILURE_INVALID || list[i].failure == FAILURE_OTHER)) {
			list[i].fate = UNFINISHED_UNDECODABLE;
			blamed++;
		}
	}
	return blamed;
}
