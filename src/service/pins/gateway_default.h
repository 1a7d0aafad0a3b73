/*
 * gateway_default.h -- whether a new pin that says nothing about the gateway opts out of it.
 *
 * The owner's default comes before the server's.  It is read only when a pin is created, and is then
 * stored as that pin's own opt-out.
 */
#pragma once

#include "service/documents.h"
#include "service/pins/pins.h"

/* The document that exists while an admin keeps all pins of an owner off the gateway, whatever they
 * and the default say. */
struct doc_name gateway_ban_name(struct slice owner);

enum gateway_default { GATEWAY_AS_SERVER, GATEWAY_DEFAULT_ON, GATEWAY_DEFAULT_OFF };

/* "server", "on" or "off"; NULL after the last. */
const char *gateway_default_name(unsigned value);

/* The owner's own setting, at most a second old. */
bool gateway_default_of(struct pins *pins, struct slice owner, enum gateway_default *out,
			struct err *err) MUST_CHECK;

/* Whether the owner's new pins opt out, by that setting or else by the server's. */
bool gateway_default_is_off(struct pins *pins, struct slice owner, bool *off,
			    struct err *err) MUST_CHECK;

/* Returns when all servers apply it. */
bool gateway_default_set(struct pins *pins, struct slice owner, enum gateway_default value,
			 struct err *err) MUST_CHECK;

/* Opts `ask` out if the default says so, unless it has a setting or `has_gateway_history`. */
bool gateway_default_apply(struct pins *pins, struct slice owner, struct pin_ask *ask,
			   struct arena *mem, struct err *err) MUST_CHECK;

/* ---- pins that are made, or were made, while there is no gateway: see gateway_gaps.h ---- */

/* Whether the gateway withholds this pin for that reason. */
bool gateway_withholds(const struct pins *pins, const struct owner_pin *pin);

/* Prepares the ask for a new pin.  Without a gateway, a wish to be published is stored in the metadata.
 * With one, the pin opts out if it continues `earlier`, which may be NULL, and that pin is withheld. */
bool gateway_gaps_apply_new(struct pins *pins, const struct owner_pin *earlier, struct pin_ask *ask,
			    struct arena *mem, struct err *err) MUST_CHECK;

/* Prepares a change of `pin`.  If it was made in a gap, "on" is stored in its metadata and stays there. */
void gateway_gaps_apply_change(const struct pins *pins, const struct owner_pin *pin,
			       struct pin_ask *ask, struct arena *mem);
