/* cmd_peer_check.h -- what `peer ls` shows of the checks of nodes. */
#pragma once

#include "cli/client.h"

/* Prints the failed checks and the ignored URLs in a reply of /v1/peers?checks=true. */
void print_peer_faults(struct arena *mem, const json_t *reply);
