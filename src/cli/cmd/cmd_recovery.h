/* cmd_recovery.h -- what other commands print about a restore or a clock that is in doubt. */
#pragma once

#include "cli/client.h"

#define RESTORE_ADVICE                                                                           \
	"Nothing is unpinned or billed until you say so. Start the server and run `pinfold "     \
	"resume`.\nwarning: API keys that were revoked or rotated since the backup work again. " \
	"Review "                                                                                \
	"`pinfold key ls --all-owners` and revoke them again. Do the same for roles, policies, " \
	"second factors, webhooks and `pinfold auth revoke`.\n" OPT_OUT_ADVICE

#define OPT_OUT_ADVICE                                                                             \
	"warning: Gateway opt-outs since the backup are undone, so that content is public again. " \
	"Repeat them.\n"

#define DENY_ADVICE                                                                               \
	"warning: Deny entries that were added since the backup are missing, so that content is " \
	"fetched and served again. Add them again with `pinfold deny add`.\n"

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
