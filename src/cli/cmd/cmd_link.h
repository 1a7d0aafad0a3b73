/* cmd_link.h -- `pinfold link`. */
#pragma once

#include "cli/client.h"

/* The command without --upload. */
enum exit_code link_to_download(struct invocation *in);

/* Prints the URL of a link that the server has made, and says when it ends. */
enum exit_code link_print(const struct client *client, json_t *link);
