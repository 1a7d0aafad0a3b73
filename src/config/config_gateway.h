/* config_gateway.h -- whether the gateway's options fit together.  Pure. */
#pragma once

#include "config/config.h"

/* Whether the gateway's listener speaks HTTPS. */
bool config_gateway_has_tls(const struct config *c);

/* Why links below gateway.public_url are dead, and the remedy, as a sentence in `mem`.  NULL if nothing shows that. */
const char *config_gateway_url_problem(const struct config *c, struct arena *mem);
