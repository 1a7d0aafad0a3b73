#include "cli/cmd/pin_replace.h"

#include "cli/client_pages.h"
#include "cli/cmd/pin_ref.h"
#include "cli/table.h"
#include "model/ulid.h"

#define NAMES_CHECKED 5 /* of one command, because each is a search */

enum exit_code pin_replace_find(struct client *client, const char *what, const char **id)
{
	CLEANUP(json) json_t *found = json_array();
	struct arena *mem = client->in->mem;
	enum exit_code code;
	struct err ignored;
	struct ulid ulid;

	/* The upload checks an id, and needs no right to read for that. */
	if (ulid_parse(slice_str(what), &ulid, &ignored)) {
		*id = what;
		return EXIT_DONE;
	}
	code = pin_ref_list_named(client, what, found);
	if (code)
		return code;
	if (json_array_size(found) > 0)
		return pin_ref_only_one(client, what, found, id);
	*id = NULL;
	if (is_given(client->in, "create"))
		return EXIT_DONE;
	(void)fprintf(stderr,
		      "pinfold: --replace: No pin is named \"%s\". Add --create to create it.\n",
		      text_cleaned(what, mem));
	return EXIT_FAILED;
}

/* Appends the other pins with the same name.  For a note it searches only one page. */
static enum exit_code find_namesakes(struct client *client, const json_t *pin, bool is_for_note,
				     json_t *others)
{
	struct arena *mem = client->in->mem;
	const char *name = member(mem, pin, "name", "");
	CLEANUP(pages) struct pages pages = { .client = client, .is_for_note = is_for_note };
	json_t *other;
	size_t i;

	pages.path = arena_printf(mem, "/v1/pins?limit=10&name=%s", client_escape(client, name));
	while (*name && pages_next(&pages)) {
		json_array_foreach(json_object_get(pages.page, "pins"), i, other)
		{
			if (!json_equal(json_object_get(other, "id"), json_object_get(pin, "id")))
				json_array_append(others, other);
		}
		if (is_for_note)
			break;
	}
	return pages.code;
}

void pin_replace_note_shared_name(struct client *client, const json_t *pins)
{
	struct arena *mem = client->in->mem;

	for (size_t i = 0; i < json_array_size(pins) && i < NAMES_CHECKED; i++) {
		CLEANUP(json) json_t *others = json_array();
		const json_t *other;

		if (find_namesakes(client, json_array_get(pins, i), true, others) != EXIT_DONE)
			return;
		other = json_array_get(others, 0);
		if (!other)
			continue;
		(void)fprintf(stderr,
			      "note: The name \"%s\" was in use already, so refer to the new pin "
			      "by its id, %s. To upload a new version of a pin, use --replace.\n",
			      text_cleaned(member(mem, other, "name", ""), mem),
			      member(mem, json_array_get(pins, i), "id", "?"));
		return;
	}
}

/* The other caller may remove the same pin. */
static enum exit_code remove_loser(struct client *client, const char *id)
{
	const char *path = arena_printf(client->in->mem, "/v1/pins/%s", id);

	return client_send(
		client, (struct client_request){ .method = "DELETE", .path = path, .absent = 404 },
		NULL);
}

enum exit_code pin_replace_settle_race(struct client *client, const json_t *pin)
{
	CLEANUP(json) json_t *others = json_array();
	const char *own = member(client->in->mem, pin, "id", "");
	enum exit_code code = find_namesakes(client, pin, false, others);

	if (code)
		(void)fprintf(stderr,
			      "Pin %s was created, but it is unknown whether another pin got its "
			      "name meanwhile.\n",
			      own);
	for (size_t i = 0; !code && i < json_array_size(others); i++) {
		const char *other = member(client->in->mem, json_array_get(others, i), "id", "");

		if (strcmp(other, own) > 0) {
			(void)remove_loser(client, own);
			(void)fprintf(stderr, "pinfold: The pin was replaced meanwhile by %s.\n",
				      other);
			return EXIT_FAILED;
		}
		(void)fprintf(stderr, "note: Replacing pin %s, which got this name meanwhile.\n",
			      other);
		code = remove_loser(client, other);
	}
	return code;
}
