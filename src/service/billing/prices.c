#include "service/billing/prices.h"

#include "billing/price.h"
#include "model/excerpt.h"

static struct doc_name price_name(struct slice name)
{
	return (struct doc_name){ "price", SLICE_LIT("all"), name };
}

static struct doc_name assignment_name(struct slice owner, struct slice day)
{
	return (struct doc_name){ "owner_price", owner, day };
}

static bool same_currency(const struct price *a, const struct price *b)
{
	return slice_eq(a->currency, b->currency) && a->decimals == b->decimals;
}

struct adding {
	json_t *value;
	struct price price;
	bool refused;
};

static enum doc_step add_version(void *ctx, struct doc_edit *edit)
{
	json_t *versions = json_object_get(edit->body, "versions");
	struct adding *a = ctx;
	struct price first;
	struct err err;

	a->refused = versions && !(price_read(json_array_get(versions, 0), &first, &err) &&
				   same_currency(&first, &a->price));
	if (a->refused)
		return DOC_KEEP;
	if (versions)
		json_array_append(versions, a->value);
	else
		json_object_set_new(edit->body, "versions", json_pack("[O]", a->value));
	return DOC_PUT;
}

bool prices_add(const struct documents *docs, json_t *price, struct err *err)
{
	struct adding a = { price };

	return price_read(price, &a.price, err) &&
	       documents_edit(docs, price_name(a.price.name), add_version, &a, err) &&
	       (!a.refused || err_set(err, ERR_INVALID,
				      "a new version cannot change the currency or its decimals; "
				      "use a new name"));
}

bool prices_list(const struct documents *docs, json_t **out, struct err *err)
{
	return documents_list(docs, price_name(SLICE_LIT("")), 100000, out, err);
}

bool prices_assign(const struct documents *docs, struct slice owner, struct slice name, int64_t day,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *price = NULL;
	CLEANUP(json_decref) json_t *body = json_pack("{ss%}", "price", name.ptr, name.len);

	if (name.len > 0 && name.len <= 64 && !documents_get(docs, price_name(name), &price, err))
		return false;
	if (!price)
		return err_set(err, ERR_INVALID, "price \"%s\" not found", excerpt(name).text);
	return documents_put(docs, assignment_name(owner, slice_str(day_text(day, mem))), body, 0,
			     err);
}

/* The version in force on a day, or NULL. */
static const json_t *resolve(const json_t *prices, json_t *assigned, const char *day,
			     size_t *version)
{
	const char *name = "default", *from;
	const json_t *versions;
	json_t *item;

	json_object_foreach(assigned, from, item)
	{
		if (strcmp(from, day) <= 0)
			name = json_string_value(json_object_get(item, "price"));
	}
	versions = json_object_get(json_object_get(prices, name), "versions");
	for (*version = json_array_size(versions); *version > 0; --*version) {
		item = json_array_get(versions, *version - 1);
		if (slice_cmp(doc_text(item, "effective"), slice_str(day)) <= 0)
			return item;
	}
	return NULL;
}

bool prices_charge(const struct documents *docs, struct slice owner, struct month month,
		   json_t *invoice, __int128 *total, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *prices = NULL;
	CLEANUP(json_decref) json_t *assigned = NULL;
	int64_t today = usage_today(docs), last = today < month.end ? today : month.end - 1;
	struct price price = { 0 }, previous;
	json_t *lines = json_array();
	struct day_usage *days;
	size_t version;

	*total = 0;
	json_object_set_new(invoice, "lines", lines);
	if (last < month.first)
		return err_set(err, ERR_INVALID, "that period has not begun");
	if (!prices_list(docs, &prices, err) ||
	    !documents_list(docs, assignment_name(owner, SLICE_LIT("")), 100000, &assigned, err) ||
	    !usage_days(docs, owner, month.first, last, mem, &days, err))
		return false;
	for (int64_t day = month.first; day <= last;) {
		const json_t *value = resolve(prices, assigned, day_text(day, mem), &version);
		struct priced_span span = { .first = day };

		if (!value) {
			day++;
			continue;
		}
		previous = price;
		if (!price_read(value, &price, err))
			return false;
		if (previous.name.len > 0 && !same_currency(&previous, &price))
			return err_set(err, ERR_INVALID,
				       "the currency changes on %s; assign one currency for the "
				       "whole month",
				       day_text(day, mem));
		span.label = arena_printf(mem, "%.*s v%zu", SLICE_FMT(price.name), version);
		for (; day <= last &&
		       resolve(prices, assigned, day_text(day, mem), &version) == value;
		     day++, span.days++)
			span.byte_seconds +=
				days[day - month.first].byte_seconds[price.per_replica];
		if (!price_lines(&price, &span, lines, total, mem, err))
			return false;
	}
	if (price.name.len == 0)
		return err_set(
			err, ERR_INVALID,
			"no price applies to this owner in that period; see pinfold price set");
	json_object_update_new(invoice,
			       json_pack("{ss%sIss}", "currency", price.currency.ptr,
					 price.currency.len, "decimals", (json_int_t)price.decimals,
					 "due", day_text(today + price.due_days, mem)));
	return true;
}
