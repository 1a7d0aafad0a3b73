#include <string.h>

#include "cli/ask.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/deny_hits.h"
#include "cli/cmd/key_grant.h"
#include "cli/cmd/site_notes.h"
#include "cli/commands.h"
#include "cli/list_encoding.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/table.h"
#include "model/deny_key.h"
#include "model/pin.h"

/* ---- keys ------------------------------------------------------------------------------ */

static const struct column key_columns[] = {
	{ "!ID", "id", COLUMN_TEXT },
	{ "OWNER", "owner", COLUMN_TEXT },
	{ "SCOPE", "scope", COLUMN_TEXT },
	{ "NAME", "name", COLUMN_TEXT },
	{ "CREATED", "created", COLUMN_WHEN },
	{ "EXPIRES", "expires", COLUMN_WHEN },
	{ "REVOKED", "revoked", COLUMN_WHEN },
	{ "OLD KEY EXPIRES", "previous_until", COLUMN_WHEN },
	{ ">PEPPER", "pepper_version", COLUMN_TEXT },
};

/* The key alone, so that a script can take it. */
static enum exit_code print_key(struct client *client, const json_t *reply)
{
	const char *key = member(client->in->mem, reply, "key", NULL);
	const json_t *dropped;
	size_t i;

	if (client->json) {
		print_json(reply);
		return EXIT_DONE;
	}
	if (!key) {
		fprintf(stderr, "pinfold: the reply contains no key\n");
		return EXIT_FAILED;
	}
	puts(key);
	json_array_foreach(json_object_get(reply, "dropped_memberships"), i, dropped)
	{
		fprintf(stderr, "The key has lost its roles for %s, which you cannot grant.\n",
			text_cleaned(member(client->in->mem, dropped, "owner", "all owners"),
				     client->in->mem));
	}
	return EXIT_DONE;
}

/* `behind` the argument, if there is one. */
static enum exit_code ask_key(struct invocation *in, const char *path, const char *behind,
			      json_t *body)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_open(in, &client);
	bool is_new = !code && !in->n_args && owner_is_new(&client, client.owner);

	if (!code && in->n_args)
		path = arena_printf(in->mem, "%s/%s%s", path, client_escape(&client, in->args[0]),
				    behind);
	if (!code && !in->n_args)
		code = key_set_quota(&client);
	if (!code)
		code = client_call(&client, "POST", path, body, &reply);
	if (is_new && code != EXIT_UNREACHABLE)
		say_new_owner(&client, client.owner);
	if (!code && !in->n_args)
		code = key_grant_roles(&client, reply);
	return code ? code : print_key(&client, reply);
}

enum exit_code cmd_key_create(struct invocation *in)
{
	static const struct ask_member members[] = {
		{ "scope", "scope", ASK_TEXT },
		{ "name", "name", ASK_TEXT },
		{ "ttl", "ttl", ASK_TEXT },
		{ "expires", "expires", ASK_EXPIRES },
	};
	CLEANUP(json) json_t *body = json_pack("{s:s}", "scope", key_default_scope(in));
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	return code ? code : ask_key(in, "/v1/keys", "", body);
}

enum exit_code cmd_key_rotate(struct invocation *in)
{
	static const struct ask_member members[] = { { "overlap", "overlap", ASK_TEXT } };
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	return code ? code : ask_key(in, "/v1/keys", "/rotate", body);
}

enum exit_code cmd_key_revoke(struct invocation *in)
{
	return call_each(in, "DELETE", "/v1/keys/", "", NULL, NULL, 0);
}

static enum exit_code list(struct invocation *in, const char *path, const char *name,
			   const struct column *columns, size_t n)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);

	return code ? code : print_pages(&client, path, name, columns, n);
}

enum exit_code cmd_key_ls(struct invocation *in)
{
	const char *path = is_given(in, "all-owners") ? "/v1/keys?all_owners=true" : "/v1/keys";

	return list(in, path, "keys", key_columns, ARRAY_LEN(key_columns));
}

/* ---- owners ----------------------------------------------------------------------------- */

