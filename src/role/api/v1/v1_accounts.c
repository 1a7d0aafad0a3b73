/* The routes for billing accounts and the seller. */
#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/prices.h"
#include "service/billing/removed_pins.h"
#include "service/billing/undelivered.h"
#include "service/webhooks/queue.h"

#define REMOVED_PAGE 1000
#define CODE_BYTES   10

struct balance {
	const struct invoice *first; /* in this currency */
	__int128 owed, overdue, credit;
};

/* One entry for each currency in which anything is open. */
static json_t *balances_of(const struct ledger *ledger, int64_t today, struct arena *mem)
{
	struct balance *all = arena_new_array(mem, struct balance, ledger->n + 1), *b;
	json_t *list = json_array();

	for (const struct invoice *inv = ledger->at; inv < ledger->at + ledger->n; inv++) {
		const __int128 owed =
			inv->standing.status == INVOICE_WRITTEN_OFF ? 0 : inv->standing.balance;

		if (owed == 0 && inv->standing.spare == 0)
			continue;
		for (b = all;
		     b->first && (strcmp(b->first->currency, inv->currency) != 0 ||
				  amount_scale(b->first->decimals) != amount_scale(inv->decimals));)
			b++;
		*b = (struct balance){ inv, amount_add(b->owed, owed),
				       amount_add(b->overdue,
						  invoice_overdue_days(inv, today) > 0 ? owed : 0),
				       amount_add(b->credit, inv->standing.spare) };
	}
	for (b = all; b->first; b++)
		json_array_append_new(
			list, json_pack("{ssssssss}", "currency", b->first->currency, "owed",
					amount_text(b->owed, b->first->decimals, mem), "overdue",
					amount_text(b->overdue, b->first->decimals, mem), "credit",
					amount_text(b->credit, b->first->decimals, mem)));
	return list;
}

static const char *const statuses[] = {
	"overdue", "owing", "closed", "exempt", "credit", "settled"
};

/* The first of `statuses` that applies. */
static const char *status_of(const struct account *account, const struct ledger *ledger,
			     bool exempt, int64_t today)
{
	bool applies[ARRAY_LEN(statuses)] = {
		[2] = account->end && (account->closed || account->end < today), exempt, [5] = true
	};
	size_t first = 0;

	for (const struct invoice *inv = ledger->at; inv < ledger->at + ledger->n; inv++) {
		applies[0] |= invoice_overdue_days(inv, today) > 0;
		applies[1] |=
			inv->standing.balance > 0 && inv->standing.status != INVOICE_WRITTEN_OFF;
		applies[4] |= inv->standing.spare > 0;
	}
	while (!applies[first])
		first++;
	return statuses[first];
}

static bool show_account(const struct documents *docs, struct slice owner, json_t **out,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct account account;
	struct ledger ledger;
	CLEANUP(json_decref) json_t *price = NULL;
	bool exempt;

	if (!prices_current(docs, owner, &price, err) ||
	    !accounts_open(docs, owner, false, mem, &account, err) ||
	    !invoices_read(docs, owner, mem, &ledger, err))
		return false;
	exempt = account_is_exempt(&account, owner, &ledger);
	*out = account_view(&account);
	doc_set_text(*out, "price", doc_string(price, "name"));
	if (price)
		json_object_set(*out, "price_terms", price);
	json_object_update_new(
		*out, json_pack("{ss%sbssso}", "owner", owner.ptr, owner.len, "exempt", exempt,
				"status", status_of(&account, &ledger, exempt, usage_today(docs)),
				"balances", balances_of(&ledger, usage_today(docs), mem)));
	return true;
}

bool v1_get_account(struct call *c, struct err *err)
{
	json_t *account;

	if (!show_account(DOCS(c), c->owner, &account, err))
		return false;
	if (!grants_allow((struct grants){ .everywhere = c->decision.grants.everywhere },
			  ACTION_BILLING_WRITE))
		json_object_set_new(account, "contact_only", json_true());
	return reply_new(c, account);
}

struct listing {
	json_t *wanted; /* statuses, as keys; empty: all */
	json_t *accounts;
};

static bool list_account(const struct documents *docs, struct slice owner, void *ctx,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *account = NULL;
	const struct listing *l = ctx;

	if (!show_account(docs, owner, &account, err))
		return false;
	if (json_object_size(l->wanted) == 0 ||
	    json_object_get(l->wanted, doc_string(account, "status")))
		json_array_append(l->accounts, account);
	return true;
}

bool v1_list_accounts(struct call *c, struct err *err)
{
	CLEANUP(json_decref)
	json_t *reply = json_pack("{s[]}", "accounts"), *wanted = json_object();
	struct slice rest;

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c))
		return true;
	if (!query_one(c->req->query, "status", c->mem, &rest, err))
		return false;
	while (rest.len > 0) {
		const struct slice name = slice_cut(&rest, ',');
		size_t i = 0;

		while (i < ARRAY_LEN(statuses) && !slice_eq_str(name, statuses[i]))
			i++;
		if (i == ARRAY_LEN(statuses))
			return err_set(err, ERR_INVALID,
				       "status must be among overdue, owing, closed, exempt, "
				       "credit and settled");
		json_object_set_new(wanted, statuses[i], json_true());
	}
	return for_page_of_owners(c, true, list_account,
				  &(struct listing){ wanted, json_object_get(reply, "accounts") },
				  reply, err) &&
	       reply_new(c, TAKE(reply));
}

