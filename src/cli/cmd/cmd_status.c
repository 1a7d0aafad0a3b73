#include <inttypes.h>
#include <string.h>

#include "cli/cmd/attention_list.h"
#include "cli/cmd/cmd_recovery.h"
#include "cli/cmd/peer_dependents.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "model/lost_found.h"

#define LIMIT_MAX 1000 /* of a page, as the server has it */
#define SPARED    "what is found there later stays in " LOST_FOUND

static void print_usage(struct arena *mem, const json_t *usage)
{
	const char *name;
	json_t *count;

	printf("\npins of %s%s\n", member(mem, usage, "owner", "?"),
	       json_is_true(json_object_get(usage, "approximate")) ? " (approximate)" : "");
	json_object_foreach(json_object_get(usage, "pins"), name, count)
		printf("  %-10s %lld\n", name, (long long)json_integer_value(count));
	printf("  %-10s %s\n", "size", member_size(mem, usage, "bytes"));
	if (json_object_get(usage, "leftover_bytes"))
		printf("  %-10s %s of failed fetches and uploads\n", "leftover",
		       member_size(mem, usage, "leftover_bytes"));
	if (json_object_get(usage, "removed_bytes"))
		printf("  %-10s %s of copies that wait for a garbage collection\n", "removed",
		       member_size(mem, usage, "removed_bytes"));
	if (json_object_get(usage, "max_pins"))
		printf("  %-10s %s\n", "max pins", member(mem, usage, "max_pins", "?"));
	if (json_object_get(usage, "max_bytes"))
		printf("  %-10s %s\n", "max size", member_size(mem, usage, "max_bytes"));
}

static void print_held_back(json_int_t n)
{
	if (n > 0)
		printf("%lld surplus copies are held back, because removing them exceeds the "
		       "safety "
		       "limit or the store was restored. List them with `pinfold drift "
		       "--held-back`, and remove them with `pinfold resume`.\n",
		       (long long)n);
}

static void print_servers(struct arena *mem, const json_t *servers)
{
	static const char *const heads[] = { "SERVER", ">SHARDS", "" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));

	for (size_t i = 0; i < json_array_size(servers); i++) {
		const json_t *server = json_array_get(servers, i);
		const char *note =
			json_is_true(json_object_get(server, "self")) ? "(this one)" : "";

		table_add(table,
			  (const char *const[]){ member(mem, server, "address", "?"),
						 member(mem, server, "shards", "?"), note },
			  0, TONE_PLAIN);
	}
	if (servers)
		putchar('\n');
	table_print(table);
}

static void print_sweep(struct arena *mem, const json_t *sweep)
{
	json_int_t seconds = json_integer_value(json_object_get(sweep, "expected_seconds"));

	if (!sweep)
		return;
	if (json_is_true(json_object_get(sweep, "running")))
		printf("%-12s %s %% done", "sweep", member(mem, sweep, "percent", "0"));
	else
		printf("%-12s ended %s", "sweep", member_when(mem, sweep, "ended"));
	if (seconds > 0)
		printf("; one takes about %s", span_text((double)seconds, mem));
	putchar('\n');
}

static bool fails_check(const struct invocation *in, const json_t *attention)
{
	if (!is_given(in, "check") && !is_given(in, "strict"))
		return false;
	if (attention_has(attention, "critical"))
		return true;
	return is_given(in, "strict") && attention_has(attention, "warning");
}

enum exit_code cmd_status(struct invocation *in)
{
	static const struct column columns[] = {
		{ "version", "version", COLUMN_TEXT },     { "store", "store", COLUMN_TEXT },
		{ "time", "time", COLUMN_TEXT },           { "owner", "owner", COLUMN_TEXT },
		{ "scope", "scope", COLUMN_TEXT },         { "store id", "store_id", COLUMN_TEXT },
		{ "read only", "read_only", COLUMN_TEXT },
	};
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *status = NULL, *usage = NULL, *risks = NULL, *attention = NULL;
	CLEANUP(json) json_t *summary = NULL;
	enum exit_code code = client_open(in, &client);

