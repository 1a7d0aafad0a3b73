#include "service/billing/transfers.h"

#include <ctype.h>
#include <inttypes.h>

#include "base/map.h"
#include "service/billing/accounts.h"

#define HASH_LEN 66

const char *transfer_id(const struct transfer *t, struct arena *mem)
{
	return arena_printf(mem, "%s:%s", t->hash, t->index);
}

const char *transfer_amount_text(const struct transfer *t, struct arena *mem)
{
	unsigned places = (unsigned)t->places;
	__int128 units = t->units;

	for (; places > 2 && units % 10 == 0; places--)
		units /= 10;
	return decimal_text(units, places, mem);
}

/* ---- the list ---- */

static struct doc_name listed_name(bool dust, const char *id)
{
	return (struct doc_name){ .kind = DOCUMENT_UNMATCHED_TRANSFER,
				  .scope = slice_str(dust ? "dust" : "listed"),
				  .key = slice_str(id) };
}

static bool decode(const json_t *body, bool dust, struct arena *mem, struct unmatched_transfer *out,
		   struct err *err)
{
	*out = (struct unmatched_transfer){ .is_dust = dust };
	return fields_read(&(struct field_context){ .mem = mem }, unmatched_transfer_fields, body,
			   out, err) ||
	       err_wrap(err, "a stored transfer is damaged");
}

struct walk {
	bool dust;
	unmatched_fn *fn;
	void *ctx;
};

static bool visit_listed(void *ctx, struct doc_name name UNUSED, const json_t *body,
			 bool *go_on UNUSED, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct unmatched_transfer transfer;
	const struct walk *w = ctx;

	return decode(body, w->dust, mem, &transfer, err) && w->fn(w->ctx, &transfer, err);
}

bool transfers_each(const struct documents *docs, bool dust, unmatched_fn *fn, void *ctx,
		    struct err *err)
{
	return documents_walk(docs, listed_name(dust, ""), visit_listed,
			      &(struct walk){ .dust = dust, .fn = fn, .ctx = ctx }, err);
}

bool transfers_find(const struct documents *docs, struct slice id, struct arena *mem,
		    struct unmatched_transfer **out, struct err *err)
{
	char *wanted = arena_printf(mem, "%.*s", SLICE_FMT(id));
	const char *hash;

	*out = NULL;
	if (id.len < HASH_LEN || strspn(wanted, "0123456789abcdefABCDEFx") != HASH_LEN)
		return true;
	for (char *p = wanted; *p; p++)
		*p = (char)tolower((uint8_t)*p);
	hash = arena_printf(mem, "%.*s", HASH_LEN, wanted);
	for (int dust = 0; dust < 2; dust++) {
		CLEANUP(json_decref) json_t *page = NULL;
		const char *key;
		json_t *body;

		if (!documents_list(docs, listed_name(dust, hash), 100, &page, err))
			return false;
		json_object_foreach(page, key, body)
		{
			if (strncmp(key, wanted, id.len) != 0 || (id.len > HASH_LEN && key[id.len]))
				continue;
			if (*out)
				return err_set(err, ERR_INVALID,
					       "the transaction has several transfers; give the id "
					       "that `pinfold payment ls --unmatched` shows");
			*out = arena_new_of(mem, struct unmatched_transfer);
			if (!decode(body, dust, mem, *out, err))
				return false;
		}
	}
	return true;
}

/* `created` is NULL for one that is listed already. */
static bool add_to_list(const struct documents *docs, const struct unmatched_transfer *u,
			bool *created, struct arena *mem, struct err *err)
{
	const struct doc_name name = listed_name(u->is_dust, transfer_id(&u->transfer, mem));
	CLEANUP(json_decref) json_t *body = json_object();

	fields_write(&(struct field_context){ .mem = mem }, unmatched_transfer_fields, u, body);
	return created ? documents_create(docs, name, body, 0, created, err)
		       : documents_put(docs, name, body, 0, err);
}

/* ---- claims ---- */

struct payer {
	struct ledger ledger;
	const char *address; /* that its account has now */
};

struct payers {
	struct payer *at;
	size_t n;
};

static struct doc_name payer_name(const char *address, struct slice owner)
{
	return (struct doc_name){ .kind = DOCUMENT_EVM_PAYER,
				  .scope = slice_str(address),
				  .key = owner };
}

bool transfers_add_payer(const struct documents *docs, const char *address, struct slice owner,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *empty = json_object();

	return documents_create(docs, payer_name(address, owner), empty, 0, &(bool){ false }, err);
}

