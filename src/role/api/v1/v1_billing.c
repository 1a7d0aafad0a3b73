#include "role/api/v1/v1_billing.h"

#include "role/api/settings.h"
#include "service/billing/accounts.h"
#include "service/billing/prices.h"
#include "service/billing/rollups.h"

#define DAYS_MAX   3660
#define OWNER_PAGE 200

bool is_seller(struct call *c)
{
	struct err err;
	bool go;

	if (!call_authorize(c, c->route->action, ALL_OWNERS, &go, &err))
		return reply_fault(c, &err), false;
	return go;
}

void call_invoice_changed(const struct call *c, const struct invoice *invoice)
{
	const struct api_billing *billing = &c->api->options.billing;

	if (billing->settings)
		billing->invoice_changed(billing->ctx, invoice);
}

void call_webhooks_queued(const struct call *c)
{
	const struct api_billing *billing = &c->api->options.billing;

	if (billing->settings)
		billing->webhooks_queued(billing->ctx, c->owner);
}

bool reply_new(struct call *c, json_t *value)
{
	if (c->route->method != METHOD_GET)
		reply_when_durable(c, store_mark(c->api->options.store));
	reply_value(c, value);
	json_decref(value);
	return true;
}

static bool note_invoiced(const struct documents *docs UNUSED, enum document_kind kind,
			  const struct document *row, void *owners, struct err *err UNUSED)
{
	if (kind == DOCUMENT_INVOICE)
		json_object_setn_new(owners, (const char *)row->scope.ptr, row->scope.len,
				     json_true());
	return true;
}

/* Release 430903fe issued invoices to owners that the store does not list. */
static bool for_unlisted_owners(const struct documents *docs, owner_fn *fn, void *ctx,
				struct err *err)
{
	CLEANUP(json_decref) json_t *owners = json_object();

	if (!documents_each(docs, note_invoiced, owners, err))
		return false;
	for (void *it = json_object_iter(owners); it; it = json_object_iter_next(owners, it)) {
		const struct slice owner = slice_str(json_object_iter_key(it));
		bool listed;

		if (!accounts_owner_exists(docs, owner, &listed, err) ||
		    (!listed && !fn(docs, owner, ctx, err)))
			return false;
	}
	return true;
}

bool for_owners_until(struct call *c, bool unlisted, owner_fn *fn, void *ctx, const bool *enough,
		      json_t *reply, struct err *err)
{
	struct owner_row *rows;
	struct slice cursor;
	size_t n, done = 0;

	if (!query_one(c->req->query, "cursor", c->mem, &cursor, err))
		return false;
	if (cursor.len > 0 && !owner_valid(cursor))
		return err_set(err, ERR_INVALID, "cursor is not one of this list");
	if (!store_owners(c->api->options.store, cursor, OWNER_PAGE, c->mem, &rows, &n, err))
		return false;
	for (; done < n && (done == 0 || !*enough); done++)
		if (!fn(DOCS(c), rows[done].owner, ctx, err))
			return err_wrap(err, "owner %.*s", SLICE_FMT(rows[done].owner));
	if (done == n && n < OWNER_PAGE)
		return !unlisted || for_unlisted_owners(DOCS(c), fn, ctx, err);
	doc_set_text(reply, "next", (const char *)arena_copy(c->mem, rows[done - 1].owner).ptr);
	return true;
}

bool for_page_of_owners(struct call *c, bool unlisted, owner_fn *fn, void *ctx, json_t *reply,
			struct err *err)
{
	return for_owners_until(c, unlisted, fn, ctx, &(const bool){ false }, reply, err);
}

static bool read_day(struct call *c, const char *name, int64_t *out, struct err *err)
{
	struct slice text;

	return query_one(c->req->query, name, c->mem, &text, err) &&
	       (!text.ptr || day_parse(text, name, out, err));
}

