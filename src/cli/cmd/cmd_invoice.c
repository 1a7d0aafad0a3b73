/* pinfold invoice. */
#include <unistd.h>

#include "base/counted.h"
#include "cli/ask.h"
#include "cli/cmd/billing_call.h"
#include "cli/commands.h"
#include "cli/outcome.h"

#define POLL_US     200000
#define QUIET_POLLS 300 /* without progress, until it says what may be wrong */

static void print_part(struct client *client, const json_t *part, const struct column *columns,
		       size_t n)
{
	if (json_array_size(part) == 0 && json_object_size(part) == 0)
		return;
	putchar('\n');
	if (json_is_array(part))
		print_rows(client, part, columns, n);
	else
		print_object(client, part, columns, n);
}

static enum exit_code show_invoice(struct client *client, const json_t *invoice)
{
	static const struct column facts[] = {
		{ "NUMBER", "number" },
		{ "SERIAL", "serial" },
		{ "OWNER", "owner" },
		{ "KIND", "kind" },
		{ "CORRECTS", "credits" },
		{ "STATUS", "status" },
		{ "DATE", "date" },
		{ "DUE", "due" },
		{ "NET", "net" },
		{ "TAX RATE", "tax_rate" },
		{ "TAX", "tax" },
		{ "TOTAL", "total" },
		{ "PAID", "paid" },
		{ "CREDITED", "credited" },
		{ "FROM CREDIT", "paid_from_credit" },
		{ "REFUNDED", "refunded" },
		{ "BALANCE", "balance" },
		{ "CREDIT LEFT", "unused_credit" },
		{ "CURRENCY", "currency" },
		{ "PROVIDER", "provider" },
	};
	static const struct column lines[] = {
		{ "FROM", "from" },
		{ "TO", "to" },
		{ "DESCRIPTION", "description" },
		{ "PRICE", "price" },
		{ "ARITHMETIC", "arithmetic" },
		{ ">AMOUNT", "amount" },
	};
	static const struct column request[] = {
		{ "PAYMENT", "status" },   { "REFERENCE", "id" },
		{ "RECIPIENT", "to" },     { "CHAIN", "chain" },
		{ "TOKEN", "token" },      { "PAY AT", "url" },
		{ "PAY FROM", "from" },    { "TRANSACTION", "transaction" },
		{ "LAST ERROR", "error" },
	};
	static const struct column payments[] = {
		{ "!PAYMENT", "id" },          { "DATE", "date" },           { "SOURCE", "source" },
		{ ">AMOUNT", "amount" },       { "REFERENCE", "reference" }, { "UNDONE", "undone" },
		{ "SAME AS", "duplicate_of" },
	};

	print_object(client, invoice, facts, ARRAY_LEN(facts));
	if (client->json)
		return EXIT_DONE;
	print_part(client, json_object_get(invoice, "lines"), lines, ARRAY_LEN(lines));
	print_part(client, json_object_get(invoice, "payment"), request, ARRAY_LEN(request));
	print_part(client, json_object_get(invoice, "payments"), payments, ARRAY_LEN(payments));
	return EXIT_DONE;
}

/* Copies nested values to where the columns of the CSV find them. */
static void add_csv_cells(json_t *invoices, struct arena *mem)
{
	for (size_t i = 0; i < json_array_size(invoices); i++) {
		json_t *invoice = json_array_get(invoices, i);
		const json_t *buyer = json_object_get(invoice, "buyer");
		const json_t *payments = json_object_get(invoice, "payments");
		const char *dates = "";

		for (size_t k = 0; k < json_array_size(payments); k++) {
			const json_t *p = json_array_get(payments, k);
			const char *date = member(mem, p, "date", "");

			if (!json_is_true(json_object_get(p, "undone")) && !strstr(dates, date))
				dates = arena_printf(mem, "%s%s%s", dates, *dates ? " " : "", date);
		}
		json_object_update_new(invoice,
				       json_pack("{ss ss ss}", "buyer_name",
						 member(mem, buyer, "name", ""), "buyer_tax_id",
						 member(mem, buyer, "tax_id", ""), "payment_dates",
						 dates));
	}
}

