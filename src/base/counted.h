/* counted.h -- a number with its noun, for messages.  Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct counted {
	char text[80];
};

/* "1 pin" or "2 pins".  `noun` gets an s, unless it has both forms, as in "copy is|copies are".  Use the
 * text within the same expression. */
struct counted counted_as(uint64_t n, const char *noun, bool singular);

static inline struct counted counted(uint64_t n, const char *noun)
{
	return counted_as(n, noun, n == 1);
}
