/* pin_contains.h -- the filter --contains, which asks the server about each pin that the other filters match. */
#pragma once

#include "cli/client.h"

/* With --contains, drops the pins that do not contain the CID from a page.  A pin that cannot be searched to its end is
 * dropped too, named on stderr and counted in *unsearched. */
enum exit_code pin_keep_containing(struct client *client, json_t *pins, uint64_t *unsearched);
