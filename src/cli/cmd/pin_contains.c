#include "cli/cmd/pin_contains.h"

#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_kept.h"
#include "cli/listing.h"
#include "cli/table.h"
#include "model/cid.h"

static enum exit_code search_pin(struct client *client, const json_t *pin, const char *cid,
				 bool *is_found, uint64_t *unsearched)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *reply = NULL;
	const char *own = client->owner, *id = member(mem, pin, "id", "");
	enum exit_code code;

	client->owner = member(mem, pin, "owner", own);
	code = client_call(client, "GET", arena_printf(mem, "/v1/pins/%s/contains?cid=%s", id, cid),
			   NULL, &reply);
	client->owner = own;
	*is_found = json_is_true(json_object_get(reply, "contains"));
	if (code == EXIT_UNREACHABLE)
		return code;
	if (!json_is_true(json_object_get(reply, "complete"))) {
		(void)fprintf(stderr,
			      "pinfold: pin %s may contain the CID, but could not be searched to "
			      "its end.\n",
			      text_cleaned(id, mem));
		++*unsearched;
	}
	return EXIT_DONE;
}

enum exit_code pin_keep_containing(struct client *client, json_t *pins, uint64_t *unsearched)
{
	const char *cid = given(client->in, "contains");
	enum exit_code code = EXIT_DONE;
	struct err why;

	if (!cid)
		return EXIT_DONE;
	cid = plain_cid(cid, client->in->mem);
	if (!cid_parse(slice_str(cid), &(struct cid){ 0 }, NULL, &why))
		return usage_error(client->in, "--contains: %s", why.text);
	cid = client_escape(client, cid);
	for (size_t i = json_array_size(pins); !code && i-- > 0;) {
		bool is_found = false;

		if (!kept_is(json_array_get(pins, i)))
			code = search_pin(client, json_array_get(pins, i), cid, &is_found,
					  unsearched);
		if (!is_found)
			json_array_remove(pins, i);
	}
	return code;
}
