/* pin_unfinished.h -- what the pin commands say about unfinished and damaged content. */
#pragma once

#include "cli/client.h"

/* Prints how much of a pin has arrived and what to do.  It asks the server for the missing blocks. */
void unfinished_print(struct client *client, const json_t *pin);

/* The server's notes on a pin, each after a line break; "" without any. */
const char *unfinished_lines(const json_t *pin, struct arena *mem);

/* Sets *gaps to the reply of /v1/pins/{id}/missing if the pin is unfinished and blocks may be missing. */
enum exit_code unfinished_gaps(struct client *client, const char *id, json_t **gaps);

/* Prints the blocks of such a reply, and returns their number. */
size_t unfinished_print_missing(const json_t *report, FILE *out, struct arena *mem);