	if (!code && is_given(in, "dismiss"))
		code = client_call(&client, "DELETE",
				   arena_printf(in->mem, "/v1/attention/%s",
						client_escape(&client, given(in, "dismiss"))),
				   NULL, NULL);
	if (!code)
		code = client_call(&client, "GET", "/v1/status", NULL, &status);
	if (!code)
		code = client_call(&client, "GET", "/v1/usage", NULL, &usage);
	if (!code)
		code = client_call(&client, "GET", "/v1/attention", NULL, &attention);
	if (code)
		return code;
	say_if_unknown_owner(&client, client.owner);
	if (fails_check(in, attention))
		code = EXIT_FAILED;
	if (json_object_get(status, "down_peers")) /* the caller is an operator */
		risks = client_get_for_note(&client, "/v1/risks");
	if (json_is_true(json_object_get(attention, "whole_service")))
		summary = client_get_for_note(&client, "/v1/summary");
	if (client.json) {
		json_object_set(status, "risks", risks);
		json_object_set(status, "summary", summary);
		json_object_set(status, "usage", usage);
		json_object_set(status, "attention", attention);
		print_json(status);
		return code;
	}
	print_attention(in->mem, attention);
	print_summary(in->mem, summary);
	printf("%-12s %s\n", "server", client.base);
	print_object(&client, status, columns, ARRAY_LEN(columns));
	print_sweep(in->mem, json_object_get(status, "sweep"));
	print_servers(in->mem, json_object_get(status, "servers"));
	print_risks(risks);
	print_usage(in->mem, usage);
	return code;
}

/* ---- drift ------------------------------------------------------------------------------- */

#define FOREIGN_PIECE 500 /* rows that share the widths of their columns */

struct foreign {
	struct client *client;
	json_t *rows;
	unsigned widths[TABLE_PIECE_LEN];
	size_t pins, failed;
};

static void print_foreign(struct foreign *f)
{
	static const char *const heads[] = { "!CID", "NODE", "TYPE", "NAME" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));
	json_t *row;
	size_t i;

	table_piece(table, f->widths);
	json_array_foreach(f->rows, i, row)
	{
		const char *cells[] = { member(mem, row, "cid", "?"), member_peer(mem, row),
					member(mem, row, "type", "?"),
					member(mem, row, "name", "") };

		table_add(table, cells, 0, TONE_PLAIN);
	}
	table_print(table);
	json_array_clear(f->rows);
}

static void take_foreign(void *ctx, const json_t *line)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct foreign *f = ctx;

	if (json_object_get(line, "error")) {
		f->failed++;
		fprintf(stderr, "pinfold: %s: %s\n", text_cleaned(member_peer(mem, line), mem),
			text_cleaned(member(mem, line, "error", "?"), mem));
	} else {
		f->pins++;
	}
	if (f->client->json)
		print_json(line);
	else if (!json_object_get(line, "error"))
		json_array_append(f->rows, (json_t *)(uintptr_t)line);
	if (json_array_size(f->rows) == FOREIGN_PIECE)
		print_foreign(f);
}

static enum exit_code list_foreign(struct client *client)
{
	CLEANUP(json) json_t *rows = json_array();
	struct foreign f = { .client = client, .rows = rows };
	const char *peer = given(client->in, "node"), *path = "/v1/drift/foreign";
	enum exit_code code;

	if (peer)
		path = arena_printf(client->in->mem, "%s?peer=%s", path,
				    client_escape(client, peer));
	code = client_lines(client, path, take_foreign, &f);
	print_foreign(&f);
	if (!code && f.pins == 0 && f.failed == 0)
		say_empty(client, "no foreign pins");
	return code ? code : f.failed ? EXIT_FAILED : EXIT_DONE;
}

static void warn_if_incomplete(const json_t *reply, const char *what)
{
	if (json_is_false(json_object_get(reply, "complete")))
		(void)fprintf(
			stderr,
			"warning: The server started less than planner.guard_window ago, so the %s "
			"may be incomplete. `pinfold drift --release` unpins every surplus copy "
			"that the safety limit has kept, including those that are not shown yet.\n",
			what);
}