struct period_usage {
	int64_t from, to;
	json_t *owners;
	struct leftovers *leftovers;
};

static bool add_owner_usage(const struct documents *docs, struct slice owner, void *ctx,
			    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct period_usage *u = ctx;
	__int128 sums[2] = { 0 }, bytes, gib_months = 0;
	struct day_usage *days;
	uint64_t removed;

	if (!rollups_days(docs, owner, u->from, u->to, mem, &days, err) ||
	    !leftovers_removed(u->leftovers, owner, 0, &removed, err))
		return false;
	for (int64_t i = 0; i <= u->to - u->from; i++)
		for (int k = 0; k < 2; k++)
			sums[k] += days[i].byte_seconds[k];
	bytes = days[u->to - u->from].bytes[0];
	if (sums[0] > 0 && !rounded_ratio(sums[0], 10000, 1, GIB_MONTH, 1, &gib_months))
		return err_set(err, ERR_CORRUPT, "an owner's usage is too large to be true");
	json_array_append_new(u->owners,
			      json_pack("{ss%sIsssssssI}", "owner", owner.ptr, owner.len, "bytes",
					(json_int_t)(bytes < INT64_MAX ? bytes : INT64_MAX),
					"gib_months", decimal_text(gib_months, 4, mem),
					"byte_seconds", decimal_text(sums[0], 0, mem),
					"replica_byte_seconds", decimal_text(sums[1], 0, mem),
					"removed_bytes", (json_int_t)removed));
	return true;
}

static bool reply_usage_of_all(struct call *c, int64_t from, int64_t to, struct err *err)
{
	CLEANUP(json_decref) json_t *reply = json_pack("{s[]}", "owners");

	return for_page_of_owners(
		       c, false, add_owner_usage,
		       &(struct period_usage){
			       .from = from,
			       .to = to,
			       .owners = json_object_get(reply, "owners"),
			       .leftovers = pins_options_of(c->api->options.pins)->leftovers },
		       reply, err) &&
	       reply_new(c, TAKE(reply));
}

bool v1_read_days(struct call *c, int64_t *from, int64_t *to, struct err *err)
{
	const int64_t today = usage_today(DOCS(c));

	*to = today;
	if (!read_day(c, "to", to, err))
		return false;
	*to = *to < today ? *to : today;
	*from = month_of(*to).first;
	if (!read_day(c, "from", from, err))
		return false;
	if (*from > *to || *to - *from >= DAYS_MAX)
		return err_set(err, ERR_INVALID,
			       "the date 'from' must not be later than 'to' or than today, and the "
			       "range is limited to %d days",
			       DAYS_MAX);
	return true;
}

bool v1_usage_daily(struct call *c, struct err *err)
{
	struct day_usage *days;
	struct slice owner;
	int64_t from, to;
	json_t *list;

	if (!owner_or_all(c, &owner))
		return true;
	if (!v1_read_days(c, &from, &to, err))
		return false;
	if (slice_eq(owner, ALL_OWNERS))
		return reply_usage_of_all(c, from, to, err);
	if (!rollups_days(DOCS(c), c->owner, from, to, c->mem, &days, err))
		return false;
	list = json_array();
	for (; from <= to; from++, days++)
		json_array_append_new(
			list,
			json_pack("{sssIssss}", "day", day_text(from, c->mem), "bytes",
				  (json_int_t)(days->bytes[0] < INT64_MAX ? days->bytes[0]
									  : INT64_MAX),
				  "byte_seconds", decimal_text(days->byte_seconds[0], 0, c->mem),
				  "replica_byte_seconds",
				  decimal_text(days->byte_seconds[1], 0, c->mem)));
	return reply_new(c, json_pack("{so}", "days", list));
}

