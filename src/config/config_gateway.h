/* config_gateway.h -- whether the gateway's options fit together.  Pure. */
#pragma once

#include "config/config.h"

/* Whether the gateway's listener speaks HTTPS. */
bool config_gateway_has_tls(const struct config *c);

/* Whether browsers reach the gateway as localhost, and so under every name below it too. */
bool config_gateway_is_at_localhost(const struct config *c, struct arena *mem);

/* gateway.public_url, but with the host localhost if that is the default domain. */
const char *config_gateway_link_url(const struct config *c, struct arena *mem);

/* Why links below gateway.public_url are dead, and the remedy, as a sentence in `mem`.  NULL if nothing shows that. */
const char *config_gateway_url_problem(const struct config *c, struct arena *mem);
