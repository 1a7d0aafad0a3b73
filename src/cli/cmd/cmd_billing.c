/* pinfold usage, price, account and invoice. */
#include <stdlib.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "config/option_value.h"

typedef enum exit_code show_fn(struct client *client, const json_t *reply);

/* One call.  "{}" in `path` is the first argument, and the options for dates become its query. */
static enum exit_code run(struct invocation *in, const char *method, const char *path,
			  const json_t *body, show_fn *show)
{
	static const char *const dates[] = { "from", "to", "period", "effective" };
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_open(in, &client);
	const char *hole = strstr(path, "{}");

	if (code)
		return code;
	if (hole)
		path = arena_printf(in->mem, "%.*s%s%s", (int)(hole - path), path,
				    client_escape(&client, in->args[0]), hole + 2);
	for (size_t i = 0; i < ARRAY_LEN(dates) && !body; i++)
		if (given(in, dates[i]))
			path = arena_printf(in->mem, "%s%c%s=%s", path,
					    strchr(path, '?') ? '&' : '?', dates[i],
					    client_escape(&client, given(in, dates[i])));
	code = client_call(&client, method, path, body, &reply);
	return code || !show ? code : show(&client, reply);
}

static enum exit_code show_days(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "!DAY", "day" },
		{ ">STORED", "bytes", COLUMN_SIZE },
		{ ">BYTE-SECONDS", "byte_seconds" },
		{ ">WITH REPLICAS", "replica_byte_seconds" },
	};
	const json_t *days = json_object_get(reply, "days");

	if (!is_given(client->in, "csv")) {
		print_rows(client, days, columns, ARRAY_LEN(columns));
		return EXIT_DONE;
	}
	puts("day,bytes,byte_seconds,replica_byte_seconds");
	for (size_t i = 0; i < json_array_size(days); i++)
		for (size_t k = 0; k < ARRAY_LEN(columns); k++)
			printf("%s%c",
			       member(client->in->mem, json_array_get(days, i), columns[k].name,
				      ""),
			       k + 1 < ARRAY_LEN(columns) ? ',' : '\n');
	return EXIT_DONE;
}

enum exit_code cmd_usage(struct invocation *in)
{
	return run(in, "GET", "/v1/usage/daily", NULL, show_days);
}

static enum exit_code show_check(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "CONSISTENT", "consistent" },
		{ "ROLLUPS OK", "rollups_consistent" },
		{ "METERED", "metered_bytes" },
		{ "PINNED", "pinned_bytes" },
		{ "METERED ALL", "metered_replica_bytes" },
		{ "PINNED ALL", "pinned_replica_bytes" },
	};

	print_object(client, reply, columns, ARRAY_LEN(columns));
	return json_is_true(json_object_get(reply, "consistent")) &&
			       json_is_true(json_object_get(reply, "rollups_consistent"))
		       ? EXIT_DONE
		       : EXIT_FAILED;
}

enum exit_code cmd_usage_check(struct invocation *in)
{
	return run(in, "GET", "/v1/usage/check", NULL, show_check);
}

enum exit_code cmd_usage_recompute(struct invocation *in)
{
	return run(in, "POST", "/v1/usage/recompute", NULL, NULL);
}

static enum exit_code show_account(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "OWNER", "owner" },
		{ "PRICE", "price" },
		{ "EMAIL", "email" },
		{ "PAYER", "payer" },
		{ "STRIPE ID", "stripe_customer" },
		{ "DEBT STAGE", "debt_stage" },
		{ "DEBT DAYS", "debt_days" },
		{ "ON HOLD", "hold" },
	};

	print_object(client, reply, columns, ARRAY_LEN(columns));
	return EXIT_DONE;
}

enum exit_code cmd_account_show(struct invocation *in)
{
	return run(in, "GET", "/v1/account", NULL, show_account);
}

enum exit_code cmd_account_set(struct invocation *in)
{
	static const struct ask_member members[] = { { "email", "email", ASK_TEXT },
						     { "payer", "payer", ASK_TEXT },
						     { "hold", "hold", ASK_YES_NO } };
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	if (!code && json_object_size(body) == 0)
		return usage_error(in, "give --email, --payer or --hold");
	return code ? code : run(in, "PATCH", "/v1/account", body, show_account);
}