bool v1_usage_check(struct call *c, struct err *err)
{
	int64_t today = usage_today(DOCS(c));
	struct day_usage *day, *rolled;
	__int128 pins[2];

	if (!usage_days(DOCS(c), c->owner, today, today, c->mem, &day, err) ||
	    !rollups_days(DOCS(c), c->owner, today, today, c->mem, &rolled, err) ||
	    !usage_of_pins(DOCS(c), c->owner, pins, err))
		return false;
	return reply_new(c,
			 json_pack("{sbsbssssssss}", "consistent",
				   pins[0] == day->bytes[0] && pins[1] == day->bytes[1],
				   "rollups_consistent",
				   !memcmp(rolled->bytes, day->bytes, sizeof(day->bytes)),
				   "metered_bytes", decimal_text(day->bytes[0], 0, c->mem),
				   "pinned_bytes", decimal_text(pins[0], 0, c->mem),
				   "metered_replica_bytes", decimal_text(day->bytes[1], 0, c->mem),
				   "pinned_replica_bytes", decimal_text(pins[1], 0, c->mem)));
}

bool v1_usage_recompute(struct call *c, struct err *err)
{
	c->target = "daily usage";
	return !is_seller(c) ||
	       (rollups_update(DOCS(c), c->owner, ROLLUP_ALL, err) && reply_new(c, json_object()));
}

bool v1_list_prices(struct call *c, struct err *err)
{
	json_t *list;

	c->target_owner = ALL_OWNERS;
	return !is_seller(c) || (prices_versions(DOCS(c), &list, err) &&
				 reply_new(c, json_pack("{so}", "prices", list)));
}

static bool change_price(struct call *c, bool update, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct price_change change = { .update = update };
	json_t *price;

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c) || !(doc = call_json(c)))
		return true;
	price = change.version = json_root_to_change(doc);
	if (update)
		doc_set_text(price, "name", (const char *)arena_copy(c->mem, c->params[0]).ptr);
	if (!json_object_get(price, "effective"))
		doc_set_text(price, "effective", day_text(usage_today(DOCS(c)), c->mem));
	if (!prices_add(DOCS(c), &change, err))
		return false;
	c->target = arena_printf(c->mem, "price %.*s now %.*s", SLICE_FMT(doc_text(price, "name")),
				 SLICE_FMT(documents_encode(price, c->mem)));
	doc_set_int(price, "version", (int64_t)change.number);
	if (change.previous)
		json_object_set_new(price, "previous", change.previous);
	return reply_new(c, json_incref(price));
}

bool v1_add_price(struct call *c, struct err *err)
{
	return change_price(c, false, err);
}

bool v1_update_price(struct call *c, struct err *err)
{
	return change_price(c, true, err);
}

bool v1_remove_price(struct call *c, struct err *err)
{
	__int128 version = 0;
	struct slice text;

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c))
		return true;
	if (!query_one(c->req->query, "version", c->mem, &text, err))
		return false;
	if (text.ptr && (!decimal_parse(text, 0, &version) || version < 1 || version > INT32_MAX))
		return err_set(err, ERR_INVALID, "version must be a number from 1 on");
	if (!prices_remove(DOCS(c), c->params[0], (size_t)version, err))
		return false;
	c->target = arena_printf(c->mem, "price %.*s%s%.*s", SLICE_FMT(c->params[0]),
				 version ? " version " : "", SLICE_FMT(text));
	return reply_new(c, json_object());
}

bool v1_assign_price(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *warnings = json_array();
	int64_t day = usage_today(DOCS(c));

	if (!is_seller(c))
		return true;
	if (!read_day(c, "effective", &day, err) ||
	    !prices_assign(DOCS(c), c->owner, c->params[0], day, err))
		return false;
	c->target = arena_printf(c->mem, "%.*s from %s", SLICE_FMT(c->params[0]),
				 day_text(day, c->mem));
	return prices_warn(DOCS(c), c->owner, day, warnings, err) &&
	       reply_new(c, json_pack("{sssO}", "effective", day_text(day, c->mem), "warnings",
				      warnings));
}
