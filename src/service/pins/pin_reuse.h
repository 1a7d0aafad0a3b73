/*
 * pin_reuse.h -- creates only the pins that an owner does not have yet, so that a list can be run again.
 *
 * An ask equals a live pin if they have the same CID, mode and name, and the pin has each setting that the ask gives.
 * The expiry and the origins are not compared: the pin is extended if a new one would outlast it, and gets the
 * origins of the ask.  A failed pin is retried.  These changes are ordinary verbs, which pass the gate and are audited.
 *
 * Nothing is locked between the lookup and the creation, so two concurrent calls may each create the pin.
 */
#pragma once

#include "base/map.h"
#include "service/pins/pins.h"

struct pin_reuse {
	bool existed; /* the result is a pin that was there before, or that an earlier ask has created */
	bool extended;
	bool retried;
};

/* As pins_create().  The keys of `transient` are the ids of pins that Pinfold will remove by itself, which are never reused.
 * `reuses` has room for one item per ask. */
bool pins_create_or_reuse(struct pins *pins, const struct pins_call *call,
			  const struct pin_ask *asks, size_t n, const struct map *transient,
			  struct arena *mem, struct pins_result *results, struct pin_reuse *reuses,
			  uint64_t *mark, struct err *err) MUST_CHECK;