static enum exit_code add_fill_levels(struct invocation *in, json_t *body)
{
	const struct texts items = given_all(in, "fill");
	json_t *levels = json_array();

	json_object_set_new(body, "fill", levels);
	for (size_t i = 0; i < items.n; i++) {
		char *end;
		long percent = strtol(items.items[i], &end, 10);

		end += *end == '%';
		if (end == items.items[i] || *end != '=')
			return usage_error(in,
					   "--fill must be PERCENT=MULTIPLIER, such as 80=1.25");
		json_array_append_new(levels,
				      json_pack("{sIso?}", "from_percent", (json_int_t)percent,
						"multiplier", json_string(end + 1)));
	}
	return EXIT_DONE;
}

enum exit_code cmd_price_set(struct invocation *in)
{
	static const struct ask_member members[] = {
		{ "currency", "currency", ASK_TEXT },   { "decimals", "decimals", ASK_NUMBER },
		{ "included", "included", ASK_BYTES },  { "minimum", "minimum", ASK_TEXT },
		{ "effective", "effective", ASK_TEXT }, { "due-days", "due_days", ASK_NUMBER },
		{ "provider", "provider", ASK_TEXT },
	};
	json_t *tiers = json_array();
	CLEANUP(json)
	json_t *body = json_pack("{sosbsb}", "tiers", tiers, "volume", is_given(in, "volume"),
				 "per_replica", is_given(in, "per-replica"));
	const struct texts limits = given_all(in, "tier");
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	if (code || (code = add_fill_levels(in, body)))
		return code;
	if (!given(in, "rate") || !given(in, "currency"))
		return usage_error(in, "--rate and --currency are required");
	json_object_set_new(body, "name", json_string(in->args[0]));
	for (size_t i = 0; i < limits.n; i++) {
		const char *item = limits.items[i], *rate = strchr(item, '=');
		uint64_t size;

		if (!rate ||
		    !size_parse(arena_printf(in->mem, "%.*s", (int)(rate - item), item), &size))
			return usage_error(in, "--tier must be SIZE=RATE, such as 1TiB=0.03");
		json_array_append_new(tiers, json_pack("{sIso?}", "up_to", (json_int_t)size, "rate",
						       json_string(rate + 1)));
	}
	json_array_append_new(tiers, json_pack("{so?}", "rate", json_string(given(in, "rate"))));
	return run(in, "POST", "/v1/prices", body, NULL);
}

static enum exit_code show_prices(struct client *client, const json_t *reply)
{
	static const struct column columns[] = {
		{ "NAME", "name" },
		{ ">VERSION", "version" },
		{ "!EFFECTIVE", "effective" },
		{ "CURRENCY", "currency" },
		{ "RATES", "rates", COLUMN_LIST },
		{ "PROVIDER", "provider" },
		{ ">INCLUDED", "included", COLUMN_SIZE },
		{ ">MINIMUM", "minimum" },
	};
	const json_t *prices = json_object_get(reply, "prices");

	for (size_t i = 0; i < json_array_size(prices) && !client->json; i++) {
		const json_t *tiers = json_object_get(json_array_get(prices, i), "tiers");
		json_t *rates = json_array();

		for (size_t k = 0; k < json_array_size(tiers); k++)
			json_array_append(rates, json_object_get(json_array_get(tiers, k), "rate"));
		json_object_set_new(json_array_get(prices, i), "rates", rates);
	}
	print_rows(client, prices, columns, ARRAY_LEN(columns));
	if (json_array_size(prices) == 0)
		say_empty(client, "no prices");
	return EXIT_DONE;
}

enum exit_code cmd_price_ls(struct invocation *in)
{
	return run(in, "GET", "/v1/prices", NULL, show_prices);
}

enum exit_code cmd_price_assign(struct invocation *in)
{
	return run(in, "POST", "/v1/prices/{}/assign", NULL, NULL);
}

