#include "billing/traffic_price.h"

#include <assert.h>
#include <inttypes.h>

#include "billing/money.h"

#define GIB ((__int128)1 << 30)

bool traffic_price_complete(struct traffic_price *p, struct err *err)
{
	if (!p->text.ptr)
		return (p->included == 0 && p->cap == 0) ||
		       err_set(err, ERR_INVALID,
			       "included traffic and a traffic cap need a traffic rate "
			       "(--traffic-rate)");
	if (!decimal_parse(p->text, DECIMALS_MAX, &p->rate))
		return err_set(err, ERR_INVALID,
			       "the traffic rate must be a decimal number such as 0.01, with at "
			       "most 18 digits on each side of the point");
	if (p->rate > 0 && p->cap == 0)
		return err_set(err, ERR_INVALID,
			       "a traffic rate needs a monthly cap (--traffic-cap), because anyone "
			       "can cause traffic");
	return true;
}

static const char *gib_text(int64_t bytes, struct arena *mem)
{
	__int128 n;
	const bool fits = rounded_ratio(bytes, 10000, 1, GIB, 1, &n);

	assert(fits);
	return decimal_text(n, 4, mem);
}

bool traffic_price_line(const struct traffic_price *p, struct traffic_span span,
			struct invoice *invoice, struct arena *mem, struct err *err)
{
	const struct month month = month_of(span.first);
	const unsigned decimals = (unsigned)invoice->decimals;
	const int64_t included =
		(int64_t)((__int128)p->included * span.days / (month.end - month.first));
	const int64_t free_bytes = span.bytes < included ? span.bytes : included;
	struct invoice_line line = { .from = span.first,
				     .to = span.first + span.days - 1,
				     .price = span.label };
	__int128 units;

	assert(span.days > 0 && line.to < month.end);
	if (p->rate == 0 || span.bytes == 0)
		return true;
	if (!rounded_ratio(span.bytes - free_bytes, p->rate, power_of_ten(decimals), GIB,
			   power_of_ten(DECIMALS_MAX), &units) ||
	    !amount_from_units(units, decimals, invoice->decimals, &line.amount))
		return err_set(err, ERR_INVALID,
			       "the charge for traffic under price %s is too large to compute",
			       span.label);
	line.description = arena_printf(mem, "Traffic, %s GiB at %.*s",
					gib_text(span.bytes - free_bytes, mem), SLICE_FMT(p->text));
	if (free_bytes > 0)
		line.description = arena_printf(mem, "%s, after %s GiB included", line.description,
						gib_text(free_bytes, mem));
	line.arithmetic = arena_printf(mem, "(%" PRId64 " - %" PRId64 ") bytes x %.*s / 2^30",
				       span.bytes, free_bytes, SLICE_FMT(p->text));
	invoice_add_line(invoice, line, mem);
	return true;
}
