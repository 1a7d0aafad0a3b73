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
