/* pinfold audit ls|export|verify|erase. */
#include <inttypes.h>

#include "cli/client_pages.h"
#include "cli/commands.h"
#include "cli/listing.h"

#define PAGE_LIMIT "1000"

static const struct preset {
	const char *name;
	const char *query;
	const char *const fields[20];
	int retention_days; /* that the regulation calls for */
	bool one_owner;
} presets[] = {
	{ "full",
	  "",
	  { "id", "time", "owner", "subject", "method", "session", "address", "action", "operation",
	    "target", "decision", "reason", "outcome", "erased", "dropped", "hash",
	    "unreadable" } },
	{ "sox",
	  "&changes=true",
	  { "id", "time", "owner", "subject", "method", "action", "operation", "target", "decision",
	    "reason", "outcome", "dropped", "chain", "seq", "hash" },
	  .retention_days = 2557 },
	{ "hipaa",
	  "",
	  { "id", "time", "owner", "subject", "method", "session", "address", "action", "target",
	    "decision", "outcome", "dropped", "chain", "seq", "hash" },
	  .retention_days = 2192 },
	{ "gdpr",
	  "",
	  { "time", "owner", "subject", "method", "session", "address", "action", "target",
	    "decision", "erased" },
	  .one_owner = true },
};

struct reading {
	struct client client;
	const struct preset *preset;
	bool csv;
	unsigned widths[TABLE_PIECE_LEN];
	uint64_t n;
	int64_t retention_days;
};

static const char *query_of(struct client *client, const char *default_since)
{
	static const char *const filters[] = { "since", "until", "subject", "action" };
	const struct invocation *in = client->in;
	const char *query = "?limit=" PAGE_LIMIT;

	for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
		const char *value = given(in, filters[i]);

		if (!value && i == 0)
			value = default_since;
		if (value)
			query = arena_printf(in->mem, "%s&%s=%s", query, filters[i],
					     client_escape(client, value));
	}
	return arena_printf(in->mem, "%s%s%s", query,
			    is_given(in, "all-owners") ? "&all_owners=true" : "",
			    is_given(in, "denied") ? "&decision=denied" : "");
}

typedef void page_fn(struct reading *r, const json_t *records, struct arena *mem);

static enum exit_code read_pages(struct reading *r, const char *query, page_fn *each)
{
	CLEANUP(pages)
	struct pages pages = { .client = &r->client,
			       .path = arena_printf(r->client.in->mem, "/v1/audit%s", query) };

	while (pages_next(&pages)) {
		CLEANUP(arena_free) struct arena *mem = arena_new();

		each(r, json_object_get(pages.page, "records"), mem);
		r->n += json_array_size(json_object_get(pages.page, "records"));
		r->retention_days =
			json_integer_value(json_object_get(pages.page, "retention_days"));
	}
	return pages.code;
}

/* ---- ls --------------------------------------------------------------------------------- */

static const char *detail_of(const json_t *record, bool denied, struct arena *mem)
{
	const char *target = member(mem, record, "target", "");
	size_t more = slice_count(slice_str(target), '\n');

	if (json_object_get(record, "dropped"))
		return arena_printf(mem, "%s reads and denials were not recorded",
				    member(mem, record, "dropped", ""));
	if (denied)
		return member(mem, record, "reason", "");
	if (more > 0)
		return arena_printf(mem, "%.*s and %zu more", (int)strcspn(target, "\n"), target,
				    more);
	return *target ? target : member(mem, record, "operation", "");
}

static void print_table(struct reading *r, const json_t *records, struct arena *mem)
{
	static const char *const heads[] = { "!TIME",  "OWNER",  "~SUBJECT", "FROM",
					     "ACTION", "RESULT", "DETAIL" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));

	table_piece(table, r->widths);
	for (size_t i = 0; i < json_array_size(records); i++) {
		const json_t *record = json_array_get(records, i);
		bool denied = strcmp(member(mem, record, "decision", ""), "denied") == 0;
		const char *absent = json_object_get(record, "erased")       ? "(erased)"
				     : json_object_get(record, "unreadable") ? "(unreadable)"
									     : "-";
		const char *cells[] = {
			arena_printf(mem, "%.19sZ", member(mem, record, "time", "")),
			member(mem, record, "owner", "-"),
			member(mem, record, "subject", absent),
			member(mem, record, "address", absent),
			member(mem, record, "action", ""),
			denied ? "denied" : member(mem, record, "outcome", "-"),
			detail_of(record, denied, mem),
		};

		if (r->client.json)
			print_json(record);
		else
			table_add(table, cells, 5, denied ? TONE_BAD : TONE_PLAIN);
	}
	if (!r->client.json && json_array_size(records) > 0)
		table_print(table);
}

enum exit_code cmd_audit_ls(struct invocation *in)
{
	struct reading r = { 0 };
	enum exit_code code = client_open(in, &r.client);

	if (!code)
		code = read_pages(&r,
				  arena_printf(in->mem, "%s%s", query_of(&r.client, "1h"),
					       is_given(in, "changes") ? "&changes=true" : ""),
				  print_table);
	if (!code && r.n == 0)
		say_empty(&r.client, "no records; try --since 30d or --all-owners");
	client_close(&r.client);
	return code;
}