static const struct column owner_columns[] = {
	{ "!OWNER", "owner", COLUMN_TEXT },
	{ "DISABLED", "disabled", COLUMN_TEXT },
	{ "COPIES", "replicas", COLUMN_RANGE },
	{ "TTL", "ttl", COLUMN_TEXT },
	{ "MAX TTL", "max_ttl", COLUMN_TEXT },
	{ "ZONES", "zones", COLUMN_LIST },
	{ "NODE TAGS", "peer_tags", COLUMN_LIST },
	{ ">PRIORITY", "priority", COLUMN_TEXT },
	{ ">MAX PINS", "max_pins", COLUMN_LIMIT },
	{ ">MAX BYTES", "max_bytes", COLUMN_SIZE_LIMIT },
	{ ">REQUESTS/S", "max_requests_per_second", COLUMN_LIMIT },
	{ ">FETCHES", "max_fetches", COLUMN_LIMIT },
	{ ">MAX TRAFFIC", "max_traffic", COLUMN_SIZE_LIMIT },
	{ "GATEWAY", "gateway", COLUMN_TEXT },
	{ "OFF-SITE", "offsite", COLUMN_TEXT },
};

static void sum_pins(struct client *client, json_t *page)
{
	const json_t *owners = json_object_get(page, "owners");

	for (size_t i = 0; i < json_array_size(owners) && !client->json; i++) {
		json_t *owner = json_array_get(owners, i),
		       *by_status = json_object_get(owner, "pins");
		json_int_t sum = 0;

		for (void *at = json_object_iter(by_status); at;
		     at = json_object_iter_next(by_status, at))
			sum += json_integer_value(json_object_iter_value(at));
		json_object_set_new(owner, "pins", json_integer(sum));
	}
}

/* Each usage stands beside its limit. */
enum exit_code cmd_owner_ls(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	const enum exit_code code = client_open(in, &client);
	struct column columns[ARRAY_LEN(owner_columns) + 2];
	size_t n = 0;

	if (code)
		return code;
	for (size_t i = 0; i < ARRAY_LEN(owner_columns); i++) {
		if (strcmp(owner_columns[i].name, "max_pins") == 0)
			columns[n++] = (struct column){ .head = ">PINS",
							.name = "pins",
							.kind = COLUMN_TEXT };
		if (strcmp(owner_columns[i].name, "max_bytes") == 0)
			columns[n++] = (struct column){ .head = ">BYTES",
							.name = "bytes",
							.kind = COLUMN_SIZE };
		columns[n++] = owner_columns[i];
	}
	return print_prepared_pages(&client, "/v1/owners?usage=true", "owners", columns, n,
				    sum_pins);
}

static enum exit_code check_owners(const struct invocation *in)
{
	for (size_t i = 0; i < in->n_args; i++)
		if (!owner_valid(slice_str(in->args[i])))
			return usage_error(in,
					   "invalid owner name \"%s\"; expected 1 to %d printable "
					   "characters without spaces",
					   text_cleaned(in->args[i], in->mem), OWNER_MAX);
	return EXIT_DONE;
}

enum exit_code cmd_owner_show(struct invocation *in)
{
	enum exit_code code = check_owners(in);

	if (code)
		return code;
	return call_each(in, "GET", "/v1/owners/", "", NULL, owner_columns,
			 ARRAY_LEN(owner_columns));
}

enum exit_code cmd_owner_set(struct invocation *in)
{
	static const struct ask_member members[] = {
		{ "disabled", "disabled", ASK_YES_NO },
		{ "gateway", "gateway", ASK_ON_OFF },
		{ "offsite", "offsite", ASK_ON_OFF },
		{ "copies", "replicas", ASK_REPLICAS, .or_default = true },
		{ "ttl", "ttl", ASK_TEXT },
		{ "max-ttl", "max_ttl", ASK_TEXT },
		{ "zone", "zones", ASK_TEXTS },
		{ "node-tag", "peer_tags", ASK_TEXTS },
		{ "priority", "priority", ASK_NUMBER },
		{ "max-pins", "max_pins", ASK_LIMIT, .or_default = true },
		{ "max-bytes", "max_bytes", ASK_BYTE_LIMIT, .or_default = true },
		{ "max-requests", "max_requests_per_second", ASK_LIMIT, .or_default = true },
		{ "max-fetches", "max_fetches", ASK_LIMIT, .or_default = true },
		{ "max-traffic", "max_traffic", ASK_BYTE_LIMIT, .or_default = true },
	};
	CLEANUP(json) json_t *body = json_object();
	CLEANUP(client_close) struct client client = { 0 };
	bool *is_new = arena_new_array(in->mem, bool, in->n_args);
	enum exit_code code = check_owners(in);