static enum exit_code show_invoices(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "!NUMBER", "number" },   { "OWNER", "owner" },       { "KIND", "kind" },
		{ "STATUS", "status" },    { "!DATE", "date" },        { "!DUE", "due" },
		{ "!TOTAL", "total" },     { "CURRENCY", "currency" }, { "PROVIDER", "provider" },
		{ ">BALANCE", "balance" }, { ">SERIAL", "serial" },
	};
	static const char *const csv[] = {
		"serial",       "number",   "owner",         "kind",     "credits",  "status",
		"period",       "date",     "due",           "currency", "net",      "tax_rate",
		"tax",          "total",    "paid",          "balance",  "provider", "buyer_name",
		"buyer_tax_id", "refunded", "payment_dates", NULL
	};
	const json_t *failures = json_object_get(reply, "failures");
	struct arena *mem = client->in->mem;

	if (is_given(client->in, "csv"))
		add_csv_cells(json_object_get(reply, "invoices"), mem);
	print_list(client, json_object_get(reply, "invoices"), columns, ARRAY_LEN(columns), csv,
		   "no invoices");
	for (size_t i = 0; i < json_array_size(failures); i++)
		fprintf(stderr, "pinfold: owner %s: %s\n",
			text_cleaned(member(client->in->mem, json_array_get(failures, i), "owner",
					    ""),
				     mem),
			text_cleaned(member(client->in->mem, json_array_get(failures, i), "error",
					    ""),
				     mem));
	return json_array_size(failures) > 0 ? EXIT_FAILED : EXIT_DONE;
}

enum exit_code cmd_invoice_ls(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ "GET", "/v1/invoices", NULL, show_invoices,
						       "invoices" });
}

enum exit_code cmd_invoice_preview(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ "GET", "/v1/invoices/preview", NULL,
						       show_invoice });
}

static enum exit_code show_issued(struct client *client, const json_t *reply)
{
	const json_t *list = json_object_get(reply, "invoices");
	const enum exit_code code = (list ? show_invoices : show_invoice)(client, reply);
	const size_t n = list ? json_array_size(list) : 1;

	say_done(client->in, "Issued %s.", counted(n, "invoice").text);
	return code;
}

enum exit_code cmd_invoice_issue(struct invocation *in)
{
	if (is_given(in, "all-owners"))
		return billing_call(in, (struct billing_call){ "POST", "/v1/invoices", NULL,
							       show_issued, "invoices" });
	return billing_call(in, (struct billing_call){ "POST", "/v1/invoices", NULL, show_issued,
						       .creates_owner = true });
}

static enum exit_code print_page(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(buf_free) struct buf page = { 0 };
	enum exit_code code = client_open(in, &client);

	if (code)
		return code;
	code = client_get_text(&client,
			       arena_printf(in->mem, "/v1/invoices/%s?format=html",
					    client_escape(&client, in->args[0])),
			       &page);
	if (code)
		return code;
	printf("%.*s", SLICE_FMT(buf_slice(&page)));
	return EXIT_DONE;
}

enum exit_code cmd_invoice_show(struct invocation *in)
{
	if (is_given(in, "html"))
		return print_page(in);
	return billing_call(in,
			    (struct billing_call){ "GET", "/v1/invoices/{}", NULL, show_invoice });
}

static enum exit_code show_payment(struct client *client, const json_t *invoice)
{
	struct arena *mem = client->in->mem;
	const char *state = member(mem, json_object_get(invoice, "payment"), "status", "");
	const enum exit_code code = show_invoice(client, invoice);

	(void)fflush(stdout);
	if (strcmp(member(mem, invoice, "provider", ""), "stripe") == 0) /* it is told */
		return code;
	if (strpbrk(member(mem, invoice, "balance", ""), "123456789") && *state &&
	    strcmp(state, "paid") != 0 && strcmp(state, "void") != 0)
		fprintf(stderr, "%s\n",
			text_cleaned(
				arena_printf(
					mem,
					"The provider %s is not told of this payment. To ask only "
					"for the remaining %s %s, void the invoice and issue it "
					"again. Otherwise any surplus becomes credit.",
					member(mem, invoice, "provider", ""),
					member(mem, invoice, "balance", ""),
					member(mem, invoice, "currency", "")),
				mem));
	return code;
}

