/* classify.h -- the part of kubo_classify() that is private to this folder.  Pure. */
#pragma once

#include "base/slice.h"

/* The words of `message` that decide its outcome, in static storage; NULL if none are known.  Any
 * excerpt of the message that contains them has the same outcome. */
const char *classify_deciding_words(struct slice message);
