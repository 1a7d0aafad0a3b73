/* word_wrap.h -- breaks messages between words on a terminal.  Output to a pipe or a file is unchanged. */
#pragma once

#include <stdio.h>

#include "base/buf.h"

struct word_wrap {
	unsigned width; /* the other members start as zero */
	unsigned column, indent;
	unsigned spaces;  /* that were read and not yet written */
	bool is_verbatim; /* the line has control characters, as a progress display does */
};

/* Appends the next piece of a text.  A continued line keeps its indentation, and a command between
 * backticks is not broken, so that it can be copied.  Pure. */
void word_wrap_add(struct word_wrap *w, struct slice text, struct buf *out);

/* Prints one line on stdout. */
void print_wrapped(const char *line);

/* From now on, wraps all that the process prints on stderr. */
void word_wrap_stderr(void);
