/* A stored report of the encoded form: one byte of choices, and then its error text. */
#include "fuzz_target.h"

#include "model/copy_status.h"
#include "store/copy_row.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct copy_row row = { .copy = { .gen = 1, .stamp = 3 } };
	struct slice text;
	struct copy copy;

	if (size == 0)
		return 0;
	text = SLICE_OF(data + 1, size - 1);
	row.copy.error = text;
	row.copy.state = (data[0] & 7) % (COPY_UNPINNED + 1);
	row.copy.state_gen = data[0] & 8 ? 3 : 1;
	row.copy.next_at = data[0] & 16;
	copy = copy_of_row(&row);
	assert(copy.error.len + copy.finding.len <= text.len);
	assert(copy_is_damaged(&copy) ==
	       (slice_starts_with(text, "damaged: ") &&
		!slice_starts_with(text, "damaged: only the root block is pinned")));
	assert(copy.state == COPY_PINNED || (!copy.is_estimate && copy.found == FOUND_NONE));
	assert(copy.state != COPY_PINNED || copy.next_at == 0);
	return 0;
}
