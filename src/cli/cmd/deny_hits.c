#include "cli/cmd/deny_hits.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/cmd/pin_kept.h"
#include "cli/listing.h"
#include "cli/table.h"

void deny_hits_add(struct deny_hits *hits, const json_t *reply)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const json_t *count = json_object_get(reply, "pin_count");
	const json_t *pins = json_object_get(reply, "pins");
	const json_t *kept = json_object_get(reply, "kept");

	hits->uncounted += !count;
	hits->pins += (uint64_t)json_integer_value(count);
	hits->pins += (uint64_t)json_integer_value(json_object_get(reply, "kept_count"));
	hits->named += json_array_size(pins) + json_array_size(kept);
	for (size_t i = 0; i < json_array_size(kept); i++)
		kept_say_keeper(json_array_get(kept, i));
	for (size_t i = 0; i < json_array_size(pins); i++) {
		const json_t *pin = json_array_get(pins, i);
		const char *name = member(mem, pin, "name", NULL);
		const char *line =
			arena_printf(mem, "Pin %s of owner %s has %s%s",
				     member(mem, pin, "id", "?"), member(mem, pin, "owner", "?"),
				     member(mem, pin, "cid", "?"),
				     name ? arena_printf(mem, " (%s)", name) : "");

		(void)fprintf(stderr, "%s\n", text_cleaned(line, mem));
	}
}

void deny_hits_report(const struct deny_hits *hits)
{
	if (hits->pins > 0)
		(void)fprintf(stderr,
			      "%" PRIu64 " existing %s denied content. Copies stay until their "
			      "pins are removed: pinfold pin rm --all-owners --cid CID --yes\n",
			      hits->pins, hits->pins == 1 ? "pin has" : "pins have");
	if (hits->pins > hits->named)
		(void)fprintf(stderr,
			      "%" PRIu64 " of them not listed. An entry lists up to 100 pins that "
			      "you may read.\n",
			      hits->pins - hits->named);
	if (hits->uncounted > 0)
		(void)fprintf(stderr,
			      "Existing pins were not counted for %" PRIu64
			      " %s. They cannot be found by a digest; for a CID, use `pinfold pin "
			      "ls --all-owners CID`.\n",
			      hits->uncounted, hits->uncounted == 1 ? "entry" : "entries");
}
