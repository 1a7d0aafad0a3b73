#include "billing/invoice_page.h"

#include <assert.h>
#include <inttypes.h>

#define ROOMY_LINES 14 /* more are set in smaller type */

static const char style[] =
	"@page{size:A4;margin:18mm}"
	"body{font:10pt/1.4 "
	"sans-serif;color:#111;max-width:174mm;margin:auto;overflow-wrap:anywhere}"
	".dense{font-size:7pt;line-height:1.2}.dense td{padding-block:.1em}"
	"h1{font-size:2em;margin:0 0 .8em}h2{font-size:1em;margin:0 0 .2em;color:#555}"
	".parties{display:flex;gap:10mm;margin-bottom:2em}.parties>*{flex:1}"
	"p{white-space:pre-line;margin:0}section{margin-top:1.5em;break-inside:avoid}"
	"table{border-collapse:collapse;width:100%}th,td{text-align:left;vertical-align:top}"
	".facts th{font-weight:400;color:#555;padding-right:1em}.facts *{white-space:nowrap}"
	".lines th,.lines td{padding:.35em .5em}.lines thead th{border-bottom:1px solid}"
	".lines tbody td{border-bottom:1px solid #ddd}.lines td:first-child{white-space:nowrap}"
	".lines tr>:last-child,tfoot th{text-align:right;white-space:nowrap}"
	".pay th{font-weight:400;color:#555;width:9em}.pay td{white-space:pre-line}"
	"small{display:block;color:#555}@media print{small{display:none}}"
	"tfoot th{font-weight:400}tfoot .sum>*{font-weight:700}";

const char *invoice_reference(const struct invoice *inv, struct arena *mem)
{
	if (inv->serial)
		return arena_printf(mem, "%" PRId64, inv->serial);
	return arena_printf(mem, "%s/%s", inv->owner, inv->number);
}

const char *invoice_corrected(const struct invoice *note, struct arena *mem)
{
	return note->standing.credits_serial
		       ? arena_printf(mem, "%" PRId64, note->standing.credits_serial)
		       : note->credits;
}

static void add_row(struct page_rows *rows, const char *label, const char *value)
{
	assert(rows->n < ARRAY_LEN(rows->at));
	if (*value)
		rows->at[rows->n++] = (struct page_row){ .label = label, .value = value };
}

static const char *network_name(int64_t chain, struct arena *mem)
{
	static const struct {
		int64_t chain;
		const char *name;
	} known[] = {
		{ .chain = 1, .name = "Ethereum" },
		{ .chain = 10, .name = "OP Mainnet" },
		{ .chain = 56, .name = "BNB Smart Chain" },
		{ .chain = 100, .name = "Gnosis" },
		{ .chain = 137, .name = "Polygon" },
		{ .chain = 314, .name = "Filecoin" },
		{ .chain = 8453, .name = "Base" },
		{ .chain = 31337, .name = "Local test network" },
		{ .chain = 42161, .name = "Arbitrum One" },
		{ .chain = 43114, .name = "Avalanche C-Chain" },
		{ .chain = 314159, .name = "Filecoin Calibration test network" },
		{ .chain = 11155111, .name = "Sepolia test network" },
	};

	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (known[i].chain == chain)
			return arena_printf(mem, "%s (chain ID %" PRId64 ")", known[i].name, chain);
	return arena_printf(mem, "The Ethereum-compatible network with chain ID %" PRId64, chain);
}

/* The wallet link starts with the token's contract, which must not be taken for the recipient. */
static void add_chain_rows(struct page_rows *rows, const struct invoice *inv, struct arena *mem)
{
	const struct payment_request *r = &inv->request;

	add_row(rows, "Recipient", r->to);
	add_row(rows, "Amount",
		arena_printf(mem, "%s %s", amount_text(inv->standing.balance, inv->decimals, mem),
			     inv->currency));
	add_row(rows, "Network", network_name(r->chain, mem));
	add_row(rows, "Token",
		*r->token ? arena_printf(mem, "%s, contract %s (do not send to it)", inv->currency,
					 r->token)
			  : arena_printf(mem, "%s, the network's own coin", inv->currency));
	add_row(rows, "Pay from", r->from);
}

struct page_rows invoice_payment_rows(const struct invoice *inv, struct arena *mem)
{
	struct page_rows rows = { 0 };

	if (inv->kind != KIND_INVOICE || inv->standing.status != INVOICE_ISSUED)
		return rows;
	add_row(&rows, "How to pay", inv->instructions);
	if (inv->provider == PROVIDER_MANUAL && inv->status != INVOICE_DRAFT)
		add_row(&rows, "Payment reference", invoice_reference(inv, mem));
	if (inv->provider != PROVIDER_EVM)
		add_row(&rows, "Pay at", inv->request.url);
	else if (*inv->request.id)
		add_chain_rows(&rows, inv, mem);
	return rows;
}

struct page {
	const struct invoice *invoice;
	struct arena *mem;
	struct buf *out;
};

static void markup(const struct page *p, const char *html)
{
	buf_add_slice(p->out, slice_str(html));
}

static void text(const struct page *p, const char *s)
{
	for (; *s; s++)
		buf_printf(p->out, strchr("<>&\"'", *s) ? "&#%d;" : "%c", *s);
}

/* Nothing if `value` is empty. */
static void around(const struct page *p, const char *before, const char *value, const char *after)
{
	if (!*value)
		return;
	markup(p, before);
	text(p, value);
	markup(p, after);
}

