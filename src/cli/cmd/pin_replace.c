#include "cli/cmd/pin_replace.h"

#include "cli/cmd/pin_ref.h"
#include "cli/table.h"
#include "model/ulid.h"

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
	if (json_array_size(found) != 1) {
		fprintf(stderr, "pinfold: --replace: %s named \"%s\". %s\n",
			json_array_size(found) ? "Several pins are" : "No pin is",
			text_cleaned(what, mem),
			json_array_size(found) ? "Choose one by its id."
					       : "Use --name for a new pin.");
		return EXIT_FAILED;
	}
	*id = member(mem, json_array_get(found, 0), "id", "");
	return EXIT_DONE;
}
