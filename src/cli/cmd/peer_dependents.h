/* peer_dependents.h -- prints the pins that depend on a node, and other risks to content. */
#pragma once

#include "cli/client.h"

/* Prints the first pins that keep a drain from finishing, each with its reason, on stderr. */
void print_drain_blockers(struct client *client, const char *peer);

/* Prints how many pins have their last copy on the node.  With `list` it prints them too. */
enum exit_code print_last_copies(struct client *client, const char *peer, bool list);

/* The lines of `pinfold status` for a reply of /v1/risks, which may be NULL. */
void print_risks(const json_t *risks);