static enum exit_code list_held_back(struct client *client)
{
	static const struct column columns[] = {
		{ "!CID", "cid", COLUMN_TEXT },
		{ ">NO", "peer_number", COLUMN_TEXT },
		{ "~NODE", "peer", COLUMN_PEER },
		{ "ENTRY", "entry", COLUMN_TEXT },
	};
	CLEANUP(json) json_t *first = NULL;
	enum exit_code code =
		client_call(client, "GET", "/v1/drift/held-back?limit=1", NULL, &first);

	if (code)
		return code;
	if (!warn_of_outstanding(client->in->mem, first,
				 "their copies may be missing from the list"))
		warn_if_incomplete(first, "list");
	if (is_given(client->in, "adopt"))
		return adopt_held_back(client);
	return print_pages(client, "/v1/drift/held-back?limit=1000", "copies", columns,
			   ARRAY_LEN(columns));
}

static void print_release(const json_t *reply)
{
	const long long removed = json_integer_value(json_object_get(reply, "entries_removed"));
	const long long kept = json_integer_value(json_object_get(reply, "entries_kept"));

	printf("Released %lld held-back copies",
	       json_integer_value(json_object_get(reply, "released")) - removed);
	if (removed > 0)
		printf(" and %lld listed entries of " LOST_FOUND, removed);
	puts(". `pinfold drift` shows their removal.");
	if (kept > 0)
		printf("%lld other %s in " LOST_FOUND ".\n", kept,
		       kept == 1 ? "entry stays" : "entries stay");
}

static enum exit_code release_held_back(struct client *client)
{
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_call(client, "POST", "/v1/drift/release", NULL, &reply);

	warn_of_outstanding(client->in->mem, reply, SPARED);
	if (!code)
		warn_if_incomplete(reply, "count");
	if (!code && client->json)
		print_json(reply);
	else if (!code)
		print_release(reply);
	return code;
}

enum exit_code cmd_drift(struct invocation *in)
{
	static const struct column columns[] = {
		{ "CID", "cid", COLUMN_TEXT },     { "NODE", "peer", COLUMN_PEER },
		{ "OPEN", "op", COLUMN_TEXT },     { ">ATTEMPTS", "attempts", COLUMN_TEXT },
		{ "SINCE", "since", COLUMN_WHEN }, { "RETRY", "next_retry", COLUMN_WHEN },
		{ "ERROR", "error", COLUMN_TEXT },
	};
	static const struct column unplaced[] = {
		{ "CID", "cid", COLUMN_TEXT },
		{ ">MISSING", "missing", COLUMN_TEXT },
	};
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *drift = NULL;
	bool foreign = is_given(in, "foreign"), release = is_given(in, "release");
	bool held_back = is_given(in, "held-back");
	enum exit_code code;
	uint64_t limit;

	if (!given_number(in, "limit", 100, LIMIT_MAX, &limit, &code))
		return code;
	if (foreign && is_given(in, "limit"))
		return usage_error(in, "--limit cannot be combined with --foreign");
	if (!foreign && is_given(in, "node"))
		return usage_error(in, "--node requires --foreign");
	if ((held_back || release) && (foreign || is_given(in, "limit")))
		return usage_error(
			in, "--held-back and --release cannot be used with --foreign or --limit.");
	if (is_given(in, "adopt") && (!held_back || release || !is_given(in, "owner")))
		return usage_error(
			in, "--adopt needs --held-back and --owner, and excludes --release.");
	code = client_open(in, &client);
	if (!code && (held_back || release))
		return release ? release_held_back(&client) : list_held_back(&client);
	if (!code && foreign)
		return list_foreign(&client);
	if (!code)
		code = client_call(&client, "GET",
				   arena_printf(in->mem, "/v1/drift?limit=%" PRIu64, limit), NULL,
				   &drift);
	if (code)
		return code;
	if (client.json) {
		print_json(drift);
		return EXIT_DONE;
	}
	printf("%s missing, %s surplus%s\n", member(in->mem, drift, "missing", "?"),
	       member(in->mem, drift, "surplus", "?"),
	       json_is_false(json_object_get(drift, "complete")) ? ", count incomplete" : "");
	print_held_back(held_back_beside_entries(drift));
	print_rows(&client, json_object_get(drift, "copies"), columns, ARRAY_LEN(columns));
	if (json_integer_value(json_object_get(drift, "unplaced")) > 0) {
		printf("%s of them have no eligible node. Find their owners with `pinfold pin ls "
		       "CID --all-owners`, and the reason with `pinfold pin get ID --owner "
		       "OWNER`:\n",
		       member(in->mem, drift, "unplaced", "?"));
		print_rows(&client, json_object_get(drift, "without_peer"), unplaced,
			   ARRAY_LEN(unplaced));
	}
	return EXIT_DONE;
}

