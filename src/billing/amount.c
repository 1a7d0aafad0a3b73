#include "billing/amount.h"

#include <assert.h>
#include <strings.h>

#define DIGITS_MAX 36

unsigned amount_scale(int64_t decimals)
{
	return decimals > 0 ? DECIMALS_MAX : 0;
}

bool amount_parse(struct slice text, int64_t decimals, __int128 *out)
{
	return signed_decimal_parse(text, amount_scale(decimals), out);
}

const char *amount_text(__int128 amount, int64_t decimals, struct arena *mem)
{
	unsigned places = amount_scale(decimals);

	for (; places > decimals && amount % 10 == 0; places--)
		amount /= 10;
	return decimal_text(amount, places, mem);
}

static bool rescale(__int128 n, unsigned from, unsigned to, bool up, __int128 *out)
{
	const __int128 factor = power_of_ten(from > to ? from - to : to - from);
	const __int128 limit = power_of_ten(DIGITS_MAX) / (from > to ? 1 : factor);

	assert(from <= DIGITS_MAX && to <= DIGITS_MAX);
	if (n >= limit || n <= -limit)
		return false;
	*out = from > to ? n / factor + (up && n % factor > 0) : n * factor;
	return true;
}

bool amount_from_units(__int128 units, unsigned places, int64_t decimals, __int128 *out)
{
	return rescale(units, places, amount_scale(decimals), false, out);
}

bool amount_to_units(__int128 amount, int64_t decimals, unsigned places, __int128 *out)
{
	return rescale(amount, amount_scale(decimals), places, true, out);
}

static __int128 minor_unit(int64_t decimals)
{
	assert(decimals >= 0 && decimals <= DECIMALS_MAX);
	return power_of_ten(amount_scale(decimals) - (unsigned)decimals);
}

__int128 amount_round_up(__int128 amount, int64_t decimals)
{
	const __int128 unit = minor_unit(decimals);

	return (amount + unit - 1) / unit * unit;
}

__int128 amount_add(__int128 a, __int128 b)
{
	const __int128 limit = (__int128)1 << 123, sum = a + b;

	return sum > limit ? limit : sum < -limit ? -limit : sum;
}

bool tax_rate_parse(const char *text, __int128 *out)
{
	return decimal_parse(slice_str(*text ? text : "0"), TAX_RATE_DECIMALS, out) &&
	       *out <= 100 * power_of_ten(TAX_RATE_DECIMALS);
}

__int128 amount_tax(__int128 net, __int128 rate, int64_t decimals)
{
	const __int128 unit = minor_unit(decimals), size = (net < 0 ? -net : net) / unit;
	const __int128 whole = 100 * power_of_ten(TAX_RATE_DECIMALS), part = size % whole * rate;
	__int128 tax = size / whole * rate + part / whole;

	tax += 2 * (part % whole) > whole || (2 * (part % whole) == whole && tax % 2 == 1);
	return (net < 0 ? -tax : tax) * unit;
}

bool currency_is_among(struct slice code, const char *codes)
{
	for (struct slice rest = slice_str(codes); rest.len > 0 && code.len == 3;)
		if (!strncasecmp((const char *)slice_cut(&rest, ' ').ptr, (const char *)code.ptr,
				 3))
			return true;
	return false;
}

unsigned currency_decimals(struct slice currency)
{
	if (currency_is_among(
		    currency,
		    "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF"))
		return 0;
	if (currency_is_among(currency, "BHD IQD JOD KWD LYD OMR TND"))
		return 3;
	return currency_is_among(currency, "CLF UYW") ? 4 : 2;
}
