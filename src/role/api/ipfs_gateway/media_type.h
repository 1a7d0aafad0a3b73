/* media_type.h -- the media types that Kubo gives to the most common files without an extension.  Pure. */
#pragma once

#include "base/slice.h"

/* The type of a file of `size` bytes that begins with `start`.  NULL if only Kubo can tell. */
const char *media_type_of(struct slice start, uint64_t size);

/* The end of a name from its last dot on.  Empty if it has none, or no table of types would list it. */
struct slice media_type_extension(struct slice name);
