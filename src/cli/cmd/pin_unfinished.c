#include "cli/cmd/pin_unfinished.h"

#include "cli/table.h"

static double number(const json_t *object, const char *name)
{
	return json_number_value(json_object_get(object, name));
}

static bool is_set(const json_t *object, const char *name)
{
	return json_is_true(json_object_get(object, name));
}

const char *unfinished_lines(const json_t *pin, struct arena *mem)
{
	const json_t *notes = json_object_get(json_object_get(pin, "unfinished"), "notes");
	const char *lines = "";

	for (size_t i = 0; i < json_array_size(notes); i++) {
		const char *note = json_string_value(json_array_get(notes, i));

		if (note)
			lines = arena_printf(mem, "%s\n%s", lines, text_cleaned(note, mem));
	}
	return lines;
}

/* A complete search is exact and current.  The worker's count is neither. */
static void print_amounts(const json_t *unfinished, const json_t *report, struct arena *mem)
{
	const double found = number(report, "found_bytes");
	double arrived = number(unfinished, "arrived_bytes");

	if (is_set(report, "complete") || found > arrived)
		arrived = found;
	if (arrived > 0)
		printf("\nUnfinished: %s has arrived, which is not charged.",
		       size_text(arrived, mem));
	else
		printf("\nUnfinished%s.", report ? ": no block is on a node" : "");
	if (number(unfinished, "min_size") > (json_object_get(unfinished, "limit") ? 0 : arrived))
		printf(" The content is at least %s.",
		       size_text(number(unfinished, "min_size"), mem));
}

static const char *search_path(struct client *client, const char *id)
{
	return arena_printf(client->in->mem, "/v1/pins/%s/missing", id);
}

enum exit_code unfinished_gaps(struct client *client, const char *id, json_t **gaps)
{
	CLEANUP(json) json_t *pin = NULL, *report = NULL;
	enum exit_code code =
		client_find(client, arena_printf(client->in->mem, "/v1/pins/%s", id), &pin);

	if (json_object_get(pin, "unfinished"))
		code = client_find_if_allowed(client, search_path(client, id), &report);
	if (!is_set(report, "complete") || json_array_size(json_object_get(report, "missing")) > 0)
		*gaps = TAKE(report);
	return code;
}

size_t unfinished_print_missing(const json_t *report, FILE *out, struct arena *mem)
{
	const json_t *missing = json_object_get(report, "missing");

	if (json_array_size(missing) > 0)
		fputs("No node has a good copy of these blocks:\n", out);
	for (size_t i = 0; i < json_array_size(missing); i++)
		fprintf(out, "  %s  %s\n",
			text_cleaned(member(mem, json_array_get(missing, i), "cid", "?"), mem),
			text_cleaned(member(mem, json_array_get(missing, i), "path", ""), mem));
	if (!is_set(report, "complete"))
		fputs("The search for missing blocks has covered only a part of the content.\n",
		      out);
	return json_array_size(missing);
}

void unfinished_print(struct client *client, const json_t *pin)
{
	struct arena *mem = client->in->mem;
	const json_t *unfinished = json_object_get(pin, "unfinished");
	const char *id = client_escape(client, member(mem, pin, "id", ""));
	const char *owner = client->owner ? arena_printf(mem, " --owner %s", client->owner) : "";
	CLEANUP(json) json_t *report = NULL;

	if (is_set(unfinished, "not_found")) {
		printf("%s\nTo add an origin, run `pinfold pin retry %s%s --origin ADDRESS`.\n",
		       unfinished_lines(pin, mem), id, owner);
		return;
	}
	if (is_set(unfinished, "attempt_failed") || is_set(pin, "lost"))
		report = client_get_for_note(client, search_path(client, id));
	if (is_set(unfinished, "attempt_failed") || number(unfinished, "arrived_bytes") > 0) {
		print_amounts(unfinished, report, mem);
		puts(unfinished_lines(pin, mem));
	}
	if (!report)
		return;
	putchar('\n');
	if (!json_object_get(unfinished, "limit")) /* the list would only bury that reason */
		unfinished_print_missing(report, stdout, mem);
	if (number(report, "found_blocks") > 0)
		printf("`pinfold get %s%s` saves the whole files of a directory%s.\n", id, owner,
		       unfinished ? ", and --car all blocks that have arrived" : "");
}
