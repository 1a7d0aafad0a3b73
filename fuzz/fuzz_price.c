/* Prices, and the lines that follow from them. */
#include "fuzz_target.h"

#include "billing/price.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct priced_span span = { "fuzz" };
	json_t *value = json_loadb((const char *)data, size, 0, NULL), *lines = json_array();
	__int128 total = 0;
	struct price price;
	struct err err;

	if (value && price_read(value, &price, &err)) {
		for (int day = 0; day < 31; day++)
			price_add_day(&price, &span, (__int128)1 << 77, (int64_t)day * 3);
		if (price_lines(&price, &span, lines, &total, mem, &err))
			assert(total >= price.minimum);
	}
	json_decref(lines);
	json_decref(value);
	return 0;
}
