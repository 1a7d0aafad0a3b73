/* pin_replace.h -- finds the pin that `add --replace` names, and pins that share a name. */
#pragma once

#include "cli/client.h"

/* Finds the only pin with this id or name.  With --create, *id is NULL if there is none. */
enum exit_code pin_replace_find(struct client *client, const char *what, const char **id);

/* A new array with some other pins of the same name.  It searches one page, and ignores a failure. */
json_t *pin_replace_namesakes(struct client *client, const json_t *pin);

/* Prints a note if one of these new pins has the name of another pin. */
void pin_replace_note_shared_name(struct client *client, const json_t *pins);
