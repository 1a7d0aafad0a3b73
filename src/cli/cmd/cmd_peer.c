#include <string.h>

#include "cli/ask.h"
#include "cli/cmd/cmd_peer_check.h"
#include "cli/cmd/cmd_peer_wait.h"
#include "cli/cmd/peer_dependents.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/table.h"
#include "model/peer_id.h"
#include "reconcile/placement.h"

static const struct column peer_columns[] = {
	{ ">NO", "number", COLUMN_TEXT },
	{ "~NODE", "id", COLUMN_TEXT },
	{ "NAME", "name", COLUMN_TEXT },
	{ "ZONE", "zone", COLUMN_TEXT },
	{ "TAGS", "tags", COLUMN_LIST },
	{ "!STATE", "state", COLUMN_STATE },
	{ "!MODE", "wish", COLUMN_STATE },
	{ ">COPIES", "pinned_copies", COLUMN_TEXT },
	{ ">IN/OUT", "moving_copies", COLUMN_TEXT },
	{ ">FREE", "free_bytes", COLUMN_SIZE },
	{ ">USED", "used_bytes", COLUMN_SIZE },
	{ "!SEEN", "last_seen", COLUMN_WHEN },
	{ ">SKEW", "skew", COLUMN_TEXT },
	{ ">FETCHES", "max_fetches", COLUMN_TEXT },
};

static const struct ask_member peer_members[] = {
	{ "name", "name", ASK_TEXT },
	{ "zone", "zone", ASK_TEXT },
	{ "tag", "tags", ASK_TEXTS },
	{ "max-fetches", "max_fetches", ASK_NUMBER, .or_default = true },
};

static const char *state_of(const json_t *peer)
{
	if (!json_is_true(json_object_get(peer, "up")))
		return "down";
	if (json_is_true(json_object_get(peer, "disk_full")))
		return "full";
	return json_is_true(json_object_get(peer, "cannot_write")) ? "unwritable" : "up";
}

/* "up" is a boolean on the wire; people read a word. */
static void name_state(json_t *peer)
{
	const json_t *up = json_object_get(peer, "up");
	const json_int_t skew = json_integer_value(json_object_get(peer, "clock_skew_seconds"));

	if (skew != 0)
		json_object_set_new(peer, "skew", json_sprintf("%+llds", (long long)skew));
	if (json_is_boolean(up))
		json_object_set_new(peer, "state", json_string(state_of(peer)));
	if (!json_object_get(peer, "id")) /* it never told: its URL is all there is */
		json_object_set(peer, "id", json_object_get(peer, "url"));
}

/* Pinned copies, and those that are still to arrive and to leave. */
static void name_copies(struct arena *mem, json_t *peer)
{
	const json_t *copies = json_object_get(peer, "copies");
	const char *about = json_is_true(json_object_get(copies, "estimated")) ? "~" : "";

	if (!copies)
		return;
	json_object_set_new(peer, "pinned_copies",
			    json_sprintf("%s%s", about, member(mem, copies, "pinned", "?")));
	json_object_set_new(peer, "moving_copies",
			    json_sprintf("%s%s/%s", about, member(mem, copies, "pending", "?"),
					 member(mem, copies, "leaving", "?")));
}

/* Nodes that have not answered stand behind the peers, but where one is known to be a peer: that is
 * down then, whatever was known of it before the server began. */
static void join_unreached(json_t *peers, const json_t *nodes)
{
	json_t *node, *peer;
	size_t i, k;

	json_array_foreach(nodes, i, node)
	{
		const json_t *id = json_object_get(node, "peer");

		if (!id) {
			json_array_append(peers, node);
			continue;
		}
		json_array_foreach(peers, k, peer)
		{
			if (!json_equal(json_object_get(peer, "id"), id))
				continue;
			json_object_set_new(peer, "up", json_false());
			json_object_set(peer, "down_reason", json_object_get(node, "down_reason"));
		}
	}
}

/* Below the table: beside it they would be cut, or left out, just where somebody looks for them. */
static void print_down_reasons(struct arena *mem, const json_t *peers)
{
	const char *line_before = "\n";
	json_t *peer;
	size_t i;

	json_array_foreach(peers, i, peer)
	{
		const char *reason = member(mem, peer, "down_reason", "");
		const char *number = member(mem, peer, "number", "");

		if (!*reason)
			continue;
		printf("%snode %s is down: %s\n", line_before,
		       text_cleaned(*number ? member(mem, peer, "name", number)
					    : member(mem, peer, "url", "?"),
				    mem),
		       text_cleaned(reason, mem));
		line_before = "";
	}
}

/* From there on Kubo itself begins to collect (Datastore.StorageGCWatermark). */
#define FULL_TENTHS 9

static void print_full(struct arena *mem, const json_t *peers)
{
	bool any = false;
	json_t *peer;
	size_t i;

	json_array_foreach(peers, i, peer)
	{
		json_int_t capacity = json_integer_value(json_object_get(peer, "capacity_bytes"));
		json_int_t used = json_integer_value(json_object_get(peer, "used_bytes"));

		if (json_is_true(json_object_get(peer, "disk_full")))
			printf("\nnode %s has no space left on its disk, and gets no new copies "
			       "until it has\n",
			       member(mem, peer, "number", "?"));
		if (capacity == 0 || used / FULL_TENTHS < capacity / 10)
			continue;
		printf("%snode %s is nearly full\n", any ? "" : "\n",
		       member(mem, peer, "number", "?"));
		any = true;
	}
	if (any)
		printf("%s\n", place_refusal_remedy(PLACE_NOT_ENOUGH_SPACE));
}

