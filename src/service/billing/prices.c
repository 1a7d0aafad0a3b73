#include "service/billing/prices.h"

#include "billing/price.h"
#include "model/excerpt.h"
#include "service/billing/balances.h"

static struct doc_name price_name(struct slice name)
{
	return (struct doc_name){ DOCUMENT_PRICE, SLICE_LIT("all"), name };
}

static struct doc_name assignment_name(struct slice owner, struct slice day)
{
	return (struct doc_name){ DOCUMENT_OWNER_PRICE, owner, day };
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
				      "a new version of a price cannot change the currency or its "
				      "decimals; create a price with a new name"));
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

static struct doc_name fill_name(int64_t day, struct arena *mem)
{
	return (struct doc_name){ DOCUMENT_CLUSTER_FILL, SLICE_LIT("all"),
				  slice_str(day_text(day, mem)) };
}

bool prices_record_fill(const struct documents *docs, bool *done, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_object();
	__int128 used = 0, capacity = 0;
	struct peer_row *peers;
	size_t n;

	if (!store_peers(docs->store, mem, &peers, &n, err))
		return false;
	for (const struct peer_row *peer = peers; peer < peers + n; peer++) {
		if (peer->measured_at < clock_wall_us(docs->clock) - US_PER_H)
			continue;
		used += peer->used_bytes;
		capacity += peer->capacity_bytes;
	}
	*done = capacity > 0;
	if (!*done)
		return true;
	doc_set_int(body, "percent", used < capacity ? (int64_t)(used * 100 / capacity) : 100);
	return documents_create(docs, fill_name(usage_today(docs), mem), body, 0, &(bool){ false },
				err);
}

static int64_t fill_on(const json_t *fills, const char *day)
{
	const json_t *record = json_object_get(fills, day);

	return record ? doc_int(record, "percent") : -1;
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

static bool read_prices(const struct documents *docs, struct slice owner, json_t **prices,
			json_t **assigned, struct err *err)
{
	return prices_list(docs, prices, err) &&
	       documents_list(docs, assignment_name(owner, SLICE_LIT("")), 100000, assigned, err);
}

bool prices_current(const struct documents *docs, struct slice owner, struct arena *mem,
		    const char **out, struct err *err)
{
	CLEANUP(json_decref) json_t *prices = NULL;
	CLEANUP(json_decref) json_t *assigned = NULL;
	const json_t *price;

	if (!read_prices(docs, owner, &prices, &assigned, err))
		return false;
	price = resolve(prices, assigned, day_text(usage_today(docs), mem), &(size_t){ 0 });
	*out = arena_printf(mem, "%s", doc_string(price, "name"));
	return true;
}

bool prices_charge(const struct documents *docs, struct slice owner, struct month month,
		   json_t *invoice, __int128 *total, bool *unpriced, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *prices = NULL;
	CLEANUP(json_decref) json_t *assigned = NULL;
	CLEANUP(json_decref) json_t *fills = NULL;
	int64_t today = usage_today(docs), last = today < month.end ? today : month.end - 1;
	struct price price = { 0 }, previous;
	json_t *lines = json_array();
	__int128 byte_seconds = 0;
	struct day_usage *days;
	size_t version;

	*total = 0;
	json_object_set_new(invoice, "lines", lines);
	if (last < month.first)
		return err_set(err, ERR_INVALID, "the requested billing month has not begun");
	if (!read_prices(docs, owner, &prices, &assigned, err) ||
	    !documents_list(docs, fill_name(month.first - 1, mem), 31, &fills, err) ||
	    !balances_days(docs, owner, month, last, mem, &days, err))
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
				       "the owner's price changes to another currency on %s; an "
				       "invoice has one currency, so run `pinfold price assign` "
				       "with --effective on the first of the month",
				       day_text(day, mem));
		span.label = arena_printf(mem, "%.*s v%zu", SLICE_FMT(price.name), version);
		for (; day <= last &&
		       resolve(prices, assigned, day_text(day, mem), &version) == value;
		     day++)
			price_add_day(&price, &span,
				      days[day - month.first].byte_seconds[price.per_replica],
				      fill_on(fills, day_text(day, mem)));
		byte_seconds += span.byte_seconds;
		if (!price_lines(&price, &span, lines, total, mem, err))
			return false;
	}
	*unpriced = price.name.len == 0;
	if (*unpriced)
		return err_set(
			err, ERR_INVALID,
			"no price applies to this owner in that period; see pinfold price set");
	json_object_update_new(invoice,
			       json_pack("{ss%sIss}", "currency", price.currency.ptr,
					 price.currency.len, "decimals", (json_int_t)price.decimals,
					 "due", day_text(today + price.due_days, mem)));
	doc_set_text(invoice, "provider", arena_printf(mem, "%.*s", SLICE_FMT(price.provider)));
	doc_set_text(invoice, "byte_seconds", decimal_text(byte_seconds, 0, mem));
	return true;
}
