/* pin_replace.h -- what `add --replace` and `pin update --cid` share. */
#pragma once

#include "cli/client.h"

/* Gives `body`, a PinCreate, each setting of the pin `old` that it does not have. */
void pin_replace_inherit(json_t *body, const json_t *old);

/* Finds the pin with this id or name, and inherits its settings.  It fails unless there is exactly
 * one. */
enum exit_code pin_replace_find(struct client *client, const char *what, json_t *body,
				const char **id);
