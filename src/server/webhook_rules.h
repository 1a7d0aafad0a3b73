/* webhook_rules.h -- reads from the configuration where webhooks may be sent. */
#pragma once

#include "config/config.h"
#include "service/webhooks/destinations.h"

/* Sets the allowed networks and the services of *out, in `mem`. */
bool webhook_rules_read(const struct config *config, struct arena *mem, struct destinations *out,
			struct err *err) MUST_CHECK;
