/* quoted_printable.h -- decodes a part of a form in that transfer encoding (RFC 2045), as Kubo does.  Pure. */
#pragma once

#include "base/buf.h"
#include "base/err.h"

/* Appends the lines that `bytes` complete to `out`.  `line` keeps the rest, and is empty after the `last` bytes.  ERR_INVALID for a line
 * above 4 KiB. */
bool quoted_printable_feed(struct buf *line, struct slice bytes, bool last, struct buf *out,
			   struct err *err) MUST_CHECK;
