/* pinfold follow. */
#include <unistd.h>

#include "cli/ask.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/outcome.h"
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

static bool is_label(const char *arg)
{
	return site_label_parse(slice_str(arg), &(struct site_label){ 0 }, &(struct err){ 0 });
}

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

/* The same, where it may also be the label of a site. */
static enum exit_code path_of_any(const struct invocation *in, const char *arg, const char **path)
{
	*path = arena_printf(in->mem, "/v1/follows/%s", arg);
	return is_label(arg) ? EXIT_DONE : path_of(in, arg, path);
}

static void print_site(struct client *client, const json_t *follow)
{
	static const struct column site_columns[] = {
		{ "NAME", "label" },
		{ "URL", "url" },
		{ "STATUS", "status", COLUMN_STATE },
		{ "HIDDEN BY", "hidden_by" },
		{ "VERSION", "version" },
		{ "CID", "cid" },
		{ "KEEP", "keep" },
		{ "ANNOUNCED", "announced", COLUMN_WHEN },
		{ "ERROR", "error" },
		{ "DETAIL", "error_detail" },
	};
	static const struct column version_columns[] = {
		{ ">VERSION", "number" },
		{ "PIN", "id" },
		{ "~CID", "cid" },
		{ "STATUS", "status", COLUMN_STATE },
		{ "PUBLISHED", "found", COLUMN_WHEN },
	};
	static const struct column domain_columns[] = { { "DOMAIN", "name" },
							{ "VERIFIED", "verified" },
							{ "ERROR", "error" } };
	CLEANUP(json) json_t *flat = json_deep_copy(follow);

	json_object_update(flat, json_object_get(follow, "site"));
	print_object(client, flat, site_columns, ARRAY_LEN(site_columns));
	putchar('\n');
	print_rows(client, json_object_get(flat, "versions"), version_columns,
		   ARRAY_LEN(version_columns));
	if (json_array_size(json_object_get(flat, "domains")) == 0)
		return;
	putchar('\n');
	print_rows(client, json_object_get(flat, "domains"), domain_columns,
		   ARRAY_LEN(domain_columns));
}

static void print_follow(struct client *client, const json_t *follow)
{
	static const struct column version_columns[] = { { "!PIN", "id" },
							 { "~CID", "cid" },
							 { "STATUS", "status", COLUMN_STATE },
							 { "FOUND", "found", COLUMN_WHEN } };
	const json_t *versions = json_object_get(follow, "versions");

	if (!client->json && json_object_get(follow, "site")) {
		print_site(client, follow);
		return;
	}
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

static bool is_under_way(const json_t *follow)
{
	if (is_status(follow, "held"))
		return false;
	if (!json_object_get(follow, "checked") || is_status(follow, "pinning"))
		return true;
	return is_status(follow, "resolving") && !json_object_get(follow, "site");
}

static enum exit_code report_domains(struct arena *mem, const json_t *follow)
{
	const json_t *domains = json_object_get(json_object_get(follow, "site"), "domains");
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(domains); i++) {
		const json_t *domain = json_array_get(domains, i);

		if (json_is_true(json_object_get(domain, "verified")))
			continue;
		(void)fprintf(stderr, "pinfold: %s does not serve the site yet: %s\n",
			      text_cleaned(member(mem, domain, "name", "?"), mem),
			      text_cleaned(member(mem, domain, "error", "?"), mem));
		code = EXIT_FAILED;
	}
	return code;
}

/* Waits for the check that is due, and then for the fetch. */
static enum exit_code await_version(struct client *client, const char *path, json_t **follow)
{
	const int64_t until_us = wait_end(client->in);

	while (is_under_way(*follow)) {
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
		return report_domains(client->in->mem, *follow);
	fprintf(stderr, "pinfold: %s%s\n",
		json_object_get(*follow, "site") ? "" : "the name is followed, but: ",
		text_cleaned(member(client->in->mem, *follow, "error",
				    is_status(*follow, "failed") ? "its fetch has failed"
								 : "it has no version"),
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

enum exit_code cmd_follow_check(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *follow = NULL;
	const char *path = NULL;
	enum exit_code code = path_of_any(in, in->args[0], &path);

	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout needs --wait");
	if (!code)
		code = client_open(in, &client);
	if (!code)
		code = client_call(&client, "POST", arena_printf(in->mem, "%s/check", path), NULL,
				   &follow);
	if (code)
		return code;
	if (is_given(in, "wait"))
		code = await_version(&client, path, &follow);
	print_follow(&client, follow);
	if (!is_given(in, "wait"))
		say_done(in, "Started a check; `pinfold follow ls` will show its result.");
	return code;
}

/* A table shows a site by its label. */
static void prepare_page(struct client *client, json_t *page)
{
	const json_t *follows = json_object_get(page, "follows");
	struct arena *mem = client->in->mem;

	for (size_t i = 0; !client->json && i < json_array_size(follows); i++) {
		json_t *follow = json_array_get(follows, i),
		       *site = json_object_get(follow, "site");

		if (site) {
			json_object_set(follow, "name", json_object_get(site, "label"));
			json_object_del(follow, "every");
		}
	}
	if (json_object_get(page, "unused_keys"))
		say_done(client->in, "note: Keys are kept for these names, which have no site: %s",
			 text_cleaned(member_list(mem, page, "unused_keys"), mem));
}

enum exit_code cmd_follow_ls(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *follow = NULL;
	const char *path = NULL;
	enum exit_code code;

	if ((in->n_args > 0 && (code = path_of_any(in, in->args[0], &path))) ||
	    (code = client_open(in, &client)))
		return code;
	if (!path) /* the detail is too long for a table */
		return print_prepared_pages(&client, "/v1/follows", "follows", columns,
					    ARRAY_LEN(columns) - 1, prepare_page);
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

	if ((code = path_of_any(in, in->args[0], &path)) || (code = client_open(in, &client)) ||
	    (code = client_call(&client, "DELETE",
				arena_printf(in->mem, "%s?unpin=%s%s", path,
					     unpin ? "true" : "false",
					     is_given(in, "delete-key") ? "&delete_key=true" : ""),
				NULL, NULL)))
		return code;
	say_done(in, is_label(in->args[0]) ? "Removed the site %s." : "Stopped following %s.",
		 text_cleaned(in->args[0], in->mem));
	if (is_label(in->args[0]) && !is_given(in, "delete-key"))
		say_done(in, "Its key stays, so a site of the same name gets the same address.");
	if (!unpin && !client.json)
		fputs("The pins of its versions stay; remove them with `pinfold pin rm`.\n",
		      stderr);
	return EXIT_DONE;
}
