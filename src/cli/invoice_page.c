#include "cli/invoice_page.h"

#include <stdio.h>

#include "service/fields.h"

#define ROOMY_LINES 14 /* more are set in smaller type */

static const char style[] =
	"@page{size:A4;margin:18mm}"
	"body{font:10pt/1.4 "
	"sans-serif;color:#111;max-width:174mm;margin:auto;overflow-wrap:anywhere}"
	"body.dense{font-size:7pt;line-height:1.2}.dense td{padding-block:.1em}"
	"h1{font-size:2em;margin:0 0 .8em}h2{font-size:1em;margin:0 0 .2em;color:#555}"
	".parties{display:flex;gap:10mm;margin-bottom:2em}.parties>*{flex:1}"
	"p{white-space:pre-line;margin:0}section{margin-top:1.5em;break-inside:avoid}"
	"table{border-collapse:collapse;width:100%}th,td{text-align:left;vertical-align:top}"
	".facts th{font-weight:400;color:#555;padding-right:1em}.facts *{white-space:nowrap}"
	".lines th,.lines td{padding:.35em .5em}.lines thead th{border-bottom:1px solid}"
	".lines tbody td{border-bottom:1px solid #ddd}.lines td:first-child{white-space:nowrap}"
	".lines tr>:last-child,tfoot th{text-align:right;white-space:nowrap}"
	"tfoot th{font-weight:400}tfoot .sum>*{font-weight:700}";

static void text(const char *s)
{
	for (; *s; s++)
		printf(strchr("<>&\"'", *s) ? "&#%d;" : "%c", *s);
}

/* Nothing if `value` is empty. */
static void around(const char *before, const char *value, const char *after)
{
	if (!*value)
		return;
	fputs(before, stdout);
	text(value);
	fputs(after, stdout);
}

static void print_party(const char *title, const json_t *party, const char *fallback)
{
	printf("<div><h2>%s</h2>", party || *fallback ? title : "");
	around("<p><b>", *doc_string(party, "name") ? doc_string(party, "name") : fallback,
	       "</b></p>");
	around("<p>", doc_string(party, "address"), "</p>");
	around("<p>Tax ID: ", doc_string(party, "tax_id"), "</p>");
	puts("</div>");
}

static void print_facts(const json_t *inv, bool note)
{
	fputs("<div><table class=facts>", stdout);
	if (doc_int(inv, "serial"))
		printf("<tr><th>Serial number<td>%lld", (long long)doc_int(inv, "serial"));
	around("<tr><th>Reference<td>", doc_string(inv, "number"), "");
	around("<tr><th>Corrects invoice<td>", doc_string(inv, "credits"), "");
	around("<tr><th>Date<td>", doc_string(inv, "date"), "");
	around("<tr><th>Period<td>", doc_string(inv, "period"), "");
	around("<tr><th>Due<td>", note ? "" : doc_string(inv, "due"), "");
	puts("</table></div>");
}

static void print_sum(const json_t *inv, const char *label, const char *name, bool strong)
{
	const char *amount = doc_string(inv, name);

	if (!*amount)
		return;
	printf("\n<tr%s><th colspan=2>%s", strong ? " class=sum" : "", label);
	if (strcmp(name, "tax") == 0)
		around(" at ", doc_string(inv, "tax_rate"), " %");
	around("<td>", amount, " ");
	text(doc_string(inv, "currency"));
}

static void print_lines(const json_t *inv, bool note)
{
	const json_t *lines = json_object_get(inv, "lines");
	const char *paid = doc_string(inv, "paid");

	fputs("<table class=lines><thead><tr><th>Days<th>Description<th>Amount<tbody>", stdout);
	for (size_t i = 0; i < json_array_size(lines); i++) {
		const json_t *line = json_array_get(lines, i);

		fputs("\n<tr><td>", stdout);
		text(doc_string(line, "from"));
		around(" to ", doc_string(line, "to"), "");
		fputs("<td>", stdout);
		text(doc_string(line, "description"));
		around("<td>", doc_string(line, "amount"), "");
	}
	fputs("<tfoot>", stdout);
	if (*doc_string(inv, "tax_rate")) {
		print_sum(inv, "Net", "net", false);
		print_sum(inv, "Tax", "tax", false);
	}
	print_sum(inv, "Total", "total", true);
	if (strpbrk(paid, "123456789"))
		print_sum(inv, note ? "Refunded" : "Paid", "paid", false);
	print_sum(inv, "Credited", "credited", false);
	print_sum(inv, "Paid from credit", "paid_from_credit", false);
	if (!note && strcmp(doc_string(inv, "balance"), doc_string(inv, "total")) != 0)
		print_sum(inv, "Amount due", "balance", true);
	puts("</table>");
}

void invoice_page_print(const json_t *inv)
{
	const bool note = doc_is(inv, "kind", "credit_note"),
		   open = doc_is(inv, "status", "issued") || doc_is(inv, "status", "past_due") ||
			  doc_is(inv, "status", "draft");
	const char *title = note ? "Credit note" : "Invoice";
	const json_t *payment = json_object_get(inv, "payment");

	printf("<!doctype html><html lang=en><meta charset=utf-8><title>%s ", title);
	text(doc_string(inv, "number"));
	printf("</title><style>%s</style><body%s><h1>%s%s</h1>\n<div class=parties>", style,
	       json_array_size(json_object_get(inv, "lines")) > ROOMY_LINES ? " class=dense" : "",
	       title,
	       doc_is(inv, "status", "draft")  ? " (draft)"
	       : doc_is(inv, "status", "void") ? " (void)"
					       : "");
	print_party("From", json_object_get(inv, "seller"), "");
	print_party("To", json_object_get(inv, "buyer"), doc_string(inv, "owner"));
	print_facts(inv, note);
	puts("</div>");
	print_lines(inv, note);
	around("<section><p>", doc_string(inv, "tax_note"), "</p></section>\n");
	if (open && !note) {
		around("<section><h2>How to pay</h2><p>", doc_string(inv, "payment_instructions"),
		       "</p></section>\n");
		around("<section><h2>Pay at</h2><p>", doc_string(payment, "url"),
		       "</p></section>\n");
		around("<section><h2>Pay from</h2><p>", doc_string(payment, "from"),
		       "</p></section>\n");
	}
	around("<section><h2>Transaction</h2><p>", doc_string(payment, "transaction"),
	       "</p></section>\n");
	puts("</html>");
}