/* ---- buckets ------------------------------------------------------------------------------- */

static void print_spread(struct arena *mem, const json_t *spread)
{
	const char *uneven = member(mem, spread, "beyond_chance", "?");

	if (json_object_get(spread, "counted"))
		printf("%s CIDs, %s per prefix, counted %s\n", member(mem, spread, "cids", "?"),
		       member(mem, spread, "cids_mean", "?"), member_when(mem, spread, "counted"));
	else
		printf("CIDs are not counted yet: no full sweep has finished since the server "
		       "started\n");
	printf("%s events in %s s, %s per prefix\n", member(mem, spread, "events", "?"),
	       member(mem, spread, "seconds", "?"), member(mem, spread, "events_mean", "?"));
	printf("%s of %s prefixes exceed normal statistical variation\n\n", uneven,
	       member(mem, spread, "prefixes", "?"));
}

enum exit_code cmd_buckets(struct invocation *in)
{
	static const struct column columns[] = {
		{ "!PREFIX", "prefix", COLUMN_TEXT },        { ">CIDS", "cids", COLUMN_TEXT },
		{ ">VS MEAN", "cids_ratio", COLUMN_TEXT },   { ">EVENTS", "events", COLUMN_TEXT },
		{ ">VS MEAN", "events_ratio", COLUMN_TEXT }, { "NORMAL", "by_chance", COLUMN_TEXT },
	};
	const char *bits = given(in, "bits");
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *spread = NULL;
	enum exit_code code;
	uint64_t limit;

	if (!given_number(in, "limit", 20, LIMIT_MAX, &limit, &code))
		return code;
	code = client_open(in, &client);
	if (!code)
		code = client_call(&client, "GET",
				   arena_printf(in->mem, "/v1/buckets?bits=%s&limit=%" PRIu64,
						bits ? bits : "8", limit),
				   NULL, &spread);
	if (code)
		return code;
	if (client.json) {
		print_json(spread);
		return EXIT_DONE;
	}
	print_spread(in->mem, spread);
	print_rows(&client, json_object_get(spread, "buckets"), columns, ARRAY_LEN(columns));
	return EXIT_DONE;
}

enum exit_code cmd_rebalance(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = json_object(), *reply = NULL;
	enum exit_code code = client_open(in, &client);

	json_object_set_new(body, "dry_run", json_boolean(is_given(in, "dry-run")));
	json_object_set_new(body, "force", json_boolean(is_given(in, "force")));
	if (!code)
		code = client_post(&client, is_given(in, "dry-run") ? CALL_READS : CALL_KEYED,
				   "/v1/rebalance", body, &reply);
	if (code)
		return code;
	if (is_given(in, "force") && !is_given(in, "dry-run")) {
		CLEANUP(json) json_t *status = client_get_for_note(&client, "/v1/status");

		warn_of_outstanding(in->mem, status, SPARED);
	}
	if (client.json)
		print_json(reply);
	else if (!is_given(in, "dry-run"))
		printf("Rebalance started. Follow it with `pinfold drift`.\n");
	else
		printf("%s would move, of %s%s\n",
		       counted((uint64_t)json_integer_value(json_object_get(reply, "moves")),
			       "copy|copies")
			       .text,
		       counted((uint64_t)json_integer_value(json_object_get(reply, "cids")), "CID")
			       .text,
		       json_is_false(json_object_get(reply, "complete"))
			       ? "; the time limit was reached before all CIDs were checked"
			       : "");
	return EXIT_DONE;
}
