/*
 * DELETE /v1/owners/{owner}.  An owner with a history stays listed, disabled and with an ended account,
 * so that its last month is invoiced and nobody inherits its records.  One without a history vanishes.
 */
#include "role/api/v1/v1_billing.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/usage.h"
#include "service/removals.h"

#define KEY_PAGE 1000

struct owner_removal {
	struct slice owner;
	bool history; /* it has invoices or past usage */
};

static bool check_empty(struct call *c, struct owner_removal *r, struct err *err)
{
	struct pin_page page;
	struct ledger ledger;

	if (!store_list(c->api->options.store, r->owner, &(struct pin_filter){ 0 },
			(struct slice){ 0 }, 1, c->mem, &page, err) ||
	    !invoices_read(DOCS(c), r->owner, c->mem, &ledger, err) ||
	    !usage_any(DOCS(c), r->owner, &r->history, err))
		return false;
	if (page.n > 0)
		return err_set(err, ERR_INVALID, "the owner still has pins; remove them first");
	for (const struct invoice *inv = ledger.at; inv < ledger.at + ledger.n; inv++)
		if (inv->standing.status == INVOICE_ISSUED)
			return err_set(err, ERR_INVALID,
				       "the owner's %s %s is still open; settle, void or write it "
				       "off first",
				       inv->kind == KIND_INVOICE ? "invoice" : "credit note",
				       inv->number);
	r->history |= ledger.n > 0;
	return true;
}

static bool disable(struct call *c, struct slice owner, struct err *err)
{
	for (bool done = false; !done;) {
		struct owner_row row = { owner };
		const void *old;

		if (!store_row(c->api->options.store, TABLE_OWNERS, &row, c->mem, &old, err))
			return false;
		row = old ? *(const struct owner_row *)old : row;
		row.disabled = true;
		if (!pins_set_owner(c->api->options.pins, old, &row, &done, err))
			return false;
	}
	return true;
}

static bool revoke_keys(struct call *c, struct slice owner, struct err *err)
{
	struct slice after = { 0 };

	for (bool more = true; more;) {
		const struct api_key **keys;
		size_t n;

		if (!keys_list(c->api->options.keys, owner, after, KEY_PAGE, c->mem, &keys, &n,
			       &more, err))
			return false;
		for (size_t i = 0; i < n; i++)
			if (!keys_revoke(c->api->options.keys, owner, after = keys[i]->key_id,
					 c->mem, &(bool){ false }, err))
				return false;
		more &= n > 0;
	}
	return true;
}

/* The queue of a deleted webhook expires by itself. */
static bool belongs_to(const struct document_schema *schema, const struct document *row,
		       struct slice owner)
{
	CLEANUP(json_decref)
	json_t *body = schema->owner == DOC_OWNER_BODY
			       ? json_loadb((const char *)row->body.ptr, row->body.len, 0, NULL)
			       : NULL;
	struct slice key = row->key;

	if (schema->owner == DOC_OWNER_KEY_PREFIX)
		return slice_eq(owner, slice_cut(&key, ' '));
	return slice_eq(owner, schema->owner == DOC_OWNER_SCOPE ? row->scope
			       : schema->owner == DOC_OWNER_KEY ? row->key
								: doc_text(body, "owner"));
}

static bool delete_document(const struct documents *docs, enum document_kind kind,
			    const struct document *row, void *ctx, struct err *err)
{
	const struct document_schema *schema = document_schema(kind);
	const struct owner_removal *r = ctx;
	const bool goes = schema->removal == DOC_REMOVAL_DELETE ||
			  (!r->history && schema->migration == DOC_MIGRATE_LEDGER);

	return !goes || !belongs_to(schema, row, r->owner) ||
	       documents_delete(docs, (struct doc_name){ kind, row->scope, row->key },
				&(bool){ false }, err);
}

static bool end_account(void *today, struct account *account, struct arena *mem UNUSED,
			struct err *err UNUSED)
{
	if (account->end == 0 || account->end > *(int64_t *)today)
		account->end = *(int64_t *)today;
	account->closed = true;
	return true;
}

static bool delete_row(struct call *c, struct slice owner, struct err *err)
{
	const void *row;

	return store_row(c->api->options.store, TABLE_OWNERS, &(struct owner_row){ owner }, c->mem,
			 &row, err) &&
	       (!row || store_swap_row(c->api->options.store, TABLE_OWNERS, row, NULL,
				       &(bool){ false }, err));
}

bool v1_remove_owner(struct call *c, struct err *err)
{
	struct owner_removal r = { c->params[0] };
	bool exists = false;

	if (owner_valid(r.owner) && !accounts_owner_exists(DOCS(c), r.owner, &exists, err))
		return false;
	if (!exists)
		return reply_missing(c, "owner");
	c->target_owner = r.owner;
	if (slice_eq_str(r.owner, KEYS_ADMIN) || slice_eq_str(r.owner, c->who.owner))
		return err_set(err, ERR_INVALID,
			       "the owner " KEYS_ADMIN " and the caller's own cannot be removed");
	/* The second check sees a pin that came before the owner was disabled. */
	if (!check_empty(c, &r, err) || !disable(c, r.owner, err) || !check_empty(c, &r, err) ||
	    !revoke_keys(c, r.owner, err))
		return false;
	if (!removals_drop(c->api->options.store, r.owner, &(bool){ false }, err) ||
	    !documents_each(DOCS(c), delete_document, &r, err) ||
	    !(r.history ? accounts_edit(DOCS(c), r.owner, end_account,
					&(int64_t){ usage_today(DOCS(c)) }, c->mem, NULL, err)
			: delete_row(c, r.owner, err)))
		return false;
	order_log(c, "owner rm", (const char *)arena_copy(c->mem, r.owner).ptr, "",
		  r.history ? "closed" : "deleted");
	return reply_new(c, json_pack("{ss%ss}", "owner", r.owner.ptr, r.owner.len, "result",
				      r.history ? "closed" : "deleted"));
}
