/* cmd_pin_care.h -- what `pinfold add` uses of `pin verify`. */
#pragma once

#include "cli/client.h"

/* Waits for the check of an uploaded pin's first copy.  EXIT_FAILED, after a message, if it is damaged
 * or the time is over.  A check that cannot be made is only a warning. */
enum exit_code pin_await_upload_check(struct client *client, const char *id, int64_t until_us);
