/* list_notes.h -- the summary of a list, for each command that reads one. */
#pragma once

#include "base/arena.h"
#include "interop/list_reader.h"

/* Prints on stderr what the reader has skipped or ignored. */
void print_list_notes(const struct list_reader *reader, struct arena *mem);
