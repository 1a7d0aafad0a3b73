/* byte_range.h -- the Range header of RFC 9110, for a single range.  Pure. */
#pragma once

#include "base/slice.h"

struct byte_range {
	unsigned status; /* 206, 416, or 200 if the header is ignored */
	uint64_t offset, length;
};

/* The part of `size` bytes that the header's value asks for.  Several ranges, another unit and a
 * malformed value are ignored, as the standard allows. */
struct byte_range byte_range_parse(struct slice value, uint64_t size);
