#include "server/failure_tally.h"

#include <string.h>

static struct failure_count *counts(const struct failure_tally *tally)
{
	return (struct failure_count *)(void *)tally->seen.ptr;
}

void failure_tally_note(struct failure_tally *tally, struct failure_count count,
			enum tally_mode mode)
{
	const size_t n = tally->seen.len / sizeof(count);
	size_t low = 0, high = n;
	uint64_t before;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (counts(tally)[mid].peer_no < count.peer_no)
			low = mid + 1;
		else
			high = mid;
	}
	if (low < n && counts(tally)[low].peer_no == count.peer_no) {
		before = counts(tally)[low].failed;
		if (count.failed < before) /* its worker has restarted */
			before = 0;
	} else {
		before = mode == TALLY_STARTING ? count.failed : 0;
		buf_add(&tally->seen, &count, sizeof(count));
		memmove(counts(tally) + low + 1, counts(tally) + low, (n - low) * sizeof(count));
	}
	counts(tally)[low] = count;
	if (mode != TALLY_FOLLOW)
		tally->total += count.failed - before;
}

void failure_tally_free(struct failure_tally *tally)
{
	buf_free(&tally->seen);
}
