/* pin_kept.h -- the content of replaced pins that is still kept, in the pin commands. */
#pragma once

#include "cli/client.h"

/* The parameter that adds kept content to a listing with the command's filters, or "". */
const char *kept_query(const struct invocation *in);

/* The kept content and the pins of a page, in an array that the page owns.  Kept content comes first,
 * because it may have the CID of its own pin, and is gone once that pin is removed. */
json_t *kept_with_pins(json_t *page);

/* Says on stderr which content of another CID goes with this pin, if the row names any. */
void kept_say_released(const json_t *pin);

/* Whether a row of that array is kept content. */
bool kept_is(const json_t *row);

/* Says on stderr which pin keeps this content. */
void kept_say_keeper(const json_t *row);

/* Removes the kept content of a row, and says so on stderr. */
enum exit_code kept_remove(struct client *client, const json_t *row);
