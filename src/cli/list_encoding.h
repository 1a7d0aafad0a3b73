/* list_encoding.h -- the option --encoding of the commands that read a list. */
#pragma once

#include "cli/command.h"

/* A usage error if --encoding names an unknown encoding, or if this invocation reads no list. */
enum exit_code list_encoding_check(const struct invocation *in, bool reads_list);
