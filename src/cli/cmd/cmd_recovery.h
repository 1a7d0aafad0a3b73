/* cmd_recovery.h -- what other commands print about a restore or a clock that is in doubt. */
#pragma once

#include "cli/client.h"

#define RESTORE_ADVICE                                                                       \
	"Nothing is unpinned or billed until you say so. Start the server and run `pinfold " \
	"resume`.\n"

#define CLOSED_ADVICE                                                                              \
	"The service is closed: only admins are admitted, and only sites are served. Repeat what " \
	"was revoked, suspended, denied or kept off the gateway since the backup. Then `pinfold "  \
	"store open` or `pinfold resume` opens it.\n"

/* Warns of the nodes in the member "outstanding", and says what follows.  False if there are none. */
bool warn_of_outstanding(struct arena *mem, const json_t *reply, const char *consequence);

/* The member "held_back" of a status or drift, without the entries that it includes in restore mode. */
json_int_t held_back_beside_entries(const json_t *status);

/* True with --yes, or if the question is answered with yes on a terminal. */
bool operator_agrees(const struct invocation *in, const char *question);

/* Confirms the server's time; with `compare`, only if this machine's clock agrees. */
enum exit_code confirm_clock(struct client *client, bool compare);

/* Lists the open invoices and months of paused billing. */
enum exit_code show_paused_billing(struct client *client);

/* Ends the pause of billing, by the options of `billing resume`. */
enum exit_code resume_billing(struct client *client);

/* `pinfold drift --held-back --adopt`. */
enum exit_code adopt_held_back(struct client *client);
