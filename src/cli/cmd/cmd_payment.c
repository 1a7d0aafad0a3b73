/* pinfold payment. */
#include "cli/ask.h"
#include "cli/cmd/billing_call.h"
#include "cli/commands.h"
#include "cli/outcome.h"

static enum exit_code show_payments(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "!DATE", "date" },    { "OWNER", "owner" },         { "INVOICE", "invoice" },
		{ "KIND", "kind" },     { ">AMOUNT", "amount" },      { "CURRENCY", "currency" },
		{ "SOURCE", "source" }, { "REFERENCE", "reference" },
	};
	static const char *const csv[] = { "date",   "owner",  "invoice",  "serial",    "kind",
					   "source", "amount", "currency", "reference", NULL };

	print_list(client, json_object_get(reply, "payments"), columns, ARRAY_LEN(columns), csv,
		   "no payments");
	return EXIT_DONE;
}

static enum exit_code show_unmatched(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "!TRANSFER", "id" }, { ">AMOUNT", "amount" },         { "!CURRENCY", "currency" },
		{ "!FROM", "from" },   { "TIME", "time", COLUMN_WHEN }, { "!REASON", "reason" },
	};
	static const char *const csv[] = { "id",     "time",     "chain",  "from",
					   "amount", "currency", "reason", NULL };

	print_list(client, json_object_get(reply, "transfers"), columns, ARRAY_LEN(columns), csv,
		   "no unmatched transfers");
	return EXIT_DONE;
}

enum exit_code cmd_payment_ls(struct invocation *in)
{
	if (is_given(in, "unmatched"))
		return billing_call(in, (struct billing_call){ .method = "GET",
							       .path = "/v1/payments/unmatched",
							       .show = show_unmatched });
	return billing_call(in, (struct billing_call){ .method = "GET",
						       .path = "/v1/payments",
						       .show = show_payments,
						       .list = "payments" });
}

static enum exit_code show_assigned(struct client *client, const json_t *invoice)
{
	struct arena *mem = client->in->mem;

	if (client->json)
		print_json(invoice);
	say_done(client->in, "Booked the transfer on invoice %s of %s. Its balance is %s %s.",
		 member(mem, invoice, "number", ""), member(mem, invoice, "owner", ""),
		 member(mem, invoice, "balance", ""), member(mem, invoice, "currency", ""));
	return EXIT_DONE;
}

enum exit_code cmd_payment_assign(struct invocation *in)
{
	CLEANUP(json) json_t *body = json_pack("{so}", "transfer", argument_json(in->args[1]));

	return billing_call(in, (struct billing_call){ .method = "POST",
						       .path = "/v1/invoices/{}/assign",
						       .body = body,
						       .show = show_assigned });
}

static enum exit_code show_dismissed(struct client *client, const json_t *reply UNUSED)
{
	say_done(client->in, "Dismissed. Nothing was booked.");
	return EXIT_DONE;
}

enum exit_code cmd_payment_dismiss(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ .method = "DELETE",
						       .path = "/v1/payments/unmatched/{}",
						       .show = show_dismissed });
}
