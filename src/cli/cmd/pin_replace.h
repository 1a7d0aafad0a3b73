/* pin_replace.h -- finds the pin that `add --replace` names. */
#pragma once

#include "cli/client.h"

/* Finds the pin with this id or name.  It fails unless there is exactly one. */
enum exit_code pin_replace_find(struct client *client, const char *what, const char **id);
