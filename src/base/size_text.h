/* size_text.h -- a number of bytes, for messages.  Pure. */
#pragma once

#include "base/arena.h"

/* "12.5 MiB", in `mem`. */
const char *size_text(double bytes, struct arena *mem);
