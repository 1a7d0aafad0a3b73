/* pin_unfinished.h -- what the pin commands say about unfinished and damaged content. */
#pragma once

#include "cli/client.h"

/* Prints how much of a pin has arrived and what to do.  It asks the server for the missing blocks. */
void unfinished_print(struct client *client, const json_t *pin);

/* The server's notes on a pin, each after a line break; "" without any. */
const char *unfinished_lines(const json_t *pin, struct arena *mem);
