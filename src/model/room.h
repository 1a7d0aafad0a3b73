/* room.h -- when a node counts as nearly full.  Pure. */
#pragma once

#include <stdint.h>

#define NEARLY_FULL_PERCENT 90

/* The used bytes from which a node with this StorageMax is nearly full. */
static inline uint64_t room_nearly_full(uint64_t capacity_bytes)
{
	return capacity_bytes / 100 * NEARLY_FULL_PERCENT;
}
