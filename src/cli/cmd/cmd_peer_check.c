#include "cli/cmd/cmd_peer_check.h"

#include "cli/commands.h"
#include "cli/listing.h"

static const char *shown(struct arena *mem, const json_t *object, const char *name)
{
	return text_cleaned(member(mem, object, name, ""), mem);
}

static bool has_failed(struct arena *mem, const json_t *check)
{
	return strcmp(member(mem, check, "result", ""), "failed") == 0;
}

void print_peer_faults(struct arena *mem, const json_t *reply)
{
	const char *line_before = "\n";
	json_t *peer, *check, *node;
	bool any = false;
	size_t i, k;

	json_array_foreach(json_object_get(reply, "ignored_nodes"), i, node)
	{
		printf("%s%s is ignored: %s (%s)\n", line_before, shown(mem, node, "url"),
		       shown(mem, node, "reason"), shown(mem, node, "peer"));
		line_before = "";
	}
	json_array_foreach(json_object_get(reply, "peers"), i, peer)
	{
		json_array_foreach(json_object_get(peer, "checks"), k, check)
		{
			if (!has_failed(mem, check))
				continue;
			printf("%s%s\n", line_before, shown(mem, check, "detail"));
			line_before = "";
			any = true;
		}
	}
	if (any)
		puts("`pinfold node check` checks again and shows the remedies.");
}

static void print_checks(struct arena *mem, const json_t *peer)
{
	json_t *check;
	size_t i;

	printf("node %s  %s\n", shown(mem, peer, "number"),
	       *shown(mem, peer, "name") ? shown(mem, peer, "name") : shown(mem, peer, "url"));
	json_array_foreach(json_object_get(peer, "checks"), i, check)
	{
		const char *result = shown(mem, check, "result");
		const char *detail = shown(mem, check, "detail");

		printf("  %-12s  %-*s%s\n", shown(mem, check, "check"), *detail ? 13 : 0,
		       strcmp(result, "not_checked") == 0 ? "not checked" : result, detail);
		if (*shown(mem, check, "remedy"))
			printf("  %-12s  %-13s%s\n", "", "", shown(mem, check, "remedy"));
	}
}

/* Adds the peer's number to `checked`. */
static enum exit_code check_one(struct client *client, const char *peer, json_t *checked)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *reply = NULL;
	const enum exit_code code =
		client_call(client, "POST",
			    arena_printf(mem, "/v1/peers/%s/check", client_escape(client, peer)),
			    NULL, &reply);

	if (!code)
		json_object_set_new(checked, member(mem, reply, "number", ""), json_true());
	return code;
}

/* One that is down keeps no other from being checked. */
static enum exit_code check_all(struct client *client, json_t *checked)
{
	const struct invocation *in = client->in;
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code =
		in->n_args > 0 ? EXIT_DONE : client_call(client, "GET", "/v1/peers", NULL, &reply);
	const json_t *peers = json_object_get(reply, "peers");
	const size_t n = in->n_args > 0 ? in->n_args : json_array_size(peers);

	if (!code && n == 0)
		say_empty(client, "no nodes yet; a node appears once its Kubo has responded");
	for (size_t i = 0; i < n; i++) {
		const char *peer =
			in->n_args > 0 ? in->args[i]
				       : member(in->mem, json_array_get(peers, i), "number", "");
		const enum exit_code one = check_one(client, peer, checked);

		code = code ? code : one;
	}
	return code;
}

/* The results are read afterwards, because those of one node depend on the others. */
enum exit_code cmd_peer_check(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *checked = json_object(), *reply = NULL;
	enum exit_code code = client_open(in, &client), listed;
	json_t *peer, *check;
	size_t i, k;

	if (!code)
		code = check_all(&client, checked);
	if (json_object_size(checked) == 0)
		return code;
	listed = client_call(&client, "GET", "/v1/peers?checks=true", NULL, &reply);
	json_array_foreach(json_object_get(reply, "peers"), i, peer)
	{
		if (!json_object_get(checked, member(in->mem, peer, "number", "")))
			continue;
		if (client.json)
			print_object(&client, peer, NULL, 0);
		else
			print_checks(in->mem, peer);
		json_array_foreach(json_object_get(peer, "checks"), k, check)
		{
			if (has_failed(in->mem, check))
				code = EXIT_FAILED;
		}
	}
	return listed ? listed : code;
}