/* Open invoices and mail may have been waiting for these details. */
static bool wake_invoices(struct call *c, struct err *err)
{
	const struct invoice_ref customer = { .owner = c->owner,
					      .number = SLICE_LIT(OPEN_CUSTOMER) };
	struct account account;
	struct ledger ledger;
	bool queued;

	if (!invoices_read(DOCS(c), c->owner, c->mem, &ledger, err) ||
	    !accounts_get(DOCS(c), c->owner, c->mem, &account, err))
		return false;
	if (!(account_has_unsent(&account) ? open_invoices_add : open_invoices_wake)(DOCS(c),
										     customer, err))
		return false;
	for (size_t i = 0; i < ledger.n; i++)
		if (!open_invoices_wake(DOCS(c), invoice_ref_of(&ledger.at[i]), err))
			return false;
	call_invoice_changed(c, NULL);
	if (!undelivered_review(DOCS(c), c->owner, &queued, err))
		return false;
	if (queued)
		call_webhooks_queued(c);
	return true;
}

bool v1_patch_account(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;

	if (!is_seller(c) || !(doc = call_json(c)))
		return true;
	if (!accounts_change(DOCS(c), c->owner, json_root(doc), err))
		return false;
	c->target = arena_printf(c->mem, "account now %.*s",
				 SLICE_FMT(documents_encode(json_root(doc), c->mem)));
	return wake_invoices(c, err) && v1_get_account(c, err);
}

static bool apply_contact(void *change, struct account *account, struct arena *mem, struct err *err)
{
	return account_patch_contact(account, change, mem, err);
}

static bool send_confirmation(struct call *c, const struct webhook *mail, const char *code,
			      struct err *err)
{
	CLEANUP(json_decref)
	json_t *data = json_pack("{ss% ss}", "owner", c->owner.ptr, c->owner.len, "code", code);
	const struct webhook_event event = {
		.owner = c->owner, .type = "account.confirm_email", .cause = code, .data = data
	};

	if (!webhook_enqueue(DOCS(c), mail, &event, err))
		return false;
	call_webhooks_queued(c);
	return true;
}

bool v1_patch_contact(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct contact_change change = {
		.new_code = hex_random(c->api->options.access->options.rand, CODE_BYTES, c->mem),
		.today = usage_today(DOCS(c))
	};
	CLEANUP(json_decref) json_t *view = NULL;
	struct account account;
	struct webhook *mail;

	if (!doc)
		return true;
	change.changes = json_root(doc);
	if (!accounts_edit(DOCS(c), c->owner, apply_contact, &change, c->mem, &account, err) ||
	    !endpoints_get(DOCS(c), SLICE_LIT(WEBHOOK_MAIL), c->mem, &mail, err))
		return false;
	c->target = arena_printf(c->mem, "contact now %.*s",
				 SLICE_FMT(documents_encode(change.changes, c->mem)));
	if (mail && strcmp(account.confirmation.code, change.new_code) == 0 &&
	    !send_confirmation(c, mail, change.new_code, err))
		return false;
	if (!wake_invoices(c, err) || !show_account(DOCS(c), c->owner, &view, err))
		return false;
	json_object_set_new(view, "sends_mail", json_boolean(mail != NULL));
	return reply_new(c, TAKE(view));
}

bool v1_list_removed_pins(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	const char *id, *last = NULL;
	json_t *list, *entry;
	struct slice cursor;

	if (!query_one(c->req->query, "cursor", c->mem, &cursor, err) ||
	    (cursor.len > 0 && !owner_valid(cursor) &&
	     !err_set(err, ERR_INVALID, "cursor is not one of this list")) ||
	    !removed_pins_list(DOCS(c), c->owner, cursor.len > 0 ? cursor : SLICE_LIT(""),
			       REMOVED_PAGE, &page, err))
		return false;
	list = json_array();
	json_object_foreach(page, id, entry)
	{
		doc_set_text(entry, "id", last = id);
		json_array_append(list, entry);
	}
	return reply_new(c, json_pack("{soss*}", "pins", list, "next",
				      json_object_size(page) == REMOVED_PAGE ? last : NULL));
}

bool v1_seller(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct seller seller;
	json_t *view;

	c->target_owner = ALL_OWNERS;
	if (!is_seller(c) || (c->route->method != METHOD_GET && !(doc = call_json(c))))
		return true;
	if (!accounts_seller(DOCS(c), doc ? json_root(doc) : NULL, c->mem, &seller, err))
		return false;
	if (doc)
		c->target = arena_printf(c->mem, "seller now %.*s",
					 SLICE_FMT(documents_encode(json_root(doc), c->mem)));
	view = json_object();
	seller_encode(&seller, view);
	return reply_new(c, view);
}
