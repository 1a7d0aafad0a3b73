#include "service/billing/accounts.h"

#include "model/lost_found.h"
#include "service/billing/usage.h"
#include "service/keys.h"

struct doc_name account_name(struct slice owner)
{
	return (struct doc_name){ DOCUMENT_BILLING_ACCOUNT, owner, SLICE_LIT("account") };
}

bool accounts_get(const struct documents *docs, struct slice owner, struct arena *mem,
		  struct account *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	return documents_get(docs, account_name(owner), &body, err) &&
	       account_decode(body, mem, out, err);
}

struct editing {
	account_edit_fn *fn;
	void *ctx;
	struct arena *mem;
	struct err *err;
	struct account account;
	bool ok;
};

static enum doc_step edit_account(void *ctx, struct doc_edit *edit)
{
	CLEANUP(json_decref) json_t *before = NULL;
	struct editing *e = ctx;

	e->ok = account_decode(edit->body, e->mem, &e->account, e->err);
	if (!e->ok)
		return DOC_KEEP;
	account_encode(&e->account, edit->body);
	before = json_deep_copy(edit->body);
	e->ok = e->fn(e->ctx, &e->account, e->mem, e->err);
	account_encode(&e->account, edit->body);
	return e->ok && !json_equal(before, edit->body) ? DOC_PUT : DOC_KEEP;
}

bool accounts_edit(const struct documents *docs, struct slice owner, account_edit_fn *fn, void *ctx,
		   struct arena *mem, struct account *out, struct err *err)
{
	struct editing e = { fn, ctx, mem, err };

	if (!documents_edit(docs, account_name(owner), edit_account, &e, err) || !e.ok)
		return false;
	if (out)
		*out = e.account;
	return true;
}

static bool apply_changes(void *changes, struct account *a, struct arena *mem, struct err *err)
{
	return account_patch(a, *(const json_t **)changes, mem, err);
}

bool accounts_change(const struct documents *docs, struct slice owner, const json_t *changes,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return accounts_edit(docs, owner, apply_changes, &changes, mem, NULL, err) &&
	       accounts_enter_owner(docs, owner, err);
}

bool accounts_owner_exists(const struct documents *docs, struct slice owner, bool *out,
			   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct owner_usage usage;
	const void *row;

	if (!store_row(docs->store, TABLE_OWNERS, &(struct owner_row){ owner }, mem, &row, err))
		return false;
	*out = row != NULL;
	if (*out)
		return true;
	if (!store_usage(docs->store, owner, &usage, err))
		return false;
	for (size_t i = 0; i < STATUS_COUNT; i++)
		*out |= usage.pins[i] > 0;
	return *out || usage_any(docs, owner, out, err);
}

bool accounts_enter_owner(const struct documents *docs, struct slice owner, struct err *err)
{
	const struct owner_row row = { owner, .updated_at = clock_wall_us(docs->clock) };

	return store_swap_row(docs->store, TABLE_OWNERS, NULL, &row, &(bool){ false }, err);
}

static void lower(int64_t *day, int64_t other)
{
	if (other > 0 && (*day == 0 || other < *day))
		*day = other;
}

/* The month in the owner's first key of a kind; zero if there is none.  An invoice of this release
 * charges only the days of an account, and so says nothing about the month's start. */
static bool first_month(const struct documents *docs, enum document_kind kind, struct slice owner,
			struct month *out, struct err *err)
{
	CLEANUP(json_decref) json_t *first = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct invoice invoice;
	struct err ignored;
	char date[16];
	int64_t day;

	*out = (struct month){ 0 };
	if (!documents_list(docs, (struct doc_name){ kind, owner, SLICE_LIT("") }, 1, &first, err))
		return false;
	if (json_object_size(first) == 0 ||
	    (kind == DOCUMENT_INVOICE &&
	     invoice_decode(json_object_iter_value(json_object_iter(first)), mem, &invoice,
			    &ignored) &&
	     (invoice.serial || invoice.needs_serial)))
		return true;
	snprintf(date, sizeof(date), "%.7s-01", json_object_iter_key(json_object_iter(first)));
	if (day_parse(slice_str(date), "month", &day, &ignored))
		*out = month_of(day);
	return true;
}