	if (!code)
		code = ask_build(in, members, ARRAY_LEN(members), body);
	if (code)
		return code;
	if (json_object_size(body) == 0)
		return usage_error(in,
				   "nothing to set; pass an option such as --copies or --max-pins");
	code = client_open(in, &client);
	if (code)
		return code;
	for (size_t i = 0; i < in->n_args; i++)
		is_new[i] = owner_is_new(&client, in->args[i]);
	code = call_each(in, "PATCH", "/v1/owners/", "", body, owner_columns,
			 ARRAY_LEN(owner_columns));
	for (size_t i = 0; i < in->n_args; i++)
		if (is_new[i])
			say_new_owner(&client, in->args[i]);
	return code;
}

enum exit_code cmd_owner_rm(struct invocation *in)
{
	static const struct column columns[] = { { "OWNER", "owner" }, { "RESULT", "result" } };
	enum exit_code code = check_owners(in);

	return code ? code
		    : call_each(in, "DELETE", "/v1/owners/", "", NULL, columns, ARRAY_LEN(columns));
}

/* ---- deny list --------------------------------------------------------------------------- */

static const struct column deny_columns[] = {
	{ "!DIGEST", "digest", COLUMN_TEXT },
	{ "ADDED", "added", COLUMN_WHEN },
	{ "REASON", "reason", COLUMN_TEXT },
	{ "CID", "cid", COLUMN_TEXT },
};

static bool is_digest(const char *text)
{
	struct deny_key key;
	struct err ignored;

	return strncmp(text, "//", 2) == 0 || deny_key_parse(slice_str(text), &key, &ignored);
}

enum exit_code cmd_deny_add(struct invocation *in)
{
	static const struct ask_member members[] = { { "reason", "reason", ASK_TEXT } };
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *defaults = json_object();
	enum exit_code worst = ask_build(in, members, ARRAY_LEN(members), defaults);
	const bool reads_list = in->n_args == 1 && strcmp(in->args[0], "-") == 0;
	struct deny_hits hits = { 0 };

	if (!worst)
		worst = list_encoding_check(in, reads_list);
	if (!worst && reads_list)
		return deny_add_stdin(in, defaults);
	if (!worst)
		worst = client_open(in, &client);
	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		CLEANUP(json) json_t *body = json_copy(defaults), *reply = NULL;
		enum exit_code code;

		json_object_set_new(body, is_digest(in->args[i]) ? "digest" : "cid",
				    argument_json(plain_cid(in->args[i], in->mem)));
		code = client_call(&client, "POST", "/v1/deny", body, &reply);
		if (reply)
			print_object(&client, reply, deny_columns, ARRAY_LEN(deny_columns));
		if (!code) {
			say_outcome_for(in, in->args[i]);
			fflush(stdout);
			deny_hits_add(&hits, reply);
			site_notes_for_pins(&client, json_object_get(reply, "pins"));
			site_notes_for_name(&client, reply);
		}
		worst = code ? code : worst;
	}
	deny_hits_report(&hits);
	return worst;
}

enum exit_code cmd_deny_ls(struct invocation *in)
{
	return list(in, "/v1/deny", "entries", deny_columns, ARRAY_LEN(deny_columns));
}

enum exit_code cmd_deny_rm(struct invocation *in)
{
	return call_each(in, "DELETE", "/v1/deny/", "", NULL, NULL, 0);
}

/* ---- throttles --------------------------------------------------------------------------- */

static const struct column throttle_columns[] = {
	{ "!PREFIX", "prefix", COLUMN_TEXT },
	{ ">PER SECOND", "per_second", COLUMN_TEXT },
	{ "UNTIL", "until", COLUMN_TEXT },
};

enum exit_code cmd_throttle_add(struct invocation *in)
{
	static const struct ask_member members[] = {
		{ "rate", "per_second", ASK_NUMBER },
		{ "for", "for", ASK_TEXT },
	};
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = json_object(), *reply = NULL;
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	if (!code && json_object_size(body) < ARRAY_LEN(members))
		return usage_error(in, "--rate and --for are required, such as --rate 5 --for 1h");
	json_object_set_new(body, "prefix", argument_json(in->args[0]));
	if (!code)
		code = client_open(in, &client);
	if (!code)
		code = client_call(&client, "POST", "/v1/throttles", body, &reply);
	if (reply)
		print_object(&client, reply, throttle_columns, ARRAY_LEN(throttle_columns));
	return code;
}

enum exit_code cmd_throttle_ls(struct invocation *in)
{
	return list(in, "/v1/throttles", "throttles", throttle_columns,
		    ARRAY_LEN(throttle_columns));
}

enum exit_code cmd_throttle_rm(struct invocation *in)
{
	return call_each(in, "DELETE", "/v1/throttles/", "", NULL, NULL, 0);
}
