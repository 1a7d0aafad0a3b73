/* pinfold usage and price. */
#include <stdlib.h>
#include <unistd.h>

#include "cli/ask.h"
#include "cli/cmd/billing_call.h"
#include "cli/commands.h"
#include "config/option_value.h"

static enum exit_code run(struct invocation *in, const char *method, const char *path,
			  const json_t *body, show_fn *show)
{
	return billing_call(in, (struct billing_call){ method, path, body, show });
}

/* Completes the `n` leading columns of a usage table.  Scripts read the byte-seconds from a pipe. */
static size_t add_usage_columns(struct column columns[TABLE_COLUMNS_MAX], size_t n)
{
	if (!isatty(STDOUT_FILENO)) {
		columns[n++] = (struct column){ ">BYTE-SECONDS", "byte_seconds" };
		columns[n++] = (struct column){ ">WITH REPLICAS", "replica_byte_seconds" };
	}
	columns[n++] = (struct column){ ">USAGE", "byte_seconds", COLUMN_BYTE_SECONDS };
	columns[n++] =
		(struct column){ ">ALL COPIES", "replica_byte_seconds", COLUMN_BYTE_SECONDS };
	return n;
}

static enum exit_code show_days(struct client *client, const json_t *reply)
{
	static const char *const csv[] = { "day", "bytes", "byte_seconds", "replica_byte_seconds" };
	struct column columns[TABLE_COLUMNS_MAX] = { { "!DAY", "day" },
						     { ">STORED", "bytes", COLUMN_SIZE } };
	CLEANUP(json)
	json_t *days = days_to_show(client, json_object_get(reply, "days"),
				    (const char *const[]){ "bytes", "byte_seconds", NULL });

	if (!is_given(client->in, "csv")) {
		print_rows(client, days, columns, add_usage_columns(columns, 2));
		if (json_array_size(days) == 0)
			say_empty(client, "no usage in this period");
		return EXIT_DONE;
	}
	puts("day,bytes,byte_seconds,replica_byte_seconds");
	for (size_t i = 0; i < json_array_size(days); i++)
		for (size_t k = 0; k < ARRAY_LEN(csv); k++)
			printf("%s%c", member(client->in->mem, json_array_get(days, i), csv[k], ""),
			       k + 1 < ARRAY_LEN(csv) ? ',' : '\n');
	return EXIT_DONE;
}

static enum exit_code show_owners(struct client *client, const json_t *reply)
{
	struct column columns[TABLE_COLUMNS_MAX] = { { "!OWNER", "owner" },
						     { ">STORED", "bytes", COLUMN_SIZE },
						     { ">GIB-MONTHS", "gib_months" } };
	static const char *const csv[] = {
		"owner", "bytes", "gib_months", "byte_seconds", "replica_byte_seconds", NULL
	};
	size_t n = add_usage_columns(columns, 3);

	columns[n++] = (struct column){ ">REMOVED", "removed_bytes", COLUMN_SIZE };
	print_list(client, json_object_get(reply, "owners"), columns, n, csv, "no owners");
	return EXIT_DONE;
}

enum exit_code cmd_usage(struct invocation *in)
{
	if (is_given(in, "all-owners"))
		return billing_call(in, (struct billing_call){ "GET", "/v1/usage/daily", NULL,
							       show_owners, "owners" });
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

static enum exit_code add_fill_levels(struct invocation *in, json_t *body)
{
	const struct texts items = given_all(in, "fill");
	json_t *levels = json_array();

	json_object_set_new(body, "fill", levels);
	for (size_t i = 0; i < items.n && strcmp(items.items[i], "none") != 0; i++) {
		char *end;
		long percent = strtol(items.items[i], &end, 10);

		end += *end == '%';
		if (end == items.items[i] || *end != '=')
			return usage_error(in,
					   "--fill must be PERCENT=MULTIPLIER, such as 80=1.25");
		json_array_append_new(levels,
				      json_pack("{sIso}", "from_percent", (json_int_t)percent,
						"multiplier", argument_json(end + 1)));
	}
	return EXIT_DONE;
}

static const char *list_text(const json_t *list, struct arena *mem)
{
	const char *text = "";

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		const char *limit = json_object_get(item, "up_to")
					    ? member_size(mem, item, "up_to")
					    : member(mem, item, "from_percent", "");

		text = arena_printf(mem, "%s%s%s%s%s", text, i ? ", " : "", limit,
				    *limit ? "=" : "",
				    member(mem, item, "rate", member(mem, item, "multiplier", "")));
	}
	return *text ? text : "none";
}

/* `setting` has the name, the member and its default. */
static const char *setting_text(const json_t *price, const char *const setting[3],
				struct arena *mem)
{
	const json_t *value = json_object_get(price, setting[1]);

	if (json_is_array(value))
		return list_text(value, mem);
	return value && (strstr(setting[1], "included") || !strcmp(setting[1], "traffic_cap"))
		       ? member_size(mem, price, setting[1])
		       : member(mem, price, setting[1], setting[2]);
}

static const char *const settings[][3] = {
	{ "currency", "currency", "" },
	{ "decimals", "decimals", "2" },
	{ "rates", "tiers", "" },
	{ "volume", "volume", NULL },
	{ "included", "included", "0 B" },
	{ "minimum", "minimum", "0" },
	{ "per-copy", "per_replica", NULL },
	{ "fill", "fill", "none" },
	{ "provider", "provider", "manual" },
	{ "due-days", "due_days", "14" },
	{ "traffic-rate", "traffic_rate", "0" },
	{ "free traffic", "traffic_included", "0 B" },
	{ "traffic-cap", "traffic_cap", "none" },
};

