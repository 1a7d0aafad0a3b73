#include "cli/cmd/attention_list.h"

#include <string.h>

#include "cli/table.h"
#include "cli/word_wrap.h"
#include "json/json_reader.h"

#define INDENT "    "

static const char *text_of(struct arena *mem, const json_t *object, const char *name)
{
	return text_cleaned(member(mem, object, name, ""), mem);
}

static void print_subject(struct arena *mem, const json_t *subject, bool with_owner)
{
	const char *type = text_of(mem, subject, "type"), *name = text_of(mem, subject, "name");
	const char *owner = text_of(mem, subject, "owner"), *cid = text_of(mem, subject, "cid");
	const char *detail = text_of(mem, subject, "detail"),
		   *remedy = text_of(mem, subject, "remedy");
	const bool by_name = *name && strcmp(type, "node") == 0;
	const char *line = arena_printf(mem, INDENT "%s %s", type,
					by_name ? name : text_of(mem, subject, "id"));

	if (*name && !by_name)
		line = arena_printf(mem, "%s \"%s\"", line, name);
	if (with_owner && *owner && strcmp(type, "owner") != 0)
		line = arena_printf(mem, "%s of %s", line, owner);
	if (*cid)
		line = arena_printf(mem, "%s, %s", line, cid);
	print_wrapped(arena_printf(mem, "%s%s%s", line, *detail ? ": " : "", detail));
	if (*remedy) /* it may be a command */
		printf(INDENT "  %s\n", remedy);
}

static void print_item(struct arena *mem, const json_t *item, bool with_owners)
{
	const json_t *affected = json_object_get(item, "affected");
	const json_int_t count = json_integer_value(json_object_get(item, "count"));
	const size_t n = json_array_size(affected);
	const char *command = text_of(mem, item, "command");

	print_wrapped(arena_printf(mem, "%s %s: %s", text_of(mem, item, "severity"),
				   text_of(mem, item, "code"), text_of(mem, item, "message")));
	for (size_t i = 0; i < n; i++)
		print_subject(mem, json_array_get(affected, i), with_owners);
	if (n > 0 && count > (json_int_t)n)
		printf(INDENT "and %lld more\n", (long long)(count - (json_int_t)n));
	/* The log and the console name this command for the details, which were just printed. */
	if (strcmp(command, "pinfold status") != 0)
		printf(INDENT "%s: %s\n",
		       json_is_true(json_object_get(item, "needs_admin")) ? "Ask an admin to run"
									  : "Run",
		       command);
	putchar('\n');
}

void print_attention(struct arena *mem, const json_t *list)
{
	const json_t *items = json_object_get(list, "items");
	const bool of_service = json_is_true(json_object_get(list, "whole_service"));

	for (size_t i = 0; i < json_array_size(items); i++)
		print_item(mem, json_array_get(items, i), of_service);
	if (json_is_false(json_object_get(list, "complete")))
		puts("Some checks have not finished, so more may need attention.\n");
	else if (json_array_size(items) == 0)
		puts("Nothing needs attention.\n");
}

bool attention_has(const json_t *list, const char *severity)
{
	const json_t *items = json_object_get(list, "items");

	for (size_t i = 0; i < json_array_size(items); i++)
		if (slice_eq_str(json_slice(json_object_get(json_array_get(items, i), "severity")),
				 severity))
			return true;
	return false;
}

static void print_pins(struct arena *mem, const json_t *summary)
{
	json_t *pins = json_object_get(summary, "pins"), *count;
	const char *status;

	printf("%-12s %s pinned", "pins", member(mem, pins, "pinned", "0"));
	json_object_foreach(pins, status, count)
	{
		if (json_integer_value(count) > 0 && strcmp(status, "pinned") != 0)
			printf(", %lld %s", (long long)json_integer_value(count),
			       text_cleaned(status, mem));
	}
	printf("; %s\n", member_size(mem, summary, "bytes"));
}

void print_summary(struct arena *mem, const json_t *summary)
{
	const json_t *nodes = json_object_get(summary, "nodes"),
		     *copies = json_object_get(summary, "copies");
	const json_t *backup = json_object_get(summary, "backup");

	if (!nodes)
		return;
	printf("%-12s %s of %s up\n", "nodes", member(mem, nodes, "up", "?"),
	       member(mem, nodes, "total", "?"));
	printf("%-12s %s free, %s used\n", "space", member_size(mem, nodes, "free_bytes"),
	       member_size(mem, nodes, "used_bytes"));
	print_pins(mem, summary);
	if (copies)
		printf("%-12s %s%s pinned, %s missing\n", "copies",
		       json_is_true(json_object_get(copies, "estimated")) ? "about " : "",
		       member(mem, copies, "pinned", "?"), member(mem, copies, "missing", "?"));
	else
		printf("%-12s being counted\n", "copies");
	if (backup)
		printf("%-12s %s\n", "last backup",
		       json_object_get(backup, "last") ? member_when(mem, backup, "last") : "none");
	putchar('\n');
}