/* ---- export ----------------------------------------------------------------------------- */

/* `record` NULL: the header. */
static void print_csv_row(const struct preset *preset, const json_t *record, struct arena *mem)
{
	for (size_t k = 0; k < ARRAY_LEN(preset->fields) && preset->fields[k]; k++)
		print_csv_cell(record ? member(mem, record, preset->fields[k], "")
				      : preset->fields[k],
			       k == 0);
	fputs("\r\n", stdout);
}

static void export_records(struct reading *r, const json_t *records, struct arena *mem)
{
	const struct preset *preset = r->preset;

	if (r->csv && r->n == 0 && json_array_size(records) > 0)
		print_csv_row(preset, NULL, mem);
	for (size_t i = 0; i < json_array_size(records); i++) {
		const json_t *record = json_array_get(records, i);
		CLEANUP(json) json_t *chosen = json_object();

		for (size_t k = 0; k < ARRAY_LEN(preset->fields) && preset->fields[k]; k++)
			json_object_set(chosen, preset->fields[k],
					json_object_get(record, preset->fields[k]));
		if (r->csv)
			print_csv_row(preset, record, mem);
		else
			print_json(preset == presets ? record : chosen);
	}
}

enum exit_code cmd_audit_export(struct invocation *in)
{
	const char *name = given(in, "preset"), *format = given(in, "format");
	struct reading r = { .csv = format && strcmp(format, "csv") == 0 };
	enum exit_code code;

	for (size_t i = 0; i < ARRAY_LEN(presets); i++)
		if (strcmp(name ? name : "full", presets[i].name) == 0)
			r.preset = &presets[i];
	if (!r.preset)
		return usage_error(in, "--preset must be full, sox, hipaa or gdpr");
	if (format && !r.csv && strcmp(format, "ndjson") != 0)
		return usage_error(in, "--format must be ndjson or csv");
	if (r.preset->one_owner && is_given(in, "all-owners") && !is_given(in, "subject"))
		return usage_error(in, "the gdpr preset exports one person's records; select them "
				       "with --owner NAME, or with --all-owners --subject SUBJECT");
	code = client_open(in, &r.client);
	if (!code)
		code = read_pages(&r,
				  arena_printf(in->mem, "%s%s", query_of(&r.client, NULL),
					       r.preset->query),
				  export_records);
	if (!code && r.retention_days < r.preset->retention_days)
		fprintf(stderr,
			"warning: the server keeps records for %" PRIi64 " days, but %s calls for "
			"%d. Archive this export, or raise audit.retention.\n",
			r.retention_days, r.preset->name, r.preset->retention_days);
	client_close(&r.client);
	return code;
}

/* ---- verify and erase ------------------------------------------------------------------- */

static void add_report(json_t *total, json_t *part)
{
	static const char *const counts[] = { "records", "chains", "unsigned", "problem_count" };

	for (size_t i = 0; i < ARRAY_LEN(counts); i++)
		json_object_set_new(
			total, counts[i],
			json_integer(json_integer_value(json_object_get(total, counts[i])) +
				     json_integer_value(json_object_get(part, counts[i]))));
	json_array_extend(json_object_get(total, "problems"), json_object_get(part, "problems"));
	json_object_set(total, "expired_before", json_object_get(part, "expired_before"));
}

static void print_report(struct client *client, const json_t *report)
{
	static const struct column columns[] = {
		{ "RECORDS", "records", COLUMN_TEXT },
		{ "CHAINS", "chains", COLUMN_TEXT },
		{ "UNSIGNED", "unsigned", COLUMN_TEXT },
		{ "KEPT FROM", "expired_before", COLUMN_TEXT },
		{ "PROBLEMS", "problem_count", COLUMN_TEXT },
	};
	const json_t *problems = json_object_get(report, "problems");

	print_object(client, report, columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < json_array_size(problems) && !client->json; i++)
		if (json_is_string(json_array_get(problems, i)))
			printf("  %s\n",
			       text_cleaned(json_string_value(json_array_get(problems, i)),
					    client->in->mem));
}

enum exit_code cmd_audit_verify(struct invocation *in)
{
	CLEANUP(json) json_t *total = json_pack("{s[]}", "problems");
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	CLEANUP(pages)
	struct pages parts = { .client = &client,
			       .path = "/v1/audit/verify",
			       .parameter = "since",
			       .cursor = given(in, "since") };

	if (code)
		return code;
	if (!is_given(in, "request-timeout")) /* a busy hour is checked in one call */
		client.timeout_us = 0;
	while (pages_next(&parts))
		add_report(total, parts.page);
	if (parts.code)
		return parts.code;
	print_report(&client, total);
	return json_integer_value(json_object_get(total, "problem_count")) ? EXIT_FAILED
									   : EXIT_DONE;
}

enum exit_code cmd_audit_erase(struct invocation *in)
{
	CLEANUP(json) json_t *body = json_pack("{so}", "owner", argument_json(in->args[0]));
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code;

	if (!is_given(in, "yes"))
		return usage_error(in, "erasure cannot be undone; confirm it with --yes");
	code = client_open(in, &client);
	return code ? code : client_call(&client, "POST", "/v1/audit/erase", body, NULL);
}
