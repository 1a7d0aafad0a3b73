#include "billing/price_history.h"

#include "billing/stripe_units.h"

static bool is_count(const void *undated)
{
	return *(const int64_t *)undated >= 0;
}

#define RECORD struct price_history
const struct field price_history_fields[] = {
	FIELD("versions", field_list, versions,
	      "The versions in the order in which they were added, each as it was set.",
	      FIELD_ITEMS(n, json_t *, field_json)),
	FIELD("undated", field_int, undated,
	      "How many of them an earlier release added; all if absent.", .flags = FIELD_ALWAYS,
	      .is_set = is_count),
	FIELD("removed", field_list, removed, "The numbers of the versions that were removed.",
	      FIELD_ITEMS(n_removed, int64_t, field_int)),
	{ NULL },
};
#undef RECORD

bool price_history_decode(const json_t *doc, struct arena *mem, struct price_history *out,
			  struct err *err)
{
	*out = (struct price_history){ .undated = -1 };
	return fields_read(&(struct field_context){ .mem = mem }, price_history_fields, doc, out,
			   err) ||
	       err_wrap(err, "a stored price is damaged");
}

void price_history_encode(const struct price_history *h, json_t *doc)
{
	fields_write(&(struct field_context){ 0 }, price_history_fields, h, doc);
}

json_t *price_history_version(const struct price_history *h, size_t number)
{
	for (size_t i = 0; i < h->n_removed; i++)
		if (h->removed[i] == (int64_t)number)
			return NULL;
	return number > 0 && number <= h->n ? h->versions[number - 1] : NULL;
}

/* INT64_MAX for a version that never applies. */
static int64_t effective_day(const struct price_history *h, size_t number)
{
	const json_t *text = json_object_get(price_history_version(h, number), "effective");
	struct err ignored;
	int64_t day;

	return text && day_parse(json_slice(text), "effective", &day, &ignored) ? day : INT64_MAX;
}

int64_t price_history_first_day(const struct price_history *h)
{
	int64_t first = INT64_MAX;

	for (size_t number = 1; number <= h->n; number++)
		if (effective_day(h, number) < first)
			first = effective_day(h, number);
	return first;
}

size_t price_history_at(const struct price_history *h, int64_t day, int64_t upgraded_on)
{
	const size_t undated = h->undated < 0 ? h->n : (size_t)h->undated;
	int64_t best_day = 0;
	size_t best = 0;

	for (size_t number = 1; number <= h->n; number++) {
		const int64_t from = effective_day(h, number);

		if (from <= day && (from >= best_day || (number <= undated && day < upgraded_on))) {
			best = number;
			best_day = from;
		}
	}
	return best;
}

static bool check_currencies(const struct price_history *h, struct err *err)
{
	for (size_t number = 1; number <= h->n; number++) {
		const int64_t day = effective_day(h, number);
		struct price before, after;
		size_t previous;

		if (day == INT64_MAX || day == month_of(day).first)
			continue;
		previous = price_history_at(h, day - 1, 0);
		if (previous == 0)
			continue;
		if (!price_read(price_history_version(h, previous), &before, err) ||
		    !price_read(price_history_version(h, price_history_at(h, day, 0)), &after, err))
			return false;
		if (!price_same_currency(&before, &after))
			return err_set(err, ERR_INVALID,
				       "a price can change its currency or decimals only on the "
				       "first of a month, but that would happen on %s",
				       json_string_value(json_object_get(
					       price_history_version(h, number), "effective")));
	}
	return true;
}

static int64_t default_decimals(const struct price_history *h, const struct price *price)
{
	const unsigned iso = currency_decimals(price->currency),
		       at_stripe = stripe_units_of(price->currency).max_decimals;
	struct price other;
	struct err ignored;

	for (size_t number = h->n; number > 0; number--)
		if (price_history_version(h, number) &&
		    price_read(price_history_version(h, number), &other, &ignored) &&
		    slice_eq(other.currency, price->currency))
			return other.decimals;
	return slice_eq_str(price->provider, "stripe") && at_stripe < iso ? at_stripe : iso;
}

bool price_history_add(struct price_history *h, json_t *version, struct arena *mem, struct err *err)
{
	struct price price = { .currency = json_slice(json_object_get(version, "currency")),
			       .provider = json_slice(json_object_get(version, "provider")) };

	if (!json_object_get(version, "decimals"))
		json_object_set_new(version, "decimals", json_integer(default_decimals(h, &price)));
	if (!price_read(version, &price, err))
		return false;
	if (h->undated < 0)
		h->undated = (int64_t)h->n;
	h->versions = arena_grow(mem, h->versions, h->n, &(size_t){ h->n }, sizeof(json_t *));
	h->versions[h->n++] = version;
	return check_currencies(h, err);
}

bool price_history_remove(struct price_history *h, size_t number, struct arena *mem,
			  struct err *err)
{
	if (!price_history_version(h, number))
		return err_set(err, ERR_INVALID, "the price has no version %zu", number);
	h->removed = arena_grow(mem, h->removed, h->n_removed, &(size_t){ h->n_removed },
				sizeof(*h->removed));
	h->removed[h->n_removed++] = (int64_t)number;
	return check_currencies(h, err);
}
