/* cmd_peer_wait.h -- peer commands that follow an operation until it ends. */
#pragma once

#include "cli/command.h"

/* A usage error if --timeout is given without --wait. */
enum exit_code peer_check_wait(const struct invocation *in);

/* Waits, with a progress bar, until each peer in the arguments has no copies. */
enum exit_code peer_wait_drained(struct invocation *in);

/* Collects the garbage of each peer in the arguments, one after the other, and prints the results. */
enum exit_code peer_wait_collected(struct invocation *in);
