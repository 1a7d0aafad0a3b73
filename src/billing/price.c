#include "billing/price.h"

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
	};
	struct texts_read in = { { .decimals = 2, .due_days = 14, .provider = SLICE_LIT("manual") },
				 .minimum = SLICE_LIT("0") };
	uint64_t given;

	if (!json_fields(value, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err) ||
	    !day_parse(in.effective, "effective", &in.price.effective, err) ||
	    !read_tiers(in.tiers, &in.price, err) || !read_fill(in.fill, &in.price, err) ||
	    !check_provider(&in.price, err))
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

static void add_line(json_t *lines, const struct price *p, const struct priced_span *span,
		     const char *what, const char *arithmetic, __int128 amount, struct arena *mem)
{
	json_array_append_new(lines,
			      json_pack("{ssssssssss}", "from", day_text(span->first, mem), "to",
					day_text(span->first + span->days - 1, mem), "description",
					arena_printf(mem, "%s, %s", span->label, what),
					"arithmetic", arithmetic, "amount",
					decimal_text(amount, (unsigned)p->decimals, mem)));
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
static bool add_fill_lines(const struct price *p, const struct priced_span *span, json_t *lines,
			   __int128 *sum, struct arena *mem)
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
		add_line(lines, p, span,
			 arena_printf(mem, "days with the cluster at least %d %% full",
				      (int)f->from_percent),
			 arena_printf(mem, "%s x (%.*s - 1) x %s/%s byte-seconds",
				      decimal_text(charge, (unsigned)p->decimals, mem),
				      SLICE_FMT(f->text), decimal_text(span->at_fill[i], 0, mem),
				      decimal_text(span->byte_seconds, 0, mem)),
			 sign * amount, mem);
		*sum += sign * amount;
	}
	return true;
}

bool price_lines(const struct price *p, const struct priced_span *span, json_t *lines,
		 __int128 *total, struct arena *mem, struct err *err)
{
	const struct month month = month_of(span->first);
	const unsigned decimals = (unsigned)p->decimals;
	__int128 seconds = (__int128)span->days * DAY_S, below = 0, sum = 0, amount;
	__int128 billable = span->byte_seconds - p->included * seconds;

	for (size_t i = 0; i < p->n_tiers && below < billable; i++) {
		const struct tier *t = &p->tiers[i];
		__int128 top =
			t->up_to && t->up_to * seconds < billable ? t->up_to * seconds : billable;

		if (p->volume && top < billable)
			continue;
		if (!rounded_ratio(top - below, t->rate, power_of_ten(decimals), GIB_MONTH,
				   power_of_ten(DECIMALS_MAX), &amount))
			return err_set(err, ERR_INVALID,
				       "the invoice amount under price %s is too large to compute",
				       span->label);
		add_line(lines, p, span, arena_printf(mem, "tier %zu", i + 1),
			 arena_printf(mem, "%s byte-seconds x %.*s / (2^30 x 2592000)",
				      decimal_text(top - below, 0, mem), SLICE_FMT(t->text)),
			 amount, mem);
		sum += amount;
		below = top;
	}
	if (!add_fill_lines(p, span, lines, &sum, mem))
		return err_set(err, ERR_INVALID,
			       "the invoice amount under price %s is too large to compute",
			       span->label);
	if (!rounded_ratio(p->minimum, span->days, 1, month.end - month.first, 1, &amount))
		return err_set(err, ERR_INVALID, "the minimum charge of price %s is too large",
			       span->label);
	if (amount > sum)
		add_line(lines, p, span, "minimum charge",
			 arena_printf(mem, "%s x %d/%d days - %s",
				      decimal_text(p->minimum, decimals, mem), (int)span->days,
				      (int)(month.end - month.first),
				      decimal_text(sum, decimals, mem)),
			 amount - sum, mem);
	*total += amount > sum ? amount : sum;
	return true;
}