void print_price_terms(struct client *client, const json_t *price)
{
	struct arena *mem = client->in->mem;

	puts("Price, with rates for one GiB and 30 days:");
	for (size_t i = 0; i < ARRAY_LEN(settings); i++)
		if (settings[i][2] || json_object_get(price, settings[i][1]))
			printf("  %-12s %s\n", settings[i][0],
			       text_cleaned(setting_text(price, settings[i], mem), mem));
}

static enum exit_code show_changes(struct client *client, const json_t *price)
{
	CLEANUP(json) json_t *off = json_pack("{sb}", "flag", false);
	const json_t *previous = json_object_get(price, "previous");
	struct arena *mem = client->in->mem;

	if (client->json) {
		print_json(price);
		return EXIT_DONE;
	}
	printf("Version %s of price %s applies from %s.\n", member(mem, price, "version", "?"),
	       member(mem, price, "name", "?"), member(mem, price, "effective", "?"));
	for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
		const char *const setting[3] = { settings[i][0], settings[i][1],
						 settings[i][2] ? settings[i][2]
								: member(mem, off, "flag", "") };
		const char *was = setting_text(previous, setting, mem),
			   *is = setting_text(price, setting, mem);

		if (strcmp(was, is) != 0)
			printf("  %-12s %s%s%s\n", setting[0], previous ? was : "",
			       previous ? " -> " : "", is);
	}
	return EXIT_DONE;
}

static enum exit_code add_tiers(struct invocation *in, json_t *body)
{
	const struct texts limits = given_all(in, "tier");
	json_t *tiers = json_array();

	json_object_set_new(body, "tiers", tiers);
	if (!given(in, "rate"))
		return usage_error(in, "--tier needs --rate, for the storage above the last tier");
	for (size_t i = 0; i < limits.n; i++) {
		const char *item = limits.items[i], *rate = strchr(item, '=');
		uint64_t size;

		if (!rate ||
		    !size_parse(arena_printf(in->mem, "%.*s", (int)(rate - item), item), &size))
			return usage_error(in, "--tier must be SIZE=RATE, such as 1TiB=0.03");
		json_array_append_new(tiers, json_pack("{sIso}", "up_to", (json_int_t)size, "rate",
						       argument_json(rate + 1)));
	}
	json_array_append_new(tiers, json_pack("{so}", "rate", argument_json(given(in, "rate"))));
	return EXIT_DONE;
}

/* What the options of `price set` and `price update` have in common. */
static enum exit_code add_terms(struct invocation *in, json_t *body)
{
	static const struct ask_member members[] = {
		{ "currency", "currency", ASK_TEXT },
		{ "decimals", "decimals", ASK_NUMBER },
		{ "included", "included", ASK_BYTES },
		{ "minimum", "minimum", ASK_TEXT },
		{ "effective", "effective", ASK_TEXT },
		{ "due-days", "due_days", ASK_NUMBER },
		{ "provider", "provider", ASK_TEXT },
		{ "traffic-rate", "traffic_rate", ASK_TEXT },
		{ "traffic-included", "traffic_included", ASK_BYTES },
		{ "traffic-cap", "traffic_cap", ASK_BYTES },
	};
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	if (!code && given(in, "fill"))
		code = add_fill_levels(in, body);
	return !code && (given(in, "rate") || given(in, "tier")) ? add_tiers(in, body) : code;
}

enum exit_code cmd_price_set(struct invocation *in)
{
	CLEANUP(json)
	json_t *body = json_pack("{sbsbs[]}", "volume", is_given(in, "volume"), "per_replica",
				 is_given(in, "per-copy"), "fill");
	enum exit_code code;

	if (!given(in, "rate") || !given(in, "currency"))
		return usage_error(in, "--rate and --currency are required");
	json_object_set_new(body, "name", argument_json(in->args[0]));
	code = add_terms(in, body);
	return code ? code : run(in, "POST", "/v1/prices", body, show_changes);
}

enum exit_code cmd_price_update(struct invocation *in)
{
	static const struct ask_member flags[] = { { "volume", "volume", ASK_YES_NO },
						   { "per-copy", "per_replica", ASK_YES_NO } };
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, flags, ARRAY_LEN(flags), body);

	if (code || (code = add_terms(in, body)))
		return code;
	if (json_object_size(body) == (size_t)is_given(in, "effective"))
		return usage_error(in, "nothing to change; pass an option such as --rate");
	return run(in, "PATCH", "/v1/prices/{}", body, show_changes);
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
		{ "CURRENT", "current" },
		{ ">TRAFFIC RATE", "traffic_rate" },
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

static enum exit_code show_warnings(struct client *client UNUSED, const json_t *reply)
{
	const json_t *warnings = json_object_get(reply, "warnings");

	for (size_t i = 0; i < json_array_size(warnings); i++)
		if (json_is_string(json_array_get(warnings, i)))
			fprintf(stderr, "Warning: %s\n",
				json_string_value(json_array_get(warnings, i)));
	return EXIT_DONE;
}

enum exit_code cmd_price_assign(struct invocation *in)
{
	return billing_call(in,
			    (struct billing_call){ "POST", "/v1/prices/{}/assign",
						   .show = show_warnings, .creates_owner = true });
}

enum exit_code cmd_price_rm(struct invocation *in)
{
	return run(in, "DELETE", "/v1/prices/{}", NULL, NULL);
}
