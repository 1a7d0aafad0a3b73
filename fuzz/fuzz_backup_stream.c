/* The tar stream of a backup.  The first byte says where it is cut, which must not matter. */
#include "fuzz_target.h"

#include "backup/receiver.h"

static bool accepts(struct slice first, struct slice second)
{
	CLEANUP(backup_receiver_free) struct backup_receiver *r = backup_receiver_new(-1);
	struct err err;

	return backup_receiver_add(r, first, &err) && backup_receiver_add(r, second, &err) &&
	       backup_receiver_end(r, &err);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const size_t cut = size > 0 ? size * data[0] / 256 : 0;

	assert(accepts(SLICE_OF(data, size), SLICE_LIT("")) ==
	       accepts(SLICE_OF(data, cut), SLICE_OF(data + cut, size - cut)));
	return 0;
}