static const char *date_of(const struct page *p, int64_t day)
{
	return day ? day_text(day, p->mem) : "";
}

static const char *money(const struct page *p, __int128 amount)
{
	return amount_text(amount, p->invoice->decimals, p->mem);
}

static void write_party(const struct page *p, const char *title, struct party party,
			const char *fallback)
{
	const char *name = *party.name ? party.name : fallback;

	markup(p, "<div>");
	around(p, "<h2>", *name || *party.address ? title : "", "</h2>");
	around(p, "<p><b>", name, "</b></p>");
	around(p, "<p>", party.address, "</p>");
	around(p, "<p>Tax ID: ", party.tax_id, "</p>");
	markup(p, "</div>\n");
}

static void write_facts(const struct page *p)
{
	const struct invoice *inv = p->invoice;

	markup(p, "<div><table class=facts>");
	if (inv->serial)
		around(p, "<tr><th>Serial number<td>", invoice_reference(inv, p->mem), "");
	around(p, "<tr><th>Account<td>", inv->owner, "");
	if (!inv->serial)
		around(p, "<tr><th>Number in account<td>", inv->number, "");
	around(p, "<tr><th>Corrects invoice<td>", invoice_corrected(inv, p->mem), "");
	around(p, "<tr><th>Replaces invoice<td>", inv->replaces, "");
	around(p, "<tr><th>Date<td>", date_of(p, inv->date), "");
	around(p, "<tr><th>Period<td>", inv->period, "");
	if (inv->kind == KIND_INVOICE)
		around(p, "<tr><th>Due<td>", date_of(p, inv->due), "");
	markup(p, "</table></div>\n");
}

static void write_sum(const struct page *p, const char *label, __int128 amount, bool strong)
{
	markup(p, strong ? "\n<tr class=sum>" : "\n<tr>");
	around(p, "<th colspan=2>", label, "");
	around(p, "<td>", money(p, amount), " ");
	text(p, p->invoice->currency);
}

static void write_sums(const struct page *p)
{
	const struct invoice *inv = p->invoice;
	const struct standing *s = &inv->standing;
	const bool note = inv->kind == KIND_CREDIT_NOTE;

	if (*inv->tax_rate) {
		write_sum(p, "Net", inv->net, false);
		write_sum(p, arena_printf(p->mem, "Tax at %s %%", inv->tax_rate), inv->tax, false);
	}
	write_sum(p, "Total", inv->total, true);
	if (s->paid)
		write_sum(p, note ? "Refunded" : "Paid", s->paid, false);
	if (s->credited)
		write_sum(p, "Credited", s->credited, false);
	if (s->from_credit)
		write_sum(p, "Paid from credit", s->from_credit, false);
	if (!note && s->balance != inv->total)
		write_sum(p, "Amount due", s->balance, true);
}

static void write_lines(const struct page *p)
{
	markup(p, "<table class=lines><thead><tr><th>Days<th>Description<th>Amount<tbody>");
	for (size_t i = 0; i < p->invoice->n_lines; i++) {
		const struct invoice_line *line = &p->invoice->lines[i];

		markup(p, "\n<tr><td>");
		text(p, date_of(p, line->from));
		around(p, " to ", date_of(p, line->to), "");
		markup(p, "<td>");
		text(p, line->description);
		around(p, "<small>", line->arithmetic, "</small>");
		around(p, "<td>", money(p, line->amount), "");
	}
	markup(p, "<tfoot>");
	write_sums(p);
	markup(p, "</table>\n");
}

static void write_payment(const struct page *p)
{
	struct page_rows rows = invoice_payment_rows(p->invoice, p->mem);

	add_row(&rows, "Transaction", p->invoice->request.transaction);
	if (rows.n == 0)
		return;
	markup(p, "<section><h2>Payment</h2><table class=pay>");
	for (size_t i = 0; i < rows.n; i++) {
		around(p, "<tr><th>", rows.at[i].label, "");
		around(p, "<td>", rows.at[i].value, "</td>\n");
	}
	markup(p, "</table></section>\n");
}

static const char *title_of(const struct invoice *inv)
{
	return inv->kind == KIND_CREDIT_NOTE ? "Credit note" : "Invoice";
}

void invoice_page_write_article(const struct invoice *inv, int64_t today, struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const enum invoice_status status = invoice_shown_status(inv, today);
	const struct page p = { .invoice = inv, .mem = mem, .out = out };

	markup(&p, inv->n_lines > ROOMY_LINES ? "<article class=dense><h1>" : "<article><h1>");
	text(&p, title_of(inv));
	if (status == INVOICE_DRAFT || status == INVOICE_VOID)
		around(&p, " (", invoice_status_name(status), ")");
	markup(&p, "</h1>\n<div class=parties>");
	write_party(&p, "From", inv->seller, "");
	write_party(&p, "To", inv->buyer, inv->owner);
	write_facts(&p);
	markup(&p, "</div>\n");
	write_lines(&p);
	around(&p, "<section><p>", inv->tax_note, "</p></section>\n");
	write_payment(&p);
	markup(&p, "</article>\n");
}

void invoice_page_write(const struct invoice *inv, int64_t today, struct buf *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct page p = { .invoice = inv, .mem = mem, .out = out };

	around(&p, "<!doctype html><html lang=en><meta charset=utf-8><title>", title_of(inv), " ");
	text(&p, invoice_reference(inv, mem));
	buf_printf(out, "</title><style>%s</style>\n", style);
	invoice_page_write_article(inv, today, out);
	markup(&p, "</html>\n");
}
