/* A pin for `store import` is refused with a reason, or has a CID and sorted settings.values. */
#include "fuzz_target.h"
#include "interop/import_pin.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct import_pin pin;
	struct err err = { 0 };

	if (!import_pin_read(SLICE_OF(data, size), 0, mem, &pin, &err)) {
		assert(err.code == ERR_INVALID && err.text[0]);
		return 0;
	}
	assert(pin.pin.cid.len > 0 && pin.settings.values.expires_at >= 0);
	for (size_t i = 1; i < pin.settings.values.tags.n; i++)
		assert(slice_cmp(pin.settings.values.tags.at[i - 1],
				 pin.settings.values.tags.at[i]) < 0);
	return 0;
}
