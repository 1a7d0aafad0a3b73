/* gateway_ban.h -- warns when a ban of the owner or gateway.serve=stored overrides a pin's setting. */
#pragma once

#include "cli/client.h"

/* Warns if `settings`, a reply of /v1/gateway or NULL, has such a ban. */
void gateway_ban_report(const struct invocation *in, const json_t *settings);

/* Warns if `settings` says that the gateway serves opted-out content too. */
void gateway_exposure_report(const json_t *settings);

/* After a command that has succeeded: asks the server, and warns, if its --gateway has no effect. */
void gateway_ban_check(struct invocation *in);
