/* pinfold completion: prints a script, or the names that a script offers. */
#include <string.h>

#include "cli/client.h"
#include "cli/commands.h"
#include "cli/table.h"

static const struct name_list {
	const char *kind, *path, *list, *fallback; /* `fallback` stands for a missing name */
} name_lists[] = {
	{ .kind = "owners", .path = "/v1/owners", .list = "owners", .fallback = "owner" },
	{ .kind = "pins", .path = "/v1/pins?limit=1000", .list = "pins", .fallback = "id" },
	{ .kind = "nodes", .path = "/v1/peers", .list = "peers", .fallback = "number" },
};

/* The arguments are the words typed so far, whose options choose the server and the owner. */
static struct invocation with_typed_options(const struct invocation *in)
{
	static const char *const names[] = { "server", "key",  "key-file", "owner",
					     "ca",     "data", "config" };
	struct given_option *all =
		arena_new_array(in->mem, struct given_option, in->n_given + in->n_args + 1);
	struct invocation out = *in;

	all[0] = (struct given_option){ .name = "request-timeout", .value = "2s" };
	memcpy(all + 1, in->given, in->n_given * sizeof(*all));
	out.given = all;
	out.n_given++;
	for (size_t i = 0; i + 1 < in->n_args; i++)
		for (size_t k = 0; k < ARRAY_LEN(names); k++)
			if (!strncmp(in->args[i], "--", 2) && !strcmp(in->args[i] + 2, names[k]))
				all[out.n_given++] =
					(struct given_option){ .name = names[k],
							       .value = in->args[i + 1] };
	return out;
}

static enum exit_code print_names(const struct invocation *typed, const struct name_list *names)
{
	struct invocation in = with_typed_options(typed);
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_open(&in, &client);
	const json_t *list;

	if (!code)
		code = client_call(&client, "GET", names->path, NULL, &reply);
	list = json_object_get(reply, names->list);
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		const char *name = member(in.mem, item, "name", "");
		const bool is_usable = *name && strcmp(name, text_cleaned(name, in.mem)) == 0;

		puts(is_usable ? name
			       : text_cleaned(member(in.mem, item, names->fallback, ""), in.mem));
	}
	return code;
}

enum exit_code cmd_completion(struct invocation *in)
{
	CLEANUP(buf_free) struct buf out = { 0 };

	for (size_t i = 0; i < ARRAY_LEN(name_lists) && is_given(in, "list"); i++)
		if (strcmp(given(in, "list"), name_lists[i].kind) == 0)
			return print_names(in, &name_lists[i]);
	if (in->n_args != 1)
		return usage_error(in, "name one shell: bash, zsh or fish");
	if (!help_completion(&out, in->args[0]))
		return usage_error(in, "unknown shell \"%s\"; expected bash, zsh or fish",
				   in->args[0]);
	(void)fwrite(out.ptr, 1, out.len, stdout);
	return EXIT_DONE;
}
