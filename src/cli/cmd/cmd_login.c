/* Signing in and out, sessions, and the second factor. */
#include <limits.h>
#include <stdlib.h>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/device_flow.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/saved_login.h"

static const struct column session_columns[] = {
	{ "!ID", "id", COLUMN_TEXT },          { "!SUBJECT", "subject", COLUMN_TEXT },
	{ "OWNER", "owner", COLUMN_TEXT },     { "METHOD", "method", COLUMN_TEXT },
	{ "CREATED", "created", COLUMN_WHEN }, { "EXPIRES", "expires", COLUMN_WHEN },
};

static const json_t *choose_issuer(const struct invocation *in, const json_t *issuers)
{
	const char *wanted = given(in, "issuer");

	for (size_t i = 0; i < json_array_size(issuers); i++) {
		const json_t *issuer = json_array_get(issuers, i);

		if (wanted ? strcmp(wanted, member(in->mem, issuer, "name", "")) == 0 ||
				     strcmp(wanted, member(in->mem, issuer, "issuer", "")) == 0
			   : json_object_get(issuer, "client_id") != NULL)
			return issuer;
	}
	return NULL;
}

static const char *step_up_values(const json_t *issuer, struct arena *mem)
{
	const json_t *values = json_object_get(issuer, "step_up");
	const char *text = "";

	for (size_t i = 0; i < json_array_size(values); i++)
		if (json_is_string(json_array_get(values, i)))
			text = arena_printf(mem, "%s%s%s", text, *text ? " " : "",
					    json_string_value(json_array_get(values, i)));
	return text;
}

/* Three parts in base64url, of which the first starts with a brace. */
static bool is_jwt(const char *token)
{
	static const char alphabet[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

	return *token == 'e' && !token[strspn(token, alphabet)] &&
	       slice_count(slice_str(token), '.') == 2;
}

/* Makes an access token the client's credential. */
static enum exit_code get_token(struct client *client)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *methods = NULL;
	enum exit_code code = client_call(client, "GET", "/v1/auth/methods", NULL, &methods);
	const json_t *issuer = choose_issuer(client->in, json_object_get(methods, "issuers"));
	const struct device_flow flow = {
		.issuer = member(mem, issuer, "issuer", ""),
		.client_id = member(mem, issuer, "client_id", NULL),
		.scope = member(mem, issuer, "scope", ""),
		.audience = member(mem, issuer, "audience", ""),
		.acr_values = step_up_values(issuer, mem),
		.ca_file = given(client->in, "issuer-ca"),
	};
	struct err err;

	if (code)
		return code;
	if (!flow.client_id) {
		fprintf(stderr,
			"pinfold: %s has no matching OIDC issuer for which auth.oidc.client_id is "
			"set. To sign in with an API key, pass --key-file.\n",
			client->base);
		return EXIT_FAILED;
	}
	if (!device_flow_run(&flow, mem, &client->key, &err))
		return failed(&err);
	if (is_jwt(client->key))
		return EXIT_DONE;
	fprintf(stderr,
		"pinfold: the issuer's access token is opaque, but Pinfold accepts only a signed "
		"JWT. "
		"Configure the issuer to issue JWT access tokens for the audience %s.\n",
		text_cleaned(flow.audience, mem));
	return EXIT_FAILED;
}

static struct saved_server server_of(const struct client *client)
{
	char *path = arena_alloc(client->in->mem, PATH_MAX);

	return (struct saved_server){ .url = client->base,
				      .ca_file = client->ca_file ? realpath(client->ca_file, path)
								 : NULL };
}

enum exit_code cmd_login(struct invocation *in)
{
	static const struct ask_member members[] = { { "code", "code", ASK_TEXT } };
	CLEANUP(json) json_t *body = json_object(), *session = NULL;
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);
	const char *token;
	struct err err;

	if (!code)
		code = client_open_without_login(in, &client);
	if (!code && !client.key)
		code = get_token(&client);
	if (!code)
		code = client_post(&client, CALL_ONCE, "/v1/sessions", body, &session);
	if (code)
		return code;
	token = member(in->mem, session, "token", NULL);
	if (!saved_login_write(client.data, server_of(&client), token, &err)) {
		code = failed(&err);
		client.key = token; /* nobody could use this session or sign out of it later */
		client.owner = NULL;
		(void)client_call(&client, "DELETE", "/v1/sessions/current", NULL, NULL);
		return code;
	}
	print_object(&client, session, session_columns, ARRAY_LEN(session_columns));
	if (client.has_own_server && !client.own && is_given(in, "server"))
		say_done(in,
			 "The data directory %s has a server of its own, so pass --server or set "
			 "PINFOLD_SERVER to use this session.",
			 client.data);
	else
		say_done(in, "Signed in to %s.", client.base);
	return EXIT_DONE;
}

