/* site_notes.h -- tells the operator of a take-down which sites and follows it concerns. */
#pragma once

#include "cli/client.h"

/* For each of `pins` that is a version of a site or a follow, names that and its other versions on stderr. */
void site_notes_for_pins(struct client *client, const json_t *pins);

/* Names each follow of a key with its versions and domains.  `entry` is the reply to a new entry of the deny list. */
void site_notes_for_name(struct client *client, const json_t *entry);
