#include "cli/cmd/peer_dependents.h"

#include <inttypes.h>

#include "base/counted.h"
#include "cli/client_pages.h"
#include "cli/listing.h"
#include "cli/progress.h"

#define BLOCKERS_SHOWN 10
#define PAGES_MAX      100 /* that are read for a number or a few examples */

static struct pages dependents_of(struct client *client, const char *peer, bool is_for_note)
{
	return (struct pages){ .client = client,
			       .path = arena_printf(client->in->mem,
						    "/v1/peers/%s/dependents?limit=1000",
						    client_escape(client, peer)),
			       .is_for_note = is_for_note };
}

void print_drain_blockers(struct client *client, const char *peer)
{
	struct arena *mem = client->in->mem;
	CLEANUP(pages) struct pages pages = dependents_of(client, peer, true);
	bool too_few = false;
	unsigned shown = 0;

	for (unsigned n = 0; n < PAGES_MAX && shown < BLOCKERS_SHOWN && pages_next(&pages); n++) {
		const json_t *pins = json_object_get(pages.page, "pins");

		for (size_t i = 0; i < json_array_size(pins) && shown < BLOCKERS_SHOWN;
		     i++, shown++) {
			const json_t *pin = json_array_get(pins, i);

			too_few |= strcmp(member(mem, pin, "cause", ""), "too_few_nodes") == 0;
			(void)fprintf(stderr, "  pin %s of %s: %s\n", member(mem, pin, "id", "?"),
				      text_cleaned(member(mem, pin, "owner", "?"), mem),
				      text_cleaned(member(mem, pin, "reason", "?"), mem));
		}
	}
	if (too_few && !is_given(client->in, "allow-fewer"))
		(void)fprintf(stderr,
			      "Add a node, or run `pinfold node drain %s --allow-fewer` to finish "
			      "once every other eligible node, at least one, has a copy.\n",
			      peer);
}

enum exit_code print_last_copies(struct client *client, const char *peer, bool list)
{
	static const struct column columns[] = { { "!ID", "id" },
						 { "OWNER", "owner" },
						 { "CID", "cid" },
						 { "NAME", "name" },
						 { .head = "KEPT", .name = "kept" } };
	CLEANUP(pages) struct pages pages = dependents_of(client, peer, !list);
	uint64_t n = 0;

	for (unsigned read = 0; !pages.has_ended && (list || read < PAGES_MAX); read++) {
		CLEANUP(json) json_t *last = json_array();
		json_t *pins;

		if (!pages_next(&pages) || !pages.page) {
			(void)fprintf(
				stderr,
				"pinfold: The last copies of node %s cannot be listed: the node is "
				"unknown, or the server does not answer.\n",
				peer);
			return EXIT_FAILED;
		}
		pins = json_object_get(pages.page, "pins");
		for (size_t i = 0; i < json_array_size(pins); i++)
			if (json_is_true(json_object_get(json_array_get(pins, i), "last_copy")))
				json_array_append(last, json_array_get(pins, i));
		n += json_array_size(last);
		if (list)
			print_rows(client, last, columns, ARRAY_LEN(columns));
	}
	(void)fflush(stdout);
	(void)fprintf(stderr, "Node %s has the last copy of %s%s.", peer,
		      pages.has_ended ? "" : "at least ", counted(n, "pin").text);
	if (!list && (n > 0 || !pages.has_ended))
		(void)fputs(" They fail unless an off-site copy or somebody else provides their "
			    "content. List them with `pinfold pin ls --lost --all-owners`.",
			    stderr);
	(void)fputc('\n', stderr);
	return EXIT_DONE;
}

void print_risks(const json_t *risks)
{
	if (json_integer_value(json_object_get(risks, "single_copy_pins")) > 0)
		printf("\n%s%s a single copy although another node could take one. Raise "
		       "it with `pinfold pin replicate 2 --all-owners`.\n",
		       json_is_true(json_object_get(risks, "estimated")) ? "About " : "",
		       counted((uint64_t)json_integer_value(
				       json_object_get(risks, "single_copy_pins")),
			       "pin has|pins have")
			       .text);
}