enum exit_code cmd_peer_ls(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_open(in, &client);
	json_t *peers, *peer;
	size_t i;

	if (!code)
		code = client_call(&client, "GET", "/v1/peers?copies=true&checks=true", NULL,
				   &reply);
	if (code)
		return code;
	peers = json_object_get(reply, "peers");
	join_unreached(peers, json_object_get(reply, "unreached_nodes"));
	for (i = 0; !client.json && (peer = json_array_get(peers, i)); i++) {
		name_state(peer);
		name_copies(in->mem, peer);
	}
	if (json_array_size(peers) == 0)
		say_empty(&client, "no nodes yet; a node appears once its Kubo has responded");
	print_rows(&client, peers, peer_columns, ARRAY_LEN(peer_columns));
	if (!client.json) {
		print_down_reasons(in->mem, peers);
		print_full(in->mem, peers);
		print_peer_faults(in->mem, reply);
	}
	return EXIT_DONE;
}

enum exit_code cmd_peer_add(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = json_object(), *reply = NULL;
	enum exit_code code = ask_build(in, peer_members, ARRAY_LEN(peer_members), body);
	const char *node = in->args[0];
	bool url = strstr(node, "://") || !strncmp(node, "unix:", 5) || node[0] == '/';
	struct peer_id id;
	struct err not_one;

	if (!url && !peer_id_parse(slice_str(node), &id, &not_one))
		return usage_error(
			in,
			"\"%s\" is neither a Kubo RPC URL, such as http://10.0.0.11:5001 or "
			"unix:/run/ipfs/api.sock, nor a peer id",
			text_cleaned(node, in->mem));
	if (!code)
		code = client_open(in, &client);
	if (code)
		return code;
	json_object_set_new(body, url ? "url" : "id", argument_json(node));
	code = client_call(&client, "POST", "/v1/peers", body, &reply);
	if (reply)
		print_object(&client, reply, peer_columns, ARRAY_LEN(peer_columns));
	return code;
}

enum exit_code cmd_peer_set(struct invocation *in)
{
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = ask_build(in, peer_members, ARRAY_LEN(peer_members), body);

	if (code)
		return code;
	if (json_object_size(body) == 0)
		return usage_error(
			in, "nothing to change; pass --name, --zone, --tag or --max-fetches");
	return call_each(in, "PATCH", "/v1/peers/", "", body, peer_columns,
			 ARRAY_LEN(peer_columns));
}

static enum exit_code wish(struct invocation *in, const char *behind)
{
	return call_each(in, "POST", "/v1/peers/", behind, NULL, peer_columns,
			 ARRAY_LEN(peer_columns));
}

enum exit_code cmd_peer_drain(struct invocation *in)
{
	enum exit_code code = peer_check_wait(in);

	if (!code)
		code = wish(in, is_given(in, "allow-fewer") ? "/drain?allow_fewer=true" : "/drain");
	return code || !is_given(in, "wait") ? code : peer_wait_drained(in);
}

enum exit_code cmd_peer_pause(struct invocation *in)
{
	return wish(in, "/pause");
}

enum exit_code cmd_peer_resume(struct invocation *in)
{
	return wish(in, "/resume");
}

enum exit_code cmd_peer_gc(struct invocation *in)
{
	const enum exit_code code = peer_check_wait(in);

	if (code || is_given(in, "wait"))
		return code ? code : peer_wait_collected(in);
	return call_each(in, "POST", "/v1/peers/", is_given(in, "force") ? "/gc?force=true" : "/gc",
			 NULL, NULL, 0);
}

enum exit_code cmd_peer_unbind(struct invocation *in)
{
	return call_each(in, "POST", "/v1/peers/", "/unbind", NULL, NULL, 0);
}

static enum exit_code check_all_down(struct client *client)
{
	const struct invocation *in = client->in;

	for (size_t i = 0; i < in->n_args; i++) {
		CLEANUP(json) json_t *peer = NULL;
		const enum exit_code code = client_find_if_allowed(
			client,
			arena_printf(in->mem, "/v1/peers/%s", client_escape(client, in->args[i])),
			&peer);

		if (code)
			return code;
		if (json_is_true(json_object_get(peer, "up")))
			return usage_error(
				in, "With several nodes, --dry-run needs all of them down, because "
				    "a copy on one that is up would count as surviving.");
	}
	return EXIT_DONE;
}

enum exit_code cmd_peer_rm(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	const bool dry_run = is_given(in, "dry-run");
	enum exit_code code;

	if (!is_given(in, "lost"))
		return dry_run ? usage_error(in, "--dry-run requires --lost.")
			       : call_each(in, "DELETE", "/v1/peers/", "", NULL, NULL, 0);
	code = dry_run ? EXIT_DONE : wish(in, "/forget");
	if (!code)
		code = client_open(in, &client);
	if (!code && dry_run && in->n_args > 1)
		code = check_all_down(&client);
	for (size_t i = 0; i < in->n_args && !code; i++) {
		const enum exit_code listed = print_last_copies(&client, in->args[i], dry_run);

		code = dry_run ? listed : EXIT_DONE;
	}
	return code;
}
