#include "model/decimal.h"

#include <assert.h>
#include <ctype.h>

#define BILLION 1000000000

static bool is_digit_at(struct slice text, size_t at)
{
	return at < text.len && isdigit(text.ptr[at]);
}

bool decimal_take(struct slice *text, struct decimal *out)
{
	struct decimal number = { 0 };
	uint32_t scale = BILLION;
	size_t at = 0;

	if (!is_digit_at(*text, 0))
		return false;
	for (; is_digit_at(*text, at); at++) {
		if (__builtin_mul_overflow(number.whole, 10, &number.whole) ||
		    __builtin_add_overflow(number.whole, text->ptr[at] - '0', &number.whole))
			number.whole = UINT64_MAX;
	}
	if (at < text->len && text->ptr[at] == '.' && !is_digit_at(*text, ++at))
		return false;
	for (; is_digit_at(*text, at); at++) {
		scale /= 10;
		number.billionths += scale * (uint32_t)(text->ptr[at] - '0');
	}
	*text = SLICE_OF(text->ptr + at, text->len - at);
	*out = number;
	return true;
}

bool decimal_times(struct decimal number, int64_t factor, int64_t *out)
{
	unsigned __int128 wide = (uint64_t)factor;
	unsigned __int128 product = wide * number.whole + wide * number.billionths / BILLION;

	assert(factor > 0);
	if (product > INT64_MAX)
		return false;
	*out = (int64_t)product;
	return true;
}
