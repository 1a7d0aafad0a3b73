#include "billing/money.h"

#include <ctype.h>
#include <openssl/bn.h>
#include <stdlib.h>
#include <time.h>

#include "base/clock.h"
#include "model/excerpt.h"
#include "model/time_text.h"

__int128 power_of_ten(unsigned n)
{
	__int128 power = 1;

	while (n-- > 0)
		power *= 10;
	return power;
}

bool decimal_parse(struct slice text, unsigned decimals, __int128 *out)
{
	struct slice fraction = text, whole = slice_cut(&fraction, '.');
	__int128 n = 0;

	if (whole.len == 0 || whole.len + decimals > 36 || fraction.len > decimals ||
	    slice_ends_with(text, "."))
		return false;
	for (size_t i = 0; i < text.len; i++) {
		if (i == whole.len)
			continue;
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return false;
		n = n * 10 + (text.ptr[i] - '0');
	}
	*out = n * power_of_ten(decimals - (unsigned)fraction.len);
	return true;
}

bool signed_decimal_parse(struct slice text, unsigned decimals, __int128 *out)
{
	if (!slice_starts_with(text, "-"))
		return decimal_parse(text, decimals, out);
	if (!decimal_parse(SLICE_OF(text.ptr + 1, text.len - 1), decimals, out))
		return false;
	*out = -*out;
	return true;
}

bool quantity_parse(struct slice text, __int128 *out)
{
	__int128 n = 0;

	if (text.len < 3 || !slice_starts_with(text, "0x"))
		return false;
	for (size_t i = 2; i < text.len; i++) {
		int c = tolower(text.ptr[i]);

		if (!isxdigit(c) || n >> 116)
			return false;
		n = n * 16 + (isdigit(c) ? c - '0' : c - 'a' + 10);
	}
	*out = n;
	return true;
}

const char *decimal_text(__int128 n, unsigned decimals, struct arena *mem)
{
	char *p = (char *)arena_alloc(mem, 48) + 47;
	__int128 rest = n < 0 ? -n : n;

	for (unsigned i = 0; rest > 0 || i <= decimals; i++, rest /= 10) {
		if (i == decimals && i > 0)
			*--p = '.';
		*--p = (char)('0' + (int)(rest % 10));
	}
	if (n < 0)
		*--p = '-';
	return p;
}

static BIGNUM *product(BN_CTX *ctx, const __int128 *factors, size_t n)
{
	BIGNUM *all = BN_CTX_get(ctx), *one = BN_CTX_get(ctx);

	if (!one || !BN_one(all))
		abort();
	for (size_t i = 0; i < n; i++)
		if (!BN_native2bn((const uint8_t *)&factors[i], sizeof(factors[i]), one) ||
		    !BN_mul(all, all, one, ctx))
			abort();
	return all;
}

bool rounded_ratio(__int128 a, __int128 b, __int128 c, __int128 d, __int128 e, __int128 *out)
{
	BN_CTX *ctx = BN_CTX_new();
	BIGNUM *top, *bottom, *quotient, *rest;
	bool ok;

	if (!ctx)
		abort();
	BN_CTX_start(ctx);
	top = product(ctx, (__int128[]){ a, b, c }, 3);
	bottom = product(ctx, (__int128[]){ d, e }, 2);
	quotient = BN_CTX_get(ctx);
	rest = BN_CTX_get(ctx);
	ok = rest && BN_div(quotient, rest, top, bottom, ctx) && BN_lshift1(rest, rest) &&
	     BN_num_bits(quotient) < 120 &&
	     BN_bn2nativepad(quotient, (uint8_t *)out, sizeof(*out)) > 0;
	if (ok)
		*out += BN_cmp(rest, bottom) > 0 || (BN_cmp(rest, bottom) == 0 && *out % 2 == 1);
	BN_CTX_end(ctx);
	BN_CTX_free(ctx);
	return ok;
}

bool day_parse(struct slice text, const char *name, int64_t *out, struct err *err)
{
	int64_t us;

	if (!time_text_parse(text, &us, err) || us < 0 || us % US_PER_DAY != 0)
		return err_set(err, ERR_INVALID,
			       "%s is \"%s\"; it must be a date from 1970 on, such as 2027-01-31",
			       name, excerpt(text).text);
	*out = us / US_PER_DAY;
	return true;
}

const char *day_text(int64_t day, struct arena *mem)
{
	char text[TIME_TEXT_MAX];

	time_text_ms(day * US_PER_DAY, text);
	return arena_printf(mem, "%.10s", text);
}

struct month month_of(int64_t day)
{
	time_t seconds = day * 86400;
	struct month month;
	struct tm tm;

	gmtime_r(&seconds, &tm);
	month.first = day - (tm.tm_mday - 1);
	tm.tm_mday = 1;
	tm.tm_mon++;
	month.end = timegm(&tm) / 86400;
	return month;
}
