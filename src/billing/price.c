#include "billing/price.h"

#include <assert.h>
#include <ctype.h>

#include "billing/stripe_units.h"

#define DAY_S 86400

static bool is_word(struct slice text, size_t max)
{
	for (size_t i = 0; i < text.len; i++)
		if (!isalnum(text.ptr[i]) && text.ptr[i] != '-' && text.ptr[i] != '_')
			return false;
	return text.len > 0 && text.len <= max;
}

static bool read_tiers(const json_t *list, struct price *p, struct err *err)
{
	static const struct json_field fields[] = {
		{ "up_to", JSON_INT, .offset = offsetof(struct tier, up_to), .min = 1,
		  .max = INT64_MAX },
		{ "rate", JSON_STR, true, .offset = offsetof(struct tier, text) },
	};
	uint64_t given;

	p->n_tiers = json_array_size(list);
	if (p->n_tiers == 0 || p->n_tiers > TIERS_MAX)
		return err_set(err, ERR_INVALID, "tiers must have 1 to %d items", TIERS_MAX);
	for (size_t i = 0; i < p->n_tiers; i++) {
		struct tier *t = &p->tiers[i];

		if (!json_fields(json_array_get(list, i), "tiers", fields, ARRAY_LEN(fields),
				 JSON_UNKNOWN_REFUSED, t, &given, err))
			return false;
		if (!decimal_parse(t->text, DECIMALS_MAX, &t->rate))
			return err_set(err, ERR_INVALID,
				       "a rate must be a decimal number such as 0.02, with at most "
				       "18 digits on each side of the point");
		if (i + 1 == p->n_tiers ? t->up_to != 0 : t->up_to <= (i ? t[-1].up_to : 0))
			return err_set(err, ERR_INVALID,
				       "each tier's size limit must be higher than the one before, "
				       "and the last tier must have no limit");
	}
	return true;
}

static bool read_fill(const json_t *list, struct price *p, struct err *err)
{
	static const struct json_field fields[] = {
		{ "from_percent", JSON_INT, true,
		  .offset = offsetof(struct fill_level, from_percent), .max = 100 },
		{ "multiplier", JSON_STR, true, .offset = offsetof(struct fill_level, text) },
	};
	uint64_t given;

	p->n_fill = json_array_size(list);
	if (p->n_fill > TIERS_MAX)
		return err_set(err, ERR_INVALID,
			       "a price can have at most %d fill multipliers (--fill)", TIERS_MAX);
	for (size_t i = 0; i < p->n_fill; i++) {
		struct fill_level *f = &p->fill[i];

		if (!json_fields(json_array_get(list, i), "fill", fields, ARRAY_LEN(fields),
				 JSON_UNKNOWN_REFUSED, f, &given, err))
			return false;
		if (!decimal_parse(f->text, MULTIPLIER_DECIMALS, &f->multiplier) ||
		    f->multiplier > 100 * power_of_ten(MULTIPLIER_DECIMALS))
			return err_set(err, ERR_INVALID,
				       "a price's multiplier must be a number from 0 to 100 with "
				       "at most %d decimal places",
				       MULTIPLIER_DECIMALS);
		if (i > 0 && f->from_percent <= f[-1].from_percent)
			return err_set(err, ERR_INVALID,
				       "a price's fill multipliers (--fill PERCENT=FACTOR) must be "
				       "in rising order of PERCENT");
	}
	return true;
}

static bool check_provider(const struct price *p, struct err *err)
{
	unsigned allowed = stripe_units_of(p->currency).max_decimals;

	if (slice_eq_str(p->provider, "stripe") && p->decimals > allowed)
		return err_set(err, ERR_INVALID,
			       "Stripe allows %u decimal places for %.*s; set decimals to %u",
			       allowed, SLICE_FMT(p->currency), allowed);
	for (struct slice rest = SLICE_LIT(PROVIDER_NAMES); rest.len > 0;)
		if (slice_eq(slice_cut(&rest, ' '), p->provider))
			return true;
	return err_set(err, ERR_INVALID, "provider must be one of: " PROVIDER_NAMES);
}

struct texts_read {
	struct price price;
	struct slice effective, minimum;
	const json_t *tiers, *fill;
};
#define AT(member) .offset = offsetof(struct texts_read, member)

