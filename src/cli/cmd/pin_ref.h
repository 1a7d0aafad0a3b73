/* pin_ref.h -- finds the pin that an argument names: by its id, its CID or its unique name. */
#pragma once

#include "cli/client.h"

/* Whether the text has the form of a pin id. */
bool pin_ref_is_id(const char *text);

/* The id of the only such pin.  Text that is an id or a CID is never taken for a name. */
enum exit_code pin_ref_id(struct client *client, const char *ref, const char **id);

/* The same for REF[/PATH], to read its content, so any pin of a CID will do.  A name may contain
 * slashes, and the longest one that fits wins.  *path is empty for the root. */
enum exit_code pin_ref_with_path(struct client *client, const char *text, const char **id,
				 const char **path);

/* Appends pins of that name to the array `found`; at least two if there are several. */
enum exit_code pin_ref_list_named(struct client *client, const char *name, json_t *found);

/* Tells an admin who gave no --owner which other owners have a pin of this id or CID. */
void pin_ref_say_owners(struct client *client, const char *ref);
