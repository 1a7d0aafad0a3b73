/* Prices, and the lines that follow from them. */
#include "fuzz_target.h"

#include "billing/price.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct priced_span span = { "fuzz" };
	json_t *value = json_loadb((const char *)data, size, 0, NULL);
	struct invoice invoice = invoice_blank();
	__int128 minimum;
	struct price price;
	struct err err;

	if (value && price_read(value, &price, &err)) {
		for (int day = 0; day < 31; day++)
			price_add_day(&price, &span, (__int128)1 << 77, (int64_t)day * 3);
		invoice.decimals = price.decimals;
		if (price_lines(&price, &span, &invoice, mem, &err) &&
		    amount_from_units(price.minimum, (unsigned)price.decimals, price.decimals,
				      &minimum))
			assert(invoice.net >= minimum);
	}
	json_decref(value);
	return 0;
}
