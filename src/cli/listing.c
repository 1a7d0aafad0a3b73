#include "cli/listing.h"

#include <stdlib.h>
#include <string.h>

#include "base/nearest.h"
#include "cli/client_pages.h"
#include "cli/outcome.h"

static bool is_zero(const json_t *object, const char *name)
{
	const json_t *value = json_object_get(object, name);

	return json_is_integer(value) && json_integer_value(value) == 0;
}

static const char *cell(struct arena *mem, const json_t *object, const struct column *c)
{
	switch (c->kind) {
	case COLUMN_TEXT:
	case COLUMN_STATE:
		return member(mem, object, c->name, "");
	case COLUMN_PEER:
		return member_peer(mem, object);
	case COLUMN_SIZE:
		return member_size(mem, object, c->name);
	case COLUMN_LIMIT:
		return is_zero(object, c->name) ? "unlimited" : member(mem, object, c->name, "");
	case COLUMN_SIZE_LIMIT:
		return is_zero(object, c->name) ? "unlimited" : member_size(mem, object, c->name);
	case COLUMN_BYTE_SECONDS:
		return arena_printf(
			mem, "%s-days",
			size_text(strtod(member(mem, object, c->name, "0"), NULL) / 86400, mem));
	case COLUMN_WHEN:
		return member_when(mem, object, c->name);
	case COLUMN_LIST:
		return member_list(mem, object, c->name);
	case COLUMN_RANGE:
		return member_range(mem, object, c->name);
	}
	return "";
}

void print_rows(struct client *client, const json_t *array, const struct column *columns, size_t n)
{
	struct arena *mem = client->in->mem;
	const char *heads[TABLE_COLUMNS_MAX];
	struct table *table;
	json_t *object;
	size_t i;

	for (size_t k = 0; k < n; k++)
		heads[k] = columns[k].head;
	table = table_new(mem, heads, n);
	json_array_foreach(array, i, object)
	{
		const char *cells[TABLE_COLUMNS_MAX];
		enum tone tone = TONE_PLAIN;
		size_t toned = 0;

		if (client->json) {
			print_json(object);
			continue;
		}
		for (size_t k = 0; k < n; k++) {
			cells[k] = cell(mem, object, &columns[k]);
			if (columns[k].kind == COLUMN_STATE && tone == TONE_PLAIN) {
				tone = tone_of(cells[k]);
				toned = k;
			}
		}
		table_add(table, cells, toned, tone);
	}
	table_print(table);
}

void print_object(struct client *client, const json_t *object, const struct column *columns,
		  size_t n)
{
	if (client->json) {
		print_json(object);
		return;
	}
	for (size_t k = 0; k < n; k++) {
		const char *text = cell(client->in->mem, object, &columns[k]);

		if (json_object_get(object, columns[k].name) && *text)
			printf("%-12s %s\n", table_head_name(columns[k].head),
			       text_cleaned(text, client->in->mem));
	}
}

/* Only an admin may list the owners. */
static const char *similar_owner(struct client *client, const char *owner, const char *otherwise)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *reply = client_get_for_note(client, "/v1/owners");
	const json_t *owners = json_object_get(reply, "owners");
	const char **names = arena_new_array(mem, const char *, json_array_size(owners) + 1), *near;

	for (size_t i = 0; i < json_array_size(owners); i++)
		names[i] = member(mem, json_array_get(owners, i), "owner", "");
	near = nearest(owner, names, json_array_size(owners));
	return near ? arena_printf(mem, "; did you mean \"%s\"?", text_cleaned(near, mem))
		    : otherwise;
}

void say_if_unknown_owner(struct client *client, const char *owner)
{
	if (!client->json && owner_is_new(client, owner))
		fprintf(stderr, "note: There is no owner \"%s\"%s\n", owner,
			similar_owner(client, owner, "."));
}

void say_empty(struct client *client, const char *what)
{
	if (client->json)
		return;
	if (owner_is_new(client, client->owner))
		fprintf(stderr, "%s, because there is no owner \"%s\"%s\n", what, client->owner,
			similar_owner(client, client->owner, ""));
	else
		fprintf(stderr, "%s\n", what);
}

enum exit_code print_pages(struct client *client, const char *path, const char *name,
			   const struct column *columns, size_t n)
{
	return print_prepared_pages(client, path, name, columns, n, NULL);
}

enum exit_code print_prepared_pages(struct client *client, const char *path, const char *name,
				    const struct column *columns, size_t n,
				    page_prepare_fn *prepare)
{
	CLEANUP(pages) struct pages pages = { .client = client, .path = path };
	struct arena *mem = client->in->mem;
	size_t shown = 0;

	while (pages_next(&pages)) {
		if (prepare)
			prepare(client, pages.page);
		print_rows(client, json_object_get(pages.page, name), columns, n);
		shown += json_array_size(json_object_get(pages.page, name));
	}
	if (pages.code)
		return pages.code;
	if (shown == 0)
		say_empty(client, arena_printf(mem, "no %s", name));
	return EXIT_DONE;
}

enum exit_code call_each(struct invocation *in, const char *method, const char *path,
			 const char *behind, const json_t *body, const struct column *columns,
			 size_t n)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code worst = client_open(in, &client);

	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		CLEANUP(json) json_t *reply = NULL;
		const char *url = arena_printf(in->mem, "%s%s%s", path,
					       client_escape(&client, in->args[i]), behind);
		enum exit_code code = client_call(&client, method, url, body, &reply);

		if (reply && i > 0 && !client.json)
			putchar('\n');
		if (reply)
			print_object(&client, reply, columns, n);
		if (json_is_true(json_object_get(reply, "unused")))
			say_if_unknown_owner(&client, in->args[i]);
		if (!code)
			say_outcome_for(in, in->args[i]);
		worst = code ? code : worst;
	}
	return worst;
}

/* A leading apostrophe keeps spreadsheets from running a cell as a formula. */
void print_csv_cell(const char *text, bool first)
{
	printf("%s\"%s", first ? "" : ",", *text && strchr("=+-@\t\r", *text) ? "'" : "");
	for (; *text; text++) {
		if (*text == '"')
			putchar('"');
		putchar(*text);
	}
	putchar('"');
}

bool owner_is_new(struct client *client, const char *owner)
{
	CLEANUP(json) json_t *reply = NULL;

	if (owner)
		reply = client_get_for_note(client, arena_printf(client->in->mem, "/v1/owners/%s",
								 client_escape(client, owner)));
	return json_is_true(json_object_get(reply, "unused"));
}

void say_new_owner(struct client *client, const char *owner)
{
	if (!owner_is_new(client, owner))
		fprintf(stderr, "Created owner %s. If that is a mistake, see `pinfold owner rm`.\n",
			text_cleaned(owner, client->in->mem));
}
