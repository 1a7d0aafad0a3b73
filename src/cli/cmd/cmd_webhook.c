/* pinfold webhook. */
#include <unistd.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/listing.h"

#define TEST_POLLS   300
#define TEST_POLL_US 250000

static const struct column attempt_columns[] = {
	{ "!TIME", "time" },       { "!MESSAGE", "id" },   { "TYPE", "type" },
	{ ">ATTEMPT", "attempt" }, { "RESULT", "result" }, { ">STATUS", "status" },
	{ "ERROR", "error" },      { "OWNER", "owner" },
};

static const char *with_parameter(struct client *client, const char *path, const char *name,
				  const char *value)
{
	return !value ? path
		      : arena_printf(client->in->mem, "%s%c%s=%s", path,
				     strchr(path, '?') ? '&' : '?', name,
				     client_escape(client, value));
}

/* Of all webhooks if `action` is NULL, else of the one in the first argument. */
static const char *path_of(struct client *client, const char *action)
{
	struct invocation *in = client->in;
	const char *path = !action ? "/v1/webhooks"
				   : arena_printf(in->mem, "/v1/webhooks/%s%s",
						  client_escape(client, in->args[0]), action);

	path = with_parameter(client, path, "all_owners",
			      is_given(in, "all-owners") ? "true" : NULL);
	return with_parameter(client, path, "since", given(in, "since"));
}

/* Makes a call that returns a webhook with its secret.  `action` is as in path_of(). */
static enum exit_code ask_for_secret(struct invocation *in, const char *action,
				     const struct ask_member *option, json_t *body)
{
	static const struct column columns[] = { { "ID", "id" },
						 { "URL", "url" },
						 { "EVENTS", "events", COLUMN_LIST },
						 { "SECRET", "secret" } };
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code;

	if ((code = ask_build(in, option, 1, body)) || (code = client_open(in, &client)) ||
	    (code = client_call(&client, "POST", path_of(&client, action), body, &reply)))
		return code;
	print_object(&client, reply, columns, ARRAY_LEN(columns));
	if (!client.json)
		fputs("Store the secret now; it is not shown again.\n", stderr);
	return EXIT_DONE;
}

enum exit_code cmd_webhook_add(struct invocation *in)
{
	static const struct ask_member events = { "events", "events", ASK_TEXTS };
	CLEANUP(json) json_t *body = json_pack("{so}", "url", argument_json(in->args[0]));

	return ask_for_secret(in, NULL, &events, body);
}

enum exit_code cmd_webhook_rotate(struct invocation *in)
{
	static const struct ask_member overlap = { "overlap", "overlap", ASK_TEXT };
	CLEANUP(json) json_t *body = json_object();

	return ask_for_secret(in, "/rotate", &overlap, body);
}

enum exit_code cmd_webhook_ls(struct invocation *in)
{
	static const struct column columns[] = { { "!ID", "id" },
						 { "URL", "url" },
						 { "EVENTS", "events", COLUMN_LIST },
						 { "CREATED", "created", COLUMN_WHEN },
						 { "DISABLED", "disabled" },
						 { "FAILURE", "failure" } };
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);

	return code ? code
		    : print_pages(&client, path_of(&client, NULL), "webhooks", columns,
				  ARRAY_LEN(columns));
}

enum exit_code cmd_webhook_log(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);

	return code ? code
		    : print_pages(&client, path_of(&client, "/log"), "attempts", attempt_columns,
				  ARRAY_LEN(attempt_columns));
}

enum exit_code cmd_webhook_rm(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);

	return code ? code : client_call(&client, "DELETE", path_of(&client, ""), NULL, NULL);
}

enum exit_code cmd_webhook_replay(struct invocation *in)
{
	static const struct column queued = { "QUEUED", "queued" };
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	const char *message = in->n_args > 1 ? in->args[1] : NULL;
	enum exit_code code;

	if (!message && !given(in, "since"))
		return usage_error(in, "give a message id or --since");
	if ((code = client_open(in, &client)) ||
	    (code = client_call(&client, "POST",
				with_parameter(&client, path_of(&client, "/replay"), "message",
					       message),
				NULL, &reply)))
		return code;
	print_object(&client, reply, &queued, 1);
	return EXIT_DONE;
}

/* Follows the log until it has the first attempt to deliver the message. */
static enum exit_code await_attempt(struct client *client, const json_t *message)
{
	struct arena *mem = client->in->mem;
	const char *cursor = member(mem, json_object_get(message, "payload"), "timestamp", "");

	for (int polls = 0; polls < TEST_POLLS; polls++, usleep(TEST_POLL_US)) {
		CLEANUP(json) json_t *page = NULL;
		enum exit_code code = client_call(client, "GET",
						  with_parameter(client, path_of(client, "/log"),
								 "cursor", cursor),
						  NULL, &page);
		const json_t *list = json_object_get(page, "attempts");

		if (code)
			return code;
		for (size_t i = 0; i < json_array_size(list); i++) {
			const json_t *entry = json_array_get(list, i);

			if (!json_equal(json_object_get(entry, "id"),
					json_object_get(message, "id")))
				continue;
			print_object(client, entry, attempt_columns, ARRAY_LEN(attempt_columns));
			return strcmp(member(mem, entry, "result", ""), "delivered") ? EXIT_FAILED
										     : EXIT_DONE;
		}
		cursor = arena_printf(mem, "%s", member(mem, page, "next", cursor));
	}
	fputs("pinfold: the test message is still queued; see `pinfold webhook log` later\n",
	      stderr);
	return EXIT_FAILED;
}

enum exit_code cmd_webhook_test(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *message = NULL;
	enum exit_code code;

	if ((code = client_open(in, &client)) ||
	    (code = client_call(&client, "POST", path_of(&client, "/test"), NULL, &message)))
		return code;
	return await_attempt(&client, message);
}
