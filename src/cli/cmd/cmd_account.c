/* pinfold account and seller. */
#include "billing/debt.h"
#include "billing/money.h"
#include "cli/ask.h"
#include "cli/cmd/billing_call.h"
#include "cli/commands.h"
#include "cli/outcome.h"

/* One row for each currency in which the account has a balance, and at least one. */
static void add_rows(json_t *rows, const json_t *account)
{
	const json_t *balances = json_object_get(account, "balances");

	for (size_t i = 0; i == 0 || i < json_array_size(balances); i++) {
		json_t *row = json_deep_copy(account);

		json_object_update(row, json_array_get(balances, i));
		json_array_append_new(rows, row);
	}
}

/* As print_object(), with each address joined into one line. */
static void print_details(struct client *client, const json_t *details,
			  const struct column *columns, size_t n)
{
	CLEANUP(json) json_t *shown = json_deep_copy(details);

	for (size_t k = 0; k < n && !client->json; k++) {
		struct slice rest =
			slice_str(member(client->in->mem, details, columns[k].name, ""));
		const char *text = "";

		if (slice_count(rest, '\n') == 0)
			continue;
		while (rest.len > 0) {
			const struct slice line = slice_cut(&rest, '\n');

			text = arena_printf(client->in->mem, "%s%s%.*s", text, *text ? ", " : "",
					    SLICE_FMT(line));
		}
		json_object_set_new(shown, columns[k].name, json_string(text));
	}
	print_object(client, shown, columns, n);
}

static enum exit_code show_account(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "OWNER", "owner" },
		{ "STATUS", "status" },
		{ "PRICE", "price" },
		{ "NAME", "name" },
		{ "ADDRESS", "address" },
		{ "TAX ID", "tax_id" },
		{ "TAX RATE", "tax_rate" },
		{ "TAX NOTE", "tax_note" },
		{ "EMAIL", "email" },
		{ "UNCONFIRMED", "unconfirmed_email" },
		{ "PAYER", "payer" },
		{ "STRIPE ID", "stripe_customer" },
		{ "AUTO CHARGE", "auto_charge" },
		{ "OPENED", "opened" },
		{ "START", "start" },
		{ "END", "end" },
		{ "EXEMPT", "exempt" },
		{ "DEBT STAGE", "debt_stage" },
		{ "DEBT DAYS", "debt_days" },
		{ "REMOVAL ON", "removal_date" },
		{ "NOTICE WAITS", "notice_waits" },
		{ "ON HOLD", "hold" },
	};
	static const struct column balances[] = { { "CURRENCY", "currency" },
						  { ">OWED", "owed" },
						  { ">OVERDUE", "overdue" },
						  { ">CREDIT", "credit" } };

	print_details(client, reply, columns, ARRAY_LEN(columns));
	if (!client->json && json_array_size(json_object_get(reply, "balances")) > 0) {
		putchar('\n');
		print_rows(client, json_object_get(reply, "balances"), balances,
			   ARRAY_LEN(balances));
	}
	if (!client->json && json_object_get(reply, "price_terms")) {
		putchar('\n');
		print_price_terms(client, json_object_get(reply, "price_terms"));
	}
	return EXIT_DONE;
}

static enum exit_code show_accounts(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "!OWNER", "owner" },
		{ "STATUS", "status" },
		{ "PRICE", "price" },
		{ ">OWED", "owed" },
		{ ">OVERDUE", "overdue" },
		{ ">CREDIT", "credit" },
		{ "CURRENCY", "currency" },
		{ "DEBT STAGE", "debt_stage" },
		{ "REMOVAL ON", "removal_date" },
	};
	static const char *const csv[] = { "owner",  "name",       "email",        "status",
					   "price",  "currency",   "owed",         "overdue",
					   "credit", "debt_stage", "removal_date", NULL };
	const json_t *accounts = json_object_get(reply, "accounts");
	CLEANUP(json) json_t *rows = json_array();

	for (size_t i = 0; i < json_array_size(accounts); i++)
		add_rows(rows, json_array_get(accounts, i));
	print_list(client, client->json && !is_given(client->in, "csv") ? accounts : rows, columns,
		   ARRAY_LEN(columns), csv, "no accounts");
	return EXIT_DONE;
}

enum exit_code cmd_account_ls(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ "GET", "/v1/accounts", NULL, show_accounts,
						       "accounts" });
}

enum exit_code cmd_account_show(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ "GET", "/v1/account", NULL, show_account });
}

/* An option that is repeated gives a line each. */
static void set_lines(struct invocation *in, const char *option, const char *name, json_t *body)
{
	const char *text = NULL;

	for (size_t i = 0; i < in->n_given; i++)
		if (strcmp(in->given[i].name, option) == 0)
			text = text ? arena_printf(in->mem, "%s\n%s", text, in->given[i].value)
				    : in->given[i].value;
	if (text)
		json_object_set_new(body, name, argument_json(text));
}

