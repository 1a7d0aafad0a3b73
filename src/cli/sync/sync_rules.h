/* sync_rules.h -- the decisions of `pin sync`.  Pure. */
#pragma once

#include <jansson.h>

#include "base/err.h"
#include "model/pin_options.h"

/* A ttl is renewed once this share of it has passed, so that a second run changes nothing. */
#define SYNC_TTL_PARTS 100

/* Reads an entry, and checks it as the server would.  *out points into `mem`. */
bool sync_check_entry(const json_t *request, struct arena *mem, struct pin_ask *out,
		      struct err *err) MUST_CHECK;

/* ERR_INVALID unless a pin can have this tag. */
bool sync_check_tag(struct slice tag, struct arena *mem, struct err *err) MUST_CHECK;

/* The settings that a checked entry sets, and that must change in its pin. */
unsigned sync_differences(const struct pin_ask *entry, const struct pin_settings *pin,
			  int64_t now_us, struct arena *mem);

/* Whether two checked entries with one CID and name ask for the same. */
bool sync_entries_agree(const struct pin_ask *a, const struct pin_ask *b, struct arena *mem);

/* Of several pins of one entry, the one with the highest rank stays: it lasts longest, and then has most copies. */
uint64_t sync_rank(const struct pin_settings *pin);

struct sync_removal {
	uint64_t pins;     /* that have the tag */
	uint64_t removals; /* planned */
	bool has_yes, has_force;
};

/* Nobody sees the plan of a script, and a list that lacks most pins is probably the wrong one. */
bool sync_needs_force(struct sync_removal removal);
