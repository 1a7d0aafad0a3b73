/* cmd_recovery.h -- what other commands print about a restore or a clock that is in doubt. */
#pragma once

#include "cli/client.h"

#define RESTORE_ADVICE                                                                           \
	"Nothing is unpinned or billed until you say so. Start the server and follow `pinfold "  \
	"status`.\nwarning: API keys that were revoked or rotated since the backup work again. " \
	"Review "                                                                                \
	"`pinfold key ls --all-owners` and revoke them again. Do the same for roles, policies, " \
	"second factors, webhooks and `pinfold auth revoke`.\n"

/* For `pinfold status`: what waits, and the command that ends each wait. */
void print_waiting(struct arena *mem, const json_t *status);

/* Warns of the nodes in the member "outstanding", and says what follows.  False if there are none. */
bool warn_of_outstanding(struct arena *mem, const json_t *reply, const char *consequence);

/* `pinfold drift --held-back --adopt`. */
enum exit_code adopt_held_back(struct client *client);
