/* outcome.h -- the sentence on stderr with which a command reports a change. */
#pragma once

#include "cli/command.h"

/* Prints a sentence after what stdout holds so far.  With --json or --quieter it prints nothing. */
void say_done(const struct invocation *in, const char *fmt, ...) PRINTF(2, 3);

/* Reports that the command has succeeded for one of several arguments. */
void say_outcome_for(const struct invocation *in, const char *argument);

/* Reports that a failed request may have made its change, and how to find out. */
void say_outcome_unknown(const struct invocation *in);

/* Reports that the command has succeeded, unless it does that for each argument or itself. */
void say_outcome(const struct invocation *in);
