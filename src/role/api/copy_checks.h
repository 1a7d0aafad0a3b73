/* copy_checks.h -- has a node check its copy of a pin, for a caller who asks for that. */
#pragma once

#include "role/api/call.h"

/* Takes one of the caller's checks per second.  False if none is left; the call is then refused. */
bool copy_checks_admit(struct call *c);

/* Why the check was not ordered, or NULL. */
const char *copy_checks_order(struct call *c, const struct owner_pin *pin, const struct copy *copy);
