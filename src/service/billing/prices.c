#include "service/billing/prices.h"

#include "billing/codec.h"
#include "billing/price_history.h"
#include "model/excerpt.h"
#include "service/billing/accounts.h"
#include "service/billing/balances.h"
#include "service/traffic.h"
#include "service/webhooks/endpoints.h"

static struct doc_name price_name(struct slice name)
{
	return (struct doc_name){ DOCUMENT_PRICE, SLICE_LIT("all"), name };
}

static struct doc_name assignment_name(struct slice owner, struct slice day)
{
	return (struct doc_name){ DOCUMENT_OWNER_PRICE, owner, day };
}

struct milestones {
	int64_t upgraded_on, open_month;
};

static bool read_milestones(const struct documents *docs, struct milestones *out, struct err *err)
{
	CLEANUP(json_decref) json_t *metering = NULL;

	if (!documents_get(docs, metering_name(), &metering, err))
		return false;
	*out = (struct milestones){ doc_int(metering, "prices_dated_from"),
				    doc_int(metering, "open_month") };
	if (out->upgraded_on == 0)
		out->upgraded_on = NEVER_UPGRADED;
	return true;
}

struct adding {
	struct price_change *change;
	int64_t day, upgraded_on;
	bool ok;
	json_t *stored;
	struct err *err;
};

/* Before a price's first day, a change builds on its last version. */
static const json_t *replaced_version(const struct price_history *doc, const struct adding *a)
{
	const size_t number = price_history_at(doc, a->day, a->upgraded_on);

	return price_history_version(doc, number || !a->change->update
						  ? number
						  : price_history_at(doc, INT64_MAX - 1, 0));
}

static enum doc_step add_version(void *ctx, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct adding *a = ctx;
	struct price_change *c = a->change;
	struct price_history history;

	a->ok = price_history_decode(edit->body, mem, &history, a->err);
	if (!a->ok)
		return DOC_KEEP;
	json_decref(c->previous);
	json_decref(a->stored);
	c->previous = json_deep_copy(replaced_version(&history, a));
	a->stored = c->update && c->previous ? json_deep_copy(c->previous) : json_object();
	if (json_object_get(c->version, "currency"))
		json_object_del(a->stored, "decimals");
	json_object_update(a->stored, c->version);
	a->ok = (!c->update || c->previous ||
		 err_set(a->err, ERR_INVALID,
			 "price not found; create it with `pinfold price set`")) &&
		price_history_add(&history, a->stored, mem, a->err);
	c->number = history.n;
	price_history_encode(&history, edit->body);
	return a->ok ? DOC_PUT : DOC_KEEP;
}

static bool names_traffic(const json_t *version)
{
	return json_object_get(version, "traffic_rate") ||
	       json_object_get(version, "traffic_included") ||
	       json_object_get(version, "traffic_cap");
}

bool prices_add(const struct documents *docs, struct price_change *c, struct err *err)
{
	struct adding a = { c, .err = err };
	const struct slice name = doc_text(c->version, "name");
	struct milestones milestones;
	bool ok;

	c->previous = NULL;
	if (name.len == 0 || name.len > 64)
		return err_set(err, ERR_INVALID, "name must be a text of 1 to 64 characters");
	if (!day_parse(doc_text(c->version, "effective"), "effective", &a.day, err) ||
	    !read_milestones(docs, &milestones, err))
		return false;
	a.upgraded_on = milestones.upgraded_on;
	ok = documents_edit(docs, price_name(name), add_version, &a, err) && a.ok;
	if (ok)
		json_object_update_missing(c->version, a.stored);
	else
		json_decref(TAKE(c->previous));
	json_decref(a.stored);
	return ok;
}

struct removing {
	struct slice name;
	size_t version;
	int64_t open_month;
	const char *user;  /* an owner that was given the price, or NULL */
	int64_t used_from; /* the first day for which any was given it */
	struct arena *mem;
	struct err *err;
	bool ok;
};