static bool read_payers(const struct documents *docs, const char *address, struct arena *mem,
			struct payers *out, struct err *err)
{
	CLEANUP(json_decref) json_t *owners = NULL;

	if (!documents_all(docs, payer_name(address, SLICE_LIT("")), &owners, err))
		return false;
	*out = (struct payers){ .at = arena_new_array(mem, struct payer,
						      json_object_size(owners) + 1) };
	for (void *it = json_object_iter(owners); it; it = json_object_iter_next(owners, it)) {
		const struct slice owner = slice_str(json_object_iter_key(it));
		struct payer *payer = &out->at[out->n++];
		struct account account;

		if (!invoices_read(docs, owner, mem, &payer->ledger, err) ||
		    !accounts_get(docs, owner, mem, &account, err))
			return false;
		payer->address = account.payer;
	}
	return true;
}

static const struct invoice *with_id(const struct ledger *ledger, const char *id)
{
	for (size_t i = 0; i < ledger->n; i++)
		if (strcmp(ledger->at[i].id, id) == 0)
			return &ledger->at[i];
	return NULL;
}

/* NULL for the claim of an owner that has not paid from this address since release 430903fe, whose
 * servers record the payments of their own claims. */
static bool find_claimant(const struct documents *docs, const struct transfer *t,
			  const struct transfer_claim *claim, struct arena *mem,
			  const struct invoice **out, struct err *err)
{
	struct payers payers;
	struct ledger ledger;

	*out = NULL;
	if (*claim->owner) {
		if (!invoices_read(docs, slice_str(claim->owner), mem, &ledger, err))
			return false;
		*out = with_id(&ledger, claim->invoice);
		return true;
	}
	if (!read_payers(docs, t->from, mem, &payers, err))
		return false;
	for (size_t i = 0; i < payers.n && !*out; i++)
		*out = with_id(&payers.at[i].ledger, claim->invoice);
	return true;
}

struct recording {
	const struct transfer *transfer;
	enum transfer_fit fit;
};

static bool apply_transfer(const void *ctx, struct invoice *invoice, int64_t now_us,
			   struct arena *mem, struct err *err UNUSED)
{
	const struct recording *r = ctx;

	transfer_record(invoice, r->transfer, r->fit, now_us, mem);
	return true;
}

/* Stores `ours`, unless it is NULL or another claim was first, and carries out the claim that holds.
 * out->invoice is NULL if there is none. */
static bool settle(const struct documents *docs, const struct unmatched_transfer *u,
		   const struct transfer_claim *ours, struct arena *mem, struct transfer_claim *out,
		   struct err *err)
{
	const struct transfer *t = &u->transfer;
	const struct field_context context = { .mem = mem };
	const struct doc_name name = { .kind = DOCUMENT_EVM_TRANSFER,
				       .scope = slice_str(t->from),
				       .key = slice_str(arena_printf(mem, "%" PRId64 " %s %s",
								     t->chain, t->hash,
								     t->index)) };
	CLEANUP(json_decref) json_t *body = json_object(), *stored = NULL;
	const struct invoice *invoice = NULL;
	bool done;

	*out = (struct transfer_claim){ 0 };
	if (ours)
		fields_write(&context, evm_transfer_fields, ours, body);
	if ((ours && !documents_create(docs, name, body, 0, &done, err)) ||
	    !documents_get(docs, name, &stored, err))
		return false;
	if (!stored)
		return true;
	if (!fields_read(&context, evm_transfer_fields, stored, out, err) ||
	    (*out->invoice && !find_claimant(docs, t, out, mem, &invoice, err)))
		return false;
	if (invoice) {
		const struct recording recording = { .transfer = t, .fit = out->fit };
		struct invoice_change change = { .ref = invoice_ref_of(invoice),
						 .apply = apply_transfer,
						 .ctx = &recording };

		if (!invoices_change(docs, &change, mem, err))
			return false;
	}
	return documents_delete(docs, listed_name(u->is_dust, transfer_id(t, mem)), &done, err);
}