/* An earlier release charged whole months, and left no other trace of an owner without pins. */
static bool lower_to_traces(const struct documents *docs, struct slice owner, struct arena *mem,
			    int64_t *day, struct err *err)
{
	struct month invoiced, closed;
	const void *row;

	if (!store_row(docs->store, TABLE_OWNERS, &(struct owner_row){ owner }, mem, &row, err) ||
	    !first_month(docs, DOCUMENT_INVOICE, owner, &invoiced, err) ||
	    !first_month(docs, DOCUMENT_CLOSED_MONTH, owner, &closed, err))
		return false;
	lower(day, row ? ((const struct owner_row *)row)->updated_at / US_PER_DAY : 0);
	lower(day, invoiced.first);
	lower(day, closed.end);
	return true;
}

static bool set_opened(void *day, struct account *account, struct arena *mem UNUSED,
		       struct err *err UNUSED)
{
	lower(&account->opened, *(int64_t *)day);
	return true;
}

bool accounts_open(const struct documents *docs, struct slice owner, bool keep, struct arena *mem,
		   struct account *out, struct err *err)
{
	int64_t day;

	if (!accounts_get(docs, owner, mem, out, err) || !usage_first_day(docs, owner, &day, err) ||
	    (out->opened == 0 && !lower_to_traces(docs, owner, mem, &day, err)))
		return false;
	if (out->opened > 0 && out->opened <= day)
		return true;
	out->opened = day;
	return !keep || accounts_edit(docs, owner, set_opened, &day, mem, out, err);
}

bool account_is_exempt(const struct account *account, struct slice owner,
		       const struct ledger *ledger)
{
	if (account->exempt != EXEMPT_BY_DEFAULT)
		return account->exempt == EXEMPT_YES;
	return owner_is_lost_found(owner) || (slice_eq_str(owner, KEYS_ADMIN) && ledger->n == 0);
}

struct new_grace {
	int64_t today;
	bool in_debt;
};

static bool restart_grace(void *ctx, struct account *account, struct arena *mem UNUSED,
			  struct err *err UNUSED)
{
	struct new_grace *grace = ctx;

	grace->in_debt = account->debt.stage != DEBT_NONE;
	if (grace->in_debt) {
		account->debt_changes += account->debt.stage != DEBT_NOTICE;
		account->debt = (struct debt){ DEBT_NOTICE, .last_day = grace->today };
	}
	return true;
}

bool accounts_restart_grace(const struct documents *docs, struct slice owner, bool *in_debt,
			    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct new_grace grace = { usage_today(docs) };

	if (!accounts_edit(docs, owner, restart_grace, &grace, mem, NULL, err))
		return false;
	*in_debt = grace.in_debt;
	return true;
}

static bool decode_restricted(const json_t *body, struct arena *mem, const void **out,
			      struct err *err)
{
	bool *restricted = arena_new_of(mem, bool);
	struct account account;

	if (!account_decode(body, mem, &account, err))
		return false;
	*restricted = account.debt.stage >= DEBT_RESTRICTED && !account.hold &&
		      account.exempt != EXEMPT_YES;
	*out = restricted;
	return true;
}

bool accounts_restricted(struct cache *cache, const struct documents *docs, struct slice owner,
			 bool *out, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!cache_document(cache, docs, account_name(owner), US_PER_S, decode_restricted, &entry,
			    err))
		return false;
	*out = *(const bool *)entry->value;
	return true;
}

struct seller_edit {
	const json_t *changes;
	struct arena *mem;
	struct seller *out;
	struct err *err;
	bool ok;
};

static enum doc_step edit_seller(void *ctx, struct doc_edit *edit)
{
	struct seller_edit *e = ctx;

	e->ok = seller_decode(edit->body, e->mem, e->out, e->err) &&
		(!e->changes || seller_patch(e->out, e->changes, e->mem, e->err));
	if (!e->ok || !e->changes)
		return DOC_KEEP;
	seller_encode(e->out, edit->body);
	return DOC_PUT;
}

bool accounts_seller(const struct documents *docs, const json_t *changes, struct arena *mem,
		     struct seller *out, struct err *err)
{
	const struct doc_name name = { DOCUMENT_SELLER, SLICE_LIT("all"), SLICE_LIT("seller") };
	struct seller_edit e = { changes, mem, out, err };

	return documents_edit(docs, name, edit_seller, &e, err) && e.ok;
}