static bool find_user(const struct documents *docs UNUSED, enum document_kind kind,
		      const struct document *row, void *ctx, struct err *err UNUSED)
{
	CLEANUP(json_decref)
	json_t *body = kind == DOCUMENT_OWNER_PRICE
			       ? json_loadb((const char *)row->body.ptr, row->body.len, 0, NULL)
			       : NULL;
	struct removing *r = ctx;
	struct err malformed;
	int64_t from;

	if (!body || !slice_eq(doc_text(body, "price"), r->name))
		return true;
	if (!day_parse(row->key, "effective", &from, &malformed))
		from = INT64_MAX;
	if (r->user && from >= r->used_from)
		return true;
	r->user = (const char *)arena_copy(r->mem, row->scope).ptr;
	r->used_from = from;
	return true;
}

static bool remove_versions(const struct removing *r, struct price_history *doc, bool *empty,
			    struct err *err)
{
	const size_t invoiced = r->user || slice_eq_str(r->name, "default")
					? price_history_at(doc, r->open_month - 1, 0)
					: 0;
	const int64_t first = price_history_first_day(doc);
	int64_t day;

	if (doc->n == 0)
		return err_set(err, ERR_INVALID, "price \"%s\" not found", excerpt(r->name).text);
	if (invoiced && (r->version == 0 ||
			 (day_parse(doc_text(price_history_version(doc, r->version), "effective"),
				    "effective", &day, err) &&
			  day < r->open_month)))
		return err_set(err, ERR_INVALID,
			       "it applies to a month that has been invoiced; replace it with "
			       "`pinfold price update`");
	if (r->version && !price_history_remove(doc, r->version, r->mem, err))
		return false;
	*empty = r->version == 0 || price_history_at(doc, INT64_MAX - 1, 0) == 0;
	day = price_history_first_day(doc);
	if (!*empty && r->user && day > first && day > r->used_from)
		return err_set(err, ERR_INVALID,
			       "owner %s would have no price before %s; add a version for those "
			       "days first",
			       r->user, day_text(day, r->mem));
	return !*empty || !r->user ||
	       err_set(err, ERR_INVALID, "the price is or was assigned to owner %s", r->user);
}

static enum doc_step remove_price(void *ctx, struct doc_edit *edit)
{
	struct removing *r = ctx;
	struct price_history history;
	bool empty = false;

	r->ok = price_history_decode(edit->body, r->mem, &history, r->err) &&
		remove_versions(r, &history, &empty, r->err);
	if (!r->ok)
		return DOC_KEEP;
	price_history_encode(&history, edit->body);
	return empty ? DOC_DELETE : DOC_PUT;
}

bool prices_remove(const struct documents *docs, struct slice name, size_t version, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct removing r = { name, version, .mem = mem, .err = err };
	struct milestones milestones;

	if (!owner_valid(name)) /* not short, printable text */
		return err_set(err, ERR_INVALID, "price not found");
	if (!read_milestones(docs, &milestones, err) || !documents_each(docs, find_user, &r, err))
		return false;
	r.open_month = milestones.open_month;
	return documents_edit(docs, price_name(name), remove_price, &r, err) && r.ok;
}

bool prices_versions(const struct documents *docs, json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *all = NULL, *list = json_array();
	struct milestones milestones;

	if (!prices_list(docs, &all, err) || !read_milestones(docs, &milestones, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it)) {
		struct price_history history;
		size_t current;

		if (!price_history_decode(json_object_iter_value(it), mem, &history, err))
			return false;
		current = price_history_at(&history, usage_today(docs), milestones.upgraded_on);
		for (size_t number = 1; number <= history.n; number++) {
			json_t *version = price_history_version(&history, number);

			doc_set_int(version, "version", (int64_t)number);
			json_object_set_new(version, "current", json_boolean(number == current));
			json_array_append(list, version);
		}
	}
	*out = TAKE(list);
	return true;
}

bool prices_use(const struct documents *docs, enum provider_kind provider, bool *out,
		struct err *err)
{
	CLEANUP(json_decref) json_t *versions = NULL;

	if (!prices_versions(docs, &versions, err))
		return false;
	*out = false;
	for (size_t i = 0; i < json_array_size(versions); i++)
		*out |= doc_is(json_array_get(versions, i), "provider", provider_name(provider));
	return true;
}

bool prices_list(const struct documents *docs, json_t **out, struct err *err)
{
	return documents_all(docs, price_name(SLICE_LIT("")), out, err);
}