bool transfers_attribute(const struct documents *docs, struct unmatched_transfer found,
			 bool *listed, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct transfer_match best = { FIT_NONE };
	struct transfer_claim ours = { 0 }, claim;
	const char *old_reason = found.reason;
	struct payers payers;

	*listed = false;
	if (!read_payers(docs, found.transfer.from, mem, &payers, err))
		return false;
	for (size_t i = 0; i < payers.n; i++)
		transfer_match(&payers.at[i].ledger, payers.at[i].address, &found.transfer, &best);
	found.reason = payers.n > 0 ? "no payment request of its sender's owner is older than it"
				    : "no owner pays from this address";
	if (best.invoice && transfer_fit_is_a_guess(best.fit))
		found.reason =
			arena_printf(mem, "it may repeat a manual payment on invoice %s of %s",
				     best.invoice->number, best.invoice->owner);
	else if (best.invoice)
		ours = (struct transfer_claim){ .invoice = best.invoice->id,
						.fit = best.fit,
						.owner = best.invoice->owner };
	if (!settle(docs, &found, ours.invoice ? &ours : NULL, mem, &claim, err))
		return false;
	if (claim.invoice || (old_reason && !strcmp(old_reason, found.reason)))
		return true;
	return add_to_list(docs, &found, old_reason ? NULL : listed, mem, err);
}

static bool retry(void *docs, const struct unmatched_transfer *transfer, struct err *err)
{
	return transfers_attribute(docs, *transfer, &(bool){ false }, err);
}

bool transfers_retry(const struct documents *docs, struct err *err)
{
	return transfers_each(docs, false, retry, (void *)docs, err);
}

static bool decide(const struct documents *docs, const struct unmatched_transfer *transfer,
		   struct transfer_claim ours, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct transfer_claim claim;

	if (!settle(docs, transfer, &ours, mem, &claim, err))
		return false;
	return (claim.invoice && strcmp(claim.invoice, ours.invoice) == 0) ||
	       err_set(err, ERR_INVALID,
		       "the transfer has just been booked or dismissed otherwise");
}

static bool is_paid_by_hand(const struct invoice *inv)
{
	return inv->standing.balance == 0 && invoice_paid(inv, false) > invoice_paid(inv, true);
}

bool transfers_assign(const struct documents *docs, const struct unmatched_transfer *transfer,
		      const struct invoice *invoice, struct err *err)
{
	if (invoice->kind != KIND_INVOICE || invoice->standing.status == INVOICE_VOID)
		return err_set(err, ERR_INVALID, "%s is void or a credit note, and cannot be paid",
			       invoice->number);
	if (strcmp(transfer->currency, invoice->currency) != 0)
		return err_set(err, ERR_INVALID,
			       "the transfer is in %s and the invoice in %s; record its value with "
			       "`pinfold invoice mark-paid --amount`, and dismiss it",
			       *transfer->currency ? transfer->currency : "another token",
			       invoice->currency);
	if (is_paid_by_hand(invoice))
		return err_set(err, ERR_INVALID,
			       "%s is paid by a manual entry, which may be this money; dismiss the "
			       "transfer, or run `pinfold invoice undo` first",
			       invoice->number);
	return decide(docs, transfer,
		      (struct transfer_claim){
			      .invoice = invoice->id, .fit = FIT_PART, .owner = invoice->owner },
		      err);
}

bool transfers_dismiss(const struct documents *docs, const struct unmatched_transfer *transfer,
		       struct err *err)
{
	return decide(docs, transfer, (struct transfer_claim){ .invoice = "", .owner = "" }, err);
}

/* ---- debt ---- */

struct cover {
	const struct invoice *invoice;
	struct map sums; /* __int128 by sender */
	bool found;
};

static bool add_to_cover(void *ctx, const struct unmatched_transfer *u, struct err *err UNUSED)
{
	struct cover *c = ctx;
	__int128 sum;
	void *slot;

	if (strcmp(u->currency, c->invoice->currency) != 0 ||
	    u->transfer.at_us / US_PER_DAY < c->invoice->date)
		return true;
	slot = map_ensure(&c->sums, slice_str(u->transfer.from), sizeof(sum));
	memcpy(&sum, slot, sizeof(sum));
	sum = amount_add(sum, transfer_amount(&u->transfer, c->invoice));
	memcpy(slot, &sum, sizeof(sum));
	c->found |= sum >= c->invoice->standing.balance;
	return true;
}

bool transfers_could_cover(const struct documents *docs, const struct ledger *ledger, int64_t today,
			   bool *out, struct err *err)
{
	*out = false;
	for (size_t i = 0; i < ledger->n && !*out; i++) {
		struct cover cover = { .invoice = &ledger->at[i] };
		const bool ok = invoice_overdue_days(cover.invoice, today) == 0 ||
				transfers_each(docs, false, add_to_cover, &cover, err);

		map_free(&cover.sums);
		if (!ok)
			return false;
		*out = cover.found;
	}
	return true;
}
