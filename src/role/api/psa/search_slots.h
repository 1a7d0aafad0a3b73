/* search_slots.h -- bounds the long searches of GET /pins, so that they leave handlers free.  Any thread. */
#pragma once

#include <stdatomic.h>

#include "base/slice.h"

#define SEARCH_SLOTS 2 /* an owner gets one, so it cannot exclude the others */

struct search_slots {                          /* zeroed at first */
	_Atomic uint64_t owners[SEARCH_SLOTS]; /* hashes; 0: free */
};

/* False if the owner has a slot already, or none is free. */
bool search_slot_take(struct search_slots *slots, struct slice owner);

/* Frees the slot that the owner has taken. */
void search_slot_release(struct search_slots *slots, struct slice owner);
