/* pinfold follow. */
#include <unistd.h>

#include "cli/ask.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "model/ipns.h"

#define POLL_US 500000

static const struct column columns[] = {
	{ "~NAME", "name" },
	{ "STATUS", "status", COLUMN_STATE },
	{ "~CID", "cid" },
	{ "EVERY", "every" },
	{ ">KEEP", "keep" },
	{ ">MAX SIZE", "max_size", COLUMN_SIZE_LIMIT },
	{ "CHECKED", "checked", COLUMN_WHEN },
	{ "ERROR", "error" },
	{ "DETAIL", "error_detail" },
};

/* The path of the follow that an argument names. */
static enum exit_code path_of(const struct invocation *in, const char *arg, const char **path)
{
	struct ipns_name name;
	struct err err;

	if (!ipns_name_parse(slice_str(arg), &name, &err))
		return usage_error(in, "%s", err.text);
	*path = arena_printf(in->mem, "/v1/follows/%s", name.text);
	return EXIT_DONE;
}

static void print_follow(struct client *client, const json_t *follow)
{
	static const struct column version_columns[] = { { "!PIN", "id" },
							 { "~CID", "cid" },
							 { "STATUS", "status", COLUMN_STATE },
							 { "FOUND", "found", COLUMN_WHEN } };
	const json_t *versions = json_object_get(follow, "versions");

	print_object(client, follow, columns, ARRAY_LEN(columns));
	if (client->json || json_array_size(versions) == 0)
		return;
	putchar('\n');
	print_rows(client, versions, version_columns, ARRAY_LEN(version_columns));
}

static bool is_status(const json_t *follow, const char *status)
{
	const char *text = json_string_value(json_object_get(follow, "status"));

	return text && strcmp(text, status) == 0;
}

/* Waits for the check that the addition made due, and then for the fetch. */
static enum exit_code await_version(struct client *client, const char *path, json_t **follow)
{
	const int64_t until_us = wait_end(client->in);

	while (!is_status(*follow, "held") &&
	       (!json_object_get(*follow, "checked") || is_status(*follow, "resolving") ||
		is_status(*follow, "pinning"))) {
		json_t *seen = NULL;
		enum exit_code code;

		if (mono_us() >= until_us) {
			fputs("pinfold: the name is followed, but its target is not pinned yet\n",
			      stderr);
			return EXIT_FAILED;
		}
		usleep(POLL_US);
		if ((code = client_call(client, "GET", path, NULL, &seen)))
			return code;
		if (isatty(STDERR_FILENO) && !json_equal(json_object_get(seen, "status"),
							 json_object_get(*follow, "status")))
			fprintf(stderr, "%s\n", member(client->in->mem, seen, "status", "?"));
		json_decref(*follow);
		*follow = seen;
	}
	if (is_status(*follow, "pinned"))
		return EXIT_DONE;
	fprintf(stderr, "pinfold: the name is followed, but: %s\n",
		text_cleaned(member(client->in->mem, *follow, "error", "its fetch has failed"),
			     client->in->mem));
	return EXIT_FAILED;
}

enum exit_code cmd_follow_add(struct invocation *in)
{
	static const struct ask_member members[] = { { "every", "every", ASK_TEXT },
						     { "keep", "keep", ASK_NUMBER },
						     { "max-size", "max_size", ASK_BYTE_LIMIT } };
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = json_pack("{s{}}", "pin");
	CLEANUP(json) json_t *follow = NULL;
	const char *path = NULL;
	enum exit_code code;

	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout needs --wait");
	if ((code = path_of(in, in->args[0], &path)))
		return code;
	json_object_set_new(body, "name", json_string(in->args[0]));
	if ((code = ask_build(in, members, ARRAY_LEN(members), body)) ||
	    (code = pin_body(in, json_object_get(body, "pin"))) ||
	    (code = client_open(in, &client)) ||
	    (code = client_call(&client, "POST", "/v1/follows", body, &follow)))
		return code;
	if (is_given(in, "wait"))
		code = await_version(&client, path, &follow);
	print_follow(&client, follow);
	return code;
}

enum exit_code cmd_follow_ls(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *follow = NULL;
	const char *path = NULL;
	enum exit_code code;

	if ((in->n_args > 0 && (code = path_of(in, in->args[0], &path))) ||
	    (code = client_open(in, &client)))
		return code;
	if (!path) /* the detail is too long for a table */
		return print_pages(&client, "/v1/follows", "follows", columns,
				   ARRAY_LEN(columns) - 1);
	if (!(code = client_call(&client, "GET", path, NULL, &follow)))
		print_follow(&client, follow);
	return code;
}

enum exit_code cmd_follow_rm(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	const bool unpin = is_given(in, "unpin");
	const char *path = NULL;
	enum exit_code code;

	if ((code = path_of(in, in->args[0], &path)) || (code = client_open(in, &client)) ||
	    (code = client_call(&client, "DELETE",
				arena_printf(in->mem, "%s%s", path, unpin ? "?unpin=true" : ""),
				NULL, NULL)))
		return code;
	if (!unpin && !client.json)
		fputs("The pins of its versions stay; remove them with `pinfold pin rm`.\n",
		      stderr);
	return EXIT_DONE;
}
