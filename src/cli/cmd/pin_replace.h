/* pin_replace.h -- finds the pin that `add --replace` names, and pins that share a name. */
#pragma once

#include "cli/client.h"

/* Finds the only pin with this id or name.  With --create, *id is NULL if there is none. */
enum exit_code pin_replace_find(struct client *client, const char *what, const char **id);

/* Prints a note if one of these new pins has the name of another pin. */
void pin_replace_note_shared_name(struct client *client, const json_t *pins);

/* After --create has made `pin`: of the pins that concurrent calls have made, only the newest stays. */
enum exit_code pin_replace_settle_race(struct client *client, const json_t *pin);
