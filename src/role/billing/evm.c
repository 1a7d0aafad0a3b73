/* Payment requests on an EVM chain.  evm_scan.h finds and records the payments. */
#include <inttypes.h>

#include "role/billing/evm_scan.h"
#include "service/billing/transfers.h"

/* The token's contract, "native", or NULL. */
static const char *token_of(const struct provider_call *c)
{
	for (size_t i = 0; i < c->options->n_evm_tokens; i++) {
		struct slice item = slice_str(c->options->evm_tokens[i]);

		if (slice_eq_str(slice_cut(&item, '='), c->invoice->currency))
			return (const char *)item.ptr;
	}
	return NULL;
}

/* With an earlier request, the scan has recorded such a payment as credit. */
static bool may_be_paid_already(const struct provider_call *c, const struct evm_scan *scan)
{
	const struct payment_request *r = &c->report.request;

	for (const struct invoice *other = c->ledger->at; other < c->ledger->at + c->ledger->n;
	     other++)
		if (other->request.chain == r->chain && !strcmp(other->request.from, r->from) &&
		    !strcmp(other->request.token, r->token))
			return false;
	return scan->floor > 0 && strncmp(c->invoice->period, day_text(scan->floor_until, c->mem),
					  strlen("2031-01")) <= 0;
}

/* The payment request is an ERC-681 URL. */
static bool send_request(struct provider_call *c, struct err *err)
{
	struct payment_request *r = &c->report.request;
	const char *token = token_of(c);
	struct evm_scan scan;
	__int128 units;
	int64_t head;

	r->to = evm_address(c->options->settings->evm.recipient, c->mem);
	r->from = evm_address(c->account->payer, c->mem);
	if (!*r->to || !token)
		return err_set(
			err, ERR_INVALID,
			"billing.evm.recipient must be set, and billing.evm.tokens must list %s",
			c->invoice->currency);
	if (!*r->from)
		return err_set(err, ERR_INVALID,
			       "the owner has no payer address; set it with `pinfold account set "
			       "--payer`");
	r->token = evm_address(token, c->mem);
	if (!evm_number(c, "eth_chainId", &r->chain, err) ||
	    !evm_number(c, "eth_blockNumber", &head, err) ||
	    !evm_places(c, r->token, &r->scan.places, err) ||
	    !evm_scan_read(c, r->chain, &scan, err))
		return false;
	if (!amount_to_units(invoice_asked(c->invoice), c->invoice->decimals,
			     (unsigned)r->scan.places, &units))
		return err_set(err, ERR_INVALID, "the invoice's total is too large for the token");
	r->id = c->invoice->id;
	r->units = decimal_text(units, 0, c->mem);
	r->first_block = may_be_paid_already(c, &scan) ? scan.floor : head + 1;
	r->url = *r->token ? arena_printf(c->mem,
					  "ethereum:%s@%" PRId64 "/transfer?address=%s&uint256=%s",
					  r->token, r->chain, r->to, r->units)
			   : arena_printf(c->mem, "ethereum:%s@%" PRId64 "?value=%s", r->to,
					  r->chain, r->units);
	r->state = REQUEST_OPEN;
	c->more = true;
	return true;
}

/* An owner may pay in another token than it was asked for.  One whose contract cannot be read is
 * reported by its own invoices. */
static bool watch_tokens(struct provider_call *c, const struct payment_request *r, struct err *err)
{
	for (size_t i = 0; i < c->options->n_evm_tokens; i++) {
		struct payment_request other = *r;

		other.token = evm_address(strchr(c->options->evm_tokens[i], '=') + 1, c->mem);
		if (!evm_places(c, other.token, &other.scan.places, &(struct err){ 0 }))
			continue;
		if (!evm_scan_watch(c, &other, err))
			return false;
	}
	return true;
}

bool evm_watch_configured(struct provider_call *c, struct err *err)
{
	struct payment_request r = { .to = evm_address(c->options->settings->evm.recipient,
						       c->mem) };

	if (!*r.to)
		return true;
	if (!evm_number(c, "eth_chainId", &r.chain, err) ||
	    !evm_number(c, "eth_blockNumber", &r.first_block, err))
		return false;
	r.first_block++;
	return watch_tokens(c, &r, err);
}

/* The scan hears of a request only once that is stored, or it could not match a transfer to it. */
static bool refresh(struct provider_call *c, struct evm_scan *scan, struct err *err)
{
	const struct slice owner = slice_str(c->invoice->owner);
	const char *payer = evm_address(c->account->payer, c->mem);
	struct payment_request *r = &c->report.request;

	if (*payer && strcmp(payer, r->from) != 0 &&
	    !transfers_add_payer(c->docs, payer, owner, err))
		return false;
	if (!r->scan.watched && !transfers_add_payer(c->docs, r->from, owner, err))
		return false;
	if (!r->scan.watched && !evm_places(c, r->token, &r->scan.places, err))
		return false;
	if (!r->scan.watched && (!watch_tokens(c, r, err) || !evm_scan_watch(c, r, err)))
		return false;
	r->scan.watched = true;
	return evm_scan_refresh(c, r->chain, c->fresh ? 0 : c->options->settings->check_us / 2,
				scan, err) &&
	       (!*scan->error ||
		err_set(err, scan->permanent ? ERR_INVALID : ERR_UNAVAILABLE, "%s", scan->error));
}

static bool ask(struct provider_call *c, struct err *err)
{
	const char *payer = evm_address(c->account->payer, c->mem);
	struct payment_request *r = &c->report.request;
	struct evm_scan scan;

	if (!refresh(c, &scan, err))
		return false;
	r->scan.end = 0;
	if (scan.passed_at == 0 || !scan.current)
		r->state = REQUEST_UNKNOWN;
	else if (strstr(scan.pending, r->from) || (*payer && strstr(scan.pending, payer)))
		r->state = REQUEST_PENDING;
	else
		r->state = REQUEST_OPEN;
	return true;
}

/* A transfer that was made before the invoice was voided still belongs to it. */
static bool close_request(struct provider_call *c, struct err *err)
{
	struct payment_request *r = &c->report.request;
	struct evm_scan scan;
	struct evm_head head;

	r->state = REQUEST_VOID;
	if (!*r->id || (r->scan.watched && c->invoice->status != INVOICE_VOID))
		return true;
	if (!refresh(c, &scan, err) ||
	    (r->scan.end == 0 && !evm_read_head(c, r->chain, &head, err)))
		return false;
	if (r->scan.end == 0 && head.current)
		r->scan.end = head.newest > 0 ? head.newest : -1;
	if (r->scan.end == 0 || scan.reached <= r->scan.end)
		r->state = REQUEST_UNKNOWN;
	return true;
}

const struct provider evm_provider = { send_request, ask, close_request };
