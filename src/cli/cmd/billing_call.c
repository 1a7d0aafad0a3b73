#include "cli/cmd/billing_call.h"

#include "billing/money.h"
#include "cli/client_pages.h"

static const char *with_query(struct client *client, const char *path, const char *name,
			      const char *value)
{
	return arena_printf(client->in->mem, "%s%c%s=%s", path, strchr(path, '?') ? '&' : '?', name,
			    client_escape(client, value));
}

static const char *path_of(struct client *client, const struct billing_call *call)
{
	static const char *const options[] = { "from", "to", "period", "effective", "version" };
	const char *path = call->path, *hole = strstr(path, "{}"), *statuses = "";
	struct invocation *in = client->in;
	const struct texts wanted = given_all(in, "status");

	if (hole)
		path = arena_printf(in->mem, "%.*s%s%s", (int)(hole - path), path,
				    client_escape(client, in->args[0]), hole + 2);
	for (size_t i = 0; i < ARRAY_LEN(options) && !call->body; i++)
		if (given(in, options[i]))
			path = with_query(client, path, options[i], given(in, options[i]));
	for (size_t i = 0; i < wanted.n; i++)
		statuses = arena_printf(in->mem, "%s%s%s", statuses, i ? "," : "", wanted.items[i]);
	if (*statuses)
		path = with_query(client, path, "status", statuses);
	return is_given(in, "all-owners") ? with_query(client, path, "all_owners", "true") : path;
}

/* Appends each list of a page to the same list of *all. */
static void join(json_t **all, json_t *page)
{
	const char *name;
	json_t *list;

	if (!*all) {
		*all = json_incref(page);
		return;
	}
	json_object_foreach(page, name, list)
	{
		json_array_extend(json_object_get(*all, name), list);
	}
}

static enum exit_code join_pages(struct client *client, const struct billing_call *call,
				 json_t **all)
{
	CLEANUP(pages)
	struct pages pages = { .client = client,
			       .path = path_of(client, call),
			       .method = call->method,
			       .body = call->body };

	while (pages_next(&pages))
		join(all, pages.page);
	return pages.code;
}

enum exit_code billing_call(struct invocation *in, struct billing_call call)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_open(in, &client);
	bool is_new;

	if (code)
		return code;
	is_new = call.creates_owner && owner_is_new(&client, client.owner);
	if (call.list)
		code = join_pages(&client, &call, &reply);
	else
		code = client_send(&client,
				   (struct client_request){ .method = call.method,
							    .path = path_of(&client, &call),
							    .body = call.body,
							    .effect = call.effect },
				   &reply);
	if (code)
		return code;
	if (is_new)
		say_new_owner(&client, client.owner);
	return call.show ? call.show(&client, reply) : EXIT_DONE;
}

json_t *days_to_show(const struct client *client, const json_t *days, const char *const *amounts)
{
	const bool all = !stdout_is_terminal() || client->json || is_given(client->in, "csv");
	json_t *shown = json_array();

	for (size_t i = 0; i < json_array_size(days); i++) {
		bool is_used = all;

		for (size_t k = 0; amounts[k]; k++)
			is_used |= strcmp(member(client->in->mem, json_array_get(days, i),
						 amounts[k], "0"),
					  "0") != 0;
		if (is_used)
			json_array_append(shown, json_array_get(days, i));
	}
	return shown;
}

void print_list(struct client *client, const json_t *rows, const struct column *table,
		size_t n_table, const char *const *csv, const char *if_empty)
{
	if (!is_given(client->in, "csv")) {
		print_rows(client, rows, table, n_table);
		if (json_array_size(rows) == 0)
			say_empty(client, if_empty);
		return;
	}
	for (size_t k = 0; csv[k]; k++)
		printf("%s%c", csv[k], csv[k + 1] ? ',' : '\n');
	for (size_t i = 0; i < json_array_size(rows); i++) {
		for (size_t k = 0; csv[k]; k++) {
			const char *cell =
				member(client->in->mem, json_array_get(rows, i), csv[k], "");

			if (!*cell ||
			    signed_decimal_parse(slice_str(cell), DECIMALS_MAX, &(__int128){ 0 }))
				printf("%s%s", k ? "," : "", cell);
			else
				print_csv_cell(cell, k == 0);
		}
		putchar('\n');
	}
}
