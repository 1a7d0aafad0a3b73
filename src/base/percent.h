/* percent.h -- percent-encoding (RFC 3986 section 2.1).  The decoder is in net/url.h. */
#pragma once

#include "base/arena.h"
#include "base/buf.h"

/* The bytes that are copied.  Every other byte, and always '%', becomes %XX. */
enum percent_keep {
	PERCENT_KEEP_UNRESERVED, /* letters, digits and -._~ */
	PERCENT_KEEP_FORM,       /* letters, digits and -._ */
	PERCENT_KEEP_VISIBLE,    /* printable ASCII except the space */
	PERCENT_KEEP_HEADER,     /* printable ASCII, except a space as the first or last byte */
};

/* Appends the encoded text to `out`. */
void percent_add(struct buf *out, struct slice text, enum percent_keep keep);

/* The encoded text as a string in `mem`. */
const char *percent_encode_as(struct slice text, enum percent_keep keep, struct arena *mem);

/* Encodes a path segment or a query value.  Dots are kept, also in the segments "." and "..". */
static inline const char *percent_encode(struct slice text, struct arena *mem)
{
	return percent_encode_as(text, PERCENT_KEEP_UNRESERVED, mem);
}