enum exit_code cmd_logout(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open_without_login(in, &client);
	CLEANUP(json) json_t *alive = NULL;
	struct err err;

	if (code)
		return code;
	client.key = saved_login_read(client.data, client.base, in->mem);
	if (!client.key) {
		fprintf(stderr, "pinfold: you are not signed in to %s\n", client.base);
		return EXIT_FAILED;
	}
	if (!saved_login_write(client.data, server_of(&client), NULL, &err))
		return failed(&err);
	client.owner = NULL;
	code = client_find_if_allowed(&client, "/v1/auth/whoami", &alive);
	if (code || !alive)
		return code;
	/* A repetition finds that its own credential has ended. */
	return client_send(&client,
			   (struct client_request){ .method = "DELETE",
						    .path = "/v1/sessions/current",
						    .absent = 401 },
			   NULL);
}

enum exit_code cmd_session_ls(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);

	return code ? code
		    : print_pages(&client, "/v1/sessions", "sessions", session_columns,
				  ARRAY_LEN(session_columns));
}

enum exit_code cmd_session_revoke(struct invocation *in)
{
	return call_each(in, "DELETE", "/v1/sessions/", "", NULL, NULL, 0);
}

enum exit_code cmd_auth_revoke(struct invocation *in)
{
	static const struct ask_member before = { "before", "before", ASK_TEXT };
	static const struct column columns[] = { { "SUBJECT", "subject", COLUMN_TEXT },
						 { "BEFORE", "before", COLUMN_TEXT } };
	CLEANUP(json) json_t *body = json_pack("{so}", "subject", argument_json(in->args[0]));
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code;

	if ((code = ask_build(in, &before, 1, body)) || (code = client_open(in, &client)) ||
	    (code = client_call(&client, "POST", "/v1/auth/revocations", body, &reply)))
		return code;
	print_object(&client, reply, columns, ARRAY_LEN(columns));
	if (strncmp(in->args[0], "key:", 4) == 0)
		fprintf(stderr,
			"warning: only the key's sessions have ended. To revoke the key itself, "
			"run `pinfold key revoke %s`.\n",
			in->args[0] + 4);
	return EXIT_DONE;
}

enum exit_code cmd_totp_enable(struct invocation *in)
{
	static const struct column columns[] = { { "SECRET", "secret", COLUMN_TEXT },
						 { "URI", "uri", COLUMN_TEXT } };
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	CLEANUP(json) json_t *reply = NULL;

	if (!code)
		code = client_post(&client, CALL_ONCE, "/v1/auth/totp", NULL, &reply);
	if (code)
		return code;
	print_object(&client, reply, columns, ARRAY_LEN(columns));
	say_done(in, "Add this to an authenticator app, then run `pinfold totp confirm CODE`.");
	return EXIT_DONE;
}

enum exit_code cmd_totp_confirm(struct invocation *in)
{
	CLEANUP(json)
	json_t *body = json_pack("{so}", "code", argument_json(in->args[0])), *reply = NULL;
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	const json_t *codes;

	if (!code)
		code = client_post(&client, CALL_ONCE, "/v1/auth/totp/confirm", body, &reply);
	if (code)
		return code;
	if (client.json) {
		print_json(reply);
		return EXIT_DONE;
	}
	fputs("TOTP is enabled. Keep these recovery codes; each works once:\n", stderr);
	codes = json_object_get(reply, "recovery_codes");
	for (size_t i = 0; i < json_array_size(codes); i++)
		if (json_is_string(json_array_get(codes, i)))
			puts(text_cleaned(json_string_value(json_array_get(codes, i)), in->mem));
	return EXIT_DONE;
}

enum exit_code cmd_totp_disable(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	const char *path = "/v1/auth/totp";

	if (code)
		return code;
	if (in->n_args > 0)
		path = arena_printf(in->mem, "%s?subject=%s", path,
				    client_escape(&client, in->args[0]));
	return client_call(&client, "DELETE", path, NULL, NULL);
}
