/* gateway_ban.h -- warns when `owner set --gateway off` makes a pin's own setting ineffective. */
#pragma once

#include "cli/client.h"

/* Warns if `settings`, a reply of /v1/gateway or NULL, has such a ban. */
void gateway_ban_report(const struct invocation *in, const json_t *settings);

/* After a command that has succeeded: asks the server, and warns, if it gave pins --gateway on. */
void gateway_ban_check(struct invocation *in);