bool price_read(const json_t *value, struct price *out, struct err *err)
{
	static const struct json_field fields[] = {
		{ "name", JSON_STR, true, AT(price.name) },
		{ "currency", JSON_STR, true, AT(price.currency) },
		{ "decimals", JSON_INT, AT(price.decimals), .max = DECIMALS_MAX },
		{ "included", JSON_INT, AT(price.included), .max = INT64_MAX },
		{ "due_days", JSON_INT, AT(price.due_days), .max = 365 },
		{ "volume", JSON_FLAG, AT(price.volume) },
		{ "per_replica", JSON_FLAG, AT(price.per_replica) },
		{ "effective", JSON_STR, true, AT(effective) },
		{ "minimum", JSON_STR, AT(minimum) },
		{ "tiers", JSON_LIST, true, AT(tiers) },
		{ "fill", JSON_LIST, AT(fill) },
		{ "provider", JSON_STR, AT(price.provider) },
		{ "traffic_rate", JSON_STR, AT(price.traffic.text) },
		{ "traffic_included", JSON_INT, AT(price.traffic.included), .max = INT64_MAX },
		{ "traffic_cap", JSON_INT, AT(price.traffic.cap), .max = INT64_MAX },
	};
	struct texts_read in = { { .decimals = 2, .due_days = 14, .provider = SLICE_LIT("manual") },
				 .minimum = SLICE_LIT("0") };
	uint64_t given;

	if (!json_fields(value, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err) ||
	    !day_parse(in.effective, "effective", &in.price.effective, err) ||
	    !read_tiers(in.tiers, &in.price, err) || !read_fill(in.fill, &in.price, err) ||
	    !check_provider(&in.price, err) || !traffic_price_complete(&in.price.traffic, err))
		return false;
	if (!is_word(in.price.name, 64) || !is_word(in.price.currency, 12))
		return err_set(err, ERR_INVALID,
			       "name (up to 64 characters) and currency (up to 12) must consist of "
			       "letters, digits, - and _");
	if (!decimal_parse(in.minimum, (unsigned)in.price.decimals, &in.price.minimum))
		return err_set(err, ERR_INVALID,
			       "minimum must be a decimal number with at most %d places",
			       (int)in.price.decimals);
	*out = in.price;
	return true;
}

bool price_same_currency(const struct price *a, const struct price *b)
{
	return slice_eq(a->currency, b->currency) && a->decimals == b->decimals;
}

/* The amount of `line` is in minor units.  False if it is too large. */
static bool add_line(struct invoice *invoice, const struct priced_span *span,
		     struct invoice_line line, struct arena *mem)
{
	line.from = span->first;
	line.to = span->first + span->days - 1;
	line.price = span->label;
	if (!amount_from_units(line.amount, (unsigned)invoice->decimals, invoice->decimals,
			       &line.amount))
		return false;
	invoice_add_line(invoice, line, mem);
	return true;
}

/* With four decimal places, or more if it would show fewer than four digits. */
static const char *gib_months_text(__int128 byte_seconds, struct arena *mem)
{
	unsigned places = 4;
	__int128 n = 0;

	while (rounded_ratio(byte_seconds, power_of_ten(places), 1, GIB_MONTH, 1, &n) && n < 1000 &&
	       places < DECIMALS_MAX)
		places++;
	for (; places > 0 && n % 10 == 0; places--)
		n /= 10;
	return decimal_text(n, places, mem);
}

void price_add_day(const struct price *p, struct priced_span *span, __int128 byte_seconds,
		   int64_t fill_percent)
{
	size_t level = p->n_fill;

	while (level > 0 && p->fill[level - 1].from_percent > fill_percent)
		level--;
	if (level > 0)
		span->at_fill[level - 1] += byte_seconds;
	span->byte_seconds += byte_seconds;
	span->days++;
}

/* Each fill level adjusts its share of *sum, which is the charge of the tiers. */
static bool add_fill_lines(const struct price *p, const struct priced_span *span,
			   struct invoice *invoice, __int128 *sum, struct arena *mem)
{
	const __int128 one = power_of_ten(MULTIPLIER_DECIMALS), charge = *sum;

