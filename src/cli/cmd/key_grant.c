#include "cli/cmd/key_grant.h"

#include <string.h>

#include "cli/ask.h"
#include "cli/outcome.h"
#include "cli/table.h"

const char *key_default_scope(const struct invocation *in)
{
	const struct texts roles = given_all(in, "role");

	for (size_t i = 0; i < roles.n; i++)
		if (strcmp(roles.items[i], "pinner") == 0 ||
		    strcmp(roles.items[i], "owner-admin") == 0)
			return "write";
	return is_given(in, "role") ? "read" : "write";
}

/* For a key that has got the scope read by default, although none of its roles has that right. */
static void say_if_it_reads_too(const struct invocation *in)
{
	const struct texts roles = given_all(in, "role");

	if (is_given(in, "scope") || strcmp(key_default_scope(in), "read") != 0)
		return;
	for (size_t i = 0; i < roles.n; i++)
		if (strstr(roles.items[i], "viewer") || strstr(roles.items[i], "pinner") ||
		    strstr(roles.items[i], "owner-admin"))
			return;
	(void)fputs("note: The key has the scope read, so it can also list pins and download their "
		    "content. Use --scope none for a key that has only its roles.\n",
		    stderr);
}

enum exit_code key_set_quota(struct client *client)
{
	static const struct ask_member limits[] = {
		{ "max-pins", "max_pins", ASK_LIMIT, .or_default = true },
		{ "max-bytes", "max_bytes", ASK_BYTE_LIMIT, .or_default = true },
	};
	const struct invocation *in = client->in;
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, limits, ARRAY_LEN(limits), body);

	if (code || json_object_size(body) == 0)
		return code;
	if (!client->owner)
		return usage_error(in, "--max-pins and --max-bytes require --owner");
	code = client_call(client, "PATCH",
			   arena_printf(in->mem, "/v1/owners/%s",
					client_escape(client, client->owner)),
			   body, NULL);
	if (!code)
		say_done(in, "Set the quota of owner %s.", text_cleaned(client->owner, in->mem));
	return code;
}

enum exit_code key_grant_roles(struct client *client, const json_t *key)
{
	static const struct ask_member roles = { "role", "add", ASK_TEXTS };
	const struct invocation *in = client->in;
	const char *id = client_escape(client, member(in->mem, key, "id", ""));
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, &roles, 1, body);
	const char *granted = member_list(in->mem, body, "add");

	if (!code && *granted)
		code = client_call(client, "PATCH", arena_printf(in->mem, "/v1/members/key:%s", id),
				   body, NULL);
	if (!code) {
		say_done(in, "Created key %s for owner %s%s%s.", id,
			 text_cleaned(member(in->mem, key, "owner", "?"), in->mem),
			 *granted ? " with the role " : "", granted);
		say_if_it_reads_too(in);
		return EXIT_DONE;
	}
	(void)fprintf(stderr, "pinfold: Key %s did not get its roles, and %s.\n", id,
		      client_call(client, "DELETE", arena_printf(in->mem, "/v1/keys/%s", id), NULL,
				  NULL)
			      ? "could not be revoked; its secret was not shown"
			      : "was revoked");
	return code;
}