static enum exit_code change(struct invocation *in, struct billing_call call)
{
	static const struct ask_member members[] = {
		{ "name", "name", ASK_TEXT },
		{ "tax-id", "tax_id", ASK_TEXT },
		{ "tax-rate", "tax_rate", ASK_TEXT },
		{ "tax-note", "tax_note", ASK_TEXT },
		{ "email", "email", ASK_TEXT },
		{ "payer", "payer", ASK_TEXT },
		{ "stripe-customer", "stripe_customer", ASK_TEXT },
		{ "start", "start", ASK_TEXT },
		{ "end", "end", ASK_TEXT },
		{ "exempt", "exempt", ASK_YES_NO },
		{ "hold", "hold", ASK_YES_NO },
		{ "auto-charge", "auto_charge", ASK_YES_NO },
		{ "email-code", "email_code", ASK_TEXT },
	};
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	set_lines(in, "address", "address", body);
	set_lines(in, "payment-instructions", "payment_instructions", body);
	if (!code && json_object_size(body) == 0)
		return usage_error(in,
				   "nothing to set; pass an option such as --name or --address");
	call.body = body;
	return code ? code : billing_call(in, call);
}

static enum exit_code show_contact(struct client *client, const json_t *reply)
{
	const char *waiting = member(client->in->mem, reply, "unconfirmed_email", "");
	const enum exit_code code = show_account(client, reply);

	if (!*waiting || !given(client->in, "email"))
		return code;
	if (json_is_true(json_object_get(reply, "sends_mail")))
		say_done(client->in,
			 "A code is on its way to %s. Confirm the address with `pinfold account "
			 "set --email-code CODE`.",
			 waiting);
	else
		say_done(client->in,
			 "This service sends no e-mail, so its operator has to confirm %s.",
			 waiting);
	return code;
}

/* An owner's admin has its own route, for its contact details. */
static enum exit_code is_contact_only(struct invocation *in, bool *out)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *account = NULL;
	enum exit_code code = client_open(in, &client);

	if (!code)
		code = client_find_if_allowed(&client, "/v1/account", &account);
	*out = given(in, "email-code") || json_is_true(json_object_get(account, "contact_only"));
	return code;
}

enum exit_code cmd_account_set(struct invocation *in)
{
	bool contact_only = false;
	const enum exit_code code =
		in->n_given > 0 ? is_contact_only(in, &contact_only) : EXIT_DONE;

	if (code)
		return code;
	if (contact_only)
		return change(in, (struct billing_call){ .method = "PATCH",
							 .path = "/v1/account/contact",
							 .show = show_contact });
	return change(in, (struct billing_call){ "PATCH", "/v1/account", NULL, show_account,
						 .creates_owner = true });
}

static int64_t removal_day(const json_t *entry, struct arena *mem)
{
	struct err ignored;
	int64_t day;

	return day_parse(slice_str(arena_printf(mem, "%.10s", member(mem, entry, "removed", ""))),
			 "removed", &day, &ignored)
		       ? day
		       : 0;
}

/* The first day of the latest removal.  Each removal has its own final notice. */
static int64_t latest_removal(const json_t *pins, struct arena *mem)
{
	int64_t last = 0;

	for (size_t i = 0; i < json_array_size(pins); i++) {
		const int64_t day = removal_day(json_array_get(pins, i), mem);

		last = day > last ? day : last;
	}
	return last - FINAL_NOTICE_DAYS + 1;
}

static enum exit_code show_removed(struct client *client, const json_t *reply)
{
	const json_t *pins = json_object_get(reply, "pins");
	const char *given_day = given(client->in, "since");
	struct arena *mem = client->in->mem;
	int64_t since = latest_removal(pins, mem), first = INT64_MAX;
	size_t left_out = 0;
	struct err err;

	if (given_day && !day_parse(slice_str(given_day), "--since", &since, &err))
		return usage_error(client->in, "%s", err.text);
	for (size_t i = 0; i < json_array_size(pins); i++) {
		const int64_t day = removal_day(json_array_get(pins, i), mem);

		first = day < first ? day : first;
		if (day < since)
			left_out++;
		else
			print_json(json_object_get(json_array_get(pins, i), "pin"));
	}
	if (json_array_size(pins) == 0)
		say_empty(client, "no pins were removed for debt");
	if (left_out > 0)
		fprintf(stderr,
			"Pins that were removed earlier and are not listed: %zu. Add --since %s to "
			"list all.\n",
			left_out, day_text(first, mem));
	return EXIT_DONE;
}

enum exit_code cmd_account_removed_pins(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ "GET", "/v1/account/removed-pins", NULL,
						       show_removed, "pins" });
}

static enum exit_code show_seller(struct client *client, const json_t *reply)
{
	static const struct column columns[] = { { "NAME", "name" },
						 { "ADDRESS", "address" },
						 { "TAX ID", "tax_id" },
						 { "TAX RATE", "tax_rate" },
						 { "HOW TO PAY", "payment_instructions" } };

	print_details(client, reply, columns, ARRAY_LEN(columns));
	if (json_object_size(reply) == 0)
		say_empty(client, "no details; set them with `pinfold seller set`");
	return EXIT_DONE;
}

enum exit_code cmd_seller_show(struct invocation *in)
{
	return billing_call(in, (struct billing_call){ "GET", "/v1/billing/seller", NULL,
						       show_seller });
}

enum exit_code cmd_seller_set(struct invocation *in)
{
	return change(in,
		      (struct billing_call){ "PATCH", "/v1/billing/seller", NULL, show_seller });
}
