#include "billing/price.h"

#include <ctype.h>

#define DAY_S     86400
#define GIB_MONTH (((__int128)1 << 30) * 30 * DAY_S)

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
			return err_set(
				err, ERR_INVALID,
				"tiers must have rising limits, and only the last must have none");
	}
	return true;
}

struct texts_read {
	struct price price;
	struct slice effective, minimum;
	const json_t *tiers;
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
	};
	struct texts_read in = { { .decimals = 2, .due_days = 14 }, .minimum = SLICE_LIT("0") };
	uint64_t given;

	if (!json_fields(value, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err) ||
	    !day_parse(in.effective, "effective", &in.price.effective, err) ||
	    !read_tiers(in.tiers, &in.price, err))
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
			return err_set(err, ERR_INVALID, "%s gives an amount that is too large",
				       span->label);
		add_line(lines, p, span, arena_printf(mem, "tier %zu", i + 1),
			 arena_printf(mem, "%s byte-seconds x %.*s / (2^30 x 2592000)",
				      decimal_text(top - below, 0, mem), SLICE_FMT(t->text)),
			 amount, mem);
		sum += amount;
		below = top;
	}
	if (!rounded_ratio(p->minimum, span->days, 1, month.end - month.first, 1, &amount))
		return err_set(err, ERR_INVALID, "%s has a minimum that is too large", span->label);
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
