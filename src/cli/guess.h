/* guess.h -- the command that a person means by other words.  Pure. */
#pragma once

#include "cli/command.h"

/* The command with exactly these words, or NULL. */
const struct command *command_named(const char *words);

/* The second word to run in a group.  `show` and `get` stand for each other, and so do `add` and
 * `create`, where the group has only one of them. */
const char *command_verb(const char *group, const char *verb, struct arena *mem);

/* What to suggest for an unknown command, or NULL.  `second` is "" if there is none.  A suggestion
 * stays in the group of `first`, if that is one. */
const char *command_guess(const char *first, const char *second, struct arena *mem);
