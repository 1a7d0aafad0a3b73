/* Roles, policies, and what the caller may do. */
#include "base/text_input.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/outcome.h"

#define POLICY_MAX ((size_t)1 << 20)

static const struct column member_columns[] = {
	{ "!SUBJECT", "subject", COLUMN_TEXT },
	{ "ROLES", "roles", COLUMN_LIST },
};

static const char *owner_query(const struct invocation *in)
{
	return is_given(in, "all-owners") ? "?all_owners=true" : "";
}

enum exit_code cmd_auth_whoami(struct invocation *in)
{
	static const struct column columns[] = {
		{ "SUBJECT", "subject", COLUMN_TEXT },
		{ "METHOD", "method", COLUMN_TEXT },
		{ "OWNER", "owner", COLUMN_TEXT },
		{ "ROLES", "roles", COLUMN_LIST },
		{ "ALL OWNERS", "roles_for_all_owners", COLUMN_LIST },
		{ "TOTP", "totp", COLUMN_TEXT },
		{ "EXPIRES", "expires", COLUMN_WHEN },
		{ "ACTIONS", "actions", COLUMN_LIST },
	};
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	CLEANUP(json) json_t *reply = NULL;
	const json_t *memberships;

	if (!code)
		code = client_call(&client, "GET", "/v1/auth/whoami", NULL, &reply);
	if (code)
		return code;
	print_object(&client, reply, columns, ARRAY_LEN(columns));
	memberships = json_object_get(reply, "memberships");
	for (size_t i = 0; i < json_array_size(memberships) && !client.json; i++) {
		const json_t *one = json_array_get(memberships, i);
		const char *text = arena_printf(in->mem, "%s (%s)",
						member(in->mem, one, "owner", "all owners"),
						member_list(in->mem, one, "roles"));

		printf("%-12s %s\n", i ? "" : "MEMBER OF", text_cleaned(text, in->mem));
	}
	return EXIT_DONE;
}

enum exit_code cmd_auth_can_i(struct invocation *in)
{
	CLEANUP(json)
	json_t *body = json_pack("{so}", "action", argument_json(in->args[0])), *reply = NULL;
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *pin = json_object();
	enum exit_code code = pin_body(in, pin);
	bool allowed;

	if (in->n_args > 1)
		json_object_set_new(pin, "cid", argument_json(plain_cid(in->args[1], in->mem)));
	if (json_object_size(pin) > 0)
		json_object_set(body, "pin", pin);
	if (!code)
		code = client_open(in, &client);
	if (!code)
		code = client_post(&client, CALL_READS, "/v1/auth/check", body, &reply);
	if (code)
		return code;
	allowed = json_is_true(json_object_get(reply, "allowed"));
	if (client.json)
		print_json(reply);
	else
		printf("%s: %s\n", allowed ? "yes" : "no",
		       text_cleaned(member(in->mem, reply, "reason", ""), in->mem));
	return allowed ? EXIT_DONE : EXIT_FAILED;
}

/* `change` is "add" or "remove".  Without roles, the membership is removed. */
/* Removing a role that the subject does not have succeeds, so this claims no change. */
static void say_remaining_roles(const struct invocation *in, const json_t *membership)
{
	const char *roles = member_list(in->mem, membership, "roles");
	const char *owner = member(in->mem, membership, "owner", NULL);

	say_done(in, "%s now has %s%s for %s%s.", text_cleaned(in->args[0], in->mem),
		 *roles ? "the role " : "no role", text_cleaned(roles, in->mem),
		 owner ? "owner " : "all owners", text_cleaned(owner ? owner : "", in->mem));
}

static enum exit_code change_roles(struct invocation *in, const char *change)
{
	CLEANUP(json) json_t *body = json_pack("{s[]}", change), *reply = NULL;
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	const char *path;

	if (code)
		return code;
	path = arena_printf(in->mem, "/v1/members/%s%s", client_escape(&client, in->args[0]),
			    owner_query(in));
	if (in->n_args == 1) {
		code = client_call(&client, "DELETE", path, NULL, NULL);
		if (!code)
			say_done(in, "Removed the roles of %s.",
				 text_cleaned(in->args[0], in->mem));
		return code;
	}
	for (size_t i = 1; i < in->n_args; i++)
		json_array_append_new(json_object_get(body, change),
				      json_string(text_cleaned(in->args[i], in->mem)));
	if (strcmp(change, "add") == 0 && is_given(in, "default"))
		json_object_set_new(body, "default", json_true());
	code = client_call(&client, "PATCH", path, body, &reply);
	if (!code) {
		static const struct column owner = { "OWNER", "owner", COLUMN_TEXT };

		print_object(&client, reply, member_columns, ARRAY_LEN(member_columns));
		if (!client.json)
			print_object(&client, reply, &owner, 1);
		if (strcmp(change, "remove") == 0)
			say_remaining_roles(in, reply);
	}
	return code;
}

enum exit_code cmd_role_add(struct invocation *in)
{
	return change_roles(in, "add");
}

enum exit_code cmd_role_rm(struct invocation *in)
{
	return change_roles(in, "remove");
}

enum exit_code cmd_role_ls(struct invocation *in)
{
	const char *path = arena_printf(in->mem, "/v1/members%s", owner_query(in));
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);

	return code ? code
		    : print_pages(&client, path, "members", member_columns,
				  ARRAY_LEN(member_columns));
}

/* `text` NULL: only shows the policy. */
static enum exit_code call_policy(struct invocation *in, const char *text)
{
	const char *path = arena_printf(in->mem, "/v1/policy%s", owner_query(in));
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	CLEANUP(json) json_t *reply = NULL;

	if (!code)
		code = client_send(&client,
				   (struct client_request){ .method = text ? "PUT" : "GET",
							    .path = path,
							    .text = text },
				   &reply);
	if (code)
		return code;
	json_dumpf(reply, stdout,
		   JSON_ENSURE_ASCII | (client.json ? JSON_COMPACT : JSON_INDENT(2)));
	putchar('\n');
	return EXIT_DONE;
}

enum exit_code cmd_policy_show(struct invocation *in)
{
	return call_policy(in, NULL);
}

enum exit_code cmd_policy_set(struct invocation *in)
{
	const char *path = strcmp(in->args[0], "-") == 0 ? "/dev/stdin" : in->args[0];
	struct slice text;
	struct err err;

	if (!text_read_file(path, POLICY_MAX, in->mem, &text, &err))
		return usage_error(in, "cannot read %s: %s", text_cleaned(path, in->mem), err.text);
	return call_policy(in, (const char *)text.ptr);
}

enum exit_code cmd_policy_rm(struct invocation *in)
{
	return call_policy(in, "{}");
}
