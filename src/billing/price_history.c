#include "billing/price_history.h"

#include "billing/stripe_units.h"

static json_t *versions_of(const json_t *doc)
{
	return json_object_get(doc, "versions");
}

size_t price_history_length(const json_t *doc)
{
	return json_array_size(versions_of(doc));
}

json_t *price_history_version(const json_t *doc, size_t number)
{
	const json_t *removed = json_object_get(doc, "removed");

	for (size_t i = 0; i < json_array_size(removed); i++)
		if (json_integer_value(json_array_get(removed, i)) == (json_int_t)number)
			return NULL;
	return number > 0 ? json_array_get(versions_of(doc), number - 1) : NULL;
}

/* INT64_MAX for a version that never applies. */
static int64_t effective_day(const json_t *doc, size_t number)
{
	const json_t *text = json_object_get(price_history_version(doc, number), "effective");
	struct err ignored;
	int64_t day;

	return text && day_parse(json_slice(text), "effective", &day, &ignored) ? day : INT64_MAX;
}

size_t price_history_at(const json_t *doc, int64_t day, int64_t upgraded_on)
{
	const json_t *mark = json_object_get(doc, "undated");
	const size_t n = price_history_length(doc),
		     undated = mark ? (size_t)json_integer_value(mark) : n;
	int64_t best_day = 0;
	size_t best = 0;

	for (size_t number = 1; number <= n; number++) {
		const int64_t from = effective_day(doc, number);

		if (from <= day && (from >= best_day || (number <= undated && day < upgraded_on))) {
			best = number;
			best_day = from;
		}
	}
	return best;
}

static bool check_currencies(const json_t *doc, struct err *err)
{
	for (size_t number = 1; number <= price_history_length(doc); number++) {
		const int64_t day = effective_day(doc, number);
		struct price before, after;
		size_t previous;

		if (day == INT64_MAX || day == month_of(day).first)
			continue;
		previous = price_history_at(doc, day - 1, 0);
		if (previous == 0)
			continue;
		if (!price_read(price_history_version(doc, previous), &before, err) ||
		    !price_read(price_history_version(doc, price_history_at(doc, day, 0)), &after,
				err))
			return false;
		if (!price_same_currency(&before, &after))
			return err_set(err, ERR_INVALID,
				       "a price can change its currency or decimals only on the "
				       "first of a month, but that would happen on %s",
				       json_string_value(json_object_get(
					       price_history_version(doc, number), "effective")));
	}
	return true;
}

static int64_t default_decimals(const json_t *doc, const struct price *price)
{
	const unsigned iso = currency_decimals(price->currency),
		       at_stripe = stripe_units_of(price->currency).max_decimals;
	struct price other;
	struct err ignored;

	for (size_t number = price_history_length(doc); number > 0; number--)
		if (price_history_version(doc, number) &&
		    price_read(price_history_version(doc, number), &other, &ignored) &&
		    slice_eq(other.currency, price->currency))
			return other.decimals;
	return slice_eq_str(price->provider, "stripe") && at_stripe < iso ? at_stripe : iso;
}

bool price_history_add(json_t *doc, json_t *version, bool upgraded, struct err *err)
{
	struct price price = { .currency = json_slice(json_object_get(version, "currency")),
			       .provider = json_slice(json_object_get(version, "provider")) };

	if (!json_object_get(version, "decimals"))
		json_object_set_new(version, "decimals",
				    json_integer(default_decimals(doc, &price)));
	if (!price_read(version, &price, err))
		return false;
	if (upgraded && !json_object_get(doc, "undated"))
		json_object_set_new(doc, "undated",
				    json_integer((json_int_t)price_history_length(doc)));
	if (!versions_of(doc))
		json_object_set_new(doc, "versions", json_array());
	json_array_append(versions_of(doc), version);
	return check_currencies(doc, err);
}

bool price_history_remove(json_t *doc, size_t number, struct err *err)
{
	if (!price_history_version(doc, number))
		return err_set(err, ERR_INVALID, "the price has no version %zu", number);
	if (!json_object_get(doc, "removed"))
		json_object_set_new(doc, "removed", json_array());
	json_array_append_new(json_object_get(doc, "removed"), json_integer((json_int_t)number));
	return check_currencies(doc, err);
}
