/* removed_pins.h -- the pins that were removed for debt, in the form that `pinfold pin add -` reads. */
#pragma once

#include "service/documents.h"

/* Adds a pin to its owner's list.  Call it, and make it durable, before the removal. */
bool removed_pins_add(const struct documents *docs, const struct owner_pin *pin,
		      struct err *err) MUST_CHECK;

/* An object of up to `limit` entries {"removed": TIME, "pin": {...}} by pin id, after the id `after`.
 * The caller releases it. */
bool removed_pins_list(const struct documents *docs, struct slice owner, struct slice after,
		       size_t limit, json_t **out, struct err *err) MUST_CHECK;
