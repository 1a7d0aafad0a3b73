/* pin_ref.h -- finds the pin that an argument names: by its id, its CID or its unique name. */
#pragma once

#include "cli/client.h"

/* Whether the text has the form of a pin id. */
bool pin_ref_is_id(const char *text);

/* The id of the only such pin.  Text that is an id or a CID is never taken for a name.  A CID that has
 * no pin names the pins of its other version. */
enum exit_code pin_ref_id(struct client *client, const char *ref, const char **id);

/* The same for a removal, which needs --yes to take the other version of a CID.  If the CID has no
 * pin but is kept content (pin_kept.h), *kept gets that row, which the caller releases. */
enum exit_code pin_ref_to_remove(struct client *client, const char *ref, const char **id,
				 json_t **kept);

/* Appends the owner's pins of a CID to the array `exact`, and those of its other version to `other`.
 * Both include kept content. */
enum exit_code pin_ref_list_cid(struct client *client, const char *cid, json_t *exact,
				json_t *other);

/* Whether a listed pin has this CID, in any base. */
bool pin_ref_has_cid(const json_t *pin, const char *cid, struct arena *mem);

/* Says that the pins in `other` have the other version of `cid`.  It fails unless --yes is given. */
enum exit_code pin_ref_confirm_other(struct client *client, const char *cid, const json_t *other);

/* Says that a removal by the exact CID leaves these pins of its other version. */
void pin_ref_say_kept(const json_t *other, struct arena *mem);

/* As pin_ref_id() for REF[/PATH], to read its content, so any pin of a CID will do.  A name may contain
 * slashes, and the longest one that fits wins.  *path is empty for the root. */
enum exit_code pin_ref_with_path(struct client *client, const char *text, const char **id,
				 const char **path);

/* Appends pins of that name to the array `found`; at least two if there are several. */
enum exit_code pin_ref_list_named(struct client *client, const char *name, json_t *found);

/* The id of the only one of `pins`, which is not empty.  If there are several, it lists them and fails. */
enum exit_code pin_ref_only_one(struct client *client, const char *ref, const json_t *pins,
				const char **id);

/* Tells an admin who gave no --owner which other owners have a pin of this id or CID. */
void pin_ref_say_owners(struct client *client, const char *ref);
