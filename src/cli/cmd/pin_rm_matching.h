/* pin_rm_matching.h -- `pin rm` with the filters of `pin ls`. */
#pragma once

#include "cli/command.h"

/* True if the command line has an option that only this form takes, or no argument. */
bool pin_rm_is_by_filter(const struct invocation *in);

/* Removes the pins that match the filters, or lists them with --dry-run. */
enum exit_code pin_rm_matching(struct invocation *in);