bool prices_assign(const struct documents *docs, struct slice owner, struct slice name, int64_t day,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *price = NULL;
	CLEANUP(json_decref) json_t *body = json_pack("{ss%}", "price", name.ptr, name.len);
	struct price_history history;
	int64_t first;

	if (name.len > 0 && name.len <= 64 && !documents_get(docs, price_name(name), &price, err))
		return false;
	if (!price)
		return err_set(err, ERR_INVALID, "price \"%s\" not found", excerpt(name).text);
	if (!price_history_decode(price, mem, &history, err))
		return false;
	first = price_history_first_day(&history);
	if (first > day && first < INT64_MAX)
		return err_set(err, ERR_INVALID,
			       "price \"%s\" starts on %s, so the days from %s would have no "
			       "price; assign "
			       "it with --effective %s, or add a version that is effective earlier",
			       excerpt(name).text, day_text(first, mem), day_text(day, mem),
			       day_text(first, mem));
	return accounts_enter_owner(docs, owner, err) &&
	       documents_put(docs, assignment_name(owner, slice_str(day_text(day, mem))), body, 0,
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

struct traffic_run { /* consecutive days with the same terms, which share their allowance */
	struct traffic_price price;
	struct traffic_span span;
};

static bool end_traffic_run(const struct traffic_run *run, const struct traffic_days *traffic,
			    struct invoice *inv, struct arena *mem, struct err *err)
{
	struct traffic_span span = run->span;

	if (span.days == 0)
		return true;
	span.bytes = traffic_days_sum(traffic, span.first - month_of(span.first).first, span.days);
	return traffic_price_line(&run->price, span, inv, mem, err);
}

static bool continues_run(const struct traffic_run *run, const struct traffic_price *price,
			  int64_t day)
{
	const bool same = run->price.rate == price->rate && run->price.included == price->included;

	return same && run->span.days > 0 && run->span.first + run->span.days == day;
}

struct assignment {
	int64_t from; /* day */
	const char *name;
	struct price_history history;
};

struct tariff {                      /* all that decides an owner's price */
	struct assignment *assigned; /* oldest first; "default" is the first */
	size_t n;
	json_t *prices; /* the documents that they point into */
	struct milestones milestones;
};

static void tariff_at_scope_end(struct tariff *t)
{
	json_decref(t->prices);
}

static bool add_assignment(const struct documents *docs, struct tariff *t, int64_t from,
			   struct slice name, struct arena *mem, struct err *err)
{
	struct assignment *a = &t->assigned[t->n++];
	json_t *doc = NULL;

	*a = (struct assignment){ .from = from, .name = (const char *)arena_copy(mem, name).ptr };
	if (name.len > 0 && !documents_get(docs, price_name(name), &doc, err))
		return false;
	if (doc)
		json_array_append_new(t->prices, doc);
	return price_history_decode(doc, mem, &a->history, err);
}

static bool read_tariff(const struct documents *docs, struct slice owner, struct arena *mem,
			struct tariff *t, struct err *err)
{
	CLEANUP(json_decref) json_t *assigned = NULL;

	if (!read_milestones(docs, &t->milestones, err) ||
	    !documents_all(docs, assignment_name(owner, SLICE_LIT("")), &assigned, err))
		return false;
	t->prices = json_array();
	t->assigned = arena_new_array(mem, struct assignment, json_object_size(assigned) + 1);
	if (!add_assignment(docs, t, INT64_MIN, SLICE_LIT("default"), mem, err))
		return false;
	for (void *it = json_object_iter(assigned); it; it = json_object_iter_next(assigned, it)) {
		int64_t from;

		if (!day_parse(slice_str(json_object_iter_key(it)), "effective", &from, err) ||
		    !add_assignment(docs, t, from, doc_text(json_object_iter_value(it), "price"),
				    mem, err))
			return false;
	}
	return true;
}

/* Equal names share one history, so that a span of days continues across a repeated assignment. */
static const struct assignment *assignment_on(const struct tariff *t, int64_t day)
{
	const struct assignment *last = t->assigned + t->n - 1, *first = t->assigned;

	while (last->from > day)
		last--;
	while (strcmp(first->name, last->name) != 0)
		first++;
	return first;
}

/* The version in force on a day, or NULL. */
static const json_t *resolve(const struct tariff *t, int64_t day, size_t *version)
{
	const struct price_history *history = &assignment_on(t, day)->history;

	*version = price_history_at(history, day, t->milestones.upgraded_on);
	return price_history_version(history, *version);
}

bool prices_current(const struct documents *docs, struct slice owner, json_t **out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(tariff) struct tariff tariff = { 0 };

	if (!read_tariff(docs, owner, mem, &tariff, err))
		return false;
	*out = json_deep_copy(resolve(&tariff, usage_today(docs), &(size_t){ 0 }));
	return true;
}

/* `days` begins with the month's first. */
static struct unbilled gap_of(const struct tariff *t, const struct account *account,
			      struct month month, int64_t newest, const struct day_usage *days,
			      const struct traffic_days *traffic, struct arena *mem)
{
	const int64_t start = account->start ? account->start : account->opened;
	struct unbilled gap = { 0 };
	__int128 sum = 0;

	for (int64_t day = start > month.first ? start : month.first; day <= newest; day++) {
		const __int128 used = days[day - month.first].byte_seconds[0];
		const bool after_end = account->end && day > account->end;

		if (used <= 0 || (!after_end && resolve(t, day, &(size_t){ 0 })))
			continue;
		gap.first = gap.first ? gap.first : day;
		gap.last = day;
		gap.after_end |= after_end;
		gap.traffic += traffic_days_sum(traffic, day - month.first, 1);
		sum += used;
	}
	gap.byte_seconds = decimal_text(sum, 0, mem);
	return gap;
}

static void take_terms(const struct price *price, struct invoice *inv, struct arena *mem)
{
	inv->currency = (const char *)arena_copy(mem, price->currency).ptr;
	inv->decimals = price->decimals;
	inv->due = inv->date + price->due_days;
	for (unsigned kind = 0; provider_name(kind); kind++)
		if (slice_eq_str(price->provider, provider_name(kind)))
			inv->provider = (enum provider_kind)kind;
}

bool prices_charge(const struct documents *docs, struct month month, const struct account *account,
		   struct invoice *inv, bool *priced, struct unbilled *gap, struct arena *mem,
		   struct err *err)
{
	const struct slice owner = slice_str(inv->owner);
	const int64_t start = account->start ? account->start : account->opened;
	const int64_t newest = inv->date < month.end ? inv->date : month.end - 1;
	const int64_t last = account->end && account->end < newest ? account->end : newest;
	CLEANUP(tariff) struct tariff tariff = { 0 };
	CLEANUP(json_decref) json_t *fills = NULL;
	struct price price = { 0 }, previous;
	__int128 byte_seconds = 0;
	struct traffic_run run = { 0 };
	struct traffic_record traffic;
	struct day_usage *days;
	const json_t *value;
	size_t version;

	if (newest < month.first)
		return err_set(err, ERR_INVALID, "the requested billing month has not begun");
	if (!read_tariff(docs, owner, mem, &tariff, err) ||
	    !documents_list(docs, fill_name(month.first - 1, mem), 31, &fills, err) ||
	    !balances_days(docs, owner, month, newest, mem, &days, err))
		return false;
	if (!traffic_read(docs, owner, month, &traffic, err))
		return false;
	for (int64_t day = start > month.first ? start : month.first; day <= last;) {
		struct priced_span span = { .first = day };

		value = resolve(&tariff, day, &version);
		if (!value) {
			day++;
			continue;
		}
		previous = price;
		if (!price_read(value, &price, err))
			return false;
		if (previous.name.len > 0 && !price_same_currency(&previous, &price))
			return err_set(err, ERR_INVALID,
				       "the owner's price changes to another currency on %s; an "
				       "invoice has one currency, so run `pinfold price assign` "
				       "with --effective on the first of the month",
				       day_text(day, mem));
		take_terms(&price, inv, mem);
		span.label = arena_printf(mem, "%.*s v%zu", SLICE_FMT(price.name), version);
		for (; day <= last && resolve(&tariff, day, &version) == value; day++)
			price_add_day(&price, &span,
				      days[day - month.first].byte_seconds[price.per_replica],
				      fill_on(fills, day_text(day, mem)));
		byte_seconds += span.byte_seconds;
		if (!price_lines(&price, &span, inv, mem, err))
			return false;
		if (!continues_run(&run, &price.traffic, span.first)) {
			if (!end_traffic_run(&run, &traffic.days, inv, mem, err))
				return false;
			run = (struct traffic_run){ .price = price.traffic,
						    .span = { .label = span.label,
							      .first = span.first } };
		}
		run.span.days += span.days;
	}
	if (!end_traffic_run(&run, &traffic.days, inv, mem, err))
		return false;
	/* With no day to charge, earlier invoices may still have to be credited. */
	value = price.name.len > 0 ? NULL : resolve(&tariff, newest, &version);
	if (value && !price_read(value, &price, err))
		return false;
	*priced = price.name.len > 0;
	*gap = gap_of(&tariff, account, month, newest, days, &traffic.days, mem);
	if (*priced)
		take_terms(&price, inv, mem);
	inv->byte_seconds = decimal_text(byte_seconds, 0, mem);
	return true;
}

bool prices_traffic_cap(const struct documents *docs, struct slice owner, int64_t *out,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(tariff) struct tariff tariff = { 0 };
	struct price price = { 0 };
	const json_t *version;

	if (!read_tariff(docs, owner, mem, &tariff, err))
		return false;
	version = resolve(&tariff, usage_today(docs), &(size_t){ 0 });
	if (names_traffic(version) && !price_read(version, &price, err))
		return false;
	*out = price.traffic.rate > 0 ? price.traffic.cap : 0;
	return true;
}

/* The last charged day of the month before `day` whose price has another currency; 0 if there is none. */
static int64_t day_in_other_currency(const struct tariff *t, const struct account *account,
				     const struct price *price, int64_t day)
{
	const int64_t start = account->start ? account->start : account->opened;

	if (account->end && account->end < day)
		return 0;
	for (int64_t earlier = day - 1; earlier >= month_of(day).first && earlier >= start;
	     earlier--) {
		const json_t *value = resolve(t, earlier, &(size_t){ 0 });
		struct price other;
		struct err ignored;

		if (value && price_read(value, &other, &ignored) &&
		    !price_same_currency(&other, price))
			return earlier;
	}
	return 0;
}

bool prices_warn(const struct documents *docs, struct slice owner, int64_t day, json_t *warnings,
		 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(tariff) struct tariff tariff = { 0 };
	const char *name = (const char *)arena_copy(mem, owner).ptr;
	struct account account;
	struct webhook *mail;
	const json_t *value;
	struct price price;
	bool needs_email;
	int64_t other;

	if (!read_tariff(docs, owner, mem, &tariff, err) ||
	    !accounts_open(docs, owner, false, mem, &account, err) ||
	    !endpoints_get(docs, SLICE_LIT(WEBHOOK_MAIL), mem, &mail, err))
		return false;
	value = resolve(&tariff, day, &(size_t){ 0 });
	if (!value || account.exempt == EXEMPT_YES)
		return true;
	if (!price_read(value, &price, err))
		return false;
	other = day_in_other_currency(&tariff, &account, &price, day);
	if (other)
		json_array_append_new(
			warnings,
			json_sprintf("%.7s now has two currencies and cannot be invoiced. To "
				     "change with the next month, run `pinfold price assign %s "
				     "--owner %s --effective %s` and `pinfold price assign %s "
				     "--owner %s --effective %s`.",
				     day_text(day, mem), assignment_on(&tariff, other)->name, name,
				     day_text(day, mem), assignment_on(&tariff, day)->name, name,
				     day_text(month_of(day).end, mem)));
	needs_email = mail || (slice_eq_str(price.provider, "stripe") && !*account.stripe_customer);
	if (needs_email && !*account.email)
		json_array_append_new(
			warnings,
			json_sprintf("Invoices cannot be sent without an e-mail address. Run "
				     "`pinfold account set --owner %s --email ADDRESS`.",
				     name));
	if (slice_eq_str(price.provider, "evm") && !*account.payer)
		json_array_append_new(
			warnings, json_sprintf("Payments cannot be requested without a payer. Run "
					       "`pinfold account set --owner %s --payer ADDRESS`.",
					       name));
	return true;
}