static enum exit_code enter(struct invocation *in, const char *path, show_fn *show,
			    enum call_effect effect)
{
	static const struct ask_member members[] = { { "amount", "amount", ASK_TEXT },
						     { "date", "date", ASK_TEXT },
						     { "reference", "reference", ASK_TEXT },
						     { "payment", "payment", ASK_NUMBER } };
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	return code ? code
		    : billing_call(in, (struct billing_call){
					       .method = "POST",
					       .path = path,
					       .body = json_object_size(body) > 0 ? body : NULL,
					       .show = show,
					       .effect = effect });
}

enum exit_code cmd_invoice_void(struct invocation *in)
{
	return enter(in, "/v1/invoices/{}/void", show_invoice, CALL_KEYED);
}

enum exit_code cmd_invoice_mark_paid(struct invocation *in)
{
	return enter(in, "/v1/invoices/{}/mark-paid", show_payment, CALL_KEYED);
}

static enum exit_code show_credit(struct client *client, const json_t *note)
{
	struct arena *mem = client->in->mem;
	const enum exit_code code = show_invoice(client, note);

	if (!json_is_true(json_object_get(note, "discount")))
		say_done(client->in,
			 "To bill the month again, run `pinfold invoice issue --owner %s --period "
			 "%s`.",
			 member(mem, note, "owner", ""), member(mem, note, "period", ""));
	return code;
}

enum exit_code cmd_invoice_credit(struct invocation *in)
{
	return enter(in, "/v1/invoices/{}/credit", show_credit, CALL_ONCE);
}

enum exit_code cmd_invoice_write_off(struct invocation *in)
{
	return enter(in, "/v1/invoices/{}/write-off", show_invoice, CALL_KEYED);
}

enum exit_code cmd_invoice_undo(struct invocation *in)
{
	return enter(in, "/v1/invoices/{}/undo", show_invoice, CALL_KEYED);
}

static bool is_phase(const json_t *state, const char *name)
{
	const char *phase = json_string_value(json_object_get(state, "phase"));

	return phase && strcmp(phase, name) == 0;
}

static enum exit_code show_reconciled(struct client *client, const json_t *state)
{
	static const struct column columns[] = { { "OWNER", "owner" },
						 { "!NUMBER", "number" },
						 { "FINDING", "finding" } };
	struct arena *mem = client->in->mem;

	if (client->json)
		print_json(state);
	else
		print_rows(client, json_object_get(state, "findings"), columns, ARRAY_LEN(columns));
	(void)fflush(stdout);
	if (is_phase(state, "failed")) {
		fprintf(stderr, "pinfold: the comparison is incomplete: %s\n",
			text_cleaned(member(client->in->mem, state, "error", ""), mem));
		return EXIT_FAILED;
	}
	fprintf(stderr,
		"The store agrees with the payment providers now. The last serial number that it "
		"knows is %s.\n"
		"Invoices of other providers than Stripe may have been issued after the backup. "
		"Check your "
		"records, then run `pinfold billing resume --last-serial N`.\n",
		member(mem, state, "last_serial", "0"));
	return EXIT_DONE;
}

static enum exit_code await_reconciled(struct client *client, const json_t *started UNUSED)
{
	const char *said = "";

	for (int quiet = 0;; quiet++, usleep(POLL_US)) {
		CLEANUP(json) json_t *state = NULL;
		enum exit_code code =
			client_call(client, "GET", "/v1/billing/reconcile", NULL, &state);
		char progress[120];

		if (code)
			return code;
		if (is_phase(state, "done") || is_phase(state, "failed"))
			return show_reconciled(client, state);
		if (is_phase(state, "not_started"))
			return fputs("pinfold: billing was resumed or restored meanwhile\n",
				     stderr),
			       EXIT_FAILED;
		snprintf(progress, sizeof(progress), "Comparing (%s): %s invoices so far.",
			 member(client->in->mem, state, "phase", ""),
			 member(client->in->mem, state, "checked", "0"));
		if (strcmp(progress, said) != 0) {
			said = arena_printf(client->in->mem, "%s", progress);
			fprintf(stderr, "%s\n", text_cleaned(said, client->in->mem));
			quiet = 0;
		}
		if (quiet == QUIET_POLLS)
			fputs("Still waiting. If billing.embedded is false, `pinfold billing` must "
			      "run.\n",
			      stderr);
	}
}

enum exit_code cmd_invoice_reconcile(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ "POST", "/v1/billing/reconcile", NULL,
						       await_reconciled });
}