static const struct column invoice_columns[] = {
	{ "!NUMBER", "number" }, { "OWNER", "owner" },       { "KIND", "kind" },
	{ "STATUS", "status" },  { "DATE", "date" },         { "DUE", "due" },
	{ "TOTAL", "total" },    { "CURRENCY", "currency" }, { "PROVIDER", "provider" },
};
static const struct column payment_columns[] = {
	{ "PAYMENT", "status" },
	{ "REFERENCE", "id" },
	{ "PAY AT", "url" },
	{ "PAY FROM", "from" },
	{ "TRANSACTION", "transaction" },
	{ "LAST ERROR", "error" },
};
static const struct column line_columns[] = {
	{ "FROM", "from" },
	{ "TO", "to" },
	{ "DESCRIPTION", "description" },
	{ "ARITHMETIC", "arithmetic" },
	{ ">AMOUNT", "amount" },
};

static const char *head_of(const struct column *column)
{
	return column->head + strspn(column->head, "!>");
}

static void print_html_cell(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	fputs("<td>", stdout);
	for (; text && *text; text++)
		printf(strchr("<>&\"'", *text) ? "&#%d;" : "%c", *text);
}

static void print_html_rows(const json_t *object, const struct column *columns, size_t n)
{
	for (size_t k = 0; k < n; k++) {
		if (!json_object_get(object, columns[k].name))
			continue;
		printf("\n<tr><th>%s", head_of(&columns[k]));
		print_html_cell(object, columns[k].name);
	}
}

static void print_html(const json_t *invoice, const json_t *lines)
{
	puts("<!doctype html><html lang=en><meta charset=utf-8><title>Invoice</title>"
	     "<style>body{font-family:sans-serif}th,td{text-align:left;padding:.3em "
	     ".8em}</style><h1>Invoice</h1><table>");
	print_html_rows(invoice, invoice_columns, ARRAY_LEN(invoice_columns));
	print_html_rows(json_object_get(invoice, "payment"), payment_columns,
			ARRAY_LEN(payment_columns) - 1);
	puts("</table><hr><table><tr>");
	for (size_t k = 0; k < ARRAY_LEN(line_columns); k++)
		printf("<th>%s", head_of(&line_columns[k]));
	for (size_t i = 0; i < json_array_size(lines); i++) {
		fputs("\n<tr>", stdout);
		for (size_t k = 0; k < ARRAY_LEN(line_columns); k++)
			print_html_cell(json_array_get(lines, i), line_columns[k].name);
	}
	puts("</table></html>");
}

static enum exit_code show_invoice(struct client *client, const json_t *invoice)
{
	const json_t *lines = json_object_get(invoice, "lines");

	if (is_given(client->in, "html")) {
		print_html(invoice, lines);
		return EXIT_DONE;
	}
	print_object(client, invoice, invoice_columns, ARRAY_LEN(invoice_columns));
	if (client->json)
		return EXIT_DONE;
	putchar('\n');
	print_rows(client, lines, line_columns, ARRAY_LEN(line_columns));
	if (json_object_get(invoice, "payment")) {
		putchar('\n');
		print_object(client, json_object_get(invoice, "payment"), payment_columns,
			     ARRAY_LEN(payment_columns));
	}
	return EXIT_DONE;
}

static enum exit_code show_invoices(struct client *client, const json_t *reply)
{
	print_rows(client, json_object_get(reply, "invoices"), invoice_columns,
		   ARRAY_LEN(invoice_columns));
	if (json_array_size(json_object_get(reply, "invoices")) == 0)
		say_empty(client, "no invoices");
	return EXIT_DONE;
}

enum exit_code cmd_invoice_ls(struct invocation *in)
{
	return run(in, "GET", "/v1/invoices", NULL, show_invoices);
}

enum exit_code cmd_invoice_preview(struct invocation *in)
{
	return run(in, "GET", "/v1/invoices/preview", NULL, show_invoice);
}

enum exit_code cmd_invoice_issue(struct invocation *in)
{
	return run(in, "POST", "/v1/invoices", NULL, show_invoice);
}

enum exit_code cmd_invoice_show(struct invocation *in)
{
	return run(in, "GET", "/v1/invoices/{}", NULL, show_invoice);
}

enum exit_code cmd_invoice_void(struct invocation *in)
{
	return run(in, "POST", "/v1/invoices/{}/void", NULL, show_invoice);
}

enum exit_code cmd_invoice_mark_paid(struct invocation *in)
{
	return run(in, "POST", "/v1/invoices/{}/mark-paid", NULL, show_invoice);
}