	for (size_t i = 0; i < p->n_fill && charge > 0; i++) {
		const struct fill_level *f = &p->fill[i];
		const int sign = f->multiplier < one ? -1 : 1;
		__int128 amount;

		if (span->at_fill[i] <= 0)
			continue;
		if (!rounded_ratio(charge, sign * (f->multiplier - one), span->at_fill[i], one,
				   span->byte_seconds, &amount))
			return false;
		const struct invoice_line line = {
			.description = arena_printf(
				mem, "%s, days with the cluster at least %d %% full",
				sign < 0 ? "Discount" : "Surcharge", (int)f->from_percent),
			.arithmetic = arena_printf(mem, "%s x (%.*s - 1) x %s/%s byte-seconds",
						   decimal_text(charge, (unsigned)p->decimals, mem),
						   SLICE_FMT(f->text),
						   decimal_text(span->at_fill[i], 0, mem),
						   decimal_text(span->byte_seconds, 0, mem)),
			.amount = sign * amount,
		};

		if (!add_line(invoice, span, line, mem))
			return false;
		*sum += sign * amount;
	}
	return true;
}

static bool add_tier_lines(const struct price *p, const struct priced_span *span,
			   struct invoice *invoice, __int128 *sum, struct arena *mem)
{
	const __int128 seconds = (__int128)span->days * DAY_S,
		       billable = span->byte_seconds - p->included * seconds;
	__int128 below = 0;

	for (size_t i = 0; i < p->n_tiers && below < billable; i++) {
		const struct tier *t = &p->tiers[i];
		__int128 top =
			t->up_to && t->up_to * seconds < billable ? t->up_to * seconds : billable;
		struct invoice_line line = {
			.description =
				arena_printf(mem, "Storage, %s GiB-months at %.*s",
					     gib_months_text(top - below, mem), SLICE_FMT(t->text)),
			.arithmetic =
				arena_printf(mem, "%s byte-seconds x %.*s / (2^30 x 2592000)",
					     decimal_text(top - below, 0, mem), SLICE_FMT(t->text)),
		};

		if (p->volume && top < billable)
			continue;
		if (!rounded_ratio(top - below, t->rate, power_of_ten((unsigned)p->decimals),
				   GIB_MONTH, power_of_ten(DECIMALS_MAX), &line.amount) ||
		    !add_line(invoice, span, line, mem))
			return false;
		*sum += line.amount;
		below = top;
	}
	return true;
}

static bool add_included_line(const struct price *p, const struct priced_span *span,
			      struct invoice *invoice, struct arena *mem)
{
	const __int128 allowance = p->included * ((__int128)span->days * DAY_S);
	const __int128 used = span->byte_seconds < allowance ? span->byte_seconds : allowance;

	if (used <= 0)
		return true;
	return add_line(invoice, span,
			(struct invoice_line){
				.description =
					arena_printf(mem, "Included storage, %s of %s GiB-months",
						     gib_months_text(used, mem),
						     gib_months_text(allowance, mem)),
				.arithmetic = arena_printf(mem, "%s byte-seconds x 0",
							   decimal_text(used, 0, mem)) },
			mem);
}

static bool add_minimum_line(const struct price *p, const struct priced_span *span,
			     struct invoice *invoice, __int128 sum, struct arena *mem)
{
	const struct month month = month_of(span->first);
	const unsigned decimals = (unsigned)p->decimals;
	struct invoice_line line = {
		.description = sum > 0 ? "Difference to the minimum charge" : "Minimum charge",
		.arithmetic = arena_printf(mem, "%s x %d/%d days - %s",
					   decimal_text(p->minimum, decimals, mem), (int)span->days,
					   (int)(month.end - month.first),
					   decimal_text(sum, decimals, mem)),
	};

	if (!rounded_ratio(p->minimum, span->days, 1, month.end - month.first, 1, &line.amount))
		return false;
	line.amount -= sum;
	return line.amount <= 0 || add_line(invoice, span, line, mem);
}

bool price_lines(const struct price *p, const struct priced_span *span, struct invoice *invoice,
		 struct arena *mem, struct err *err)
{
	__int128 sum = 0;
	bool ok;

	assert(invoice->decimals == p->decimals);
	ok = add_tier_lines(p, span, invoice, &sum, mem) &&
	     add_fill_lines(p, span, invoice, &sum, mem);
	return (ok && add_included_line(p, span, invoice, mem) &&
		add_minimum_line(p, span, invoice, sum, mem)) ||
	       err_set(err, ERR_INVALID,
		       "the invoice amount under price %s is too large to compute", span->label);
}
