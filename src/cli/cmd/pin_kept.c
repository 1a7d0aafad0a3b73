#include "cli/cmd/pin_kept.h"

#include "cli/table.h"
#include "json/json_reader.h"

/* Kept content has none of the statuses of a pin. */
const char *kept_query(const struct invocation *in)
{
	const bool applies = in->n_args > 0 || is_given(in, "cid") || is_given(in, "lost");

	return applies && !is_given(in, "status") ? "&with_kept=true" : "";
}

json_t *kept_with_pins(json_t *page)
{
	json_t *pins = json_object_get(page, "pins");
	const json_t *kept = json_object_get(page, "kept");

	for (size_t i = 0; i < json_array_size(kept); i++)
		json_array_insert(pins, i, json_array_get(kept, i));
	json_object_del(page, "kept");
	return pins;
}

void kept_say_released(const json_t *pin)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *cid = member(mem, json_object_get(pin, "kept"), "cid", NULL);
	const char *line;

	if (!cid || strcmp(cid, member(mem, pin, "cid", "")) == 0)
		return;
	line = arena_printf(
		mem,
		"Removing pin %s also removes the replaced content %s. To keep that content, run "
		"`pinfold pin restore %s` for its owner.",
		member(mem, pin, "id", "?"), cid,
		member(mem, json_object_get(pin, "kept"), "id", "?"));
	(void)fprintf(stderr, "%s\n", text_cleaned(line, mem));
}

bool kept_is(const json_t *row)
{
	return slice_eq_str(json_slice(json_object_get(row, "status")), "kept");
}

static void say(const json_t *row, const char *verb)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *keeper = member(mem, row, "kept_by", NULL);
	const char *line =
		arena_printf(mem, "%s%s of owner %s %s the replaced content %s.",
			     keeper ? "Pin " : "A pin", keeper ? keeper : "",
			     member(mem, row, "owner", "?"), verb, member(mem, row, "cid", "?"));

	(void)fflush(stdout);
	(void)fprintf(stderr, "%s\n", text_cleaned(line, mem));
}

void kept_say_keeper(const json_t *row)
{
	say(row, "keeps");
}

enum exit_code kept_remove(struct client *client, const json_t *row)
{
	struct arena *mem = client->in->mem;
	const char *id = client_escape(client, member(mem, row, "id", ""));
	const char *own = client->owner;
	enum exit_code code;

	if (is_given(client->in, "all-owners"))
		client->owner = member(mem, row, "owner", own);
	code = client_call(client, "DELETE", arena_printf(mem, "/v1/kept/%s", id), NULL, NULL);
	client->owner = own;
	say(row, code ? "may still keep" : "no longer keeps");
	return code;
}
